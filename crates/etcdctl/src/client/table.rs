//! The unary calls.

use std::marker::PhantomData;

/// A unary call with its path and message types.
#[derive(Debug)]
pub struct Call<Q, A> {
    /// The path, such as `/etcdserverpb.KV/Range`.
    pub path: &'static str,
    /// Whether a request may be sent again if its result is not known.
    pub(super) is_repeatable: bool,
    types: PhantomData<fn(Q) -> A>,
}

impl<Q, A> Call<Q, A> {
    const fn repeatable(path: &'static str) -> Self {
        Self { path, is_repeatable: true, types: PhantomData }
    }

    const fn once(path: &'static str) -> Self {
        Self { path, is_repeatable: false, types: PhantomData }
    }
}

macro_rules! calls {
    ($($name:ident: $request:ident => $response:ident, $kind:ident $path:literal;)*) => {
        /// All unary calls.
        ///
        /// Source: etcd `client/v3/retry.go`.
        pub mod calls {
            use etcd_proto::etcdserverpb;

            use super::Call;

            $(
                #[doc = concat!("`", $path, "`")]
                pub const $name: Call<etcdserverpb::$request, etcdserverpb::$response> =
                    Call::$kind(concat!("/etcdserverpb.", $path));
            )*
        }
    };
}

calls! {
    RANGE: RangeRequest => RangeResponse, repeatable "KV/Range";
    PUT: PutRequest => PutResponse, once "KV/Put";
    DELETE: DeleteRangeRequest => DeleteRangeResponse, once "KV/DeleteRange";
    TXN: TxnRequest => TxnResponse, once "KV/Txn";
    COMPACT: CompactionRequest => CompactionResponse, once "KV/Compact";

    LEASE_GRANT: LeaseGrantRequest => LeaseGrantResponse, repeatable "Lease/LeaseGrant";
    LEASE_REVOKE: LeaseRevokeRequest => LeaseRevokeResponse, repeatable "Lease/LeaseRevoke";
    LEASE_TIME_TO_LIVE: LeaseTimeToLiveRequest => LeaseTimeToLiveResponse, repeatable "Lease/LeaseTimeToLive";
    LEASES: LeaseLeasesRequest => LeaseLeasesResponse, repeatable "Lease/LeaseLeases";

    MEMBER_ADD: MemberAddRequest => MemberAddResponse, once "Cluster/MemberAdd";
    MEMBER_REMOVE: MemberRemoveRequest => MemberRemoveResponse, once "Cluster/MemberRemove";
    MEMBER_UPDATE: MemberUpdateRequest => MemberUpdateResponse, once "Cluster/MemberUpdate";
    MEMBER_PROMOTE: MemberPromoteRequest => MemberPromoteResponse, once "Cluster/MemberPromote";
    MEMBERS: MemberListRequest => MemberListResponse, repeatable "Cluster/MemberList";

    ALARM: AlarmRequest => AlarmResponse, repeatable "Maintenance/Alarm";
    STATUS: StatusRequest => StatusResponse, repeatable "Maintenance/Status";
    DEFRAGMENT: DefragmentRequest => DefragmentResponse, once "Maintenance/Defragment";
    HASH_KV: HashKvRequest => HashKvResponse, repeatable "Maintenance/HashKV";
    MOVE_LEADER: MoveLeaderRequest => MoveLeaderResponse, repeatable "Maintenance/MoveLeader";
    DOWNGRADE: DowngradeRequest => DowngradeResponse, once "Maintenance/Downgrade";

    AUTHENTICATE: AuthenticateRequest => AuthenticateResponse, once "Auth/Authenticate";
    AUTH_ENABLE: AuthEnableRequest => AuthEnableResponse, once "Auth/AuthEnable";
    AUTH_DISABLE: AuthDisableRequest => AuthDisableResponse, once "Auth/AuthDisable";
    AUTH_STATUS: AuthStatusRequest => AuthStatusResponse, once "Auth/AuthStatus";
    USER_ADD: AuthUserAddRequest => AuthUserAddResponse, once "Auth/UserAdd";
    USER_GET: AuthUserGetRequest => AuthUserGetResponse, repeatable "Auth/UserGet";
    USERS: AuthUserListRequest => AuthUserListResponse, repeatable "Auth/UserList";
    USER_DELETE: AuthUserDeleteRequest => AuthUserDeleteResponse, once "Auth/UserDelete";
    USER_CHANGE_PASSWORD: AuthUserChangePasswordRequest => AuthUserChangePasswordResponse,
        once "Auth/UserChangePassword";
    USER_GRANT_ROLE: AuthUserGrantRoleRequest => AuthUserGrantRoleResponse, once "Auth/UserGrantRole";
    USER_REVOKE_ROLE: AuthUserRevokeRoleRequest => AuthUserRevokeRoleResponse, once "Auth/UserRevokeRole";
    ROLE_ADD: AuthRoleAddRequest => AuthRoleAddResponse, once "Auth/RoleAdd";
    ROLE_GET: AuthRoleGetRequest => AuthRoleGetResponse, repeatable "Auth/RoleGet";
    ROLES: AuthRoleListRequest => AuthRoleListResponse, repeatable "Auth/RoleList";
    ROLE_DELETE: AuthRoleDeleteRequest => AuthRoleDeleteResponse, once "Auth/RoleDelete";
    ROLE_GRANT_PERMISSION: AuthRoleGrantPermissionRequest => AuthRoleGrantPermissionResponse,
        once "Auth/RoleGrantPermission";
    ROLE_REVOKE_PERMISSION: AuthRoleRevokePermissionRequest => AuthRoleRevokePermissionResponse,
        once "Auth/RoleRevokePermission";
}
