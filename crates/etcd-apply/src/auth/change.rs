//! Applies requests about users and roles.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use etcd_auth::{AuthError, AuthStore, Touched, password};
use etcd_proto::etcdserverpb::{
    AuthRoleGrantPermissionRequest, AuthUserAddRequest, AuthUserChangePasswordRequest,
    InternalAuthenticateRequest,
};
use etcd_storage::Batch;
use tracing::info;

use super::{AuthEvent, AuthRequest, AuthState, records};
use crate::outcome::Response;

impl AuthState {
    /// Applies the entry at `index`. The caller must have checked the permissions.
    pub(crate) fn apply(
        &self,
        request: &AuthRequest,
        index: u64,
        batch: &mut Batch,
        notify: &mut dyn FnMut(AuthEvent<'_>),
    ) -> Result<Response, AuthError> {
        if let AuthRequest::Authenticate(request) = request {
            return self.log_in(request, index, notify);
        }
        self.change(batch, |accounts| change(accounts, request, index))?;
        match request {
            AuthRequest::Disable(_) => notify(AuthEvent::AllRevoked),
            AuthRequest::UserDelete(request) => notify(AuthEvent::Revoked { user: &request.name }),
            AuthRequest::UserChangePassword(request) => notify(AuthEvent::Revoked { user: &request.name }),
            _ => notify(AuthEvent::Changed),
        }
        log_change(request);
        Ok(Response::Done)
    }

    fn log_in(
        &self,
        request: &InternalAuthenticateRequest,
        index: u64,
        notify: &mut dyn FnMut(AuthEvent<'_>),
    ) -> Result<Response, AuthError> {
        let accounts = self.get();
        accounts.password_of(&request.name)?;
        // The token ends with the index of the previous entry, as in etcd 3.5.3 and later. So tokens of one
        // member are valid on all others.
        let index = index - 1;
        notify(AuthEvent::LoggedIn { user: &request.name, secret: &request.simple_token, index });
        Ok(Response::LoggedIn { index, auth_revision: accounts.revision() })
    }
}

fn change(accounts: &mut AuthStore, request: &AuthRequest, index: u64) -> Result<Touched, AuthError> {
    match request {
        AuthRequest::Enable(_) => accounts.enable(),
        AuthRequest::Disable(_) => Ok(accounts.disable()),
        AuthRequest::UserAdd(request) => add_user(accounts, request, index),
        AuthRequest::UserDelete(request) => accounts.delete_user(&request.name),
        AuthRequest::UserChangePassword(request) => change_password(accounts, request, index),
        AuthRequest::UserGrantRole(request) => accounts.grant_role(&request.user, &request.role),
        AuthRequest::UserRevokeRole(request) => accounts.revoke_role(&request.name, &request.role),
        AuthRequest::RoleAdd(request) => accounts.add_role(&request.name),
        AuthRequest::RoleDelete(request) => accounts.delete_role(&request.role),
        AuthRequest::RoleGrantPermission(request) => grant_permission(accounts, request),
        AuthRequest::RoleRevokePermission(request) => {
            accounts.revoke_permission(&request.role, &request.key, &request.range_end)
        }
        AuthRequest::Authenticate(_)
        | AuthRequest::Status(_)
        | AuthRequest::UserGet(_)
        | AuthRequest::UserList(_)
        | AuthRequest::RoleGet(_)
        | AuthRequest::RoleList(_) => Ok(Touched::default()),
    }
}

fn add_user(
    accounts: &mut AuthStore,
    request: &AuthUserAddRequest,
    index: u64,
) -> Result<Touched, AuthError> {
    accounts.can_add_user(&request.name)?;
    let no_password = request.options.is_some_and(|options| options.no_password);
    let hash = if no_password {
        Bytes::new()
    } else {
        password_hash(&request.name, &request.password, &request.hashed_password, index)?
    };
    accounts.add_user(&request.name, hash, no_password)
}

fn change_password(
    accounts: &mut AuthStore,
    request: &AuthUserChangePasswordRequest,
    index: u64,
) -> Result<Touched, AuthError> {
    let user = accounts.user(&request.name).ok_or(AuthError::UserNotFound)?;
    let hash = if user.has_no_password() {
        Bytes::new()
    } else {
        password_hash(&request.name, &request.password, &request.hashed_password, index)?
    };
    accounts.change_password(&request.name, hash)
}

fn grant_permission(
    accounts: &mut AuthStore,
    request: &AuthRoleGrantPermissionRequest,
) -> Result<Touched, AuthError> {
    let permission = request.perm.clone().ok_or(AuthError::PermissionNotGiven)?;
    accounts.grant_permission(&request.name, records::permission(permission))
}

/// Returns the password hash of an entry. Members before 3.5 send the password itself. In this case, the salt
/// is derived from the entry, so that all members compute the same hash.
fn password_hash(name: &str, plain: &str, hashed: &str, index: u64) -> Result<Bytes, AuthError> {
    if plain.is_empty() || !hashed.is_empty() {
        return STANDARD.decode(hashed).map(Bytes::from).map_err(|_| AuthError::NoPasswordUser);
    }
    let hash = password::hash(plain, password::DEFAULT_COST, password::salt_of(name, index));
    hash.map(Bytes::from).map_err(|_| AuthError::NoPasswordUser)
}

fn log_change(request: &AuthRequest) {
    match request {
        AuthRequest::Enable(_) => info!("enabled authentication"),
        AuthRequest::Disable(_) => info!("disabled authentication"),
        AuthRequest::UserAdd(request) => info!(user = request.name, "added a user"),
        AuthRequest::UserDelete(request) => info!(user = request.name, "deleted a user"),
        AuthRequest::UserChangePassword(request) => {
            info!(user = request.name, "changed a password of a user")
        }
        AuthRequest::UserGrantRole(request) => {
            info!(user = request.user, role = request.role, "granted a role to a user");
        }
        AuthRequest::UserRevokeRole(request) => {
            info!(user = request.name, role = request.role, "revoked a role from a user");
        }
        AuthRequest::RoleAdd(request) => info!(role = request.name, "created a role"),
        AuthRequest::RoleDelete(request) => info!(role = request.role, "deleted a role"),
        AuthRequest::RoleGrantPermission(request) => {
            info!(role = request.name, "granted/updated a permission to a user")
        }
        AuthRequest::RoleRevokePermission(request) => {
            info!(role = request.role, "revoked a permission on range");
        }
        _ => {}
    }
}
