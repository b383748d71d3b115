//! The database file, with a checksum of each page in memory.
//!
//! redb has checksums for all its pages, but does not compare them on reads. So [`crate::integrity`] lets it verify them
//! once, when the file is opened. This module remembers what was read then, and what is written later. A page that has
//! changed since, is old, or belongs to another place never reaches redb. The cost is 1 MB for each GB of the file.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use parking_lot::RwLock;
use twox_hash::XxHash3_64;

use crate::error::Cause;
use crate::failure::proves_damage;
use crate::latch::Latch;
use crate::{Corruption, OpenError, ReadError};

/// The size of redb's smallest pages, in bytes. All its reads and writes begin at a multiple of it.
pub(crate) const PAGE: usize = 4096;

/// The checksum of a page that was neither read nor written yet.
const UNKNOWN: u32 = 0;

/// An open and locked database file.
pub(crate) struct CheckedFile {
    pub(crate) file: File,
    path: PathBuf,
    expected: RwLock<Expected>,
    /// The first damage that a read has met. redb refuses all reads after it, without this reason.
    damage: OnceLock<Corruption>,
    /// Set when the file becomes the current database of a storage.
    latch: OnceLock<Arc<Latch>>,
}

/// The expected content of the file.
#[derive(Default)]
struct Expected {
    len: u64,
    /// The last written header. It is in the first page, which redb only reads when it opens the file.
    header: Vec<u8>,
    checksums: Vec<u32>,
    /// The pages that may differ in the file until their next write reaches it: those that wait for this write, and free ones
    /// that the disk has changed. Only the scrub skips them. A read still compares them, because an older view may use them.
    skipped: BTreeSet<usize>,
}

impl CheckedFile {
    /// Opens the file at `path` for reading and writing, with further `options`, and locks it.
    pub(crate) fn open(path: &Path, options: &mut OpenOptions) -> Result<Arc<Self>, OpenError> {
        Self::new(options.read(true).write(true).open(path).map_err(OpenError::file(path))?, path)
    }

    /// Opens and locks a file that will not be changed.
    pub(crate) fn open_to_read(path: &Path) -> Result<Arc<Self>, OpenError> {
        // NFS only locks files that are open for writing.
        let opened = File::options().read(true).write(true).open(path).or_else(|_| File::open(path));
        Self::new(opened.map_err(OpenError::file(path))?, path)
    }

    /// Locks an open file. redb takes the same lock, so it excludes older versions of this program, too.
    pub(crate) fn new(file: File, path: &Path) -> Result<Arc<Self>, OpenError> {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => return Err(OpenError::Locked { path: path.to_owned() }),
            Err(TryLockError::Error(error)) if error.kind() != io::ErrorKind::Unsupported => {
                return Err(OpenError::file(path)(error));
            }
            _ => {}
        }
        let len = file.metadata().map_err(OpenError::file(path))?.len();
        let expected = RwLock::new(Expected { len, ..Expected::default() });
        Ok(Arc::new(Self {
            file,
            path: path.to_owned(),
            expected,
            damage: OnceLock::new(),
            latch: OnceLock::new(),
        }))
    }

    /// Makes this the current database of a storage: it has the storage's path, and damage stops the storage.
    pub(crate) fn attach(&self, latch: &Arc<Latch>) {
        self.latch.get_or_init(|| Arc::clone(latch));
    }

    pub(crate) fn path(&self) -> &Path {
        self.latch.get().map_or(&self.path, |latch| &latch.path)
    }

    /// Returns the length that the file should have, in bytes.
    pub(crate) fn len(&self) -> u64 {
        self.expected.read().len
    }

    /// Returns the reason why the file must no longer be read or written.
    pub(crate) fn corruption(&self) -> Option<&Corruption> {
        self.latch.get().and_then(|latch| latch.corruption()).or_else(|| self.damage.get())
    }

    /// Stops the storage that uses this file, if there is one. The damage can also be in a segment.
    pub(crate) fn report(&self, corruption: Corruption) -> Corruption {
        if let Some(latch) = self.latch.get() {
            latch.mark_corrupt(corruption.clone());
        }
        corruption
    }

    /// Returns the error for a failed read of this file.
    pub(crate) fn read_error(&self, source: impl Into<Cause>) -> ReadError {
        match self.corruption() {
            Some(corruption) => ReadError::Corrupt(corruption.clone()),
            None => ReadError::Database { path: self.path().to_owned(), source: source.into() },
        }
    }

    /// Fills `out` from the file. The caller must [check](Self::check) it.
    pub(crate) fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read_exact_at(out, offset).map_err(|error| {
            if !proves_damage(&error) {
                return error;
            }
            let predicate = match error.kind() {
                io::ErrorKind::UnexpectedEof => "is too short".to_owned(),
                _ => format!("cannot be read at byte {offset}: {error}"),
            };
            self.damaged(Corruption::file(self.path(), &predicate))
        })
    }

    /// Compares pages with their checksums, and remembers those of new ones.
    pub(crate) fn check(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        for (number, found) in checksums(offset, data) {
            let expected = self.expected.read().checksum(number);
            if expected == UNKNOWN {
                self.expected.write().set(number, found);
            } else if found != expected {
                return Err(self.damaged(Corruption::page(self.path(), (number * PAGE) as u64)));
            }
        }
        Ok(())
    }

    /// Returns the checksum that a page should have in the file now, if that is known.
    pub(crate) fn stored_checksum(&self, number: usize) -> Option<u32> {
        let expected = self.expected.read();
        Some(expected.checksum(number))
            .filter(|&checksum| checksum != UNKNOWN && !expected.skipped.contains(&number))
    }

    /// Hides a page from the scrub until it is written again.
    pub(crate) fn skip(&self, number: usize) {
        self.expected.write().skipped.insert(number);
    }

    /// Returns the position after the last page with a known checksum, in bytes.
    pub(crate) fn known_len(&self) -> u64 {
        (self.expected.read().checksums.len() * PAGE) as u64
    }

    /// Checks that the file was not cut. Nobody may change its length meanwhile.
    pub(crate) fn check_len(&self) -> io::Result<()> {
        if self.file.metadata()?.len() < self.len() {
            return Err(self.damaged(Corruption::file(self.path(), "is too short")));
        }
        Ok(())
    }

    /// Checks that the file has the last written header. No commit may be running.
    pub(crate) fn check_header(&self) -> io::Result<()> {
        let expected = self.expected.read().header.clone();
        let mut found = vec![0; expected.len()];
        self.read(0, &mut found)?;
        if found == expected {
            Ok(())
        } else {
            Err(self.damaged(Corruption::part(self.path(), "the header")))
        }
    }

    /// Remembers the pages of a write, before it reaches the file.
    pub(crate) fn note_write(&self, offset: u64, data: &[u8]) {
        for (number, checksum) in checksums(offset, data) {
            let mut expected = self.expected.write();
            expected.set(number, checksum);
            expected.skipped.insert(number);
        }
    }

    /// Remembers that a write has reached the file.
    pub(crate) fn note_stored(&self, offset: u64, data: &[u8]) {
        let mut expected = self.expected.write();
        if offset == 0 {
            data[..data.len().min(PAGE)].clone_into(&mut expected.header);
        }
        for number in (offset as usize / PAGE..).take(data.len() / PAGE) {
            expected.skipped.remove(&number);
        }
    }

    /// Remembers the new length of the file.
    pub(crate) fn note_len(&self, len: u64) {
        let mut expected = self.expected.write();
        expected.len = len;
        expected.checksums.truncate(len as usize / PAGE);
        expected.skipped.retain(|&number| number < len as usize / PAGE);
    }

    fn damaged(&self, corruption: Corruption) -> io::Error {
        self.damage.get_or_init(|| corruption.clone());
        io::Error::new(io::ErrorKind::InvalidData, self.report(corruption))
    }
}

impl Drop for CheckedFile {
    fn drop(&mut self) {
        // Closing is not enough while a new child process has a copy of the descriptor.
        let _ = self.file.unlock();
    }
}

impl Expected {
    fn checksum(&self, number: usize) -> u32 {
        self.checksums.get(number).copied().unwrap_or(UNKNOWN)
    }

    fn set(&mut self, number: usize, checksum: u32) {
        if number >= self.checksums.len() {
            self.checksums.resize(number + 1, UNKNOWN);
        }
        self.checksums[number] = checksum;
    }
}

/// Returns the number and the checksum of each page in `data`, except the first one of the file.
fn checksums(offset: u64, data: &[u8]) -> impl Iterator<Item = (usize, u32)> {
    debug_assert!(offset.is_multiple_of(PAGE as u64) && (offset == 0 || data.len().is_multiple_of(PAGE)));
    let pages = (offset as usize / PAGE..).zip(data.as_chunks::<PAGE>().0).filter(|(number, _)| *number > 0);
    pages.map(|(number, page)| (number, page_checksum(page)))
}

/// It must not be CRC-32C. Each row ends with its own, which cancels any change of the row, so an old page could match.
pub(crate) fn page_checksum(page: &[u8]) -> u32 {
    (XxHash3_64::oneshot(page) as u32).max(UNKNOWN + 1)
}
