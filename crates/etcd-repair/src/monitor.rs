//! Shows the state of a repair in the log, in metrics and on a page.

use std::fmt;
use std::sync::Arc;

use axum::routing::get;
use axum::{Json, Router};
use etcd_recovery::{Part, Repairs, STATUS_PATH, State, Status, Wait};
use parking_lot::Mutex;
use prometheus_client::encoding::{EncodeMetric, MetricEncoder};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use tracing::warn;

use crate::history;

type ByPart = Family<[(&'static str, &'static str); 1], Counter>;

/// Shows the state of a member's disk. Clones share it, and it outlives the starts of the member.
#[derive(Debug, Clone)]
pub struct Monitor {
    current: Arc<Mutex<Current>>,
    corruptions: ByPart,
    repairs: ByPart,
    full_disks: Counter,
}

#[derive(Debug, Default)]
struct Current {
    state: State,
    corrupt: Option<Part>,
    wait: Option<Wait>,
    history: Repairs,
}

/// A gauge that is computed from the status.
#[derive(Debug)]
struct Derived(Monitor, fn(&Status) -> usize);

impl Monitor {
    pub(crate) fn new(history: Repairs) -> Self {
        let current = Arc::new(Mutex::new(Current { history, ..Current::default() }));
        let (corruptions, repairs) = (ByPart::default(), ByPart::default());
        // Prometheus only sees an increase from a known value.
        for part in Part::ALL {
            add(&corruptions, part, 0);
            add(&repairs, part, 0);
        }
        Self { current, corruptions, repairs, full_disks: Counter::default() }
    }

    /// Returns the latest status.
    pub fn status(&self) -> Status {
        let current = self.current.lock();
        Status {
            state: current.state,
            corrupt: current.corrupt,
            waits_for: current.wait.as_ref().map(Wait::to_string),
            advice: current.wait.as_ref().map(|wait| wait.advice().to_owned()),
            recent_repairs: current.history.recent(history::now()),
        }
    }

    /// Registers the metrics. They can be in several registries.
    pub fn register(&self, registry: &mut Registry) {
        let help = "The number of times that this member has found its data corrupt";
        registry.register("etcd_recovery_corruptions", help, self.corruptions.clone());
        registry.register("etcd_recovery_repairs", "The number of completed repairs", self.repairs.clone());
        let help = "The number of times that this member has stopped writing because its disk was full";
        registry.register("etcd_recovery_disk_full", help, self.full_disks.clone());
        let mut derive = |name, help, value: fn(&Status) -> usize| {
            registry.register(name, help, Derived(self.clone(), value))
        };
        derive("etcd_recovery_repairing", "Whether this member is being repaired", |status| {
            status.corrupt.is_some().into()
        });
        derive(
            "etcd_recovery_waiting",
            "Whether a repair cannot go on; /recovery has the reason",
            |status| (status.waits_for.is_some() && status.state != State::DiskFull).into(),
        );
        derive("etcd_recovery_recent_repairs", "The number of repairs in the last 24 hours", |status| {
            status.recent_repairs
        });
        derive(
            "etcd_recovery_disk_full_waiting",
            "Whether this member waits for room on its disk",
            |status| (status.state == State::DiskFull).into(),
        );
    }

    /// Returns the route `GET /recovery` for the client port. Its response is the [`Status`] as JSON.
    pub fn router(&self) -> Router {
        let monitor = self.clone();
        Router::new().route(STATUS_PATH, get(move || std::future::ready(Json(monitor.status()))))
    }

    /// Replaces the state. Logs a new reason why a repair waits.
    pub(crate) fn set(&self, state: State, corrupt: Option<Part>, wait: Option<Wait>) {
        let mut current = self.current.lock();
        if let Some(wait) =
            wait.as_ref().filter(|wait| current.wait.as_ref() != Some(wait) && state != State::DiskFull)
        {
            warn!(reason = %wait, advice = wait.advice(), "the repair is waiting");
        }
        (current.state, current.corrupt, current.wait) = (state, corrupt, wait);
    }

    pub(crate) fn set_history(&self, history: Repairs) {
        self.current.lock().history = history;
    }

    pub(crate) fn count_corruption(&self, part: Part) {
        add(&self.corruptions, part, 1);
    }

    pub(crate) fn count_repair(&self, part: Part) {
        add(&self.repairs, part, 1);
    }

    pub(crate) fn count_full_disk(&self) {
        self.full_disks.inc();
    }
}

fn add(counters: &ByPart, part: Part, count: u64) {
    counters.get_or_create(&[("part", part.label())]).inc_by(count);
}

impl EncodeMetric for Derived {
    fn encode(&self, encoder: MetricEncoder<'_>) -> fmt::Result {
        ConstGauge::new(i64::try_from(self.1(&self.0.status())).unwrap_or(i64::MAX)).encode(encoder)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Gauge
    }
}
