//! Removes segments that are no longer needed.

use crate::Wal;
use crate::error::{At as _, DiskError, ReleaseError};
use crate::segment::{self, Segment};

impl Wal {
    /// Removes segments whose entries the storage durably holds. The storage holds all entries up to `index`.
    ///
    /// All segments stay that are needed to read the log from the newest committed mark at or before `index`,
    /// and at least [`Options::max_wals`](crate::Options::max_wals) segments. Returns the number of removed
    /// segments.
    ///
    /// # Errors
    /// An I/O error. The remaining log is complete, and a later call tries again.
    ///
    /// # Source
    /// etcd `server/storage/wal/wal.go` ReleaseLockTo and `client/pkg/fileutil/purge.go`.
    pub fn release_to(&mut self, index: u64) -> Result<usize, ReleaseError> {
        // A mark is usable only if it is committed, and if that commit survives a crash.
        let usable = index.min(self.durable_commit);
        let Some(mark) = self.marks.iter().copied().filter(|&mark| mark <= usable).max() else {
            return Ok(0);
        };
        self.marks.retain(|&other| other >= mark);
        self.inventory.set_mark(mark);
        let needed = segment::position_of(self.segments.iter().map(|segment| segment.name), mark);
        let surplus = match self.options.max_wals {
            0 => 0,
            keep => self.segments.len().saturating_sub(keep),
        };
        let count = needed.min(surplus);
        for _ in 0..count {
            self.remove_oldest()
                .map_err(|DiskError { path, source }| ReleaseError::Remove { path, source })?;
        }
        Ok(count)
    }

    /// Removes the oldest segment durably. A crash between two removals therefore leaves no gap.
    fn remove_oldest(&mut self) -> Result<(), DiskError> {
        let Some(&Segment { name, .. }) = self.segments.first() else { return Ok(()) };
        self.inventory.forget_through(name);
        segment::remove(&*self.disk, &name.path(&self.dir))?;
        if !self.options.no_sync {
            self.disk.sync_dir(&self.dir).at(&self.dir)?;
        }
        self.segments.remove(0);
        Ok(())
    }
}
