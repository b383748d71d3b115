//! The table of calls.

use std::marker::PhantomData;

/// A call with the request `Q` and the response `A`, for [`Client::call`](crate::Client::call).
#[derive(Debug)]
pub struct Call<Q, A> {
    /// The path, such as `/etcdserverpb.KV/Range`.
    pub path: &'static str,
    pub(crate) kind: Kind,
    types: PhantomData<fn(Q) -> A>,
}

/// A call with several responses, for [`Client::stream`](crate::Client::stream).
#[derive(Debug)]
pub struct StreamingCall<Q, A>(pub(crate) Call<Q, A>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A request may be sent again if its result is not known.
    Repeatable,
    /// A request is only sent again if it was certainly not executed.
    Once,
    /// Like `Once`, with several responses.
    Stream,
}

impl<Q, A> Call<Q, A> {
    pub(crate) const fn new(path: &'static str, kind: Kind) -> Self {
        Self { path, kind, types: PhantomData }
    }
}

macro_rules! calls {
    ($($name:ident: $request:ident => $response:ident, $kind:ident $path:literal;)*) => {
        /// All calls. Those that are marked `Repeatable` are sent again if their result is not known.
        ///
        /// Source: etcd `client/v3/retry.go`.
        pub mod calls {
            use etcd_proto::etcdserverpb;

            use super::{Call, Kind, StreamingCall};

            $(
                #[doc = concat!("`", $path, "`: `", stringify!($kind), "`")]
                pub const $name: Call<etcdserverpb::$request, etcdserverpb::$response> =
                    Call::new(concat!("/etcdserverpb.", $path), Kind::$kind);
            )*

            /// `KV/RangeStream`: a range in parts. Go's etcd has it since 3.7.
            pub const RANGE_STREAM: StreamingCall<etcdserverpb::RangeRequest, etcdserverpb::RangeStreamResponse> =
                StreamingCall(Call::new("/etcdserverpb.KV/RangeStream", Kind::Stream));
            /// `Maintenance/Snapshot`: the database of a member in parts.
            pub const SNAPSHOT: StreamingCall<etcdserverpb::SnapshotRequest, etcdserverpb::SnapshotResponse> =
                StreamingCall(Call::new("/etcdserverpb.Maintenance/Snapshot", Kind::Stream));
        }
    };
}

calls! {
    RANGE: RangeRequest => RangeResponse, Repeatable "KV/Range";
    PUT: PutRequest => PutResponse, Once "KV/Put";
    DELETE: DeleteRangeRequest => DeleteRangeResponse, Once "KV/DeleteRange";
    TXN: TxnRequest => TxnResponse, Once "KV/Txn";
    COMPACT: CompactionRequest => CompactionResponse, Once "KV/Compact";

    LEASE_GRANT: LeaseGrantRequest => LeaseGrantResponse, Repeatable "Lease/LeaseGrant";
    LEASE_REVOKE: LeaseRevokeRequest => LeaseRevokeResponse, Repeatable "Lease/LeaseRevoke";
    LEASE_TIME_TO_LIVE: LeaseTimeToLiveRequest => LeaseTimeToLiveResponse, Repeatable "Lease/LeaseTimeToLive";
    LEASES: LeaseLeasesRequest => LeaseLeasesResponse, Repeatable "Lease/LeaseLeases";

    MEMBER_ADD: MemberAddRequest => MemberAddResponse, Once "Cluster/MemberAdd";
    MEMBER_REMOVE: MemberRemoveRequest => MemberRemoveResponse, Once "Cluster/MemberRemove";
    MEMBER_UPDATE: MemberUpdateRequest => MemberUpdateResponse, Once "Cluster/MemberUpdate";
    MEMBER_PROMOTE: MemberPromoteRequest => MemberPromoteResponse, Once "Cluster/MemberPromote";
    MEMBERS: MemberListRequest => MemberListResponse, Repeatable "Cluster/MemberList";

    ALARM: AlarmRequest => AlarmResponse, Repeatable "Maintenance/Alarm";
    STATUS: StatusRequest => StatusResponse, Repeatable "Maintenance/Status";
    DEFRAGMENT: DefragmentRequest => DefragmentResponse, Once "Maintenance/Defragment";
    USAGE: UsageRequest => UsageResponse, Repeatable "Maintenance/Usage";
    HASH_KV: HashKvRequest => HashKvResponse, Repeatable "Maintenance/HashKV";
    MOVE_LEADER: MoveLeaderRequest => MoveLeaderResponse, Repeatable "Maintenance/MoveLeader";
    DOWNGRADE: DowngradeRequest => DowngradeResponse, Once "Maintenance/Downgrade";

    AUTHENTICATE: AuthenticateRequest => AuthenticateResponse, Once "Auth/Authenticate";
    AUTH_ENABLE: AuthEnableRequest => AuthEnableResponse, Once "Auth/AuthEnable";
    AUTH_DISABLE: AuthDisableRequest => AuthDisableResponse, Once "Auth/AuthDisable";
    AUTH_STATUS: AuthStatusRequest => AuthStatusResponse, Once "Auth/AuthStatus";
    USER_ADD: AuthUserAddRequest => AuthUserAddResponse, Once "Auth/UserAdd";
    USER_GET: AuthUserGetRequest => AuthUserGetResponse, Repeatable "Auth/UserGet";
    USERS: AuthUserListRequest => AuthUserListResponse, Repeatable "Auth/UserList";
    USER_DELETE: AuthUserDeleteRequest => AuthUserDeleteResponse, Once "Auth/UserDelete";
    USER_CHANGE_PASSWORD: AuthUserChangePasswordRequest => AuthUserChangePasswordResponse,
        Once "Auth/UserChangePassword";
    USER_GRANT_ROLE: AuthUserGrantRoleRequest => AuthUserGrantRoleResponse, Once "Auth/UserGrantRole";
    USER_REVOKE_ROLE: AuthUserRevokeRoleRequest => AuthUserRevokeRoleResponse, Once "Auth/UserRevokeRole";
    ROLE_ADD: AuthRoleAddRequest => AuthRoleAddResponse, Once "Auth/RoleAdd";
    ROLE_GET: AuthRoleGetRequest => AuthRoleGetResponse, Repeatable "Auth/RoleGet";
    ROLES: AuthRoleListRequest => AuthRoleListResponse, Repeatable "Auth/RoleList";
    ROLE_DELETE: AuthRoleDeleteRequest => AuthRoleDeleteResponse, Once "Auth/RoleDelete";
    ROLE_GRANT_PERMISSION: AuthRoleGrantPermissionRequest => AuthRoleGrantPermissionResponse,
        Once "Auth/RoleGrantPermission";
    ROLE_REVOKE_PERMISSION: AuthRoleRevokePermissionRequest => AuthRoleRevokePermissionResponse,
        Once "Auth/RoleRevokePermission";
}
