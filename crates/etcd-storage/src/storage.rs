//! The handle of a storage.

use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;

use etcd_metrics::Histogram;
use parking_lot::Mutex;
use tracing::info;

use crate::defragment::remove_leftover;
use crate::shared::{Disk, Shared, counted};
use crate::view::View;
use crate::{
    Batch, OpenError, Options, ReadError, ReplaceError, Snapshot, SnapshotError, WriteError, committer,
    database,
};

/// An open database. Clones are handles of the same one.
///
/// When the last handle is dropped, the committer stops and the file is released. Changes that were not
/// committed are lost, as in a crash; call [`Storage::close`] to commit them.
#[derive(Clone)]
pub struct Storage {
    handle: Arc<Handle>,
}

/// The size of the database file in bytes, as of the last commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// Size on the disk.
    pub total: u64,
    /// Approximate size of the rows. The rest is free for new rows.
    pub in_use: u64,
    /// Approximate size of the pages with rows in a file of Go's etcd, including pages that are free now.
    pub in_etcd: u64,
    /// The part of `in_etcd` that is not free.
    pub used_in_etcd: u64,
}

impl Size {
    /// Returns the size that counts for a quota: that of a file of Go's etcd with the same data, if it is smaller
    /// than this file. An empty database counts 20 KiB.
    pub const fn counted(self) -> u64 {
        counted(self.total, self.in_use, self.in_etcd)
    }

    /// Returns the part of [`counted`](Self::counted) that is in use. The rest was freed by deletes, and a
    /// defragmentation returns it. As in etcd, the empty database and the unused ends of pages are in use.
    pub fn counted_in_use(self) -> u64 {
        let (all, empty) = (self.counted(), counted(0, 0, 0));
        let used = (u128::from(all - empty) * u128::from(self.used_in_etcd)).checked_div(self.in_etcd.into());
        let used = used.and_then(|used| u64::try_from(used).ok()).unwrap_or(u64::MAX);
        empty.saturating_add(used.max(self.in_use)).min(all)
    }
}

struct Handle {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Storage {
    /// Opens the database file, or creates it, and starts the committer.
    ///
    /// # Errors
    /// [`OpenError::Locked`] if another handle has the file open; see [`OpenError`] for others.
    pub fn open(options: Options) -> Result<Self, OpenError> {
        remove_leftover(&options.path)
            .map_err(|source| OpenError::File { path: options.path.clone(), source })?;
        let (database, file) = database::open(&options)?;
        let disk = Disk::new(database, file);
        let view = open_view(&disk, &options.path)?;
        info!(path = %options.path.display(), consistent_index = view.meta().consistent_index, "opened backend db");
        let shared = Arc::new(Shared::new(options, disk, view));
        let thread = std::thread::Builder::new()
            .name("storage-commit".into())
            .spawn({
                let shared = Arc::clone(&shared);
                move || committer::run(&shared)
            })
            .map_err(|source| OpenError::Thread { source })?;
        Ok(Self { handle: Arc::new(Handle { shared, thread: Mutex::new(Some(thread)) }) })
    }

    /// Applies `batch` atomically. Readers see it at once; it becomes durable a little later.
    ///
    /// Waits while the buffer is full because a commit is still running.
    ///
    /// # Errors
    /// If the storage was closed or has failed. The batch was not applied.
    pub fn write(&self, batch: Batch) -> Result<(), WriteError> {
        self.shared().write(batch)
    }

    /// Commits all changes that were written before the call, and waits for the commit. Returns the durable
    /// mark.
    ///
    /// # Errors
    /// If the commit failed, or the storage was closed.
    pub fn commit(&self) -> Result<u64, WriteError> {
        let shared = self.shared();
        shared.state.read().check()?;
        let mut control = shared.control.lock();
        control.requested += 1;
        let ticket = control.requested;
        shared.wake.notify_one();
        while control.served < ticket {
            if control.stopped {
                return Err(WriteError::Closed);
            }
            shared.done.wait(&mut control);
        }
        drop(control);
        shared.state.read().check()?;
        Ok(self.durable_index())
    }

    /// Returns the mark of the newest durable batch. All earlier batches are durable, too.
    pub fn durable_index(&self) -> u64 {
        self.shared().durable.load(Ordering::Acquire)
    }

    /// Commits all changes, and pins the database. The snapshot needs disk space while it exists, so drop it
    /// soon.
    ///
    /// # Errors
    /// If the commit failed, or the storage was closed.
    pub fn snapshot(&self) -> Result<Snapshot, SnapshotError> {
        self.commit()?;
        let view = self.shared().state.read().view.clone().ok_or(ReadError::Closed)?;
        Ok(Snapshot::new(view, self.shared().snapshot_times.clone()))
    }

    /// Returns the durations of commits.
    pub fn commit_times(&self) -> &Histogram {
        &self.shared().times
    }

    /// Returns the durations of sent snapshots.
    pub fn snapshot_times(&self) -> &Histogram {
        &self.shared().snapshot_times
    }

    /// Returns the size of the file, as of the last commit.
    pub fn size(&self) -> Size {
        self.shared().size()
    }

    /// Returns the size that counts for a quota, in bytes.
    ///
    /// This is [`Size::counted`], with the changes that are not committed yet.
    pub fn counted_size(&self) -> u64 {
        self.shared().counted()
    }

    /// Replaces the current database by the file at `path`, for example one from [`crate::receive`].
    ///
    /// The file is synced and renamed to the path of the current one. The content of the current database and
    /// of the buffer is dropped; all handles continue with the new content. The caller must make sure that
    /// there are no writes in the meantime.
    ///
    /// # Errors
    /// See [`ReplaceError`]. The current database stays unchanged.
    pub fn replace_with(&self, path: &Path) -> Result<(), ReplaceError> {
        let shared = self.shared();
        let mut disk = shared.disk.lock();
        shared.state.read().check()?;
        let options = Options { path: path.to_owned(), ..shared.options.clone() };
        let (database, file) = database::open(&options)?;
        let new = Disk::new(database, file);
        let view = Arc::new(open_view(&new, path)?);
        move_over(&new.file, path, &shared.options.path)?;
        let meta = view.meta();
        // A running defragmentation of the old database has to stop.
        *shared.journal.lock() = None;
        let old = {
            let mut state = shared.state.write();
            state.consistent_index = meta.consistent_index;
            state.dirty = false;
            let active = std::mem::take(&mut state.active);
            (active, state.frozen.take(), state.view.replace(view))
        };
        drop(old);
        shared.durable.store(meta.consistent_index, Ordering::Release);
        shared.measure(&new);
        if let Some(old) = disk.replace(new) {
            old.retire();
        }
        info!(consistent_index = meta.consistent_index, "replaced database");
        Ok(())
    }

    /// Commits the buffered changes, stops the committer and releases the file. A second call does nothing.
    ///
    /// # Errors
    /// If the last commit failed. The file is released nevertheless.
    pub fn close(&self) -> Result<(), WriteError> {
        let committed = match self.commit() {
            Ok(_) | Err(WriteError::Closed) => Ok(()),
            Err(error) => Err(error),
        };
        self.handle.stop();
        committed
    }

    /// Returns the reason why writes are refused, after a commit has failed.
    pub fn failed(&self) -> Option<String> {
        self.shared().state.read().failed.as_deref().map(str::to_owned)
    }

    pub(crate) fn shared(&self) -> &Shared {
        &self.handle.shared
    }
}

impl Handle {
    /// Stops the committer and releases the file.
    fn stop(&self) {
        self.shared.control.lock().stop = true;
        self.shared.wake.notify_one();
        if let Some(thread) = self.thread.lock().take() {
            // The committer catches panics. If it ended anyway, there is nothing left to stop.
            let _ = thread.join();
        }
        let view = self.shared.state.write().view.take();
        drop(view);
        drop(self.shared.disk.lock().take());
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.stop();
    }
}

pub(crate) fn open_view(disk: &Disk, path: &Path) -> Result<View, OpenError> {
    disk.view().map_err(|source| OpenError::Prepare { path: path.to_owned(), source: Box::new(source) })
}

/// Syncs `file`, which is at `from`, and renames it to `to`.
pub(crate) fn move_over(file: &File, from: &Path, to: &Path) -> Result<(), ReplaceError> {
    file.sync_all()
        .and_then(|()| fs::rename(from, to))
        .and_then(|()| sync_parent(to))
        .map_err(|source| ReplaceError::Rename { from: from.to_owned(), to: to.to_owned(), source })
}

/// Makes the name of a file durable.
pub(crate) fn sync_parent(path: &Path) -> std::io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    File::open(parent.unwrap_or_else(|| Path::new(".")))?.sync_all()
}
