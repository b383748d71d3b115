//! Decides which revision to compact next. The time is passed in.

pub(crate) mod automatic;

use std::collections::VecDeque;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

/// The number of times that the revision is recorded per interval.
const SAMPLES: u32 = 10;

/// The interval of compactions if a number of revisions is kept.
const REVISION_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The history that automatic compactions keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// Everything: there are no automatic compactions.
    All,
    /// All revisions of this last period.
    Period(Duration),
    /// This number of revisions.
    Revisions(i64),
}

/// Decides when to compact, and up to which revision.
///
/// # Source
/// etcd `server/etcdserver/api/v3compactor/periodic.go` and `revision.go`.
#[derive(Debug)]
pub(crate) enum Plan {
    Periodic(Periodic),
    Revisions(Revisions),
}

impl Plan {
    /// Returns `None` if automatic compaction is disabled. `now` is the time of a monotonic clock.
    pub(crate) fn new(mode: Retention, now: Duration) -> Option<Self> {
        match mode {
            Retention::All => None,
            Retention::Period(period) => Some(Self::Periodic(Periodic::new(period, now))),
            Retention::Revisions(keep) => Some(Self::Revisions(Revisions { keep, last: 0 })),
        }
    }

    /// Returns the interval between two calls of [`Plan::sample`].
    pub(crate) fn interval(&self) -> Duration {
        match self {
            Self::Periodic(plan) => plan.sample_interval(),
            Self::Revisions(_) => REVISION_INTERVAL,
        }
    }

    /// Records the current revision. Returns the revision to compact to, if it is time and this member is the leader.
    pub(crate) fn sample(&mut self, now: Duration, revision: i64, leads: bool) -> Option<i64> {
        match self {
            Self::Periodic(plan) => plan.sample(now, revision, leads),
            Self::Revisions(plan) => plan.sample(revision, leads),
        }
    }

    /// Records a successful compaction up to `revision`.
    pub(crate) fn done(&mut self, now: Duration, revision: i64) {
        match self {
            Self::Periodic(plan) => plan.done(now, revision),
            Self::Revisions(plan) => plan.last = revision,
        }
    }
}

/// Keeps the history of a period. Compacts once per period, but at least every hour.
#[derive(Debug)]
pub(crate) struct Periodic {
    period: Duration,
    /// The revisions that were recorded during the last period, oldest first.
    seen: VecDeque<i64>,
    last_success: Duration,
    /// The time to wait after the last success.
    wait: Duration,
    last: i64,
}

impl Periodic {
    fn new(period: Duration, now: Duration) -> Self {
        Self { period, seen: VecDeque::new(), last_success: now, wait: period, last: 0 }
    }

    fn sample_interval(&self) -> Duration {
        (self.period.min(HOUR) / SAMPLES).max(Duration::from_millis(1))
    }

    fn sample(&mut self, now: Duration, revision: i64, leads: bool) -> Option<i64> {
        // The number of recorded revisions in one period.
        let samples = self.period.as_nanos() / self.sample_interval().as_nanos();
        self.seen.push_back(revision);
        while self.seen.len() as u128 > samples + 1 {
            self.seen.pop_front();
        }
        let oldest = *self.seen.front()?;
        let is_time = now.saturating_sub(self.last_success) >= self.wait;
        (leads && is_time && oldest != self.last).then_some(oldest)
    }

    fn done(&mut self, now: Duration, revision: i64) {
        self.last_success = now;
        self.last = revision;
        self.wait = self.period.min(HOUR);
    }
}

/// Keeps a number of revisions.
#[derive(Debug)]
pub(crate) struct Revisions {
    keep: i64,
    last: i64,
}

impl Revisions {
    fn sample(&self, revision: i64, leads: bool) -> Option<i64> {
        let to = revision.saturating_sub(self.keep);
        (leads && to > 0 && to != self.last).then_some(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// Calls the plan until `until`, with `per_minute` new revisions per minute. Returns the minute and the revision
    /// of each compaction.
    fn play(mode: Retention, until: Duration, per_minute: i64, leads: bool) -> Vec<(u64, i64)> {
        let mut plan = Plan::new(mode, Duration::ZERO).expect("it compacts");
        let mut now = Duration::ZERO;
        let mut done = Vec::new();
        while now < until {
            let revision = 1 + i64::try_from(now.as_secs()).expect("small") * per_minute / 60;
            if let Some(to) = plan.sample(now, revision, leads) {
                done.push((now.as_secs() / 60, to));
                plan.done(now, to);
            }
            now += plan.interval();
        }
        done
    }

    #[test]
    fn a_period_of_history_is_kept() {
        let periodic = |minutes: u32| Retention::Period(MINUTE * minutes);
        // Starts after ten minutes. Each compaction keeps the last ten minutes.
        assert_eq!(play(periodic(10), MINUTE * 41, 60, true), [(10, 1), (20, 601), (30, 1201), (40, 1801)]);
        // A longer period is compacted every hour, after the first period.
        assert_eq!(play(periodic(180), MINUTE * 301, 1, true), [(180, 1), (240, 61), (300, 121)]);
        assert_eq!(play(periodic(10), MINUTE * 41, 60, false), [], "a follower compacts nothing");
        assert_eq!(play(periodic(10), MINUTE * 41, 0, true), [(10, 1)], "nothing new, nothing to do");
    }

    #[test]
    fn a_number_of_revisions_is_kept() {
        let revisions = Retention::Revisions(100);
        assert_eq!(play(revisions, MINUTE * 21, 30, true), [(5, 51), (10, 201), (15, 351), (20, 501)]);
        assert_eq!(play(revisions, MINUTE * 21, 0, true), []);
        assert_eq!(play(revisions, MINUTE * 21, 30, false), []);
        assert!(Plan::new(Retention::All, Duration::ZERO).is_none());
    }

    #[test]
    fn a_compaction_that_failed_is_tried_again() {
        let mut plan = Plan::new(Retention::Period(MINUTE), Duration::ZERO).expect("it compacts");
        let wanted: Vec<_> =
            (0..13).filter_map(|n| plan.sample(plan.interval() * n, 7 + i64::from(n), true)).collect();
        assert_eq!(wanted, [7, 8, 9]);
    }
}
