//! The replies that commands print.

use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::*;
use etcd_proto::prost::Message as _;

/// The response for a command, with additional data of the command.
#[derive(Debug, Clone)]
pub enum Reply {
    /// Keys and values.
    Range {
        /// The response.
        response: RangeResponse,
        /// Whether the simple format omits the keys.
        values_only: bool,
    },
    /// A key was written.
    Put(PutResponse),
    /// Keys were deleted.
    Delete(DeleteRangeResponse),
    /// A transaction was executed.
    Txn(TxnResponse),
    /// Changes of watched keys.
    Watch(WatchResponse),
    /// A lease was granted.
    LeaseGranted(LeaseGrantResponse),
    /// A lease was revoked.
    LeaseRevoked {
        /// The lease id.
        id: i64,
        /// The header of the response.
        header: Option<ResponseHeader>,
    },
    /// A lease was renewed.
    LeaseRenewed(LeaseKeepAliveResponse),
    /// The remaining time of a lease.
    LeaseTimeToLive {
        /// The response.
        response: LeaseTimeToLiveResponse,
        /// Whether the keys were requested.
        with_keys: bool,
    },
    /// All leases.
    Leases(LeaseLeasesResponse),
    /// A member was added.
    MemberAdded(MemberAddResponse),
    /// A member was changed.
    MemberChanged {
        /// The text for the simple format, such as `updated in`.
        what: &'static str,
        /// The member id.
        id: u64,
        /// Header and members. The responses to all changes have the same fields.
        response: MemberListResponse,
    },
    /// All members.
    Members(MemberListResponse),
    /// The health of endpoints.
    EndpointHealth(Vec<Health>),
    /// The status of endpoints.
    EndpointStatus(Vec<(String, StatusResponse)>),
    /// The hashes of endpoints.
    EndpointHashes(Vec<(String, HashKvResponse)>),
    /// The leader was replaced.
    LeaderMoved {
        /// The id of the previous leader.
        from: u64,
        /// The id of the new leader.
        to: u64,
        /// The response.
        response: MoveLeaderResponse,
    },
    /// A downgrade was validated, enabled or cancelled.
    Downgrade {
        /// `validate`, `enable` or `cancel`.
        action: &'static str,
        /// The response.
        response: DowngradeResponse,
    },
    /// Alarms.
    Alarms(AlarmResponse),
    /// Whether authentication is enabled.
    AuthStatus(AuthStatusResponse),
    /// A user or role was changed. The response only has a header.
    AuthChanged {
        /// The text for the simple format.
        text: String,
        /// The header of the response.
        header: Option<ResponseHeader>,
    },
    /// The roles of a user.
    User {
        /// The name of the user.
        name: String,
        /// The response.
        response: AuthUserGetResponse,
    },
    /// All users.
    Users(AuthUserListResponse),
    /// The permissions of a role.
    Role {
        /// The name of the role.
        name: String,
        /// The response.
        response: AuthRoleGetResponse,
    },
    /// All roles.
    Roles(AuthRoleListResponse),
}

/// The health of an endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Health {
    /// The endpoint.
    pub endpoint: String,
    /// The duration of the request, such as `2.5ms`.
    pub took: String,
    /// The error. It is empty if the endpoint is healthy.
    pub error: String,
}

impl Reply {
    /// Returns path and bytes of the response, if etcdctl prints it unchanged.
    pub(super) fn message(&self) -> Option<(&'static str, Vec<u8>)> {
        Some(match self {
            Self::Range { response, .. } => (calls::RANGE.path, response.encode_to_vec()),
            Self::Put(response) => (calls::PUT.path, response.encode_to_vec()),
            Self::Delete(response) => (calls::DELETE.path, response.encode_to_vec()),
            Self::Txn(response) => (calls::TXN.path, response.encode_to_vec()),
            Self::MemberAdded(response) => (calls::MEMBER_ADD.path, response.encode_to_vec()),
            Self::MemberChanged { response, .. } | Self::Members(response) => {
                (calls::MEMBERS.path, response.encode_to_vec())
            }
            Self::LeaderMoved { response, .. } => (calls::MOVE_LEADER.path, response.encode_to_vec()),
            Self::Downgrade { response, .. } => (calls::DOWNGRADE.path, response.encode_to_vec()),
            Self::Alarms(response) => (calls::ALARM.path, response.encode_to_vec()),
            Self::AuthStatus(response) => (calls::AUTH_STATUS.path, response.encode_to_vec()),
            Self::LeaseRevoked { header, .. } => {
                (calls::LEASE_REVOKE.path, LeaseRevokeResponse { header: *header }.encode_to_vec())
            }
            Self::AuthChanged { header, .. } => {
                (calls::ROLE_ADD.path, AuthRoleAddResponse { header: *header }.encode_to_vec())
            }
            Self::User { response, .. } => (calls::USER_GET.path, response.encode_to_vec()),
            Self::Users(response) => (calls::USERS.path, response.encode_to_vec()),
            Self::Role { response, .. } => (calls::ROLE_GET.path, response.encode_to_vec()),
            Self::Roles(response) => (calls::ROLES.path, response.encode_to_vec()),
            Self::Watch(_)
            | Self::LeaseGranted(_)
            | Self::LeaseRenewed(_)
            | Self::LeaseTimeToLive { .. }
            | Self::Leases(_)
            | Self::EndpointHealth(_)
            | Self::EndpointStatus(_)
            | Self::EndpointHashes(_) => return None,
        })
    }
}
