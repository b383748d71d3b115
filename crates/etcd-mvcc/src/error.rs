//! The errors. Each operation has its own type.

use etcd_storage::{ReadError, SnapshotError};

/// A read failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RangeError {
    /// The requested revision is compacted.
    #[error("mvcc: required revision has been compacted")]
    Compacted,
    /// The requested revision does not exist yet.
    #[error("mvcc: required revision is a future revision")]
    FutureRevision,
    /// A row is missing. This can happen while the database is replaced by a received one. A retry can
    /// succeed.
    #[error("row of revision {main}_{sub} is missing")]
    Missing {
        /// The main revision: the number of the transaction.
        main: i64,
        /// The sub revision: the number of the change in the transaction.
        sub: u32,
    },
    /// A row that the caller has passed is damaged. A [`Store`](crate::Store) never returns this.
    #[error("row of revision {main}_{sub} is damaged")]
    Damaged {
        /// The main revision: the number of the transaction.
        main: i64,
        /// The sub revision: the number of the change in the transaction.
        sub: u32,
    },
    /// The response exceeds the budget.
    #[error("there is more to read than is allowed")]
    OverBudget,
    /// The caller no longer needs the response.
    #[error("the response is not wanted any more")]
    Abandoned,
    /// The storage could not be read, or has a row that cannot be decoded. That counts as corruption, and stops it.
    #[error(transparent)]
    Storage(#[from] ReadError),
}

impl RangeError {
    /// Returns whether the storage is damaged or has stopped. Only another member can help then.
    pub const fn is_unreadable(&self) -> bool {
        matches!(self, Self::Storage(_))
    }
}

/// The usage could not be counted.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum UsageError {
    /// The storage could not be pinned.
    #[error("could not take a snapshot of the key space")]
    Snapshot(#[from] SnapshotError),
    /// The rows could not be read.
    #[error(transparent)]
    Range(#[from] RangeError),
}

/// An operation of a write transaction failed and has changed nothing.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// A put with `ignore_value` or `ignore_lease` requires an existing key.
    #[error("etcdserver: key not found")]
    KeyNotFound,
    /// A put in a transaction refers to a lease that does not exist.
    #[error("etcdserver: requested lease not found")]
    LeaseNotFound,
    /// A read in the transaction failed.
    #[error(transparent)]
    Range(#[from] RangeError),
}

/// A compaction is not possible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CompactError {
    /// The revision is already compacted.
    #[error("mvcc: required revision has been compacted")]
    Compacted,
    /// The revision does not exist yet.
    #[error("mvcc: required revision is a future revision")]
    FutureRevision,
}

/// The storage has not written the transaction because it has stopped or was closed.
#[derive(Debug, thiserror::Error)]
#[error("could not store revision {revision}")]
pub struct CommitError {
    /// The revision of the transaction.
    pub revision: i64,
    /// The reason.
    pub source: etcd_storage::WriteError,
}

/// The key space could not be loaded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The storage could not be read, or has a row that is not valid. That counts as corruption, and stops it.
    #[error("could not read the key space")]
    Storage(#[from] ReadError),
    /// The compaction thread could not be started.
    #[error("could not start the compaction thread")]
    Thread(#[source] std::io::Error),
}

impl RangeError {
    /// Returns whether all members get this error for the same request in the same state.
    ///
    /// All other errors are problems of this member only. If one occurs while a log entry is applied, the
    /// member must stop.
    pub fn is_deterministic(&self) -> bool {
        matches!(self, Self::Compacted | Self::FutureRevision)
    }
}

impl WriteError {
    /// Returns whether all members get this error for the same request in the same state.
    ///
    /// All other errors are problems of this member only. If one occurs while a log entry is applied, the
    /// member must stop.
    pub fn is_deterministic(&self) -> bool {
        match self {
            Self::KeyNotFound | Self::LeaseNotFound => true,
            Self::Range(error) => error.is_deterministic(),
        }
    }
}
