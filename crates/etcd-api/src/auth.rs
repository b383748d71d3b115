//! The service `etcdserverpb.Auth`, and the callers of all services.

mod access;
mod caller;
mod credentials;

use std::fmt;

use etcd_proto::etcdserverpb::{
    AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse, AuthRoleAddRequest,
    AuthRoleAddResponse, AuthRoleDeleteRequest, AuthRoleDeleteResponse, AuthRoleGetRequest,
    AuthRoleGetResponse, AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse,
    AuthRoleListRequest, AuthRoleListResponse, AuthRoleRevokePermissionRequest,
    AuthRoleRevokePermissionResponse, AuthStatusRequest, AuthStatusResponse, AuthUserAddRequest,
    AuthUserAddResponse, AuthUserChangePasswordRequest, AuthUserChangePasswordResponse,
    AuthUserDeleteRequest, AuthUserDeleteResponse, AuthUserGetRequest, AuthUserGetResponse,
    AuthUserGrantRoleRequest, AuthUserGrantRoleResponse, AuthUserListRequest, AuthUserListResponse,
    AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse, AuthenticateRequest, AuthenticateResponse,
};

use crate::Error;
use crate::api::Call;
use crate::grpc::Unary;

pub use access::Access;
pub use caller::Caller;
pub use credentials::{CommonName, Credentials};

macro_rules! changes {
    ($($(#[$doc:meta])* $name:ident($request:ident) -> $response:ident;)*) => {
        /// A request that changes users or roles, or that enables or disables authentication.
        #[non_exhaustive]
        pub enum AccountChange {
            $($(#[$doc])* $name($request),)*
        }

        /// Only shows the type, because some requests contain a password.
        impl fmt::Debug for AccountChange {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self {
                    $(Self::$name(_) => stringify!($name),)*
                })
            }
        }

        $(impl Unary for $request {
            type Reply = $response;

            async fn run(self, call: &Call) -> Result<$response, Error> {
                call.replica.change_accounts(&call.caller, AccountChange::$name(self)).await?;
                let mut reply = $response::default();
                call.fill(&mut reply.header);
                Ok(reply)
            }
        })*
    };
}

changes! {
    /// Enables authentication.
    Enable(AuthEnableRequest) -> AuthEnableResponse;
    /// Disables authentication.
    Disable(AuthDisableRequest) -> AuthDisableResponse;
    /// Adds a user. Contains the plain password.
    UserAdd(AuthUserAddRequest) -> AuthUserAddResponse;
    /// Removes a user.
    UserDelete(AuthUserDeleteRequest) -> AuthUserDeleteResponse;
    /// Changes a password. Contains the plain password.
    UserChangePassword(AuthUserChangePasswordRequest) -> AuthUserChangePasswordResponse;
    /// Grants a role to a user.
    UserGrantRole(AuthUserGrantRoleRequest) -> AuthUserGrantRoleResponse;
    /// Revokes a role from a user.
    UserRevokeRole(AuthUserRevokeRoleRequest) -> AuthUserRevokeRoleResponse;
    /// Adds a role.
    RoleAdd(AuthRoleAddRequest) -> AuthRoleAddResponse;
    /// Removes a role.
    RoleDelete(AuthRoleDeleteRequest) -> AuthRoleDeleteResponse;
    /// Grants a permission to a role.
    RoleGrantPermission(AuthRoleGrantPermissionRequest) -> AuthRoleGrantPermissionResponse;
    /// Revokes a permission from a role.
    RoleRevokePermission(AuthRoleRevokePermissionRequest) -> AuthRoleRevokePermissionResponse;
}

macro_rules! reads {
    ($($request:ident -> $response:ident, |$self:ident, $call:ident| $reply:expr;)*) => {
        $(impl Unary for $request {
            type Reply = $response;

            async fn run(self, $call: &Call) -> Result<$response, Error> {
                let $self = self;
                let mut reply: $response = $reply;
                $call.fill(&mut reply.header);
                Ok(reply)
            }
        })*
    };
}

reads! {
    AuthenticateRequest -> AuthenticateResponse, |request, call| {
        let token = call.replica.log_in(request.name, request.password, call.remote.ip()).await?;
        AuthenticateResponse { header: None, token }
    };
    AuthStatusRequest -> AuthStatusResponse, |_request, call| {
        let (enabled, auth_revision) = call.replica.auth_status(&call.caller).await?;
        AuthStatusResponse { header: None, enabled, auth_revision }
    };
    AuthUserGetRequest -> AuthUserGetResponse, |request, call| {
        AuthUserGetResponse { header: None, roles: call.replica.user_roles(&call.caller, request.name).await? }
    };
    AuthUserListRequest -> AuthUserListResponse, |_request, call| {
        AuthUserListResponse { header: None, users: call.replica.users(&call.caller).await? }
    };
    AuthRoleGetRequest -> AuthRoleGetResponse, |request, call| {
        AuthRoleGetResponse { header: None, perm: call.replica.role_permissions(&call.caller, request.role).await? }
    };
    AuthRoleListRequest -> AuthRoleListResponse, |_request, call| {
        AuthRoleListResponse { header: None, roles: call.replica.roles(&call.caller).await? }
    };
}
