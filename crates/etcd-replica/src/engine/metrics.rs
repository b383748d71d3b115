//! The metrics of Raft, the WAL, the key space and the database. They have etcd's names and are read at each scrape.

use std::fmt;
use std::sync::Arc;

use etcd_apply::AuthState;
use etcd_consensus::Raft;
use etcd_metrics::{Histogram, doubled};
use etcd_mvcc::Store;
use etcd_storage::Storage;
use etcd_watch::Hub;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

use crate::log::waiters::{Applied, Waiters};
use crate::machine::slow_apply::SlowApply;

/// Registers the metrics of Raft, the store, the database and users.
pub(crate) fn register(
    registry: &mut Registry,
    raft: Raft,
    store: Store,
    storage: Storage,
    users: AuthState,
    slow_apply: Arc<SlowApply>,
    waiters: Arc<Waiters<Applied>>,
) {
    registry.register_collector(Box::new(EngineMetrics { raft, store, storage, users, slow_apply, waiters }));
}

/// Adds the gauge that is 1 while the state machine installs a snapshot.
pub(crate) fn register_installing(registry: &mut Registry) -> Gauge {
    let installing = Gauge::default();
    let help = "1 while a received snapshot is applied, otherwise 0";
    registry.register("etcd_server_snapshot_apply_in_progress_total", help, installing.clone());
    installing
}

/// The durations of hashes of the data.
#[derive(Debug)]
pub(crate) struct HashTimes {
    /// Of the whole database.
    pub(crate) database: Histogram,
    /// Of the key space up to a revision.
    pub(crate) revision: Histogram,
}

impl Default for HashTimes {
    fn default() -> Self {
        /// Source: etcd `server/storage/mvcc/metrics.go`.
        const BOUNDS: [u64; 15] = doubled(10_000);
        Self { database: Histogram::new(&BOUNDS), revision: Histogram::new(&BOUNDS) }
    }
}

impl HashTimes {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let help = "How long it takes to hash the database";
        registry.register("etcd_mvcc_hash_duration_seconds", help, self.database.clone());
        let help = "How long it takes to hash the keys up to a revision";
        registry.register("etcd_mvcc_hash_rev_duration_seconds", help, self.revision.clone());
    }
}

/// Registers the metrics of watchers.
pub(crate) fn register_watch(registry: &mut Registry, hub: Hub) {
    registry.register_collector(Box::new(WatchMetrics(hub)));
}

struct WatchMetrics(Hub);

impl fmt::Debug for WatchMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WatchMetrics")
    }
}

impl Collector for WatchMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let stats = self.0.stats();
        for (name, help, value) in [
            ("etcd_debugging_mvcc_watch_stream_total", "Watch streams", stats.streams),
            ("etcd_debugging_mvcc_watcher_total", "Watchers", stats.watchers),
            (
                "etcd_debugging_mvcc_slow_watcher_total",
                "Watchers that have missed events",
                stats.slow_watchers,
            ),
            ("etcd_debugging_mvcc_pending_events_total", "Events that wait to be sent", stats.pending_events),
        ] {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX)).encode(metric)?;
        }
        Ok(())
    }
}

struct EngineMetrics {
    raft: Raft,
    store: Store,
    storage: Storage,
    users: AuthState,
    slow_apply: Arc<SlowApply>,
    waiters: Arc<Waiters<Applied>>,
}

impl fmt::Debug for EngineMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EngineMetrics")
    }
}

impl Collector for EngineMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.counters(&mut encoder)?;
        self.gauges(&mut encoder)?;
        self.histograms(&mut encoder)
    }
}

impl EngineMetrics {
    fn counters(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let raft = self.raft.metrics();
        let stats = self.store.stats();
        let counters = [
            (
                "etcd_server_leader_changes_seen",
                "Changes of leader that this member has seen",
                raft.leader_changes.get(),
            ),
            ("etcd_server_slow_apply", "Entries that took long to apply", self.slow_apply.count()),
            (
                "etcd_server_proposals_failed",
                "Proposals of this member that were refused, timed out or were canceled",
                self.waiters.failed(),
            ),
            (
                "etcd_server_slow_read_indexes",
                "Read barriers that had to repeat their request to the leader",
                raft.slow_read_indexes.get(),
            ),
            (
                "etcd_server_read_indexes_failed",
                "Read barriers that ended without a read index",
                raft.read_indexes_failed.get(),
            ),
            (
                "etcd_server_heartbeat_send_failures",
                "Heartbeats that were sent late",
                raft.heartbeat_send_failures.get(),
            ),
            ("etcd_mvcc_range", "Ranges read", stats.ranges),
            ("etcd_mvcc_put", "Keys put", stats.puts),
            ("etcd_mvcc_delete", "Keys deleted", stats.deletes),
            ("etcd_mvcc_txn", "Transactions with more than one change", stats.txns),
            ("etcd_debugging_mvcc_range", "Ranges read; an older name", stats.ranges),
            ("etcd_debugging_mvcc_put", "Keys put; an older name", stats.puts),
            ("etcd_debugging_mvcc_delete", "Keys deleted; an older name", stats.deletes),
            ("etcd_debugging_mvcc_txn", "Transactions with more than one change; an older name", stats.txns),
            ("etcd_debugging_mvcc_db_compaction_keys", "Rows removed by compaction", stats.compacted),
        ];
        for (name, help, value) in counters {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(value).encode(metric)?;
        }
        Ok(())
    }

    fn gauges(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let stats = self.store.stats();
        let gauges = [
            (
                "etcd_server_proposals_pending",
                "Proposals of this member that wait for their outcome",
                self.waiters.pending() as u64,
            ),
            (
                "etcd_disk_wal_write_bytes_total",
                "Bytes written to the log",
                self.raft.metrics().written_bytes.get(),
            ),
            ("etcd_debugging_mvcc_keys_total", "Keys that exist", stats.keys),
            (
                "etcd_debugging_mvcc_total_put_size_in_bytes",
                "Bytes of the keys and values put",
                stats.put_bytes,
            ),
            (
                "etcd_debugging_mvcc_compact_revision",
                "The revision of the last compaction",
                u64::try_from(self.store.compact_revision()).unwrap_or_default(),
            ),
            ("etcd_debugging_auth_revision", "The revision of users and roles", self.users.revision()),
            (
                "etcd_mvcc_db_disk_size_in_bytes",
                "The disk space of the database file and its large values in bytes",
                self.storage.size().on_disk,
            ),
            (
                "etcd_disk_backend_durable_index",
                "The raft index up to which the database is durable",
                self.storage.durable_index(),
            ),
            (
                "etcd_debugging_mvcc_db_compaction_last",
                "The unix time of the last compaction; 0 if there was none since the start",
                stats.compacted_at,
            ),
            (
                "etcd_mvcc_db_open_read_transactions",
                "Reads of several keys that are in progress",
                stats.open_reads,
            ),
            (
                "etcd_disk_defrag_inflight",
                "Whether a defragmentation is running: 1 if it is, otherwise 0",
                u64::from(self.storage.is_defragmenting()),
            ),
        ];
        for (name, help, value) in gauges {
            let metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX)).encode(metric)?;
        }
        Ok(())
    }

    fn histograms(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let raft = self.raft.metrics();
        self.slow_apply.encode(encoder)?;
        for (name, help, times) in [
            ("wal_fsync", "The duration of syncs of the log", &raft.fsync),
            ("wal_write", "The duration of writes to the log, without the sync", &raft.write),
            ("backend_commit", "The duration of commits of the database", self.storage.commit_times()),
            ("backend_defrag", "The duration of defragmentations", self.storage.defragment_times()),
            ("backend_snapshot", "The duration of sending a snapshot", self.storage.snapshot_times()),
        ] {
            times.write(encoder, &format!("etcd_disk_{name}_duration_seconds"), help)?;
        }
        let help = "How long it takes to save a snapshot mark in the log";
        raft.mark.write(encoder, "etcd_debugging_snap_save_total_duration_seconds", help)?;
        let help = "How long syncs of snapshot marks take";
        raft.mark_fsync.write(encoder, "etcd_snap_fsync_duration_seconds", help)?;
        let compactions = self.store.compaction_times();
        for (name, help, times) in [
            ("index_compaction_pause", "How long a compaction locks the index", &compactions.index_pause),
            (
                "db_compaction_pause",
                "How long a compaction takes for one batch of rows",
                &compactions.rows_pause,
            ),
            ("db_compaction_total", "How long compactions take", &compactions.total),
        ] {
            let name = format!("etcd_debugging_mvcc_{name}_duration_milliseconds");
            times.write_millis(encoder, &name, help)?;
        }
        Ok(())
    }
}
