//! The error of a conversion.

use std::path::PathBuf;

use etcd_files::FileError;
use etcd_membership::ClusterVersion;
use etcd_snapshot::CopyError;

use crate::{FIRST, LAST};

/// A member cannot be opened or converted.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConvertError {
    /// A server or a tool has locked a file of the member.
    #[error("{path} is in use by another program; stop it first")]
    Locked {
        /// The locked file or directory.
        path: PathBuf,
    },
    /// The member has keys of the v2 API, which would be lost.
    #[error("the member has keys of the v2 API, such as {key:?}, which a conversion would lose")]
    V2Keys {
        /// One of the keys or directories.
        key: String,
    },
    /// The member or its cluster is older than [`FIRST`].
    #[error("the data is that of etcd 3.4 or older, which cannot be in a cluster with this server")]
    TooOld,
    /// The cluster is newer than [`LAST`].
    #[error("the cluster has version {}, and only versions up to {} are known", .0.short(), LAST.short())]
    TooNew(ClusterVersion),
    /// A disk has too little free space.
    #[error("the conversion needs {} MiB on the disk of {path}, but only {} MiB are free", needed.div_ceil(1 << 20), free >> 20)]
    NoSpace {
        /// A directory on that disk.
        path: PathBuf,
        /// The estimated need, in bytes.
        needed: u64,
        /// The free space, in bytes.
        free: u64,
    },
    /// The directory is the original that an earlier conversion has kept.
    #[error(
        "this is the outdated data that a conversion has kept; it must not be started: read {seal}/README"
    )]
    Outdated {
        /// The seal in its log.
        seal: PathBuf,
    },
    /// The database has applied entries, but there is no log.
    #[error("there is a database, but no log in {path}; check --wal-dir")]
    NoLog {
        /// The expected directory of the log.
        path: PathBuf,
    },
    /// The log and the database do not belong together.
    #[error("the log does not contain entry {applied}, the last one in the database")]
    Gap {
        /// The applied index of the database.
        applied: u64,
    },
    /// The requested cluster version is not supported.
    #[error("--target-version must be from {} to {}, not {}", FIRST.short(), LAST.short(), .0.short())]
    UnknownTarget(ClusterVersion),
    /// The requested cluster version is higher than the current one, which is the value.
    #[error("--target-version can only lower the cluster version, which is {}", .0.short())]
    HigherTarget(ClusterVersion),
    /// The member needs no conversion, but its cluster version, which is the value, is above the requested one.
    #[error(
        "the member is already converted, with cluster version {}; to lower it, first convert to the other server",
        .0.short()
    )]
    TargetWithoutConversion(ClusterVersion),
    /// A later entry would raise the cluster version above the requested one.
    #[error(
        "log entry {index}, which is not applied yet, sets the cluster version to {}; start the member again with \
         its old server, stop it when it is healthy, and repeat the conversion",
        version.short()
    )]
    PendingVersion {
        /// The index of the entry.
        index: u64,
        /// The version that it sets.
        version: ClusterVersion,
    },
    /// A file is not a database of Go's etcd.
    #[error("cannot open {path}")]
    Bolt {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: etcd_bolt::OpenError,
    },
    /// A database of this server cannot be opened.
    #[error(transparent)]
    Storage(#[from] etcd_storage::OpenError),
    /// The rows cannot be copied, or the members in them are outdated.
    #[error(transparent)]
    Copy(#[from] CopyError),
    /// The log cannot be read.
    #[error(transparent)]
    ReadLog(#[from] etcd_wal::OpenError),
    /// The log cannot be written.
    #[error(transparent)]
    WriteLog(#[from] etcd_wal::AppendError),
    /// A membership change in the log cannot be decoded.
    #[error("malformed membership change in the log")]
    Change(#[from] etcd_proto::prost::DecodeError),
    /// A file or directory cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
}

impl ConvertError {
    /// Returns whether this is the result of a check, and not a failure to read or write the member.
    pub const fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::V2Keys { .. }
                | Self::TooOld
                | Self::TooNew(_)
                | Self::NoSpace { .. }
                | Self::NoLog { .. }
                | Self::Copy(CopyError::StaleMember { .. })
        )
    }
}
