//! The table of all calls. The router uses its column of functions, and [`Rpc`] has the other columns.

use crate::Access;

macro_rules! rpcs {
    ($($service:literal {
        $($name:ident $(($method:literal))? $kind:ident $access:ident $label:tt $handler:path [$($json:literal)*];)*
    })*) => {
        /// A call of the API.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Rpc {
            $($($name,)*)*
        }

        impl Rpc {
            pub(crate) const ALL: &[Self] = &[$($(Self::$name,)*)*];

            /// Returns the path, such as `/etcdserverpb.KV/Range`.
            pub(crate) const fn path(self) -> &'static str {
                match self {
                    $($(Self::$name => concat!("/", $service, "/", method!($name $($method)?)),)*)*
                }
            }

            /// Returns the call with this path.
            pub(crate) fn of_path(path: &str) -> Option<Self> {
                match path {
                    $($(concat!("/", $service, "/", method!($name $($method)?)) => Some(Self::$name),)*)*
                    _ => None,
                }
            }

            /// Returns the values of the labels `grpc_type`, `grpc_service` and `grpc_method`.
            pub(crate) const fn labels(self) -> [&'static str; 3] {
                match self {
                    $($(Self::$name => [stringify!($kind), $service, method!($name $($method)?)],)*)*
                }
            }

            /// Returns the label `type` in `etcd_server_request_duration_seconds`, if the call is measured there.
            pub(crate) const fn duration_label(self) -> Option<&'static str> {
                match self {
                    $($(Self::$name => optional!($label),)*)*
                }
            }

            /// Returns whether the requests or the responses are a stream.
            pub(crate) const fn is_stream(self) -> bool {
                match self {
                    $($(Self::$name => is_stream!($kind),)*)*
                }
            }

            /// Returns the required access level.
            pub(crate) const fn access(self) -> Access {
                match self {
                    $($(Self::$name => Access::$access,)*)*
                }
            }

            /// Returns the paths of the call in the JSON gateway.
            pub(crate) const fn json_paths(self) -> &'static [&'static str] {
                match self {
                    $($(Self::$name => &[$($json,)*],)*)*
                }
            }
        }
    };
}

/// The name in the `.proto` file: the name in parentheses if there is one, otherwise the name of the row.
macro_rules! method {
    ($name:ident) => {
        stringify!($name)
    };
    ($name:ident $method:literal) => {
        $method
    };
}

/// A dash means no value.
macro_rules! optional {
    (-) => {
        None
    };
    ($value:literal) => {
        Some($value)
    };
}

/// Other types do not compile.
macro_rules! is_stream {
    (unary) => {
        false
    };
    (server_stream) => {
        true
    };
    (bidi_stream) => {
        true
    };
}

/// Passes the table to the macro `$user`.
///
/// Each row contains the name, the type, the access level, the label in the metric of request durations, the function,
/// and the paths of the JSON gateway.
///
/// The function of most unary calls is `handle` with the type of the request, which implements `Unary`. If a call has
/// another name in the `.proto` file, this name is in parentheses.
///
/// # Source
/// Permissions: etcd `server/etcdserver/v3_server.go`, `server/etcdserver/api/v3rpc/maintenance.go` and
/// `server/etcdserver/apply/auth.go`. JSON paths: etcd `api/etcdserverpb/rpc.proto`; those below `/v3/kv/lease` are older names.
/// Labels: etcd `server/etcdserver/v3_server.go` getRequestType.
#[rustfmt::skip]
macro_rules! with_table { ($user:ident) => { $user! {
    "etcdserverpb.KV" {
        // The required permissions depend on the keys.
        Range        unary          ByRequest  "Range"        handle_range                  ["/v3/kv/range"];
        RangeStream  server_stream  ByRequest  -              handle_stream::<RangeStream>  [];
        Put          unary          ByRequest  "Put"          handle::<PutRequest>          ["/v3/kv/put"];
        DeleteRange  unary          ByRequest  "DeleteRange"  handle::<DeleteRangeRequest>  ["/v3/kv/deleterange"];
        Txn          unary          ByRequest  "Txn"          handle::<TxnRequest>          ["/v3/kv/txn"];
        Compact      unary          Admin      "Compaction"   handle::<CompactionRequest>   ["/v3/kv/compaction"];
    }

    "etcdserverpb.Lease" {
        // The replica also checks the permissions for the keys of the lease.
        LeaseGrant       unary        User  "LeaseGrant"   handle::<LeaseGrantRequest>       ["/v3/lease/grant"];
        LeaseRevoke      unary        User  "LeaseRevoke"  handle::<LeaseRevokeRequest>      ["/v3/lease/revoke" "/v3/kv/lease/revoke"];
        LeaseKeepAlive   bidi_stream  User  -              keep_alive                        ["/v3/lease/keepalive"];
        LeaseTimeToLive  unary        User  -              handle::<LeaseTimeToLiveRequest>  ["/v3/lease/timetolive" "/v3/kv/lease/timetolive"];
        LeaseLeases      unary        User  -              handle::<LeaseLeasesRequest>      ["/v3/lease/leases" "/v3/kv/lease/leases"];
    }

    "etcdserverpb.Cluster" {
        MemberAdd      unary  Admin      -  handle::<MemberAddRequest>      ["/v3/cluster/member/add"];
        MemberRemove   unary  Admin      -  handle::<MemberRemoveRequest>   ["/v3/cluster/member/remove"];
        MemberUpdate   unary  Admin      -  handle::<MemberUpdateRequest>   ["/v3/cluster/member/update"];
        // Checked after a read barrier, with the users at that time.
        MemberList     unary  ByRequest  -  handle::<MemberListRequest>     ["/v3/cluster/member/list"];
        MemberPromote  unary  Admin      -  handle::<MemberPromoteRequest>  ["/v3/cluster/member/promote"];
    }

    "etcdserverpb.Maintenance" {
        // Raising and clearing alarms needs the role `root`.
        Alarm             unary          User   "Alarm"  handle::<AlarmRequest>       ["/v3/maintenance/alarm"];
        Status            unary          User   -        handle::<StatusRequest>      ["/v3/maintenance/status"];
        Defragment        unary          Admin  -        handle::<DefragmentRequest>  ["/v3/maintenance/defragment"];
        Hash              unary          Admin  -        handle::<HashRequest>        ["/v3/maintenance/hash"];
        HashKv("HashKV")  unary          Admin  -        handle::<HashKvRequest>      ["/v3/maintenance/hashkv"];
        Snapshot          server_stream  Admin  -        handle_stream::<Snapshot>    ["/v3/maintenance/snapshot"];
        MoveLeader        unary          Admin  -        handle::<MoveLeaderRequest>  ["/v3/maintenance/transfer-leadership"];
        Downgrade         unary          Admin  -        handle::<DowngradeRequest>   ["/v3/maintenance/downgrade"];
        Usage             unary          Admin  -        handle::<UsageRequest>       ["/v3/maintenance/usage"];
    }

    "etcdserverpb.Watch" {
        // The permission is checked for each watcher.
        Watch  bidi_stream  ByRequest  -  watch  ["/v3/watch"];
    }

    "etcdserverpb.Auth" {
        // Changes are checked after a read barrier, and again when the entry is applied.
        AuthEnable            unary  ByRequest  "AuthEnable"                handle::<AuthEnableRequest>                ["/v3/auth/enable"];
        AuthDisable           unary  ByRequest  "AuthDisable"               handle::<AuthDisableRequest>               ["/v3/auth/disable"];
        AuthStatus            unary  Open       "AuthStatus"                handle::<AuthStatusRequest>                ["/v3/auth/status"];
        Authenticate          unary  Open       "Authenticate"              handle::<AuthenticateRequest>              ["/v3/auth/authenticate"];
        UserAdd               unary  ByRequest  "AuthUserAdd"               handle::<AuthUserAddRequest>               ["/v3/auth/user/add"];
        UserGet               unary  ByRequest  "AuthUserGet"               handle::<AuthUserGetRequest>               ["/v3/auth/user/get"];
        UserList              unary  ByRequest  "AuthUserList"              handle::<AuthUserListRequest>              ["/v3/auth/user/list"];
        UserDelete            unary  ByRequest  "AuthUserDelete"            handle::<AuthUserDeleteRequest>            ["/v3/auth/user/delete"];
        UserChangePassword    unary  ByRequest  "AuthUserChangePassword"    handle::<AuthUserChangePasswordRequest>    ["/v3/auth/user/changepw"];
        UserGrantRole         unary  ByRequest  "AuthUserGrantRole"         handle::<AuthUserGrantRoleRequest>         ["/v3/auth/user/grant"];
        UserRevokeRole        unary  ByRequest  "AuthUserRevokeRole"        handle::<AuthUserRevokeRoleRequest>        ["/v3/auth/user/revoke"];
        RoleAdd               unary  ByRequest  "AuthRoleAdd"               handle::<AuthRoleAddRequest>               ["/v3/auth/role/add"];
        RoleGet               unary  ByRequest  "AuthRoleGet"               handle::<AuthRoleGetRequest>               ["/v3/auth/role/get"];
        RoleList              unary  ByRequest  "AuthRoleList"              handle::<AuthRoleListRequest>              ["/v3/auth/role/list"];
        RoleDelete            unary  ByRequest  "AuthRoleDelete"            handle::<AuthRoleDeleteRequest>            ["/v3/auth/role/delete"];
        RoleGrantPermission   unary  ByRequest  "AuthRoleGrantPermission"   handle::<AuthRoleGrantPermissionRequest>   ["/v3/auth/role/grant"];
        RoleRevokePermission  unary  ByRequest  "AuthRoleRevokePermission"  handle::<AuthRoleRevokePermissionRequest>  ["/v3/auth/role/revoke"];
    }

    "v3lockpb.Lock" {
        // These calls consist of reads, transactions and deletes, which are checked separately.
        Lock    unary  ByRequest  -  handle::<LockRequest>    ["/v3/lock/lock"];
        Unlock  unary  ByRequest  -  handle::<UnlockRequest>  ["/v3/lock/unlock"];
    }

    "v3electionpb.Election" {
        Campaign  unary          ByRequest  -  handle::<CampaignRequest>  ["/v3/election/campaign"];
        Proclaim  unary          ByRequest  -  handle::<ProclaimRequest>  ["/v3/election/proclaim"];
        Leader    unary          ByRequest  -  handle::<LeaderRequest>    ["/v3/election/leader"];
        Observe   server_stream  ByRequest  -  observe                    ["/v3/election/observe"];
        Resign    unary          ByRequest  -  handle::<ResignRequest>    ["/v3/election/resign"];
    }

    "grpc.health.v1.Health" {
        HealthCheck("Check")  unary          Open  -  health  [];
        HealthWatch("Watch")  server_stream  Open  -  health  [];
    }
}}}
pub(crate) use with_table;

with_table!(rpcs);
