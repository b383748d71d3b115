//! All errors that a client can receive.

use tonic::{Code, Status};

macro_rules! table {
    ($($(#[$doc:meta])* $name:ident, $code:ident, $text:literal;)*) => {
        /// An error for a client. It contains all rows of etcd's error table, with exactly the codes and texts that
        /// clients expect.
        ///
        /// `Display` returns the text of the gRPC status. The status never has details.
        ///
        /// # Source
        /// etcd `api/v3rpc/rpctypes/error.go`.
        #[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
        #[non_exhaustive]
        pub enum Error {
            $($(#[$doc])* #[error($text)] $name,)*
            /// This version does not support the call. Not in etcd's table.
            #[error("etcdserver: {0} is not available in this version")]
            NotAvailable(&'static str),
            /// A `RangeStream` only supports the order of keys.
            #[error("RangeStream does not support custom sort orders")]
            StreamSorted,
            /// A `RangeStream` does not support limits for revisions.
            #[error("RangeStream does not support revision filters")]
            StreamFiltered,
            /// The response is too large for a message. The text is that of grpc-go.
            #[error("grpc: trying to send message larger than max ({size} vs. {limit})")]
            ResponseTooLarge {
                /// The size of the message in bytes.
                size: u64,
                /// The maximum size of a message in bytes.
                limit: u64,
            },
            /// The response needs more memory than allowed. Not in etcd's table.
            #[error("etcdserver: the response is larger than {} MiB, read less at once", .limit >> 20)]
            ResponseOverLimit {
                /// The limit in bytes.
                limit: usize,
            },
            /// The compares of a transaction read more data than allowed. Not in etcd's table.
            #[error("etcdserver: the transaction compares more than {keys} keys or {} MiB", .bytes >> 20)]
            CompareOverLimit {
                /// The maximum number of keys.
                keys: usize,
                /// The maximum number of bytes.
                bytes: usize,
            },
            /// The request was applied, but the response cannot be returned for this reason.
            #[error("etcdserver: the request was applied, but there is no response: {0}")]
            AppliedWithoutResponse(Box<str>),
            /// The disk of this member is damaged or full, so the client should use another one. Not in etcd's table.
            #[error("etcdserver: the storage of this member has failed")]
            StorageFailed,
            /// An error that is not in the table. As in etcd, the code is `Unknown`, and the text is unchanged.
            #[error("{0}")]
            Unknown(Box<str>),
        }

        impl Error {
            /// All rows of etcd's table, in order.
            pub const TABLE: &[Self] = &[$(Self::$name,)*];

            /// Returns the gRPC code of the error.
            pub const fn code(&self) -> Code {
                match self {
                    $(Self::$name => Code::$code,)*
                    Self::NotAvailable(_) | Self::StreamSorted | Self::StreamFiltered => Code::Unimplemented,
                    Self::ResponseTooLarge { .. }
                    | Self::ResponseOverLimit { .. }
                    | Self::CompareOverLimit { .. }
                    | Self::AppliedWithoutResponse(_) => Code::ResourceExhausted,
                    Self::StorageFailed => Code::Unavailable,
                    Self::Unknown(_) => Code::Unknown,
                }
            }
        }
    };
}

table! {
    /// The request has no key.
    EmptyKey, InvalidArgument, "etcdserver: key is not provided";
    /// `ignore_value` or `ignore_lease` on a key that does not exist; also an empty operation in a transaction.
    KeyNotFound, InvalidArgument, "etcdserver: key not found";
    /// `ignore_value` together with a value.
    ValueProvided, InvalidArgument, "etcdserver: value is provided";
    /// `ignore_lease` together with a lease.
    LeaseProvided, InvalidArgument, "etcdserver: lease is provided";
    /// More operations than `--max-txn-ops` allows.
    TooManyOps, InvalidArgument, "etcdserver: too many operations in txn request";
    /// One branch of a transaction writes a key twice.
    DuplicateKey, InvalidArgument, "etcdserver: duplicate key given in txn request";
    /// The `client-api-version` metadata is not text.
    InvalidClientApiVersion, InvalidArgument, "etcdserver: invalid client api version";
    /// A sort order or target that does not exist.
    InvalidSortOption, InvalidArgument, "etcdserver: invalid sort option";
    /// The revision is older than the last compaction.
    Compacted, OutOfRange, "etcdserver: mvcc: required revision has been compacted";
    /// The revision does not exist yet.
    FutureRevision, OutOfRange, "etcdserver: mvcc: required revision is a future revision";
    /// The database has reached its quota.
    NoSpace, ResourceExhausted, "etcdserver: mvcc: database space exceeded";
    /// The lease does not exist.
    LeaseNotFound, NotFound, "etcdserver: requested lease not found";
    /// A lease with this id was granted already.
    LeaseExists, FailedPrecondition, "etcdserver: lease already exists";
    /// The TTL of the lease is too large.
    LeaseTtlTooLarge, OutOfRange, "etcdserver: too large lease TTL";
    /// The watch was cancelled by the server.
    WatchCanceled, Cancelled, "etcdserver: watch canceled";
    /// A member with this id already exists.
    MemberExists, FailedPrecondition, "etcdserver: member ID already exist";
    /// Another member has this peer URL.
    PeerUrlExists, FailedPrecondition, "etcdserver: Peer URLs already exists";
    /// The change would leave too few started members for a quorum.
    NotEnoughStartedMembers, FailedPrecondition, "etcdserver: re-configuration failed due to not enough started members";
    /// A peer URL is not valid.
    BadMemberUrls, InvalidArgument, "etcdserver: given member URLs are invalid";
    /// No member has this id, or it was removed.
    MemberNotFound, NotFound, "etcdserver: member not found";
    /// Only a learner can be promoted.
    MemberNotLearner, FailedPrecondition, "etcdserver: can only promote a learner member";
    /// The learner does not have enough entries of the log.
    LearnerNotReady, FailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader";
    /// The cluster has the maximum number of learners.
    TooManyLearners, FailedPrecondition, "etcdserver: too many learner members in cluster";
    /// The request was meant for another cluster.
    ClusterIdMismatch, FailedPrecondition, "etcdserver: cluster ID mismatch";
    /// The proposal is larger than `--max-request-bytes`.
    RequestTooLarge, InvalidArgument, "etcdserver: request is too large";
    /// Too many proposals wait to be applied.
    TooManyRequests, ResourceExhausted, "etcdserver: too many requests";
    /// Authentication cannot be enabled without the user `root`.
    RootUserNotExist, FailedPrecondition, "etcdserver: root user does not exist";
    /// Authentication cannot be enabled while the user `root` lacks the role `root`.
    RootRoleNotExist, FailedPrecondition, "etcdserver: root user does not have root role";
    /// A user with this name already exists.
    UserAlreadyExists, FailedPrecondition, "etcdserver: user name already exists";
    /// The user name is empty.
    UserEmpty, InvalidArgument, "etcdserver: user name is empty";
    /// The user does not exist.
    UserNotFound, FailedPrecondition, "etcdserver: user name not found";
    /// A role with this name already exists.
    RoleAlreadyExists, FailedPrecondition, "etcdserver: role name already exists";
    /// The role does not exist.
    RoleNotFound, FailedPrecondition, "etcdserver: role name not found";
    /// The role name is empty.
    RoleEmpty, InvalidArgument, "etcdserver: role name is empty";
    /// The name of a user or role is longer than a key in a database of Go's etcd can be.
    NameTooLong, InvalidArgument, "etcdserver: name is longer than 32768 bytes";
    /// The user or the password is wrong. The text does not reveal which one.
    AuthFailed, InvalidArgument, "etcdserver: authentication failed, invalid user ID or password";
    /// The request contains no permission.
    PermissionNotGiven, InvalidArgument, "etcdserver: permission not given";
    /// The user does not have the required permission.
    PermissionDenied, PermissionDenied, "etcdserver: permission denied";
    /// The user does not have this role.
    RoleNotGranted, FailedPrecondition, "etcdserver: role is not granted to the user";
    /// The role does not have this permission.
    PermissionNotGranted, FailedPrecondition, "etcdserver: permission is not granted to the role";
    /// The request requires that authentication is enabled.
    AuthNotEnabled, FailedPrecondition, "etcdserver: authentication is not enabled";
    /// The token is unknown or has expired.
    InvalidAuthToken, Unauthenticated, "etcdserver: invalid auth token";
    /// The change would remove the last access for administrators.
    InvalidAuthManagement, InvalidArgument, "etcdserver: invalid auth management";
    /// The token was issued before users or roles changed.
    AuthOldRevision, InvalidArgument, "etcdserver: revision of auth store is old";
    /// The member does not know a leader.
    NoLeader, Unavailable, "etcdserver: no leader";
    /// Only the leader can handle this request.
    NotLeader, FailedPrecondition, "etcdserver: not leader";
    /// The leader changed while the request waited.
    LeaderChanged, Unavailable, "etcdserver: leader changed";
    /// The cluster version does not support this yet.
    NotCapable, FailedPrecondition, "etcdserver: not capable";
    /// The member is shutting down.
    Stopped, Unavailable, "etcdserver: server stopped";
    /// The request has timed out.
    Timeout, Unavailable, "etcdserver: request timed out";
    /// Like [`Timeout`](Self::Timeout). The leader was replaced meanwhile.
    TimeoutLeaderFailed, Unavailable, "etcdserver: request timed out, possibly due to previous leader failure";
    /// Like [`Timeout`](Self::Timeout). This member could not reach a quorum meanwhile.
    TimeoutConnectionLost, Unavailable, "etcdserver: request timed out, possibly due to connection lost";
    /// The member has not applied all required entries in time.
    TimeoutWaitAppliedIndex, Unavailable, "etcdserver: request timed out, waiting for the applied index took too long";
    /// Too few members are healthy for this change.
    Unhealthy, Unavailable, "etcdserver: unhealthy cluster";
    /// The data of the members differs.
    Corrupt, DataLoss, "etcdserver: corrupt cluster";
    /// Learners do not handle this request.
    NotSupportedForLearner, FailedPrecondition, "etcdserver: rpc not supported for learner";
    /// The leadership cannot be transferred to this member.
    BadLeaderTransferee, FailedPrecondition, "etcdserver: bad leader transferee";
    /// The target version of the downgrade cannot be parsed.
    WrongDowngradeVersionFormat, InvalidArgument, "etcdserver: wrong downgrade target version format";
    /// The target version of the downgrade is not exactly one minor version lower.
    InvalidDowngradeTargetVersion, InvalidArgument, "etcdserver: invalid downgrade target version";
    /// The cluster version is not known yet.
    ClusterVersionUnavailable, FailedPrecondition, "etcdserver: cluster version not found during downgrade";
    /// Another downgrade is in progress.
    DowngradeInProcess, FailedPrecondition, "etcdserver: cluster has a downgrade job in progress";
    /// There is no downgrade to cancel.
    NoInflightDowngrade, FailedPrecondition, "etcdserver: no inflight downgrade job";
    /// The client has cancelled the request.
    Canceled, Cancelled, "etcdserver: request canceled";
    /// The deadline of the client has passed.
    DeadlineExceeded, DeadlineExceeded, "etcdserver: context deadline exceeded";
}

impl Error {
    /// Returns the error for a request that was applied before this error occurred.
    ///
    /// Clients do not repeat a request after an error with its code, so the request is not applied twice.
    #[must_use]
    pub fn after_a_change(self) -> Self {
        let reason = self.to_string();
        Self::AppliedWithoutResponse(reason.strip_prefix("etcdserver: ").unwrap_or(&reason).into())
    }
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        Self::new(error.code(), error.to_string())
    }
}

#[cfg(test)]
mod tests;
