//! The errors that end a repair.

use etcd_convert::ConvertError;
use etcd_files::FileError;
use etcd_recovery::{Damage, Fault};
use etcd_telemetry::with_causes;
use etcd_wal::{AnnounceError, OpenError};

/// A member cannot be repaired, or one step of its repair has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RepairError {
    /// The operator must act.
    #[error("{reason}")]
    NeedsOperator {
        /// One line that describes the damage.
        reason: String,
        /// The ways out. A line with a command begins with two blanks.
        hint: Vec<String>,
    },
    /// The data directory cannot be locked, usually because another process uses it.
    #[error(transparent)]
    Lock(#[from] ConvertError),
    /// A file cannot be used.
    #[error(transparent)]
    File(#[from] FileError),
    /// The log cannot be read.
    #[error("cannot read the write-ahead log")]
    Log(#[from] OpenError),
    /// The log cannot be prepared for the new database.
    #[error("cannot prepare the write-ahead log for the new database")]
    Announce(#[from] AnnounceError),
}

impl RepairError {
    /// Returns the fault of the log behind the error. The repair continues after [`Repair::note`](crate::Repair::note).
    pub fn log_fault(&self) -> Option<Fault> {
        match self {
            // The log is read without a database here, so neither of these can be the fault of one.
            Self::Log(error @ (OpenError::NotFound { .. } | OpenError::NoMark { .. })) => {
                Some(Damage::log(with_causes(error)).into())
            }
            Self::Log(error) | Self::Announce(AnnounceError::Open(error)) => log_fault(error),
            Self::Announce(error) if error.is_disk_full() => Some(Fault::DiskFull(with_causes(error))),
            _ => None,
        }
    }
}

/// Returns the fault for which a log cannot be opened beside its database. Returns `None` if a new start would not help.
pub fn log_fault(error: &OpenError) -> Option<Fault> {
    let detail = with_causes(error);
    match error {
        OpenError::NoMark { .. } => {
            Some(Damage::database(format!("it is older than the log: {detail}")).into())
        }
        _ if error.is_corruption() => Some(Damage::log(detail).into()),
        _ => error.is_disk_full().then_some(Fault::DiskFull(detail)),
    }
}
