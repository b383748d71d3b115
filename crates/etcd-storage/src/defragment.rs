//! Defragmentation: writes the rows to a new file, which then replaces the old one. On the way, it moves the live
//! values out of the segments that [`crate::garbage`] has chosen. Other values stay where they are.
//!
//! Reads and writes continue in the meantime. The copy is made from a pinned view in small steps, while
//! commits go to the old file. The changed rows are recorded and copied in further rounds, each shorter than
//! the one before. Only during the last round, which has few rows, commits have to wait; readers and writers
//! use the buffer and are not affected.
//!
//! After a crash, there is a complete database at its path, either the old or the new one. The files of the other one
//! are removed when it is opened. If the disk is almost full, the defragmentation stops early enough to leave space
//! for the commits of the old file.

mod copy;
mod journal;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use etcd_failpoints::{Failpoint, reach, try_reach};
use etcd_metrics::Histogram;
use tracing::info;

use self::copy::Copy;
pub(crate) use self::journal::Journal;
use crate::disk::Disk;
use crate::garbage::{self, Urgency};
use crate::shared::Shared;
use crate::values::Directory;
use crate::view::View;
use crate::{DefragmentError, ReadError, Size, Storage, files};

/// Maximum number of rows in the last round, during which commits wait.
const LAST_ROUND_ROWS: usize = 5_000;

/// Maximum number of rounds. After that, the next one is the last, whatever its size.
const MAX_ROUNDS: usize = 20;

/// The result of a defragmentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Defragmented {
    /// The size before it.
    pub before: Size,
    /// The size after it.
    pub after: Size,
}

impl Storage {
    /// Returns unused space to the file system as fast as possible, during reads and writes. Blocks the caller. Only one
    /// defragmentation can run at a time.
    ///
    /// # Errors
    /// See [`DefragmentError`]. The database stays unchanged.
    pub fn defragment(&self) -> Result<Defragmented, DefragmentError> {
        self.defragment_with(Urgency::Requested)
    }

    /// Like [`Self::defragment`], but leaves the disk to others half of the time, and only moves values where this
    /// frees much. Call it when [`Size::is_worth_reclaiming`].
    ///
    /// # Errors
    /// See [`DefragmentError`]. The database stays unchanged.
    pub fn reclaim(&self) -> Result<Defragmented, DefragmentError> {
        self.defragment_with(Urgency::Background)
    }

    /// Returns whether a defragmentation is running.
    pub fn is_defragmenting(&self) -> bool {
        self.shared().defragmentation.is_locked()
    }

    /// Returns the durations of defragmentations.
    pub fn defragment_times(&self) -> &Histogram {
        &self.shared().defragment_times
    }

    fn defragment_with(&self, urgency: Urgency) -> Result<Defragmented, DefragmentError> {
        let shared = self.shared();
        let _running = shared.defragmentation.try_lock().ok_or(DefragmentError::Running)?;
        self.commit()?;
        let (before, started) = (self.size(), Instant::now());
        let path = shared.options.path.display();
        info!(%path, size = before.on_disk, reclaimable = before.reclaimable, "defragmenting");
        let (first, directory) = Round::first(shared)?;
        let copied = copy_database(shared, first, &directory, urgency);
        clean_up(shared, &directory);
        copied?;
        shared.defragment_times.observe(started.elapsed());
        let (after, took_ms) = (self.size(), started.elapsed().as_millis());
        info!(before = before.on_disk, after = after.on_disk, took_ms, "finished defragmenting directory");
        Ok(Defragmented { before, after })
    }
}

/// Returns the name of the new file before it replaces the old one.
pub(crate) fn leftover(path: &Path) -> PathBuf {
    files::with_suffix(path, ".defragmenting")
}

fn copy_database(
    shared: &Shared,
    mut round: Round,
    directory: &Arc<Directory>,
    urgency: Urgency,
) -> Result<(), DefragmentError> {
    let (path, manifest) = (leftover(&shared.options.path), &round.view.manifest);
    let space = require_space(&path, garbage::compact_file(manifest))?;
    let victims = garbage::victims(manifest, urgency, shared.options.compression, space);
    let mut copy = Copy::create(shared, &path, directory, victims, urgency)?;
    reach(Failpoint::DefragBeforeCopy);
    try_reach(Failpoint::DefragdbFail).map_err(|error| DefragmentError::store(&path, error))?;
    let mut rounds = 1;
    while copy.copy_round(&round)? > LAST_ROUND_ROWS && rounds < MAX_ROUNDS {
        let disk = shared.disk.lock();
        round = Round::next(shared, disk.as_ref())?;
        rounds += 1;
    }
    drop(round);
    let copy = copy.reopen()?;
    let mut disk = shared.disk.lock();
    let last = Round::next(shared, disk.as_ref())?;
    let new = copy.finish(&last)?;
    reach(Failpoint::DefragBeforeRename);
    let old = shared.switch_to(&mut disk, new, &path, |_| {})?;
    reach(Failpoint::DefragAfterRename);
    // Closing the old files frees their blocks, which can take long. Commits need not wait for it.
    drop(disk);
    drop(old);
    Ok(())
}

/// Removes the files that the current database does not use: the new ones after a failure, otherwise the old segments.
/// Files that cannot be removed now are removed when the database is opened.
fn clean_up(shared: &Shared, directory: &Directory) {
    *shared.journal.lock() = None;
    let disk = shared.disk.lock();
    // After a failed commit or rename, nobody knows which files are durable. After a corruption, no file may change.
    if let Some(disk) = disk.as_ref().filter(|_| shared.latch.failure().is_none()) {
        let _ = files::remove(&leftover(&shared.options.path));
        let _ = directory.remove_unused(&disk.encoder.manifest);
    }
}

/// One pass over the changed rows.
struct Round {
    view: Arc<View>,
    /// The rows that changed during the previous pass. `None` for the first pass, which copies everything.
    changes: Option<Journal>,
}

impl Round {
    /// Pins the database, and starts to record changes. Later values go to a new segment, so that any segment of the
    /// view can be emptied.
    fn first(shared: &Shared) -> Result<(Self, Arc<Directory>), DefragmentError> {
        let mut disk = shared.disk.lock();
        let disk = disk.as_mut().ok_or(ReadError::Closed)?;
        disk.encoder.appender.seal();
        let view = Self::pin(shared)?.view;
        Ok((Self { view, changes: None }, Arc::clone(disk.directory())))
    }

    /// Pins the database again, and takes the changes since the previous round. `disk` is locked.
    fn next(shared: &Shared, disk: Option<&Disk>) -> Result<Self, DefragmentError> {
        disk.ok_or(ReadError::Closed)?;
        let round = Self::pin(shared)?;
        if round.changes.is_none() { Err(DefragmentError::Replaced) } else { Ok(round) }
    }

    fn pin(shared: &Shared) -> Result<Self, DefragmentError> {
        let state = shared.state.read();
        state.check()?;
        let view = state.view.clone().ok_or(ReadError::Closed)?;
        drop(state);
        let next = Journal::new(&view)?;
        Ok(Self { view, changes: shared.journal.lock().replace(next) })
    }
}

/// Returns the free bytes beside `path` after `bytes` more are used.
fn require_space(path: &Path, bytes: u64) -> Result<u64, DefragmentError> {
    let free =
        files::free_space(path).map_err(|source| DefragmentError::File { path: path.to_owned(), source })?;
    Ok(files::space_after(path, free, bytes)?)
}
