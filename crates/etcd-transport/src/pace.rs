//! Slows down the transfer of a database while it delays the writes of this member.
//!
//! Only the sender has writes: the receiver gets no entries until it has the database. Its disk and its limit still
//! slow down the sender, because the queues between them are short.

mod controller;

use std::io::{self, Read, Write};
use std::num::NonZeroU64;
use std::thread;
use std::time::{Duration, Instant};

use controller::Controller;

/// The number of bytes between two pauses.
const STEP: usize = 128 << 10;

/// The time between two adjustments of the rate.
const INTERVAL: Duration = Duration::from_millis(20);

/// A transfer may make up for this much lost time, such as a sleep that ended late.
const SLACK: Duration = Duration::from_millis(2);

/// See [`Node::write_latencies`](crate::Node::write_latencies).
type Latencies = dyn Fn(&mut u64) -> Vec<Duration>;

/// A reader or writer that pauses if it is faster than its [`Controller`] allows.
pub(crate) struct RateLimited<T> {
    inner: T,
    latencies: Box<Latencies>,
    controller: Controller,
    /// The position in `latencies`.
    seen: u64,
    /// The bytes of the current step, and the time at which the previous step was due.
    step: (usize, Instant),
    /// The bytes of the current interval, and its beginning.
    interval: (usize, Instant),
}

impl<T> RateLimited<T> {
    /// `limit` is the maximum rate in bytes per second.
    pub(crate) fn new(
        inner: T,
        latencies: impl Fn(&mut u64) -> Vec<Duration> + 'static,
        limit: Option<NonZeroU64>,
    ) -> Self {
        let mut seen = 0;
        let limit = limit.map_or(f64::INFINITY, |limit| limit.get() as f64);
        let controller = Controller::new(latencies(&mut seen), limit);
        let now = Instant::now();
        Self { inner, latencies: Box::new(latencies), controller, seen, step: (0, now), interval: (0, now) }
    }

    pub(crate) fn into_inner(self) -> T {
        self.inner
    }

    fn passed(&mut self, bytes: usize) {
        self.step.0 += bytes;
        if self.step.0 >= STEP {
            thread::sleep(self.end_step(Instant::now()));
        }
    }

    /// Returns the pause before the next step.
    fn end_step(&mut self, now: Instant) -> Duration {
        let (bytes, previous) = self.step;
        self.interval.0 += bytes;
        let elapsed = now - self.interval.1;
        if elapsed >= INTERVAL {
            self.controller.update(elapsed, self.interval.0, &(self.latencies)(&mut self.seen));
            self.interval = (0, now);
        }
        let due = previous + Duration::from_secs_f64(bytes as f64 / self.controller.rate());
        self.step = (0, due.max(now - SLACK));
        due.saturating_duration_since(now)
    }
}

impl<T: Write> Write for RateLimited<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.passed(written);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<T: Read> Read for RateLimited<T> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(bytes)?;
        self.passed(read);
        Ok(read)
    }
}

#[cfg(test)]
mod tests;
