//! Keeps a member live and visible while it waits for its autopilot, for a repair, or for room on its disk.

use std::sync::{Arc, OnceLock};

use axum::Router;
use etcd_api::{ServiceSet, WaitingApi, WaitingMember};
use etcd_http::Workers;
use etcd_membership::MemberId;
use etcd_replica::AutopilotMonitor;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::listeners::{ListenError, Port};
use crate::settings::ClientSettings;
use crate::tls::{self, MemberTls};
use crate::watchdog::notify_watchdog;

/// The maximum number of connections on each port. Only probes and operators are expected.
const MAX_CONNECTIONS: usize = 64;

/// Serves the client ports until the API takes them over.
pub(crate) struct Waiting {
    pages: Arc<Pages>,
    tasks: JoinSet<()>,
}

/// The sources of the reasons to wait. They outlive a member.
#[derive(Clone)]
pub(crate) struct Monitors {
    pub(crate) repair: etcd_repair::Monitor,
    /// `None` without an autopilot, and while a repair keeps it from running.
    pub(crate) autopilot: Option<AutopilotMonitor>,
}

struct Pages {
    monitors: Monitors,
    id: Family<[(&'static str, String); 1], Gauge>,
    /// The metrics of the process and of the monitors.
    early: Arc<Registry>,
    /// All metrics, as soon as Raft runs.
    complete: OnceLock<Arc<Registry>>,
}

impl Monitors {
    /// Returns the pages with their statuses.
    pub(crate) fn router(&self) -> Router {
        self.repair.router().merge(self.autopilot.as_ref().map(AutopilotMonitor::router).unwrap_or_default())
    }
}

impl Waiting {
    /// Serves second handles of the ports. A member that `has_run` also notifies the watchdog of systemd, which is active
    /// since it was ready.
    ///
    /// # Errors
    /// If no file descriptors are left.
    pub(crate) fn start(
        monitors: &Monitors,
        has_run: bool,
        settings: &ClientSettings,
        ports: &[(ServiceSet, Port)],
        tls: &MemberTls,
    ) -> Result<Self, ListenError> {
        let pages = Arc::new(Pages::new(monitors.clone(), tls));
        let api = WaitingApi::new(pages.clone(), &settings.api, monitors.router());
        // Clients that offer both protocols must choose HTTP/1.1. Those of gRPC only offer HTTP/2, and are turned away
        // after the handshake, without a warning for each attempt.
        let acceptor = tls.client_acceptor(MAX_CONNECTIONS).map(|tls| tls.with_alpn(&["http/1.1", "h2"]));
        let mut tasks = JoinSet::new();
        for (services, port) in ports {
            let Port { listener, is_tls, is_plain, .. } = port.try_clone()?;
            let options = etcd_http::Options {
                tls: acceptor.clone().filter(|_| is_tls),
                allows_plain: is_plain,
                http2: None,
                ..settings.listeners(MAX_CONNECTIONS)
            };
            let api = if *services == ServiceSet::Metrics { api.for_metrics() } else { api.clone() };
            tasks.spawn(async move {
                etcd_http::serve(listener, api, options, &Workers::default(), CancellationToken::new()).await;
            });
        }
        if has_run {
            tasks.spawn(async { match notify_watchdog(|| true).await {} });
        }
        Ok(Self { pages, tasks })
    }

    /// Shows the id of a member without a log.
    pub(crate) fn set_id(&self, id: MemberId) {
        let label = [("server_id", id.to_string())];
        if self.pages.id.get(&label).is_none() {
            self.pages.id.clear();
            self.pages.id.get_or_create(&label).set(1);
        }
    }

    /// Shows the metrics of the running member from now on.
    pub(crate) fn set_registry(&self, registry: Arc<Registry>) {
        self.pages.complete.get_or_init(|| registry);
    }

    /// Stops accepting connections. Open ones end after their current request.
    pub(crate) async fn stop(&mut self) {
        self.tasks.shutdown().await;
    }
}

impl Pages {
    fn new(monitors: Monitors, tls: &MemberTls) -> Self {
        let (mut registry, id) = (Registry::default(), Family::default());
        registry.register("etcd_server_id", "The member's id in hexadecimal", id.clone());
        // Alerts would take a member without this metric for a healthy one.
        registry.register("etcd_server_has_leader", "Whether or not a leader exists", ConstGauge::new(0_i64));
        monitors.repair.register(&mut registry);
        if let Some(autopilot) = &monitors.autopilot {
            autopilot.register(&mut registry);
        }
        etcd_metrics::register_process(&mut registry);
        tls::register(&mut registry, tls.clone());
        Self { monitors, id, early: Arc::new(registry), complete: OnceLock::new() }
    }
}

impl WaitingMember for Pages {
    fn check(&self) -> &'static str {
        if self.monitors.autopilot.is_some() { "autopilot" } else { "recovery" }
    }

    fn reason(&self) -> String {
        match &self.monitors.autopilot {
            Some(autopilot) => autopilot.status().to_string(),
            None => self.monitors.repair.status().to_string(),
        }
    }

    fn registry(&self) -> Arc<Registry> {
        Arc::clone(self.complete.get().unwrap_or(&self.early))
    }
}
