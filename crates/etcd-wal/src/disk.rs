//! The disk operations that the log needs: directories, files, positioned reads and writes, syncs, locks.
//!
//! [`FsDisk`] uses the operating system; [`crate::sim::SimDisk`] keeps everything in memory and can lose
//! power.

mod fs;

use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

pub use fs::FsDisk;

/// A tree of directories and files.
///
/// Every path is used as given. Methods may block.
pub trait Disk: Debug + Send + Sync + 'static {
    /// Returns the names of the entries of `dir`, in no particular order.
    ///
    /// # Errors
    /// `NotFound` when there is no such directory.
    fn list(&self, dir: &Path) -> io::Result<Vec<String>>;

    /// Creates `dir` and its missing parents, accessible by the owner only (0700). It may exist already.
    ///
    /// # Errors
    /// Any I/O error.
    fn create_dir(&self, dir: &Path) -> io::Result<()>;

    /// Opens `path` for reading and writing; creates it (mode 0600) or empties it.
    ///
    /// # Errors
    /// Any I/O error.
    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Opens the existing file `path`; read-only unless `write` is set.
    ///
    /// # Errors
    /// `NotFound` when there is no such file.
    fn open(&self, path: &Path, write: bool) -> io::Result<Box<dyn DiskFile>>;

    /// Renames a file or directory within its parent directory, atomically; open files stay open.
    ///
    /// # Errors
    /// `DirectoryNotEmpty` when `to` is a directory that is not empty, or any other I/O error.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// `NotFound` when there is no such file.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory and its content.
    ///
    /// # Errors
    /// `NotFound` when there is no such directory.
    fn remove_dir(&self, dir: &Path) -> io::Result<()>;

    /// Makes creations, renames and removals in `dir` durable.
    ///
    /// # Errors
    /// Any I/O error.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;
}

/// An open file. Dropping it releases its lock.
pub trait DiskFile: Debug + Send + 'static {
    /// Returns the length in bytes, including preallocated space.
    ///
    /// # Errors
    /// Any I/O error.
    fn len(&self) -> io::Result<u64>;

    /// Returns whether the file is empty.
    ///
    /// # Errors
    /// Any I/O error.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Fills `buffer` with the bytes from `offset` on.
    ///
    /// # Errors
    /// `UnexpectedEof` when the file ends before that.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all of `bytes` at `offset`, and returns the time it took.
    ///
    /// # Errors
    /// Any I/O error; a part of `bytes` may have been written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<Duration>;

    /// Cuts the file to `length` bytes, or extends it with zeros.
    ///
    /// # Errors
    /// Any I/O error.
    fn set_len(&self, length: u64) -> io::Result<()>;

    /// Extends the file to at least `length` bytes, which read as zeros, and reserves their space without writing them.
    ///
    /// # Errors
    /// `StorageFull` when the disk is full.
    fn allocate(&self, length: u64) -> io::Result<()>;

    /// Writes zeros to `range`, and returns the time it took. After a sync, later writes there change no metadata.
    ///
    /// # Errors
    /// Any I/O error; a part of the zeros may have been written.
    fn write_zeros(&self, range: Range<u64>) -> io::Result<Duration>;

    /// Tells the system that the content will not be read again, so that it can free its cache.
    fn drop_cache(&self) {}

    /// Makes written bytes and the length durable (`fdatasync`), and returns the time it took.
    ///
    /// # Errors
    /// Any I/O error. Bytes written since the last successful sync must then be treated as lost.
    fn sync_data(&self) -> io::Result<Duration>;

    /// Takes the exclusive lock; returns `false` if another open file holds it.
    ///
    /// # Errors
    /// Any I/O error.
    fn try_lock(&self) -> io::Result<bool>;
}
