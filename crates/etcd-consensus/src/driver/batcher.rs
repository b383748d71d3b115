//! Lets proposals wait for each other when there are very many writers.
//!
//! Proposals that arrive during a sync share the next round. On a fast disk they are few, and each round costs every member
//! messages, wake-ups and a sync.

use std::time::{Duration, Instant};

/// Maximum time that a proposal waits for others in one member.
const MAX_WAIT: Duration = Duration::from_millis(2);
/// Smaller batches are not worth a wait.
const MIN_WANTED: usize = 16;
/// A smaller batch is a sign that most writers have left.
const FEW: usize = 4;
/// With this number of proposals, the cost of a round no longer matters.
const MAX_WANTED: usize = 128;

/// Estimates the number of writers from the largest recent batch. A batch waits for half of them, while the cluster
/// serves the other half. With few writers, batches do not wait, except for some ticks after the load has dropped.
#[derive(Debug, Default)]
pub(crate) struct Batcher {
    /// The size of the largest recent batch. It is halved with each tick, and with each very small batch.
    largest: usize,
    /// The time since which proposals are queued.
    since: Option<Instant>,
    is_waiting: bool,
}

impl Batcher {
    /// Returns whether to propose the `queued` proposals now. `may_propose` is whether that is possible.
    pub(crate) fn is_due(&mut self, queued: usize, may_propose: bool, now: Instant) -> bool {
        self.is_waiting = false;
        if queued == 0 {
            return false;
        }
        let since = *self.since.get_or_insert(now);
        if !may_propose {
            return false;
        }
        if queued < self.wanted() && now < since + MAX_WAIT {
            self.is_waiting = true;
            return false;
        }
        self.since = None;
        self.largest = if queued < FEW { self.largest / 2 } else { self.largest.max(queued) };
        true
    }

    /// Returns the number of proposals and the time that end the current wait, if there is one.
    pub(crate) fn awaits(&self) -> Option<(usize, Instant)> {
        self.since.filter(|_| self.is_waiting).map(|since| (self.wanted(), since + MAX_WAIT))
    }

    pub(crate) fn tick(&mut self) {
        self.largest /= 2;
    }

    fn wanted(&self) -> usize {
        let half = self.largest / 2;
        if half < MIN_WANTED { 1 } else { half.min(MAX_WANTED) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_batch(proposals: usize) -> (Batcher, Instant) {
        let (mut batcher, now) = (Batcher::default(), Instant::now());
        assert!(batcher.is_due(proposals, true, now));
        (batcher, now)
    }

    #[test]
    fn only_many_writers_wait_for_half_of_them() {
        for (largest, wanted) in [(1, 1), (31, 1), (32, 16), (100, 50), (4000, 128)] {
            let (mut batcher, now) = after_batch(largest);
            assert!(!batcher.is_due(wanted - 1, true, now));
            assert_eq!(batcher.awaits(), (wanted > 1).then_some((wanted, now + MAX_WAIT)));
            assert!(batcher.is_due(wanted, true, now), "{largest}");
            assert_eq!(batcher.awaits(), None);
        }
    }

    #[test]
    fn the_time_of_a_sync_counts_as_waiting() {
        let (mut batcher, now) = after_batch(100);
        assert!(!batcher.is_due(1, false, now));
        assert_eq!(batcher.awaits(), None, "the end of the sync causes the next turn");
        assert!(batcher.is_due(5, true, now + MAX_WAIT));
    }

    #[test]
    fn waits_end_when_the_writers_have_left() {
        let (mut batcher, now) = after_batch(100);
        batcher.tick();
        assert!(!batcher.is_due(1, true, now));
        assert!(batcher.is_due(1, true, now + MAX_WAIT));
        assert!(batcher.is_due(1, true, now + MAX_WAIT));
    }
}
