//! The file with the times of the latest repairs. It is outside of `member`, so it also counts those with a new id.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use etcd_convert::Location;
use etcd_files::FileError;
use etcd_recovery::Repairs;
use tracing::warn;

/// The name of the file in the data directory. Each line is a time in seconds since 1970.
pub const HISTORY_FILE: &str = "repairs";

pub(crate) fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Reads the file. Damaged lines are left out: the limit is not worth a member that cannot be repaired.
pub(crate) fn load(location: &Location) -> Repairs {
    let text = etcd_files::read_text(&location.root.join(HISTORY_FILE)).unwrap_or_else(|error| {
        warn!(%error, kind = %error.kind(), "cannot read the times of earlier repairs");
        None
    });
    Repairs(
        text.unwrap_or_default()
            .lines()
            .filter_map(|line| line.parse().ok())
            .map(Duration::from_secs)
            .collect(),
    )
}

/// Adds a repair to the file, and returns its new content.
pub(crate) fn record(location: &Location) -> Result<Repairs, FileError> {
    let mut repairs = load(location);
    repairs.record(now());
    let text: String = repairs.0.iter().map(|time| format!("{}\n", time.as_secs())).collect();
    etcd_files::replace(&location.root.join(HISTORY_FILE), text.as_bytes()).map(|()| repairs)
}
