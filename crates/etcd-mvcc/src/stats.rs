//! The counters of the key space.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use etcd_metrics::{Histogram, doubled};

/// Bounds in microseconds.
///
/// # Source
/// etcd `server/storage/mvcc/metrics.go`.
const INDEX_PAUSE: [u64; 14] = doubled(500);
const ROWS_PAUSE: [u64; 13] = doubled(1000);
const COMPACTION: [u64; 14] = doubled(100_000);

/// Counters since the store was opened, and the current number of keys.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stats {
    /// Existing keys.
    pub keys: u64,
    /// Completed ranges, including those in transactions.
    pub ranges: u64,
    /// Keys put.
    pub puts: u64,
    /// Keys deleted.
    pub deletes: u64,
    /// Transactions with more than one change.
    pub txns: u64,
    /// The size of the keys and values that were put.
    pub put_bytes: u64,
    /// Rows removed by compaction.
    pub compacted: u64,
    /// The time at which the last compaction ended, in seconds since 1970; 0 if there was none.
    pub compacted_at: u64,
    /// Reads of several keys that are in progress.
    pub open_reads: u64,
}

/// Durations of compactions.
#[derive(Debug)]
#[non_exhaustive]
pub struct CompactionTimes {
    /// The time for which one step locks the index.
    pub index_pause: Histogram,
    /// The duration of one batch of removed rows.
    pub rows_pause: Histogram,
    /// The duration of a whole compaction.
    pub total: Histogram,
}

impl Default for CompactionTimes {
    fn default() -> Self {
        Self {
            index_pause: Histogram::new(&INDEX_PAUSE),
            rows_pause: Histogram::new(&ROWS_PAUSE),
            total: Histogram::new(&COMPACTION),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) ranges: AtomicU64,
    pub(crate) puts: AtomicU64,
    pub(crate) deletes: AtomicU64,
    pub(crate) txns: AtomicU64,
    pub(crate) put_bytes: AtomicU64,
    pub(crate) compacted: AtomicU64,
    pub(crate) compacted_at: AtomicU64,
    pub(crate) times: CompactionTimes,
}

impl Counters {
    /// Records that a compaction has ended now.
    pub(crate) fn compaction_ended(&self) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.compacted_at.store(now.as_secs(), Ordering::Relaxed);
    }

    pub(crate) fn read(&self, keys: u64, open_reads: u64) -> Stats {
        let get = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Stats {
            keys,
            ranges: get(&self.ranges),
            puts: get(&self.puts),
            deletes: get(&self.deletes),
            txns: get(&self.txns),
            put_bytes: get(&self.put_bytes),
            compacted: get(&self.compacted),
            compacted_at: get(&self.compacted_at),
            open_reads,
        }
    }
}

pub(crate) fn add(counter: &AtomicU64, amount: usize) {
    counter.fetch_add(amount as u64, Ordering::Relaxed);
}
