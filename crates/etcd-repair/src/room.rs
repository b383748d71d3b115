//! Waits until a full disk has room again.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_convert::Location;
use rustix::fs::{FallocateFlags, fallocate};

/// The space that must be free, in bytes. It is enough for two commits of the database.
const ROOM: u64 = 16 << 20;

/// The interval of the tests, and the shortest pause.
const INTERVAL: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(16);

/// If the disk is full again within this time, the room was not enough, and the next pause is twice as long.
const SOON: Duration = Duration::from_secs(60);

/// The pause before the first test. A start reads the whole index, so it must not be repeated all the time.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    pause: Duration,
    resumed: Option<Instant>,
}

impl Backoff {
    pub(crate) fn next(&mut self, now: Instant) -> Duration {
        let is_soon = self.resumed.is_some_and(|resumed| now.saturating_duration_since(resumed) < SOON);
        self.pause = if is_soon { MAX_PAUSE.min(self.pause * 2) } else { INTERVAL };
        self.pause
    }

    pub(crate) fn resume(&mut self, now: Instant) {
        self.resumed = Some(now);
    }
}

/// Completes when the disks of the log and of the database both have room.
pub(crate) async fn wait(location: &Location) {
    while [&location.wal, &location.snap].into_iter().any(|directory| is_full(directory)) {
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Reserves space in a file without a name, so that quotas count too. Other errors are left to the start.
fn is_full(directory: &Path) -> bool {
    let directory = directory.ancestors().find(|path| path.is_dir()).unwrap_or_else(|| Path::new("."));
    let reserved = tempfile::tempfile_in(directory)
        .and_then(|file| fallocate(&file, FallocateFlags::empty(), 0, ROOM).map_err(io::Error::from));
    reserved
        .is_err_and(|error| matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_grows_while_the_disk_fills_up_again() {
        let (mut backoff, mut now) = (Backoff::default(), Instant::now());
        let pauses = [0, 5, 5, 5, 5, 5, 60, 5].map(|running| {
            now += Duration::from_secs(running);
            let pause = backoff.next(now);
            backoff.resume(now);
            pause.as_secs()
        });
        assert_eq!(pauses, [1, 2, 4, 8, 16, 16, 1, 2]);
    }
}
