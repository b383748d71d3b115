//! The parts of a member that a replica uses for leases.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use etcd_apply::Leases;
use etcd_transport::LeaseClient;
use tokio::sync::Notify;

/// Options for leases.
#[derive(Debug, Clone)]
pub(crate) struct LeaseOptions {
    /// The minimum TTL in seconds. Grants with a shorter TTL get this one.
    pub(crate) min_ttl: i64,
    /// The time that is added to all leases when a new leader starts to measure their time.
    pub(crate) extend: Duration,
    /// Whether the renewal of a known lease does not wait until all committed entries are applied.
    pub(crate) fast_keep_alive: bool,
}

/// The parts of a member that a replica uses for leases.
pub(crate) struct LeaseDeps {
    pub(crate) lessor: Leases,
    pub(crate) changed: Arc<Notify>,
    pub(crate) client: LeaseClient,
    pub(crate) options: LeaseOptions,
    /// The start of the clock for the times of leases.
    origin: Instant,
    /// The term in which this member measures the time of leases, or 0 if it does not.
    pub(crate) measured_term: AtomicU64,
    expired: AtomicU64,
}

impl LeaseDeps {
    pub(crate) fn new(
        lessor: Leases,
        changed: Arc<Notify>,
        client: LeaseClient,
        options: LeaseOptions,
    ) -> Self {
        Self {
            lessor,
            changed,
            client,
            options,
            origin: Instant::now(),
            measured_term: AtomicU64::new(0),
            expired: AtomicU64::new(0),
        }
    }

    pub(crate) fn lessor(&self) -> &Leases {
        &self.lessor
    }

    /// Notified when a lease is granted or revoked.
    pub(crate) fn changed(&self) -> &Notify {
        &self.changed
    }

    pub(crate) fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    /// Starts to measure the time of leases, as the leader of this term.
    pub(crate) fn promote(&self, term: u64) {
        self.lessor.lock().promote(self.now(), self.options.extend);
        self.measured_term.store(term, Ordering::Release);
    }

    /// Stops measuring the time of leases.
    pub(crate) fn demote(&self) {
        self.measured_term.store(0, Ordering::Release);
        self.lessor.lock().demote();
        // Renewals that wait for the end of a lease must be sent to the new leader.
        self.changed.notify_waiters();
    }

    pub(crate) fn count_expired(&self) {
        self.expired.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of leases that this member has revoked because they expired.
    pub(crate) fn expired(&self) -> u64 {
        self.expired.load(Ordering::Relaxed)
    }
}
