//! A disk in memory for crash tests. It can lose power, fail and fill up.
//!
//! It is deterministic: no threads, no clock, and randomness only from the seed given to [`SimDisk::crash`].
//!
//! After a crash, each 512-byte sector written since the last sync of its file holds, at random, its old
//! content, its new content, or a state between two writes. A change of the file's length survives or not, at
//! random. Of each directory, a random prefix of the changes since its last sync survives.

mod node;
mod state;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::disk::{Disk, DiskFile};
pub use state::Fault;
use state::{Access, State};

/// A disk in memory. Clones share it.
///
/// The directories `/` and `.` always exist.
#[derive(Clone, Debug, Default)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
}

impl SimDisk {
    /// Creates an empty disk.
    pub fn new() -> Self {
        Self::default()
    }

    /// Simulates a power loss and a restart. `seed` decides which unsynced writes survive. Open files stop
    /// working, locks are released, and a fault that was set is removed.
    pub fn crash(&self, seed: u64) {
        self.lock().crash(seed);
    }

    /// Simulates a killed process: all written data survives, open files stop working, and locks are
    /// released.
    pub fn kill(&self) {
        self.lock().kill();
    }

    /// Makes the `n`-th write, allocation or sync from now on fail with `fault`; `n` counts from 0.
    pub fn fail_at(&self, n: u64, fault: Fault) {
        self.lock().fail_at(n, fault);
    }

    /// Removes the fault that [`fail_at`](Self::fail_at) set.
    pub fn heal(&self) {
        self.lock().heal();
    }

    /// Makes all reads of the byte at `offset` of a file fail with the error number `errno`, also after a crash. It replaces
    /// the earlier such fault.
    ///
    /// # Errors
    /// `NotFound` when there is no such file.
    pub fn fail_reads(&self, path: &Path, offset: u64, errno: i32) -> io::Result<()> {
        self.lock().fail_reads(path, offset, errno)
    }

    /// Returns the number of writes, allocations and syncs so far.
    pub fn operations(&self) -> u64 {
        self.lock().operations()
    }

    /// Returns the number of file syncs so far.
    pub fn syncs(&self) -> u64 {
        self.lock().syncs()
    }

    /// Returns the number of bytes that were written to open files so far.
    pub fn written_bytes(&self) -> u64 {
        self.lock().written_bytes
    }

    /// Returns the number of bytes that were read from open files so far.
    pub fn read_bytes(&self) -> u64 {
        self.lock().read_bytes
    }

    /// Returns the content of a file.
    ///
    /// # Errors
    /// `NotFound` when there is no such file.
    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.lock().read(path)
    }

    /// Writes a file with this content durably, and creates its directory if necessary.
    ///
    /// # Errors
    /// When a part of the path is a file.
    pub fn put(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        self.lock().put(path, content)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn file(&self, access: Access) -> Box<dyn DiskFile> {
        Box::new(SimFile { disk: self.clone(), access })
    }
}

impl Disk for SimDisk {
    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        self.lock().list(dir)
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        self.lock().create_dir(dir)
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let access = self.lock().create(path)?;
        Ok(self.file(access))
    }

    fn open(&self, path: &Path, _write: bool) -> io::Result<Box<dyn DiskFile>> {
        let access = self.lock().open(path)?;
        Ok(self.file(access))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.lock().rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.lock().remove_file(path)
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.lock().remove_dir(dir)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.lock().sync_dir(dir)
    }
}

#[derive(Debug)]
struct SimFile {
    disk: SimDisk,
    access: Access,
}

impl DiskFile for SimFile {
    fn len(&self) -> io::Result<u64> {
        self.disk.lock().len(self.access)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.disk.lock().read_at(self.access, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<Duration> {
        self.disk.lock().write_at(self.access, bytes, offset).map(|()| Duration::ZERO)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.disk.lock().set_len(self.access, length)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.disk.lock().allocate(self.access, length)
    }

    fn write_zeros(&self, range: Range<u64>) -> io::Result<Duration> {
        self.write_at(&vec![0; (range.end - range.start) as usize], range.start)
    }

    fn sync_data(&self) -> io::Result<Duration> {
        self.disk.lock().sync_data(self.access).map(|()| Duration::ZERO)
    }

    fn try_lock(&self) -> io::Result<bool> {
        self.disk.lock().try_lock(self.access)
    }
}

impl Drop for SimFile {
    fn drop(&mut self) {
        self.disk.lock().unlock(self.access);
    }
}

/// Returns the names in a path, without `/` and `.`.
fn parts(path: &Path) -> Vec<String> {
    let path = PathBuf::from(path);
    let named = path.components().filter_map(|part| match part {
        std::path::Component::Normal(name) => Some(name.to_string_lossy().into_owned()),
        _ => None,
    });
    named.collect()
}
