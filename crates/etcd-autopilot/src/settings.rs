//! The settings of one member.

use std::time::Duration;

use crate::Size;

/// The settings of one member. The size may change between two calls of a decider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// Name of this member.
    pub name: String,
    /// The advertised peer URLs of this member, sorted.
    pub peer_urls: Vec<String>,
    /// The number of voters that the cluster should have.
    pub size: Size,
    /// The times of the rules.
    pub timings: Timings,
}

impl Settings {
    /// Returns settings with the default timings.
    pub fn new(name: &str, peer_urls: Vec<String>, size: Size) -> Self {
        Self { name: name.to_owned(), peer_urls, size, timings: Timings::default() }
    }
}

/// The times of the rules. Most of them are multiples of the stabilization time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timings {
    /// The time for which a learner must keep up before it gets its vote. Default: 10 s.
    pub stabilization: Duration,
    /// The silence after which a voter gives its place to a learner with another name. Default: never.
    pub remove_dead_after: Option<Duration>,
}

impl Timings {
    /// The limit for a probe, and for the read barrier of a learner. So it also limits a round.
    pub const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

    /// The pause between two rounds of a newcomer. Founding takes up to three of them.
    pub const NEWCOMER_PAUSE: Duration = Duration::from_millis(200);

    /// Returns the pause between two rounds of a running member.
    pub fn pause(&self) -> Duration {
        (self.stabilization / 20).clamp(Duration::from_millis(100), Duration::from_millis(500))
    }

    /// Returns the longest time from one round to the next. After a longer time, the process was not running.
    pub(crate) fn longest_round(&self) -> Duration {
        self.pause() + 2 * Self::PROBE_TIMEOUT
    }

    /// Returns the silence after which a newcomer may replace its former self.
    pub(crate) fn replace_after(&self) -> Duration {
        self.stabilization / 2
    }

    /// Returns the silence after which a surplus voter is removed. A restart should take less.
    pub(crate) fn shrink_after(&self) -> Duration {
        self.stabilization.saturating_mul(6)
    }

    /// Returns the time without progress after which a learner is removed.
    pub(crate) fn drop_learner_after(&self) -> Duration {
        self.stabilization.saturating_mul(30)
    }
}

impl Default for Timings {
    fn default() -> Self {
        Self { stabilization: Duration::from_secs(10), remove_dead_after: None }
    }
}
