//! Histograms of durations, without a lock.
//!
//! The histogram of `prometheus-client` locks a mutex for each value, and the threads of all connections would share it.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use prometheus_client::encoding::{
    DescriptorEncoder, EncodeLabelSet, EncodeMetric, MetricEncoder, NoLabelSet,
};
use prometheus_client::metrics::{MetricType, TypedMetric};

use crate::{SHARDS, shard};

/// The number of counters in two cache lines.
const LINE: usize = 16;

/// Bounds from 1 ms to 8.192 s. Most durations in etcd use them.
pub const FROM_1_MS: [u64; 14] = doubled(1000);

/// Bounds from 0.1 ms to 52.4 s, for work in memory.
pub const FROM_100_US: [u64; 20] = doubled(100);

/// Returns bounds in microseconds. Each bound is twice the previous one.
pub const fn doubled<const COUNT: usize>(first: u64) -> [u64; COUNT] {
    let mut bounds = [first; COUNT];
    let mut at = 1;
    while at < COUNT {
        bounds[at] = 2 * bounds[at - 1];
        at += 1;
    }
    bounds
}

/// A histogram of durations. Observing a duration is fast: it only needs two atomic additions without contention. Clones
/// share the counters.
#[derive(Clone)]
pub struct Histogram {
    /// The upper bounds of the buckets in microseconds, in ascending order.
    bounds: &'static [u64],
    /// For each shard: the buckets, including one without an upper bound, the sum in nanoseconds, and unused counters up to
    /// the end of a cache line.
    cells: Arc<[AtomicU64]>,
}

/// Creates a histogram with the bounds [`FROM_1_MS`].
impl Default for Histogram {
    fn default() -> Self {
        Self::new(&FROM_1_MS)
    }
}

impl Histogram {
    /// Creates a histogram. `bounds` are the upper bounds in microseconds, in ascending order.
    pub fn new(bounds: &'static [u64]) -> Self {
        let cells = (0..SHARDS * stride(bounds)).map(|_| AtomicU64::new(0)).collect();
        Self { bounds, cells }
    }

    /// Counts a duration.
    pub fn observe(&self, took: Duration) {
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        let bucket = self.bounds.iter().position(|bound| nanos <= bound * 1000).unwrap_or(self.bounds.len());
        let shard = shard() * stride(self.bounds);
        self.cells[shard + bucket].fetch_add(1, Ordering::Relaxed);
        self.cells[shard + self.bounds.len() + 1].fetch_add(nanos, Ordering::Relaxed);
    }

    /// Returns the number of durations.
    pub fn count(&self) -> u64 {
        (0..=self.bounds.len()).map(|cell| self.total(cell)).sum()
    }

    /// Returns the sum of all durations.
    pub fn sum(&self) -> Duration {
        Duration::from_nanos(self.total(self.bounds.len() + 1))
    }

    /// Writes the histogram as a separate family without labels.
    ///
    /// # Errors
    /// If the encoder fails.
    pub fn write(&self, encoder: &mut DescriptorEncoder<'_>, name: &str, help: &str) -> fmt::Result {
        self.encode(encoder.encode_descriptor(name, help, None, MetricType::Histogram)?)
    }

    /// Writes the histogram in milliseconds instead of seconds, as a separate family without labels.
    ///
    /// # Errors
    /// If the encoder fails.
    pub fn write_millis(&self, encoder: &mut DescriptorEncoder<'_>, name: &str, help: &str) -> fmt::Result {
        let encoder = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        self.encode_in(encoder, Duration::from_millis(1))
    }

    /// Writes the histograms of the family `name`, each with its labels.
    ///
    /// # Errors
    /// If the encoder fails.
    pub fn write_family<'a, L: EncodeLabelSet>(
        encoder: &mut DescriptorEncoder<'_>,
        name: &str,
        help: &str,
        family: impl IntoIterator<Item = (L, &'a Self)>,
    ) -> fmt::Result {
        let mut encoder = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (labels, histogram) in family {
            histogram.encode(encoder.encode_family(&labels)?)?;
        }
        Ok(())
    }

    /// Writes bounds and sum as multiples of `unit`.
    fn encode_in(&self, mut encoder: MetricEncoder<'_>, unit: Duration) -> fmt::Result {
        let micros = unit.as_micros() as f64;
        let bounds = self.bounds.iter().map(|bound| *bound as f64 / micros).chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> =
            bounds.enumerate().map(|(cell, bound)| (bound, self.total(cell))).collect();
        let count = buckets.iter().map(|(_, count)| count).sum();
        let sum = self.sum().as_secs_f64() / unit.as_secs_f64();
        encoder.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
    }

    /// Returns the sum of a cell over all shards.
    fn total(&self, cell: usize) -> u64 {
        let shards = self.cells.chunks(stride(self.bounds));
        shards.map(|shard| shard[cell].load(Ordering::Relaxed)).sum()
    }
}

impl fmt::Debug for Histogram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Histogram").field("count", &self.count()).field("sum", &self.sum()).finish()
    }
}

impl TypedMetric for Histogram {
    const TYPE: MetricType = MetricType::Histogram;
}

impl EncodeMetric for Histogram {
    fn encode(&self, encoder: MetricEncoder<'_>) -> fmt::Result {
        self.encode_in(encoder, Duration::from_secs(1))
    }

    fn metric_type(&self) -> MetricType {
        Self::TYPE
    }
}

const fn stride(bounds: &[u64]) -> usize {
    (bounds.len() + 2).next_multiple_of(LINE)
}

#[cfg(test)]
mod tests {
    use prometheus_client::registry::Registry;

    use super::*;
    use crate::page;

    #[test]
    fn durations_from_all_threads_are_counted() {
        let times = Histogram::default();
        for ms in [0, 1, 3] {
            std::thread::scope(|scope| drop(scope.spawn(|| times.observe(Duration::from_millis(ms))).join()));
        }
        times.observe(Duration::from_millis(8192));
        times.observe(Duration::from_secs(100));
        assert_eq!((times.count(), times.sum()), (5, Duration::from_millis(108_196)));
        let mut registry = Registry::default();
        registry.register("t_seconds", "help", times);
        let page = page(&registry).unwrap_or_default();
        for line in [
            "t_seconds_bucket{le=\"0.001\"} 2",
            "t_seconds_bucket{le=\"0.004\"} 3",
            "t_seconds_bucket{le=\"8.192\"} 4",
            "t_seconds_bucket{le=\"+Inf\"} 5",
            "t_seconds_count 5",
            "t_seconds_sum 108.196",
        ] {
            assert!(page.lines().any(|found| found == line), "{line} is not in:\n{page}");
        }
    }

    #[test]
    fn bounds_match_etcd() {
        assert_eq!(FROM_1_MS.last(), Some(&8_192_000));
        assert_eq!(FROM_100_US.last(), Some(&52_428_800));
    }
}
