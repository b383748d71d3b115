//! Checks the files of an open log, beside its writer.

mod pass;

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use tracing::warn;

use crate::disk::Disk;
use crate::error::At as _;
use crate::inventory::{Extent, Inventory, Need};
use crate::segment::{self, SegmentName};
use crate::{OpenError, Wal};
use pass::{Finding, Pass};

/// Reads an open log from the disk, in steps, and reports corruption.
///
/// A *pass* covers all records that were synced when it began. The caller decides the pace, and can stop after any step:
/// no file stays open in between. Segments that the log releases meanwhile are skipped.
///
/// A corrupt segment whose entries the storage durably holds is no error. The scrubber removes it, and the ones before it.
#[derive(Clone, Debug)]
pub struct Scrubber {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// It is gone when the log is closed.
    inventory: Weak<Inventory>,
    pass: Option<Pass>,
}

/// The result of a step of a [`Scrubber`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scrubbed {
    /// The number of bytes that were checked.
    pub bytes: u64,
    /// Whether the pass is complete. The next step begins a new one.
    pub is_done: bool,
}

impl Wal {
    /// Returns a scrubber for this log. It can be used on another thread, and finds nothing once the log is closed.
    pub fn scrubber(&self) -> Scrubber {
        let inventory = Arc::downgrade(&self.inventory);
        Scrubber { disk: self.disk.clone(), dir: self.dir.clone(), inventory, pass: None }
    }
}

impl Scrubber {
    /// Checks about `max_bytes` more bytes, but at least one record. Blocks on disk I/O, and needs memory for 1 MiB or
    /// for the largest record.
    ///
    /// # Errors
    /// [Corruption](OpenError::is_corruption), or an I/O error. The next step begins a new pass.
    pub fn step(&mut self, max_bytes: u64) -> Result<Scrubbed, OpenError> {
        let mut pass = match self.pass.take() {
            Some(pass) => pass,
            None => {
                self.check_files()?;
                Pass::new(self.extents())
            }
        };
        let mut bytes = 0;
        while !pass.is_done() && self.inventory.strong_count() > 0 {
            if bytes >= max_bytes.max(1) {
                self.pass = Some(pass);
                return Ok(Scrubbed { bytes, is_done: false });
            }
            match pass.advance(&*self.disk, &self.dir, max_bytes - bytes) {
                Ok(checked) => bytes += checked,
                Err(Finding { name, error }) => {
                    self.handle(name, error)?;
                    pass.skip_through(name);
                }
            }
        }
        Ok(Scrubbed { bytes, is_done: true })
    }

    /// Returns the number of bytes that a new pass would check.
    pub fn bytes(&self) -> u64 {
        self.extents().iter().map(|extent| extent.length).sum()
    }

    /// Checks that no segment was removed or truncated. It reads no records, so it can be called often.
    ///
    /// # Errors
    /// As [`step`](Self::step).
    pub fn check_files(&self) -> Result<(), OpenError> {
        for extent in self.extents() {
            if let Err(error) = pass::open(&*self.disk, &self.dir, extent) {
                self.handle(extent.name, error)?;
            }
        }
        Ok(())
    }

    fn extents(&self) -> Vec<Extent> {
        self.inventory.upgrade().map(|inventory| inventory.extents()).unwrap_or_default()
    }

    /// Returns `error` if it matters. This is decided after the read, because the log may have changed during it.
    fn handle(&self, name: SegmentName, error: OpenError) -> Result<(), OpenError> {
        let need = self.inventory.upgrade().map_or(Need::Released, |inventory| inventory.need_of(name));
        match need {
            Need::Released => Ok(()),
            Need::Obsolete if error.is_corruption() => {
                self.remove_through(name)?;
                warn!(%error, "removed corrupt segments of the log, which are no longer needed");
                Ok(())
            }
            Need::Obsolete | Need::Needed => Err(error),
        }
    }

    /// Removes this segment and all earlier ones. The oldest goes first, so a crash leaves no gap.
    fn remove_through(&self, last: SegmentName) -> Result<(), OpenError> {
        let names = match segment::list(&*self.disk, &self.dir) {
            // The check of a needed segment reports this.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            names => names.at(&self.dir)?,
        };
        for name in names.into_iter().take_while(|name| *name <= last) {
            segment::remove(&*self.disk, &name.path(&self.dir))?;
            self.disk.sync_dir(&self.dir).at(&self.dir)?;
        }
        if let Some(inventory) = self.inventory.upgrade() {
            inventory.forget_through(last);
        }
        Ok(())
    }
}
