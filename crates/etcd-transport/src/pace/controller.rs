//! Finds the highest rate of a transfer that does not delay writes. It has no clock and does no I/O.

use std::time::Duration;

/// A write is delayed if it takes longer than this multiple of the 99th percentile before the transfer.
const TOLERANCE: u32 = 3;

/// Faster writes are never delayed: the scheduler alone causes such differences.
const NEGLIGIBLE: Duration = Duration::from_millis(1);

/// The 99th percentile that is assumed if there were no writes before the transfer.
///
/// Source: etcd's FAQ, on the duration of syncs of the WAL.
const USUAL: Duration = Duration::from_millis(10);

/// A delayed write halves the rate, and this many others double it. So the rate settles where fewer than 1 % are delayed.
const WRITES_TO_DOUBLE: f64 = 128.0;

/// The rate also doubles in this time, so that it recovers when there are few writes.
const TIME_TO_DOUBLE: Duration = Duration::from_secs(4);

/// Further delayed writes of one interval do not count. They were all caused by the same rate.
const MAX_HALVINGS: usize = 2;

/// The minimum rate in bytes per second. Writes can be slow for other reasons, and the transfer must still end.
const MIN_RATE: f64 = 16e6;

/// Writes that stay slow for this time at the minimum rate have another cause, such as more clients. They become the
/// new measure.
const REMEASURE: Duration = Duration::from_secs(2);

/// The rate of one transfer, with multiplicative increase and decrease. It begins at the limit.
#[derive(Debug)]
pub(super) struct Controller {
    /// Slower writes count as delayed.
    threshold: Duration,
    /// In bytes per second, like the next two fields. It may be infinite.
    rate: f64,
    limit: f64,
    /// The highest throughput of an interval so far.
    peak: f64,
    /// The time since the rate has reached its minimum, and the latencies in it.
    at_minimum: (Duration, Vec<Duration>),
}

impl Controller {
    /// `idle` has the latencies of the last writes before the transfer. `limit` is the maximum rate in bytes per second.
    pub(super) fn new(idle: Vec<Duration>, limit: f64) -> Self {
        Self { threshold: threshold(idle), rate: limit, limit, peak: 0.0, at_minimum: Default::default() }
    }

    /// Returns the allowed bytes per second. It may be infinite.
    pub(super) fn rate(&self) -> f64 {
        self.rate
    }

    /// Adjusts the rate after an `interval`, in which `bytes` were transferred and writes with these `latencies` ended.
    pub(super) fn update(&mut self, interval: Duration, bytes: usize, latencies: &[Duration]) {
        self.peak = self.peak.max(bytes as f64 / interval.as_secs_f64());
        let delayed = latencies.iter().filter(|took| **took > self.threshold).count();
        let rate = if delayed > 0 {
            // Halving a rate that was never reached would have no effect.
            self.rate.min(self.peak) / f64::from(1 << delayed.min(MAX_HALVINGS))
        } else {
            let by_writes = latencies.len() as f64 / WRITES_TO_DOUBLE;
            self.rate * by_writes.max(interval.div_duration_f64(TIME_TO_DOUBLE)).exp2()
        };
        self.rate = rate.max(MIN_RATE).min(self.limit);
        self.remeasure(interval, latencies);
    }

    fn remeasure(&mut self, interval: Duration, latencies: &[Duration]) {
        let (mut time, mut seen) = std::mem::take(&mut self.at_minimum);
        // Single timely writes raise the rate a little.
        if self.rate < 2.0 * MIN_RATE {
            time += interval;
            seen.extend(latencies);
            if time < REMEASURE {
                self.at_minimum = (time, seen);
            } else if !seen.is_empty() {
                self.threshold = threshold(seen);
            }
        }
    }
}

/// Returns the latency above which a write is delayed, from those of undisturbed writes.
fn threshold(mut latencies: Vec<Duration>) -> Duration {
    latencies.sort_unstable();
    let percentile = latencies.get(latencies.len() * 99 / 100).copied().unwrap_or(USUAL);
    (percentile * TOLERANCE).max(NEGLIGIBLE)
}

#[cfg(test)]
mod tests;
