//! The speed of a scrub.

use std::time::Duration;

/// The number of bytes that are read at once. A sync of the log may have to wait for such a read.
pub(super) const SLICE_BYTES: u64 = 128 << 10;

/// The usual rate, in bytes per second.
const RATE: f64 = (1 << 20) as f64;

/// A scrub is faster if it would otherwise need more than this part of the interval.
const PART_OF_INTERVAL: f64 = 0.25;

/// A pause is at least this many times as long as the slice before it. So the scrub yields to a busy disk or processor.
const MIN_REST: u32 = 3;

/// The maximum pause.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The rate of one scrub, in bytes per second.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace(f64);

impl Pace {
    /// Returns the pace for a scrub of `bytes`. `interval` is not zero.
    pub(super) fn new(bytes: u64, interval: Duration) -> Self {
        Self(RATE.max(bytes as f64 / (interval.as_secs_f64() * PART_OF_INTERVAL)))
    }

    /// Returns the pause after a slice of `bytes`, whose reading has taken `took`.
    pub(super) fn pause(self, bytes: u64, took: Duration) -> Duration {
        let planned = Duration::from_secs_f64(bytes as f64 / self.0);
        planned.saturating_sub(took).max(took * MIN_REST).min(MAX_PAUSE)
    }
}
