//! The file below redb: commits reach the disk in order, and large ones in steps. Tests can inject faults and turn off syncs.

use std::fmt;
use std::io;
use std::ops::Bound;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use redb::backends::FileBackend;
use redb::{BackendError, DatabaseError, StorageBackend};

use crate::Faults;
use crate::checked_file::CheckedFile;
use crate::dirty_pages::{DirtyPages, MAX_WRITE};

/// Maximum number of bytes that wait for a sync. The Raft log is usually on the same disk: while a commit of 32 MB
/// is synced at once, all writes of clients wait.
pub(crate) const SYNC_STEP: usize = 2 << 20;

/// The step for disks with fast syncs, in bytes.
const MIN_SYNC_STEP: usize = 256 << 10;

/// Maximum number of bytes that are sorted before they are written. This is a commit at 50,000 small puts per second.
const MAX_UNWRITTEN: usize = 2 << 20;

/// The speed of a simple SSD.
const BYTES_PER_MICROSECOND: u128 = 256;

/// Returns the step for a disk that can sync in this time. Writing a step takes about as long, so it delays the log by
/// about one sync. Smaller steps would waste the time of a disk with slow syncs.
fn step_for(sync: Duration) -> usize {
    usize::try_from(sync.as_micros() * BYTES_PER_MICROSECOND)
        .unwrap_or(SYNC_STEP)
        .clamp(MIN_SYNC_STEP, SYNC_STEP)
}

/// A [`FileBackend`] that checks reads, sorts writes, syncs large commits in steps, and calls [`Faults`] before each operation.
pub(crate) struct Backend {
    file: FileBackend,
    /// The same file.
    checked: Arc<CheckedFile>,
    no_sync: bool,
    /// Locked while the file is changed. Readers do not need it.
    writer: Mutex<Writer>,
    /// Never locked during a system call. A part stays here until it is in the file.
    unwritten: RwLock<DirtyPages>,
    faults: Option<Arc<dyn Faults>>,
}

struct Writer {
    /// Bytes written since the last sync.
    unsynced: usize,
    /// The number of bytes between two syncs, for the fastest sync so far.
    step: usize,
    /// Set after a write or sync has failed. Written data may be lost then, and no later sync would notice.
    failure: Option<io::ErrorKind>,
}

impl Backend {
    pub(crate) fn new(
        checked: &Arc<CheckedFile>,
        no_sync: bool,
        faults: Option<Arc<dyn Faults>>,
    ) -> Result<Self, DatabaseError> {
        let writer = Mutex::new(Writer { unsynced: 0, step: SYNC_STEP, failure: None });
        let file = FileBackend::new(checked.file.try_clone()?)?;
        Ok(Self { file, checked: Arc::clone(checked), no_sync, writer, unwritten: RwLock::default(), faults })
    }

    /// Writes all waiting parts to the file.
    fn flush(&self, writer: &mut Writer) -> io::Result<()> {
        // Writes to a file that was cut would hide this behind zeros.
        self.checked.check_len()?;
        let unwritten = self.unwritten.read().clone();
        unwritten.write(|offset, data| self.write_now(writer, offset, data))?;
        *self.unwritten.write() = DirtyPages::default();
        Ok(())
    }

    fn write_now(&self, writer: &mut Writer, offset: u64, data: &[u8]) -> io::Result<()> {
        if writer.unsynced + data.len() > writer.step {
            self.sync(writer)?;
        }
        if let Some(faults) = &self.faults {
            faults.write(offset, data.len())?;
        }
        writer.unsynced += data.len();
        self.file.write(offset, data)?;
        self.checked.note_stored(offset, data);
        Ok(())
    }

    fn sync(&self, writer: &mut Writer) -> io::Result<()> {
        if let Some(faults) = &self.faults {
            faults.sync()?;
        }
        let bytes = std::mem::take(&mut writer.unsynced);
        if self.no_sync {
            return Ok(());
        }
        let begun = Instant::now();
        self.file.sync_data()?;
        if bytes > 0 {
            writer.step = writer.step.min(step_for(begun.elapsed()));
        }
        Ok(())
    }

    /// Changes the file, unless an earlier change has failed, or the database is corrupt.
    fn change(&self, change: impl FnOnce(&mut Writer) -> io::Result<()>) -> io::Result<()> {
        let mut writer = self.writer.lock();
        if let Some(kind) = writer.failure {
            return Err(io::Error::new(kind, "an earlier write or sync of the database failed"));
        }
        if let Some(corruption) = self.checked.corruption() {
            return Err(io::Error::other(corruption.clone()));
        }
        change(&mut writer).inspect_err(|error| writer.failure = Some(error.kind()))
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        Ok(self.checked.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        // Check the waiting parts before the file: a part that no longer waits is already in the file.
        let newer = self.unwritten.read().overlapping(offset, out.len());
        self.checked.read(offset, out)?;
        newer.copy_over(offset, out);
        self.checked.check(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.change(|writer| {
            self.flush(writer)?;
            if let Some(faults) = &self.faults {
                faults.set_len(len)?;
            }
            self.file.set_len(len).map(|()| self.checked.note_len(len))
        })
    }

    fn sync_data(&self) -> io::Result<()> {
        self.change(|writer| self.flush(writer).and_then(|()| self.sync(writer)))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.change(|writer| {
            let must_flush = {
                let unwritten = self.unwritten.read();
                unwritten.bytes() >= MAX_UNWRITTEN || unwritten.overlapping(offset, data.len()).bytes() > 0
            };
            if must_flush {
                self.flush(writer)?;
            }
            self.checked.note_write(offset, data);
            if (1..MAX_WRITE).contains(&data.len()) {
                self.unwritten.write().insert(offset, Bytes::copy_from_slice(data));
                return Ok(());
            }
            let mut parts = (offset..).step_by(MAX_WRITE).zip(data.chunks(MAX_WRITE));
            parts.try_for_each(|(offset, part)| self.write_now(writer, offset, part))
        })
    }

    fn close(&self) -> io::Result<()> {
        let flushed = self.change(|writer| self.flush(writer));
        self.file.close().and(flushed)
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
    use proptest::prelude::*;

    use super::*;

    fn backend(file: std::fs::File) -> Backend {
        Backend::new(&CheckedFile::new(file, "db".as_ref()).unwrap(), true, None).unwrap()
    }

    proptest! {
        #[test]
        fn reads_and_the_synced_file_have_the_last_written_bytes(
            operations in prop::collection::vec((0..8_u8, 0..200_usize, 0..20_usize), 1..60),
        ) {
            // Some writes are too large to wait.
            const UNIT: usize = MAX_WRITE / 16;
            let file = tempfile::NamedTempFile::new().unwrap();
            let backend = backend(file.reopen().unwrap());
            let mut model = vec![0; 220 * UNIT];
            backend.set_len(model.len() as u64).unwrap();
            for (number, (kind, start, len)) in (1..).zip(operations) {
                let (offset, part) = ((start * UNIT) as u64, &mut model[start * UNIT..][..len * UNIT]);
                match kind {
                    0 => {
                        backend.sync_data().unwrap();
                        prop_assert!(std::fs::read(&file).unwrap() == model);
                    }
                    1..4 => {
                        let mut read = vec![0; part.len()];
                        backend.read(offset, &mut read).unwrap();
                        prop_assert!(read == part);
                    }
                    _ => {
                        part.chunks_mut(UNIT).zip(number..).for_each(|(unit, byte)| unit[0] = byte);
                        backend.write(offset, part).unwrap();
                    }
                }
            }
            backend.close().unwrap();
            prop_assert!(std::fs::read(&file).unwrap() == model);
        }
    }

    #[test]
    fn the_pages_that_wait_are_limited() {
        let backend = backend(tempfile::tempfile().unwrap());
        for offset in (0..3 * MAX_UNWRITTEN as u64).step_by(4096) {
            backend.write(offset, &[7; 4096]).unwrap();
            assert!((1..=MAX_UNWRITTEN).contains(&backend.unwritten.read().bytes()));
        }
    }

    #[test]
    fn disks_with_slow_syncs_get_larger_steps() {
        for (milliseconds, step) in [(0, MIN_SYNC_STEP), (1, MIN_SYNC_STEP), (4, 1_024_000), (100, SYNC_STEP)]
        {
            assert_eq!(step_for(Duration::from_millis(milliseconds)), step);
        }
    }
}
