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
    /// A record that looks torn, but a later write proves that it was synced.
    #[error("synced data is lost")]
    Hole,
    /// The disk has lost data, for example in a bad sector. The offset is where the failed read began.
    #[error("{}", io::Error::from_raw_os_error(*errno))]
    Unreadable {
        /// The error number of the read.
        errno: i32,
    },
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
    /// A segment is missing: between others, or before the first one, and no later segment has a mark.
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
    /// The log ends before the index that the storage holds: it was truncated, or its last segments are missing.
    #[error("the log in {} ends at index {last}, but the database is at index {applied}", dir.display())]
    Behind {
        /// The log's directory.
        dir: PathBuf,
        /// The highest index in the log.
        last: u64,
        /// The index passed to [`Wal::open`](crate::Wal::open).
        applied: u64,
    },
    /// A segment has disappeared while the log was open.
    #[error("{} was removed while it was in use", path.display())]
    Removed {
        /// The segment.
        path: PathBuf,
    },
    /// The storage is older than the oldest mark. The log is whole, and can be opened with a newer storage.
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

impl OpenError {
    /// Returns whether it is proven that the log has lost or changed records that were synced. Its member may then have
    /// forgotten a vote or an acknowledged entry.
    ///
    /// `NotFound` is no proof, because a new member has no log either.
    pub fn is_corruption(&self) -> bool {
        match self {
            Self::MissingSegment { .. }
            | Self::Damaged { .. }
            | Self::Behind { .. }
            | Self::Removed { .. }
            | Self::TooLarge { .. } => true,
            Self::NotFound { .. }
            | Self::Locked { .. }
            | Self::NoMark { .. }
            | Self::NoSpace { .. }
            | Self::Io { .. } => false,
        }
    }
}

/// The error of preparing a log for another storage.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AnnounceError {
    /// The storage ends before the newest mark.
    #[error("the database is at index {index}, before the newest snapshot mark of the log at {mark}")]
    TooOld {
        /// The index that the storage holds.
        index: u64,
        /// The index of the mark.
        mark: u64,
    },
    /// The storage contradicts a committed entry, so it has another history.
    #[error("the database at index {index} contradicts a committed entry of the log")]
    Diverged {
        /// The index that the storage holds.
        index: u64,
    },
    /// The log cannot be opened.
    #[error("cannot open the write-ahead log")]
    Open(#[from] OpenError),
    /// The mark cannot be written.
    #[error("cannot write a snapshot mark")]
    Append(#[from] AppendError),
}

impl AnnounceError {
    /// Returns whether the disk is full.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Self::Open(OpenError::NoSpace { .. }) | Self::Append(AppendError::NoSpace { .. }))
    }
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
        impl $error {
            /// Returns whether the disk is full. No synced record is lost; try again when there is space, as after a crash.
            pub fn is_disk_full(&self) -> bool {
                matches!(self, Self::NoSpace { .. })
            }
        }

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
