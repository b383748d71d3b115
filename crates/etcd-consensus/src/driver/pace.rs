//! Limits the rate of read index requests when there are very many readers.

use std::time::{Duration, Instant};

/// Requests are only delayed at this number of readers per second, or more. With fewer readers, each request is sent at
/// once, so that no reader waits longer than necessary.
const BUSY_READERS_PER_SECOND: f64 = 4_000.0;
/// Time between two requests when there are many readers. Every request costs all members messages and
/// wake-ups; with that many readers, one millisecond combines several requests into one.
const INTERVAL: Duration = Duration::from_millis(1);

/// Requests are only delayed if at least this many readers wait. With a few fast clients, a delay gains nothing.
const MANY_WAITING: usize = 16;

/// Decides at each tick whether there are many readers, and if so, when the next request may be sent.
#[derive(Debug)]
pub(crate) struct ReadPacer {
    /// Minimum number of readers in one tick that counts as busy.
    busy_readers: u64,
    arrived: u64,
    most_waiting: usize,
    is_busy: bool,
    next: Option<Instant>,
}

impl ReadPacer {
    pub(crate) fn new(tick: Duration) -> Self {
        // A fraction of a reader does not matter.
        let busy_readers = (tick.as_secs_f64() * BUSY_READERS_PER_SECOND).ceil() as u64;
        Self { busy_readers: busy_readers.max(1), arrived: 0, most_waiting: 0, is_busy: false, next: None }
    }

    /// Counts new readers. `waiting` includes them.
    pub(crate) fn add_readers(&mut self, readers: usize, waiting: usize) {
        self.arrived += readers as u64;
        self.most_waiting = self.most_waiting.max(waiting);
    }

    pub(crate) fn tick(&mut self) {
        self.is_busy = self.arrived >= self.busy_readers && self.most_waiting >= MANY_WAITING;
        (self.arrived, self.most_waiting) = (0, 0);
    }

    /// Ends the delay if its time has passed. A delay must not end during a turn: then no request would be sent, and no
    /// turn would be planned for it.
    pub(crate) fn begin_turn(&mut self, now: Instant) {
        self.next.take_if(|next| *next <= now);
    }

    /// Returns the time at which the next request may be sent, or `None` if it may be sent now.
    pub(crate) fn next_request_at(&self) -> Option<Instant> {
        self.next
    }

    pub(crate) fn request_sent(&mut self, now: Instant) {
        self.next = self.is_busy.then(|| now + INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_delayed_only_with_many_readers() {
        let (mut pace, now) = (ReadPacer::new(Duration::from_secs(1)), Instant::now());
        for (readers, waiting, is_delayed) in
            [(1000, 100, false), (20_000, 100, true), (20_000, 1, false), (0, 0, false)]
        {
            pace.add_readers(readers, waiting);
            pace.tick();
            assert_eq!(pace.next_request_at(), None, "the first request is sent at once");
            pace.request_sent(now);
            pace.begin_turn(now + INTERVAL / 2);
            assert_eq!(pace.next_request_at(), is_delayed.then_some(now + INTERVAL), "{readers}, {waiting}");
            pace.begin_turn(now + INTERVAL);
        }
    }
}
