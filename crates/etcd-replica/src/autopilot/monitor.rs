//! Shows the state of the autopilot in the log, in metrics and on a page.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::routing::get;
use axum::{Json, Router};
use etcd_autopilot::{Decision, Status};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tracing::{info, warn};

/// Shows the state of a member's autopilot. Clones share it.
///
/// It needs no engine, so it also serves a member that has no log yet, or that was removed and returns.
#[derive(Debug, Clone)]
pub struct AutopilotMonitor {
    status: Arc<Mutex<Status>>,
    size: Gauge,
    voters: Gauge,
    waiting: Gauge,
    decisions: Family<[(&'static str, &'static str); 1], Counter>,
}

impl AutopilotMonitor {
    /// Creates a monitor with its first status, which is not logged.
    pub fn new(status: Status) -> Self {
        let monitor = Self {
            status: Arc::new(Mutex::new(status)),
            size: Gauge::default(),
            voters: Gauge::default(),
            waiting: Gauge::default(),
            decisions: Family::default(),
        };
        monitor.set_gauges(&monitor.status());
        for label in Decision::LABELS {
            monitor.declare(label);
        }
        monitor
    }

    /// Returns the latest status.
    pub fn status(&self) -> Status {
        self.status.lock().clone()
    }

    /// Replaces the status, and logs it if it has changed.
    pub fn set(&self, status: Status) {
        let mut current = self.status.lock();
        if *current != status {
            self.set_gauges(&status);
            log(&status);
            *current = status;
        }
    }

    /// Shows the counter of a decision before its first use. Prometheus only sees an increase from a known value.
    pub fn declare(&self, decision: &'static str) {
        self.counter(decision);
    }

    /// Counts a decision with this label.
    pub fn count(&self, decision: &'static str) {
        self.counter(decision).inc();
    }

    /// Registers the metrics. They can be in several registries.
    pub fn register(&self, registry: &mut Registry) {
        let help = "The number of voters that the cluster should have; only with a cluster size";
        registry.register("etcd_autopilot_cluster_size", help, self.size.clone());
        let help = "The number of voters in the member list; 0 before this member knows a cluster";
        registry.register("etcd_autopilot_voters", help, self.voters.clone());
        let help = "Whether the autopilot waits for something; /autopilot has the reason";
        registry.register("etcd_autopilot_waiting", help, self.waiting.clone());
        let help = "The decisions of this member's autopilot";
        registry.register("etcd_autopilot_decisions", help, self.decisions.clone());
    }

    /// Returns the route `GET /autopilot` for the client port. Its response is the [`Status`] as JSON.
    pub fn router(&self) -> Router {
        let monitor = self.clone();
        Router::new().route("/autopilot", get(move || std::future::ready(Json(monitor.status()))))
    }

    fn counter(&self, decision: &'static str) -> Counter {
        self.decisions.get_or_create(&[("decision", decision)]).clone()
    }

    fn set_gauges(&self, status: &Status) {
        let number = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        self.size.set(number(status.size.get()));
        self.voters.set(number(status.voters));
        self.waiting.set(status.waits_for.is_some().into());
    }
}

/// Logs a warning only if an operator may have to act.
fn log(status: &Status) {
    let Status { state, size, voters, waits_for, advice } = status;
    let size = size.get();
    match (waits_for, advice) {
        (None, _) => info!(%state, voters, size, "autopilot has nothing to do"),
        (Some(reason), None) => info!(%state, voters, size, reason, "autopilot is waiting"),
        (Some(reason), Some(advice)) => warn!(%state, voters, size, reason, advice, "autopilot is waiting"),
    }
}
