//! The errors of the state machine.

use crate::alarms::AlarmsError;
use crate::auth::AuthLoadError;
use crate::conf_change::ConfChangeError;
use crate::conf_state::ConfStateError;
use crate::downgrade::DowngradeError;
use crate::envelope::DecodeError;
use crate::leases::LoadLeasesError;
use crate::{members, v2};

/// The state could not be loaded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The key-value store could not be opened.
    #[error("cannot open the key-value store")]
    Store(#[from] etcd_mvcc::OpenError),
    /// The membership records could not be read.
    #[error("cannot read the membership")]
    Members(#[from] members::LoadError),
    /// The users and roles could not be read.
    #[error("cannot read users and roles")]
    Auth(#[from] AuthLoadError),
    /// The alarms could not be read.
    #[error("cannot read the alarms")]
    Alarms(#[from] AlarmsError),
    /// The downgrade could not be read.
    #[error("cannot read the downgrade")]
    Downgrade(#[from] DowngradeError),
    /// The v2 keys could not be read.
    #[error("cannot read the v2 keys")]
    V2(#[from] v2::LoadError),
    /// The leases could not be read.
    #[error("cannot read the leases")]
    Leases(#[from] LoadLeasesError),
    /// Raft's configuration could not be read.
    #[error("cannot read the raft configuration")]
    ConfState(#[from] ConfStateError),
    /// The term of the applied index could not be read.
    #[error("cannot read the applied term")]
    Term(#[from] etcd_storage::ReadError),
}

/// The member must stop. Otherwise, its state would differ from the log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Fatal {
    /// The storage could not write the entry.
    #[error("cannot apply entry {index}: storage failed")]
    Storage {
        /// The index of the entry.
        index: u64,
        /// The reason.
        source: etcd_mvcc::CommitError,
    },
    /// A membership change could not be made durable.
    #[error("cannot apply entry {index}: the commit failed")]
    Commit {
        /// The index of the entry.
        index: u64,
        /// The reason.
        source: etcd_storage::WriteError,
    },
    /// A row that affects the entry could not be read. Other members may be able to read it.
    #[error("cannot apply entry {index}: reading failed")]
    Read {
        /// The index of the entry.
        index: u64,
        /// The reason.
        source: etcd_mvcc::WriteError,
    },
    /// The entry does not contain a valid request.
    #[error("cannot apply entry {index}: it is malformed")]
    Malformed {
        /// The index of the entry.
        index: u64,
        /// The reason.
        source: DecodeError,
    },
    /// The entry does not contain a valid membership change.
    #[error("cannot apply the membership change in entry {index}: it is malformed")]
    ConfChange {
        /// The index of the entry.
        index: u64,
        /// The reason.
        source: ConfChangeError,
    },
    /// Raft has refused the membership change.
    #[error("cannot apply the membership change in entry {index}: {reason}")]
    Reconfigure {
        /// The index of the entry.
        index: u64,
        /// The reason.
        reason: String,
    },
    /// The previous entry is missing.
    #[error("entry {index} does not follow the applied index {applied}")]
    Gap {
        /// The index of the entry.
        index: u64,
        /// The applied index.
        applied: u64,
    },
}
