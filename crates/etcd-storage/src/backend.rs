//! The file below redb: large commits reach the disk in steps. Tests can inject faults and turn off syncs.

use std::fmt;
use std::fs::File;
use std::io;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use redb::backends::FileBackend;
use redb::{BackendError, DatabaseError, StorageBackend};

use crate::Faults;

/// Maximum number of bytes that wait for a sync. The Raft log is usually on the same disk: while a commit of 32 MB
/// is synced at once, all writes of clients wait.
pub(crate) const SYNC_STEP: usize = 2 << 20;

/// The step for disks with fast syncs, in bytes.
const MIN_SYNC_STEP: usize = 256 << 10;

/// The speed of a simple SSD.
const BYTES_PER_MICROSECOND: u128 = 256;

/// Returns the step for a disk that can sync in this time. Writing a step takes about as long, so it delays the log by
/// about one sync. Smaller steps would waste the time of a disk with slow syncs.
fn step_for(sync: Duration) -> usize {
    usize::try_from(sync.as_micros() * BYTES_PER_MICROSECOND)
        .unwrap_or(SYNC_STEP)
        .clamp(MIN_SYNC_STEP, SYNC_STEP)
}

/// A [`FileBackend`] that syncs large commits in steps, and calls [`Faults`] before each operation.
pub(crate) struct Backend {
    file: FileBackend,
    no_sync: bool,
    /// Bytes written since the last sync.
    unsynced: AtomicUsize,
    /// The number of bytes between two syncs, for the fastest sync so far.
    step: AtomicUsize,
    /// Whether a sync has failed. Written data may be lost then, and no later sync would notice.
    has_failed: AtomicBool,
    faults: Option<Arc<dyn Faults>>,
}

impl Backend {
    pub(crate) fn new(
        file: File,
        no_sync: bool,
        faults: Option<Arc<dyn Faults>>,
    ) -> Result<Self, DatabaseError> {
        let (unsynced, has_failed) = (AtomicUsize::new(0), AtomicBool::new(false));
        let step = AtomicUsize::new(SYNC_STEP);
        Ok(Self { file: FileBackend::new(file)?, no_sync, unsynced, step, has_failed, faults })
    }

    fn sync(&self) -> io::Result<()> {
        let bytes = self.unsynced.swap(0, Ordering::Relaxed);
        if let Some(faults) = &self.faults {
            faults.sync()?;
        }
        if self.no_sync {
            return Ok(());
        }
        let begun = Instant::now();
        self.file.sync_data()?;
        if bytes > 0 {
            self.step.fetch_min(step_for(begun.elapsed()), Ordering::Relaxed);
        }
        Ok(())
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        if let Some(faults) = &self.faults {
            faults.set_len(len)?;
        }
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        if self.has_failed.load(Ordering::Acquire) {
            return Err(io::Error::other("an earlier sync of the database failed"));
        }
        self.sync().inspect_err(|_| self.has_failed.store(true, Ordering::Release))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        if let Some(faults) = &self.faults {
            faults.write(offset, data.len())?;
        }
        self.file.write(offset, data)?;
        let unsynced = self.unsynced.fetch_add(data.len(), Ordering::Relaxed) + data.len();
        if unsynced >= self.step.load(Ordering::Relaxed) { self.sync_data() } else { Ok(()) }
    }

    fn close(&self) -> io::Result<()> {
        self.file.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.try_lock_range(start, end)
    }

    fn try_lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_range(start, end)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.query_lock_range(start, end)
    }
}

impl fmt::Debug for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Backend").field("file", &self.file).field("no_sync", &self.no_sync).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disks_with_slow_syncs_get_larger_steps() {
        for (milliseconds, step) in [(0, MIN_SYNC_STEP), (1, MIN_SYNC_STEP), (4, 1_024_000), (100, SYNC_STEP)]
        {
            assert_eq!(step_for(Duration::from_millis(milliseconds)), step);
        }
    }
}
