//! Options for opening a database.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::Compression;

/// Options of a [`crate::Storage`].
#[derive(Clone)]
#[non_exhaustive]
pub struct Options {
    /// The database file. It is created if it does not exist, and only its owner can access it.
    pub path: PathBuf,
    /// Whether this is the only database in its directory. Then the segments of all others are removed at the start: they
    /// are left from an interrupted copy.
    pub owns_directory: bool,
    /// Whether large values are compressed.
    pub compression: Compression,
    /// The size at which a segment of a small database is full, in bytes. Segments grow with the database.
    pub segment_bytes: u64,
    /// Maximum time between a change and its commit.
    pub batch_interval: Duration,
    /// Number of changes after which a commit starts at once.
    pub batch_limit: usize,
    /// Size of the page cache, in bytes. The kernel caches the file as well, so a page that is missing here is usually
    /// still in memory.
    pub cache_bytes: usize,
    /// Skip all syncs. A crash of the machine can then destroy the database.
    pub no_sync: bool,
    /// Injects faults into file operations, for tests.
    pub faults: Option<Arc<dyn Faults>>,
}

/// Decides before each file operation whether it fails. Tests use it to simulate a full or broken disk.
pub trait Faults: Send + Sync + 'static {
    /// Called before `len` bytes are written at `offset`.
    ///
    /// # Errors
    /// The error of the write. Nothing is written then.
    fn write(&self, offset: u64, len: usize) -> io::Result<()>;

    /// Called before the length of the file changes to `len` bytes.
    ///
    /// # Errors
    /// The error of the operation.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Called before the database file is synced.
    ///
    /// # Errors
    /// The error of the sync.
    fn sync(&self) -> io::Result<()>;

    /// Called before a segment is synced.
    ///
    /// # Errors
    /// The error of the sync.
    fn sync_segment(&self, _path: &Path) -> io::Result<()> {
        self.sync()
    }
}

impl Options {
    /// The defaults: compression, a commit at least every 5 s or 5,000 changes, with syncs, and a cache of 4 MiB.
    /// It holds the pages of one commit, and the upper levels of the tree.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            owns_directory: false,
            compression: Compression::Zstd,
            segment_bytes: 8 << 20,
            batch_interval: Duration::from_secs(5),
            batch_limit: 5_000,
            cache_bytes: 4 << 20,
            no_sync: false,
            faults: None,
        }
    }
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("path", &self.path)
            .field("owns_directory", &self.owns_directory)
            .field("compression", &self.compression)
            .field("segment_bytes", &self.segment_bytes)
            .field("batch_interval", &self.batch_interval)
            .field("batch_limit", &self.batch_limit)
            .field("cache_bytes", &self.cache_bytes)
            .field("no_sync", &self.no_sync)
            .field("faults", &self.faults.is_some())
            .finish()
    }
}
