//! Measures how long entries take to apply. Counts and logs entries that exceed `--warning-apply-duration`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use etcd_metrics::{FROM_100_US, Histogram};
use parking_lot::RwLock;
use prometheus_client::encoding::DescriptorEncoder;
use tracing::warn;

/// Durations of requests, and the number of slow entries.
///
/// # Source
/// etcd `server/etcdserver/txn/util.go`, `WarnOfExpensiveRequest`.
#[derive(Debug)]
pub(crate) struct SlowApply {
    threshold: Duration,
    /// For each kind that was applied, the failed requests and then the successful ones.
    times: RwLock<BTreeMap<&'static str, [Histogram; 2]>>,
    count: AtomicU64,
}

impl SlowApply {
    /// If the threshold is zero, all entries are slow, as in etcd.
    pub(crate) fn new(threshold: Duration) -> Self {
        Self { threshold, times: RwLock::default(), count: AtomicU64::new(0) }
    }

    /// Records the duration of a request. `kind` is [`etcd_apply::Request::kind`].
    pub(crate) fn measure(&self, kind: &'static str, has_succeeded: bool, took: Duration) {
        let at = usize::from(has_succeeded);
        if let Some(times) = self.times.read().get(kind) {
            return times[at].observe(took);
        }
        let new = || [false, true].map(|_| Histogram::new(&FROM_100_US));
        self.times.write().entry(kind).or_insert_with(new)[at].observe(took);
    }

    /// Writes `etcd_server_apply_duration_seconds`.
    ///
    /// # Source
    /// etcd `server/etcdserver/txn/metrics.go`.
    pub(crate) fn encode(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let times = self.times.read();
        let family = times.iter().flat_map(|(kind, [failed, succeeded])| {
            let both = [("false", failed), ("true", succeeded)];
            let version = if *kind == "V2" { "v2" } else { "v3" };
            let seen = both.into_iter().filter(|(_, times)| times.count() > 0);
            seen.map(move |(success, times)| {
                ([("version", version), ("op", *kind), ("success", success)], times)
            })
        });
        let help = "The latency distributions of entries applied, by version, operation and success";
        Histogram::write_family(encoder, "etcd_server_apply_duration_seconds", help, family)
    }

    /// Counts and logs an entry if it was slow. `size` is its size in bytes.
    pub(crate) fn note(&self, index: u64, size: usize, took: Duration) {
        if took <= self.threshold {
            return;
        }
        self.count.fetch_add(1, Ordering::Relaxed);
        let (took_ms, expected_ms) = (took.as_millis(), self.threshold.as_millis());
        warn!(index, size, took_ms, expected_ms, "apply request took too long");
    }

    /// Returns the number of slow entries.
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_measured_by_success() {
        let slow = SlowApply::new(Duration::from_millis(100));
        slow.measure("Put", true, Duration::from_millis(1));
        slow.measure("Put", true, Duration::from_millis(2));
        slow.measure("Txn", false, Duration::from_millis(1));
        let counts = |kind| slow.times.read()[kind].each_ref().map(Histogram::count);
        assert_eq!((counts("Put"), counts("Txn")), ([0, 2], [1, 0]));
    }

    #[test]
    fn only_entries_above_the_threshold_are_counted() {
        let slow = SlowApply::new(Duration::from_millis(100));
        for ms in [0, 99, 100, 101, 5000] {
            slow.note(1, 10, Duration::from_millis(ms));
        }
        assert_eq!(slow.count(), 2);
    }
}
