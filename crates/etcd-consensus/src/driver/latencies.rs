//! Recent samples of the time that this member, as the leader, needed to commit an entry.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The number of samples that are kept. It is enough for a 99th percentile.
const KEPT: usize = 512;

#[derive(Debug, Default)]
pub(crate) struct Latencies(Mutex<Samples>);

#[derive(Debug, Default)]
struct Samples {
    /// Oldest first.
    recent: VecDeque<Duration>,
    /// The number of samples since the start.
    total: u64,
}

impl Latencies {
    pub(crate) fn add(&self, took: Duration) {
        let mut samples = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if samples.recent.len() == KEPT {
            samples.recent.pop_front();
        }
        samples.recent.push_back(took);
        samples.total += 1;
    }

    /// See [`Raft::commit_latencies`](crate::Raft::commit_latencies).
    pub(crate) fn after(&self, seen: &mut u64) -> Vec<Duration> {
        let samples = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let new = samples.total.saturating_sub(*seen).min(samples.recent.len() as u64);
        *seen = samples.total;
        samples.recent.range(samples.recent.len() - new as usize..).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reader_gets_the_newest_samples_once() {
        let millis = |range: std::ops::Range<u64>| range.map(Duration::from_millis).collect::<Vec<_>>();
        let (latencies, mut seen) = (Latencies::default(), 0);
        for (added, expected) in [(0..0, 0..0), (0..3, 0..3), (3..3, 3..3), (3..5, 3..5), (5..600, 88..600)] {
            millis(added).into_iter().for_each(|took| latencies.add(took));
            assert_eq!(latencies.after(&mut seen), millis(expected));
        }
        assert_eq!(latencies.after(&mut 0), millis(88..600));
    }
}
