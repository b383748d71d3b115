//! The service `etcdserverpb.Auth`.

use etcd_proto::etcdserverpb::*;

use crate::grpc::{Call, Unary};
use crate::{AccountChange, Error};

macro_rules! changes {
    ($($name:ident($request:ident) -> $response:ident;)*) => {
        $(impl Unary for $request {
            type Reply = $response;

            async fn run(self, call: &Call) -> Result<$response, Error> {
                call.replica.change_accounts(&call.caller, AccountChange::$name(self)).await?;
                Ok($response { header: Some(call.header(0)) })
            }
        })*
    };
}

changes! {
    Enable(AuthEnableRequest) -> AuthEnableResponse;
    Disable(AuthDisableRequest) -> AuthDisableResponse;
    UserAdd(AuthUserAddRequest) -> AuthUserAddResponse;
    UserDelete(AuthUserDeleteRequest) -> AuthUserDeleteResponse;
    UserChangePassword(AuthUserChangePasswordRequest) -> AuthUserChangePasswordResponse;
    UserGrantRole(AuthUserGrantRoleRequest) -> AuthUserGrantRoleResponse;
    UserRevokeRole(AuthUserRevokeRoleRequest) -> AuthUserRevokeRoleResponse;
    RoleAdd(AuthRoleAddRequest) -> AuthRoleAddResponse;
    RoleDelete(AuthRoleDeleteRequest) -> AuthRoleDeleteResponse;
    RoleGrantPermission(AuthRoleGrantPermissionRequest) -> AuthRoleGrantPermissionResponse;
    RoleRevokePermission(AuthRoleRevokePermissionRequest) -> AuthRoleRevokePermissionResponse;
}

macro_rules! reads {
    ($($request:ident -> $response:ident, |$self:ident, $call:ident| $reply:expr;)*) => {
        $(impl Unary for $request {
            type Reply = $response;

            async fn run(self, $call: &Call) -> Result<$response, Error> {
                let $self = self;
                let reply: $response = $reply;
                Ok($response { header: Some($call.header(0)), ..reply })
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
