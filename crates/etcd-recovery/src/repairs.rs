//! The limit of repairs. A disk that damages data again and again needs a person.

use std::time::Duration;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The times of a member's latest repairs, oldest first. Each is measured from 1970, so that it survives a restart.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Repairs(pub Vec<Duration>);

impl Repairs {
    /// The maximum number of repairs in a day.
    pub const LIMIT: usize = 3;

    /// Returns the number of repairs in the last day.
    pub fn recent(&self, now: Duration) -> usize {
        self.0.iter().filter(|time| is_recent(**time, now)).count()
    }

    /// Returns whether another repair may begin.
    pub fn allows(&self, now: Duration) -> bool {
        self.recent(now) < Self::LIMIT
    }

    /// Adds a repair, and forgets the old ones.
    pub fn record(&mut self, now: Duration) {
        self.0.retain(|time| is_recent(*time, now));
        self.0.push(now);
    }
}

/// A time in the near future counts too: the clock may have been set back. A clock that was far ahead blocks nothing.
fn is_recent(time: Duration, now: Duration) -> bool {
    time.abs_diff(now) < DAY
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn hours(count: u64) -> Duration {
        Duration::from_secs(count * 3600)
    }

    #[test]
    fn the_fourth_repair_waits_until_the_first_is_a_day_old() {
        let mut repairs = Repairs::default();
        for hour in [100, 110, 120] {
            assert!(repairs.allows(hours(hour)));
            repairs.record(hours(hour));
        }
        for (hour, recent) in [(120, 3), (123, 3), (124, 2), (144, 0), (99, 3), (0, 0)] {
            assert_eq!(
                (repairs.recent(hours(hour)), repairs.allows(hours(hour))),
                (recent, recent < 3),
                "{hour}"
            );
        }
        repairs.record(hours(124));
        assert_eq!(repairs.0, [110, 120, 124].map(hours));
    }
}
