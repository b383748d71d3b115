//! Errors, one type per operation.

use std::io;
use std::path::{Path, PathBuf};

/// The kind of damage in a segment. Damage is never repaired, because the record may have been acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Corruption {
    /// A length word that is invalid, or contradicts its record.
    #[error("bad record length")]
    Length,
    /// The checksum of a complete record is wrong.
    #[error("checksum mismatch")]
    Checksum,
    /// Padding after a record that is not zero.
    #[error("bad padding")]
    Padding,
    /// A record type that is unknown, or not allowed here.
    #[error("unexpected record type")]
    Kind,
    /// The content does not match the record's type.
    #[error("bad record content")]
    Content,
    /// The segment does not continue the checksum of the one before.
    #[error("checksum does not continue the previous segment")]
    Chain,
    /// The segment belongs to another member or cluster than the one before.
    #[error("conflicting metadata")]
    Metadata,
    /// An entry that does not follow the ones before it.
    #[error("entries are not continuous")]
    Gap,
    /// An entry that would replace one that is known to be committed.
    #[error("entry would replace a committed entry")]
    Committed,
    /// A term lower than the one before.
    #[error("term decreases")]
    Term,
    /// A hard state that commits entries the log does not have.
    #[error("commit index is beyond the last entry")]
    Commit,
    /// An incomplete record that a crash cannot explain: another segment follows, or it is in a segment's
    /// header, or the storage already holds its entry.
    #[error("incomplete record")]
    Incomplete,
}

/// The error of creating a log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CreateError {
    /// The directory already contains a log.
    #[error("a write-ahead log exists in {}", dir.display())]
    AlreadyExists {
        /// The log's directory.
        dir: PathBuf,
    },
    /// Another process is creating this log.
    #[error("{} is locked by another process", path.display())]
    Locked {
        /// The locked file.
        path: PathBuf,
    },
    /// The disk is full.
    #[error("no space left on device for {}", path.display())]
    NoSpace {
        /// The file that was being written.
        path: PathBuf,
    },
    /// Any other failure of the disk.
    #[error("could not create {}", path.display())]
    Io {
        /// The file or directory that was being created.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

/// The error of opening or reading a log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The directory has no segments.
    #[error("no write-ahead log in {}", dir.display())]
    NotFound {
        /// The log's directory.
        dir: PathBuf,
    },
    /// Another process has the log open.
    #[error("{} is locked by another process", path.display())]
    Locked {
        /// The locked segment.
        path: PathBuf,
    },
    /// A segment between others is missing.
    #[error("a segment is missing before {}", path.display())]
    MissingSegment {
        /// The segment after the gap.
        path: PathBuf,
    },
    /// A segment is damaged; nothing was changed.
    #[error("{} is damaged at byte {offset}: {damage}", path.display())]
    Damaged {
        /// The segment.
        path: PathBuf,
        /// Where the damaged record begins.
        offset: u64,
        /// The kind of damage.
        damage: Corruption,
    },
    /// The log has no committed mark at or before the index that the storage holds: log and storage do not
    /// belong together.
    #[error("no snapshot mark at or before index {at_or_before} in {}", dir.display())]
    NoMark {
        /// The log's directory.
        dir: PathBuf,
        /// The index passed to [`Wal::open`](crate::Wal::open).
        at_or_before: u64,
    },
    /// A segment is too large to be read.
    #[error("{} is too large: {length} bytes", path.display())]
    TooLarge {
        /// The segment.
        path: PathBuf,
        /// Its length in bytes.
        length: u64,
    },
    /// The disk is full: the last segment could not be repaired or preallocated.
    #[error("no space left on device for {}", path.display())]
    NoSpace {
        /// The file that was being written.
        path: PathBuf,
    },
    /// Any other failure of the disk.
    #[error("could not open {}", path.display())]
    Io {
        /// The file or directory that was being read or written.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

/// The error of appending records.
///
/// After `NoSpace`, `Io` or `Poisoned` the content of the disk is unknown: the log must be reopened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AppendError {
    /// An earlier write or sync failed.
    #[error("an earlier write to the write-ahead log failed")]
    Poisoned,
    /// The disk is full.
    #[error("no space left on device for {}", path.display())]
    NoSpace {
        /// The file that was being written.
        path: PathBuf,
    },
    /// Any other failure of the disk.
    #[error("could not write {}", path.display())]
    Io {
        /// The file that was being written.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The records cannot follow the log's last record. Nothing was written, and the log stays usable.
    #[error("invalid append: {reason}")]
    Invalid {
        /// The damage that reading these records would report.
        reason: Corruption,
    },
}

/// The error of removing old segments. The log stays usable.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseError {
    /// The disk failed.
    #[error("could not remove {}", path.display())]
    Remove {
        /// The segment that was being removed, or the directory that was being synced.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

/// An I/O error with its path, before it is assigned to an operation.
#[derive(Debug)]
pub(crate) struct DiskError {
    pub(crate) path: PathBuf,
    pub(crate) source: io::Error,
}

/// Adds the path to an I/O error.
pub(crate) trait At<T> {
    fn at(self, path: &Path) -> Result<T, DiskError>;
}

impl<T> At<T> for io::Result<T> {
    fn at(self, path: &Path) -> Result<T, DiskError> {
        self.map_err(|source| DiskError { path: path.to_path_buf(), source })
    }
}

macro_rules! from_disk_error {
    ($($error:ident),*) => {$(
        impl From<DiskError> for $error {
            fn from(DiskError { path, source }: DiskError) -> Self {
                match source.kind() {
                    io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::NoSpace { path },
                    _ => Self::Io { path, source },
                }
            }
        }
    )*};
}
from_disk_error!(CreateError, OpenError, AppendError);
