//! The handle of a storage.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::Duration;

use etcd_metrics::Histogram;
use parking_lot::Mutex;
use tracing::info;

use crate::database::{self, FORMAT};
use crate::defragment::leftover;
use crate::disk::Disk;
use crate::shared::Shared;
use crate::upgrade::upgrade;
use crate::{
    Batch, Compression, OpenError, Options, ReadError, ReplaceError, Size, Snapshot, SnapshotError,
    WriteError, committer, files, values_directory,
};

/// An open database. Clones are handles of the same one.
///
/// When the last handle is dropped, the committer stops and the file is released. Changes that were not
/// committed are lost, as in a crash; call [`Storage::close`] to commit them.
#[derive(Clone)]
pub struct Storage {
    handle: Arc<Handle>,
}

struct Handle {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Storage {
    /// Opens the database, or creates it, and starts the committer. Removes what a crash has left, and converts a
    /// database of an older format. To read a database without such changes, use [`Snapshot::open`].
    ///
    /// All pages of the file are verified first. The segments are not read.
    ///
    /// # Errors
    /// [`OpenError::Locked`] if another handle has the file open, [`OpenError::Corrupt`] if it is damaged; see [`OpenError`] for others.
    pub fn open(options: Options) -> Result<Self, OpenError> {
        let mut disk = open_or_create(&options)?;
        remove_leftovers(&disk, &options)?;
        if disk.format != FORMAT {
            upgrade(&disk, &options)?;
            disk = Disk::open(&options.path, &options)?;
        }
        let view = disk.view()?;
        let consistent_index = view.manifest.consistent_index;
        info!(path = %options.path.display(), consistent_index, "opened backend db");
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

    /// Commits all changes that were written before the call, and waits for the commit. Returns the
    /// [durable index](Self::durable_index).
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

    /// Starts a commit, and does not wait for it.
    pub fn start_commit(&self) {
        self.shared().schedule(Duration::ZERO);
    }

    /// Returns the index of the newest durable batch. All earlier batches are durable, too.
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

    /// Returns the option with which the storage was opened.
    pub fn compression(&self) -> Compression {
        self.shared().options.compression
    }

    /// Returns the use of the disk, as of the last commit.
    pub fn size(&self) -> Size {
        *self.shared().size.lock()
    }

    /// Returns the size that counts for a quota, in bytes: that of a defragmented file of Go's etcd with the same data.
    /// It does not depend on compression. An empty database counts 20 KiB.
    ///
    /// New rows count at once. Deleted rows count until the next commit.
    pub fn counted_size(&self) -> u64 {
        self.shared().counted.load(Ordering::Relaxed)
    }

    /// Replaces the current database by the one at `path` in the same directory, for example from [`crate::receive`].
    ///
    /// The file is synced and renamed to the path of the current one. The content of the current database and
    /// of the buffer is dropped; all handles continue with the new content. The caller must make sure that
    /// there are no writes in the meantime.
    ///
    /// # Errors
    /// See [`ReplaceError`].
    pub fn replace_with(&self, path: &Path) -> Result<(), ReplaceError> {
        let shared = self.shared();
        let mut disk = shared.disk.lock();
        shared.state.read().check()?;
        let new = Disk::open(path, &shared.options)?;
        if new.format != FORMAT {
            return Err(
                OpenError::Format { path: path.to_owned(), found: new.format, supported: FORMAT }.into()
            );
        }
        let manifest = new.encoder.manifest.clone();
        let old_directory = disk.as_ref().map(|old| Arc::clone(old.directory()));
        let mut dropped = None;
        let old = shared.switch_to(&mut disk, new, path, |state| {
            state.consistent_index = manifest.consistent_index;
            state.dirty = false;
            dropped = Some((std::mem::take(&mut state.active), state.frozen.take()));
        })?;
        // A running defragmentation of the old database has to stop.
        *shared.journal.lock() = None;
        shared.durable.store(manifest.consistent_index, Ordering::Release);
        // If this fails, the next start removes them.
        let _removed = old_directory.map(|directory| directory.remove_unused(&manifest));
        drop(disk);
        drop((old, dropped));
        info!(consistent_index = manifest.consistent_index, "replaced database");
        Ok(())
    }

    /// Commits the buffered changes, stops the committer and releases the file. A second call does nothing.
    ///
    /// # Errors
    /// If the last commit failed, or the storage had stopped. The file is released nevertheless.
    pub fn close(&self) -> Result<(), WriteError> {
        let committed = match self.commit() {
            Ok(_) | Err(WriteError::Closed) => Ok(()),
            Err(error) => Err(error),
        };
        self.handle.stop();
        committed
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

fn open_or_create(options: &Options) -> Result<Disk, OpenError> {
    match Disk::open(&options.path, options) {
        Err(OpenError::File { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
            let (database, file) = database::create(options)?;
            Disk::new(database, file, options)
        }
        opened => opened,
    }
}

/// Removes the files and values that no commit points to. `disk` has the lock, so nobody else is writing them.
fn remove_leftovers(disk: &Disk, options: &Options) -> Result<(), OpenError> {
    let (copy, directory, manifest) = (leftover(&options.path), disk.directory(), &disk.encoder.manifest);
    files::remove(&copy).map_err(OpenError::file(&copy))?;
    let removed = directory.remove_unused(manifest).and_then(|()| directory.truncate(manifest));
    let removed =
        removed.and_then(|()| if options.owns_directory { directory.remove_foreign() } else { Ok(()) });
    removed.map_err(OpenError::file(&values_directory(&options.path)))
}
