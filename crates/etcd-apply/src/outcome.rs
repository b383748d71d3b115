//! The outcome of a log entry.

use std::sync::Arc;

use etcd_membership::Member;
use etcd_mvcc::{CompactError, LazyResponse, WriteError};
use etcd_proto::etcdserverpb::{
    AlarmMember, CompactionResponse, DeleteRangeResponse, LeaseGrantResponse, LeaseRevokeResponse,
    PutResponse, TxnResponse,
};

/// The result for the member that has proposed the entry.
pub type Outcome = Result<Response, ApplyError>;

/// The response to an applied request. Its header only contains the revision.
///
/// The rows of the response are not read yet. If a client waits for it, its call reads them.
#[derive(Debug)]
#[non_exhaustive]
pub enum Response {
    /// The key was put.
    Put(LazyResponse<PutResponse>),
    /// The keys were deleted.
    DeleteRange(LazyResponse<DeleteRangeResponse>),
    /// The transaction has run.
    Txn(LazyResponse<TxnResponse>),
    /// The compaction has started.
    Compaction {
        /// The response.
        response: CompactionResponse,
        /// Notifies when the rows are removed, for a physical compaction.
        progress: etcd_mvcc::Compaction,
    },
    /// The alarms that were raised, cleared or requested.
    Alarms(Vec<AlarmMember>),
    /// The lease was granted.
    LeaseGrant(LeaseGrantResponse),
    /// The lease was revoked and its keys were deleted.
    LeaseRevoke(LeaseRevokeResponse),
    /// The members after the change.
    Members(Vec<Member>),
    /// A user has logged in.
    LoggedIn {
        /// The index of the previous entry, which is part of a simple token.
        index: u64,
        /// The revision of users and roles.
        auth_revision: u64,
    },
    /// The v2 request was applied.
    V2(Arc<etcd_v2store::Event>),
    /// There is no result.
    Done,
}

/// An error of a committed entry. The entry has changed nothing, and has the same error on all members.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ApplyError {
    /// The write failed.
    #[error("write refused")]
    Write(#[source] WriteError),
    /// The revision could not be compacted.
    #[error("compaction refused")]
    Compact(#[from] CompactError),
    /// The lease does not exist.
    #[error("requested lease not found")]
    LeaseNotFound,
    /// A member has raised the alarm NOSPACE, and the request needs space.
    #[error("database space exceeded")]
    NoSpace,
    /// A member has raised the alarm CORRUPT.
    #[error("corrupt cluster")]
    Corrupt,
    /// The v2 request failed.
    #[error("v2 request refused")]
    V2(#[from] etcd_v2store::Error),
    /// A lease with this id already exists.
    #[error("lease already exists")]
    LeaseExists,
    /// The TTL of the lease is too long.
    #[error("too large lease TTL")]
    LeaseTtlTooLarge,
    /// The membership change is not allowed.
    #[error("membership change refused")]
    Membership(#[from] etcd_membership::ChangeError),
    /// The user does not have the permission, or the change of users or roles is not valid.
    #[error(transparent)]
    Auth(#[from] etcd_auth::AuthError),
    /// This version does not support the request.
    #[error("unknown request (field {field:?})")]
    Unknown {
        /// The field number in `InternalRaftRequest`.
        field: Option<u32>,
    },
}

impl From<WriteError> for ApplyError {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::LeaseNotFound => Self::LeaseNotFound,
            other => Self::Write(other),
        }
    }
}
