//! The times of a member's scrubs, and the file that keeps them over restarts.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use etcd_files::{At as _, FileError};
use serde::{Deserialize, Serialize};

/// The name of the file, beside the database. It has the schedule as JSON. It needs no checksum: a wrong number delays
/// the reading of some data by one interval at most.
pub(super) const FILE: &str = "scrubbed";

/// The last scrub, and the progress of the next one. Times are measured from 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Schedule {
    /// The next scrub is due one interval after this time. The interval may differ after a restart.
    since: Duration,
    /// The end of the last complete scrub, or zero.
    pub(super) completed: Duration,
    /// Its duration, without the time for which the member was stopped.
    pub(super) took: Duration,
    /// The scrub that has begun, if any.
    pub(super) progress: Option<Progress>,
}

/// The state of an incomplete scrub.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Progress {
    /// The encoded position in the database.
    pub(super) position: Vec<u8>,
    /// Whether only the log is left. After a restart, it is read from its beginning.
    pub(super) has_read_database: bool,
    pub(super) bytes: u64,
    pub(super) took: Duration,
}

impl Schedule {
    /// Returns a schedule whose first scrub is due after `part` (0 to 1) of an interval. With a random part, the members
    /// of a cluster scrub at different times.
    pub(super) fn first(now: Duration, interval: Duration, part: f64) -> Self {
        Self { since: now.saturating_sub(interval.min(now).mul_f64(1.0 - part)), ..Self::default() }
    }

    /// Returns the time until the next scrub, or zero if it is due.
    pub(super) fn wait(&mut self, now: Duration, interval: Duration) -> Duration {
        // The clock may have been set back.
        self.since = self.since.min(now);
        if self.progress.is_some() { Duration::ZERO } else { interval.saturating_sub(now - self.since) }
    }

    /// Returns the time at which the next scrub is overdue: the one after it would be due then.
    pub(super) fn deadline(&self, interval: Duration) -> Duration {
        self.since.saturating_add(interval.saturating_mul(2))
    }

    /// Ends the current scrub. The next one is due a whole number of intervals after this one was, so members that
    /// were stopped together do not stay in step.
    pub(super) fn complete(&mut self, now: Duration, interval: Duration) {
        let late = now.saturating_sub(self.since).as_nanos() % interval.as_nanos();
        let since = now.saturating_sub(Duration::from_nanos(u64::try_from(late).unwrap_or_default()));
        let took = self.progress.take().unwrap_or_default().took;
        *self = Self { since, completed: now, took, progress: None };
    }

    /// Reads the file. Returns `None` if there is none.
    pub(super) fn read(path: &Path) -> Result<Option<Self>, FileError> {
        etcd_files::read_text(path)?.map(|text| serde_json::from_str(&text).at("read", path)).transpose()
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), FileError> {
        etcd_files::replace(path, &serde_json::to_vec(self).at("write", path)?)
    }
}

/// Returns the time since 1970.
pub(super) fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}
