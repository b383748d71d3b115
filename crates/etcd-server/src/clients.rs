//! The client side of a member: the API, its listeners, metrics and traces.

use std::sync::Arc;

use etcd_api::{Api, ServiceSet};
use etcd_http::Workers;
use etcd_replica::Engine;
use etcd_telemetry::profiles;
use etcd_telemetry::traces::Traces;
use prometheus_client::registry::Registry;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::listeners::Port;
use crate::process;
use crate::settings::ClientSettings;
use crate::start_error::StartError;
use crate::tls::{self, MemberTls};
use crate::waiting::{Monitors, Waiting};

/// The maximum number of threads for client connections.
const MAX_WORKERS: usize = 8;

/// The open client ports and their threads, before the engine exists.
pub(crate) struct ClientPorts {
    ports: Vec<(ServiceSet, Port)>,
    tls: MemberTls,
    options: etcd_http::Options,
    workers: Workers,
    traces: Option<Traces>,
}

impl ClientPorts {
    /// Starts the threads for connections and for traces. `descriptors` is the number of connections that the process
    /// may open.
    ///
    /// # Errors
    /// [`StartError`] if traces cannot be sent, or if a thread cannot be started.
    pub(crate) fn new(
        settings: &ClientSettings,
        ports: Vec<(ServiceSet, Port)>,
        tls: MemberTls,
        descriptors: usize,
    ) -> Result<Self, StartError> {
        let traces = Traces::start(&settings.tracing)?;
        // The other half of the cores is for Raft, the WAL, the state machine and peers.
        let workers = Workers::start((process::cores() / 2).clamp(1, MAX_WORKERS))?;
        Ok(Self { ports, tls, options: settings.listeners(descriptors), workers, traces })
    }
}

/// The API and the ports that serve it.
pub(crate) struct Clients {
    api: Api,
    ports: ClientPorts,
    tasks: JoinSet<()>,
    drain: CancellationToken,
}

impl Clients {
    /// Builds the API of `engine`. The ports do not answer before [`Clients::serve`].
    pub(crate) fn new(
        settings: &ClientSettings,
        engine: &Engine,
        ports: ClientPorts,
        mut registry: Registry,
        monitors: &Monitors,
        waiting: Option<&Waiting>,
    ) -> Self {
        let replica = engine.replica();
        let api_metrics = etcd_api::metrics::Metrics::register_as(&mut registry, settings.metrics);
        etcd_api::metrics::register_member(&mut registry, Arc::clone(&replica));
        etcd_metrics::register_process(&mut registry);
        tls::register(&mut registry, ports.tls.clone());
        monitors.repair.register(&mut registry);
        engine.register_cluster_metrics(&mut registry, settings.gates.clone());
        #[cfg(feature = "v2")]
        let v2 = v2_router(&mut registry, engine);

        let registry = Arc::new(registry);
        let mut api = Api::new(replica, settings.api.clone(), api_metrics, Arc::clone(&registry));
        api = api.with_http(monitors.router());
        if let Some(waiting) = waiting {
            waiting.set_registry(registry);
        }
        #[cfg(feature = "v2")]
        if settings.enable_v2 {
            api = api.with_http(v2);
        }
        if settings.enable_pprof {
            info!(path = "/debug/pprof", "pprof is enabled");
            api = api.with_http(profiles::router());
        }
        if let Some(traces) = &ports.traces {
            api = api.with_tracer(traces.tracer());
        }
        Self { api, ports, tasks: JoinSet::new(), drain: CancellationToken::new() }
    }

    /// Serves clients until [`Clients::stop`].
    pub(crate) fn serve(&mut self) {
        let acceptor = self.ports.tls.client_acceptor(self.ports.options.max_connections);
        for (services, Port { listener, is_tls, is_plain, address, file }) in self.ports.ports.drain(..) {
            let (api, mut options) = (self.api.on(services).into_service(), self.ports.options.clone());
            options.tls = acceptor.clone().filter(|_| is_tls);
            options.allows_plain = is_plain;
            let (workers, drain) = (self.ports.workers.clone(), self.drain.clone());
            self.tasks.spawn(async move {
                etcd_http::serve(listener, api, options, &workers, drain).await;
                drop(file);
            });
            if services == ServiceSet::Metrics {
                info!(address, "serving metrics");
                continue;
            }
            if is_tls {
                info!(address, "serving client traffic securely");
            }
            if is_plain {
                info!(
                    address,
                    "serving client traffic insecurely; this is strongly discouraged outside of a trusted network"
                );
            }
        }
    }

    /// Waits for open requests, ends streams, and closes the ports. The watches of the engine must have ended before.
    pub(crate) async fn stop(mut self) {
        self.drain.cancel();
        self.api.close_streams();
        let ClientPorts { ports, traces, .. } = self.ports;
        // Closes the ports that were never served.
        drop(ports);
        while self.tasks.join_next().await.is_some() {}
        if let Some(traces) = traces {
            traces.stop().await;
        }
    }

    /// Changes the health status of the member to "not serving".
    pub(crate) async fn announce_stop(&self) {
        self.api.set_serving(false).await;
    }
}

/// Returns the routes of the v2 API, and registers its metrics.
#[cfg(feature = "v2")]
fn v2_router(registry: &mut Registry, engine: &Engine) -> axum::Router {
    let keys = engine.v2();
    let requests = etcd_v2api::register_metrics(registry, Arc::clone(&keys));
    etcd_v2api::router(engine.replica(), keys, etcd_v2api::V2Options::default(), requests)
}
