//! Metrics of the driver.

use std::sync::atomic::{AtomicU64, Ordering};

use etcd_metrics::Histogram;

/// Metrics of one member. Counters never decrease.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Changes of the leader (`etcd_server_leader_changes_seen_total`).
    pub leader_changes: Counter,
    /// Proposals that were dropped, including those of other members.
    pub proposals_failed: Counter,
    /// Repeated read index requests (`etcd_server_slow_read_indexes_total`).
    pub slow_read_indexes: Counter,
    /// Readers that gave up (`etcd_server_read_indexes_failed_total`).
    pub read_indexes_failed: Counter,
    /// Late heartbeats (`etcd_server_heartbeat_send_failures_total`).
    pub heartbeat_send_failures: Counter,
    /// Refused messages from other members.
    pub messages_refused: Counter,
    /// Rounds that became durable.
    pub rounds: Counter,
    /// Writes to the log.
    pub writes: Counter,
    /// Bytes written to the log (`etcd_disk_wal_write_bytes_total`).
    pub written_bytes: Counter,
    /// Durations of writes, without syncs (`etcd_disk_wal_write_duration_seconds`).
    pub write: Histogram,
    /// Durations of syncs (`etcd_disk_wal_fsync_duration_seconds`).
    pub fsync: Histogram,
    /// Durations of saving a snapshot mark (`etcd_debugging_snap_save_total_duration_seconds`).
    pub mark: Histogram,
    /// Durations of the syncs of snapshot marks (`etcd_snap_fsync_duration_seconds`).
    pub mark_fsync: Histogram,
}

/// A counter.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Returns the count.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(crate) fn add(&self, n: u64) {
        self.0.fetch_add(n, Ordering::Relaxed);
    }
}
