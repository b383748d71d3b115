//! Errors, one type per operation.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use crate::{Corruption, Failure};

/// An error of the database library, or of a file.
pub(crate) type Cause = Box<dyn Error + Send + Sync>;

/// The error of opening a database.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// Another process has the file open, or another handle in this process.
    #[error("database {path} is in use by another process")]
    Locked {
        /// The database file.
        path: PathBuf,
    },
    /// The file could not be created or opened.
    #[error("could not open database file {path}")]
    File {
        /// The database file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The file is damaged, empty or not a database, or a segment is missing or too short. No file was changed.
    #[error("the database is corrupt")]
    Corrupt(#[source] Corruption),
    /// The file has an unknown format version.
    #[error("database {path} has format version {found}, want {supported}")]
    Format {
        /// The database file.
        path: PathBuf,
        /// The version in the file.
        found: u64,
        /// The version that this code supports.
        supported: u64,
    },
    /// The disk has too little space to convert a database of an older format. It is unchanged.
    #[error("cannot upgrade the format of the database")]
    NoSpace(#[from] NoSpace),
    /// A database of an older format could not be converted. It is unchanged.
    #[error("could not upgrade the format of database {path}")]
    Upgrade {
        /// The database file.
        path: PathBuf,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
    /// Reading or preparing the database failed.
    #[error("could not prepare database {path}")]
    Prepare {
        /// The database file.
        path: PathBuf,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
    /// The committer thread could not be started.
    #[error("could not start the commit thread")]
    Thread {
        /// The reason.
        source: io::Error,
    },
}

/// The disk has too little space for a copy of the database.
#[derive(Debug, thiserror::Error)]
#[error("not enough free space beside {path}: {free} bytes, want {need}")]
pub struct NoSpace {
    /// The new file.
    pub path: PathBuf,
    /// Required space, in bytes.
    pub need: u64,
    /// Free space, in bytes.
    pub free: u64,
}

/// The error of writing a batch, or of a commit.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// A commit has failed, or a file is corrupt. The database has to be opened again.
    #[error("storage has stopped")]
    Failed(#[source] Failure),
    /// The storage was closed.
    #[error("storage is closed")]
    Closed,
}

/// The error of reading a row.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// A file could not be read, for a reason that proves no damage.
    #[error("could not read {path}")]
    Database {
        /// The database file, or a segment.
        path: PathBuf,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
    /// This read or an earlier one has found damage.
    #[error("the database is corrupt")]
    Corrupt(#[source] Corruption),
    /// The storage was closed.
    #[error("storage is closed")]
    Closed,
}

/// The error of taking or sending a snapshot.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// Committing the buffered changes failed.
    #[error("could not commit before the snapshot")]
    Commit(#[from] WriteError),
    /// The database could not be read.
    #[error("could not read the snapshot")]
    Read(#[from] ReadError),
    /// The receiver did not accept the stream.
    #[error("could not send the snapshot")]
    Send {
        /// The reason.
        source: io::Error,
    },
    /// A row is larger than the stream format allows.
    #[error("row of {bytes} bytes in bucket {bucket} is too large for a snapshot")]
    RowTooLarge {
        /// The bucket's name.
        bucket: &'static str,
        /// Size of key and value, in bytes.
        bytes: usize,
    },
}

/// The error of receiving a snapshot stream. The incomplete file is removed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReceiveError {
    /// The stream ended early, or could not be read.
    #[error("could not read the snapshot stream after {offset} bytes")]
    Stream {
        /// Number of bytes that were read.
        offset: u64,
        /// The reason.
        source: io::Error,
    },
    /// The stream does not begin like a snapshot.
    #[error("the stream is not a snapshot")]
    NotASnapshot,
    /// The stream has an unknown format version.
    #[error("snapshot has format version {found}, want {supported}")]
    Format {
        /// The version in the stream.
        found: u32,
        /// The version that this code supports.
        supported: u32,
    },
    /// The stream is invalid.
    #[error("bad snapshot frame at byte {offset}: {what}")]
    Frame {
        /// Position of the invalid frame.
        offset: u64,
        /// The reason.
        what: &'static str,
    },
    /// The stream was changed during the transfer.
    #[error("snapshot checksum is {found:08x}, want {want:08x}")]
    Checksum {
        /// The checksum of the received bytes.
        found: u32,
        /// The checksum from the sender.
        want: u32,
    },
    /// The database file could not be written.
    #[error(transparent)]
    Build(#[from] BuildError),
}

/// A new database file could not be written. Nothing is left of it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BuildError {
    /// The file could not be created or synced.
    #[error("could not write the new database {path}")]
    File {
        /// The new file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The database could not be written.
    #[error("could not store rows in the new database {path}")]
    Store {
        /// The new file.
        path: PathBuf,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
}

/// The error of replacing the current database by another one. The current one stays unchanged, unless the storage has
/// [failed](crate::Storage::failure).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplaceError {
    /// The new database could not be opened.
    #[error("could not open the new database")]
    Open(#[from] OpenError),
    /// The new file could not be renamed.
    #[error("could not move {from} to {to}")]
    Rename {
        /// The new database file.
        from: PathBuf,
        /// The path of the current one.
        to: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The storage was closed, or an earlier commit failed.
    #[error("storage does not accept a new database")]
    Refused(#[from] WriteError),
}

/// The error of a defragmentation. The database stays unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DefragmentError {
    /// Another defragmentation is running.
    #[error("a defragmentation is already running")]
    Running,
    /// The disk has too little space for a second file.
    #[error(transparent)]
    NoSpace(#[from] NoSpace),
    /// More rows have changed during one round of the copy than can be recorded.
    #[error("too many rows changed during the defragmentation")]
    TooManyChanges,
    /// The new file could not be created or synced.
    #[error("could not write {path}")]
    File {
        /// The new file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The new database could not be written.
    #[error("could not copy the database to {path}")]
    Store {
        /// The new file.
        path: PathBuf,
        /// The reason.
        source: Box<dyn Error + Send + Sync>,
    },
    /// The new database could not be opened.
    #[error("could not open the new database")]
    Open(#[from] OpenError),
    /// The new file could not replace the old one.
    #[error("could not replace the old database")]
    Replace(#[from] ReplaceError),
    /// A received database replaced this one during the defragmentation.
    #[error("another database replaced this one during the defragmentation")]
    Replaced,
    /// The database could not be read.
    #[error("could not read the database")]
    Read(#[from] ReadError),
    /// The storage was closed, or a commit failed.
    #[error("storage does not commit")]
    Commit(#[from] WriteError),
}

impl OpenError {
    /// Returns whether a file is proven to be damaged.
    pub fn is_corruption(&self) -> bool {
        Failure::of(self).is_corruption()
    }

    pub(crate) fn file(path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File { path: path.to_owned(), source }
    }

    pub(crate) fn prepare(path: &Path) -> impl FnOnce(redb::Error) -> Self {
        move |source| Self::Prepare { path: path.to_owned(), source: Box::new(source) }
    }
}

impl ReadError {
    /// Returns whether a file is proven to be damaged.
    pub const fn is_corruption(&self) -> bool {
        matches!(self, Self::Corrupt(_))
    }
}

impl DefragmentError {
    pub(crate) fn store(path: &Path, source: impl Into<Cause>) -> Self {
        Self::Store { path: path.to_owned(), source: source.into() }
    }
}
