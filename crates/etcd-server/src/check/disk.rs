//! Measures the disk of the data directory.

use std::io::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::disk::data_dir::DataDir;

/// The maximum number of syncs, and the maximum time for all of them.
const MAX_SYNCS: usize = 50;
const MAX_TIME: Duration = Duration::from_secs(1);

/// `TMPFS_MAGIC` of Linux: the type of a file system in memory.
const TMPFS_MAGIC: u64 = 0x0102_1994;

/// Properties of a disk. A field is `None` if it cannot be determined.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct MeasuredDisk {
    /// The free space, plus the size of the current database.
    pub(super) space: Option<u64>,
    /// Whether the file system is in memory.
    pub(super) is_memory: bool,
    /// The 90th percentile of the duration of a sync on the disk of the WAL.
    pub(super) sync: Option<Duration>,
}

/// Measures the disks of the database and the WAL. The files need not exist.
pub(super) fn measure(paths: &DataDir) -> MeasuredDisk {
    let database = existing(&paths.database);
    let used = paths.database.metadata().map(|file| file.len()).unwrap_or_default();
    let space =
        rustix::fs::statvfs(database).ok().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) + used);
    let kind = rustix::fs::statfs(database).ok().and_then(|disk| u64::try_from(disk.f_type).ok());
    MeasuredDisk { space, is_memory: kind == Some(TMPFS_MAGIC), sync: sync_time(existing(&paths.wal)) }
}

/// Returns the nearest existing directory.
fn existing(path: &Path) -> &Path {
    let found = path.ancestors().find(|path| path.is_dir());
    found.filter(|path| !path.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

/// Measures the duration of syncs with an unnamed file, which disappears when it is closed.
fn sync_time(directory: &Path) -> Option<Duration> {
    let mut file = tempfile::tempfile_in(directory).ok()?;
    let begun = Instant::now();
    let mut times = Vec::new();
    while times.len() < MAX_SYNCS && begun.elapsed() < MAX_TIME {
        let before = Instant::now();
        file.write_all(&[0; 2048]).and_then(|()| file.sync_data()).ok()?;
        times.push(before.elapsed());
    }
    times.sort_unstable();
    times.get(times.len() * 9 / 10).copied()
}
