//! The trait for users, roles and permissions.

use std::net::IpAddr;
use std::sync::Arc;

use async_trait::async_trait;
use etcd_proto::authpb::Permission;
use etcd_proto::etcdserverpb::{self as pb, WatchCreateRequest};
use tokio::sync::watch;

use crate::{Access, Caller, Error};

/// The users and roles of a replica, and the checks of permissions.
///
/// The methods that check permissions have no default implementation. So a replica without users cannot allow all
/// requests by mistake.
#[async_trait]
pub trait AuthService: Send + Sync + 'static {
    /// Checks that the caller has the required access level.
    ///
    /// # Errors
    /// If the caller does not have it: `InvalidAuthToken`, `UserEmpty`, `UserNotFound` or `PermissionDenied`, as in
    /// etcd.
    async fn authorize(&self, caller: &Caller, access: Access) -> Result<(), Error>;

    /// Checks that the caller may watch a range. The key is never empty. The range end is the one of the request.
    ///
    /// # Errors
    /// If it may not. Clients get [`Error::PermissionDenied`], except for errors about the token.
    async fn authorize_watch(&self, caller: &Caller, create: &WatchCreateRequest) -> Result<(), Error>;

    /// Repeats the check of [`AuthService::authorize_watch`] with the current users and roles. `caller` is the result of
    /// [`AuthService::for_stream`]. Commits wait for this method, so it must be fast.
    ///
    /// # Errors
    /// The errors of `authorize_watch`.
    fn recheck_watch(&self, caller: &Caller, key: &[u8], range_end: &[u8]) -> Result<(), Error>;

    /// Returns the caller for a long call: a user instead of a token, because the token may expire during the call.
    /// The permissions of the user are still checked for each operation.
    ///
    /// # Errors
    /// `InvalidAuthToken`, and the errors of a read barrier.
    async fn for_stream(&self, caller: &Caller) -> Result<Caller, Error>;

    /// Returns whether authentication is enabled.
    fn auth_enabled(&self) -> bool;

    /// Returns the auth revision, or 0 while authentication is disabled. It changes before later log entries have an
    /// effect.
    fn auth_revision(&self) -> watch::Receiver<u64>;

    /// Returns the name of the user, if this member can determine it without other members. Limits are shared by
    /// user.
    fn user(&self, _caller: &Caller) -> Option<Arc<str>> {
        None
    }

    /// Returns whether the common name of a client certificate is used as the user name.
    fn uses_common_names(&self) -> bool {
        false
    }

    /// Changes users or roles, or enables or disables authentication. The change is replicated.
    async fn change_accounts(&self, _caller: &Caller, _change: AccountChange) -> Result<(), Error> {
        Err(Error::NotAvailable("Auth"))
    }

    /// Checks the password of a user, and returns a token. `client` is the address of the client. Many logins from
    /// one address must not delay others.
    async fn log_in(
        &self,
        _name: String,
        _password: String,
        _client: Option<IpAddr>,
    ) -> Result<String, Error> {
        Err(Error::NotAvailable("Authenticate"))
    }

    /// Returns whether authentication is enabled, and the auth revision.
    async fn auth_status(&self, _caller: &Caller) -> Result<(bool, u64), Error> {
        Ok((self.auth_enabled(), 0))
    }

    /// Returns the roles of a user.
    async fn user_roles(&self, _caller: &Caller, _name: String) -> Result<Vec<String>, Error> {
        Err(Error::UserNotFound)
    }

    /// Returns the names of all users.
    async fn users(&self, _caller: &Caller) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }

    /// Returns the permissions of a role.
    async fn role_permissions(&self, _caller: &Caller, _role: String) -> Result<Vec<Permission>, Error> {
        Err(Error::RoleNotFound)
    }

    /// Returns the names of all roles.
    async fn roles(&self, _caller: &Caller) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }
}

/// A request that changes users or roles, or that enables or disables authentication.
///
/// It has no `Debug`, because some requests contain a password.
#[non_exhaustive]
pub enum AccountChange {
    /// Enables authentication.
    Enable(pb::AuthEnableRequest),
    /// Disables authentication.
    Disable(pb::AuthDisableRequest),
    /// Adds a user. Contains the plain password.
    UserAdd(pb::AuthUserAddRequest),
    /// Removes a user.
    UserDelete(pb::AuthUserDeleteRequest),
    /// Changes a password. Contains the plain password.
    UserChangePassword(pb::AuthUserChangePasswordRequest),
    /// Grants a role to a user.
    UserGrantRole(pb::AuthUserGrantRoleRequest),
    /// Revokes a role from a user.
    UserRevokeRole(pb::AuthUserRevokeRoleRequest),
    /// Adds a role.
    RoleAdd(pb::AuthRoleAddRequest),
    /// Removes a role.
    RoleDelete(pb::AuthRoleDeleteRequest),
    /// Grants a permission to a role.
    RoleGrantPermission(pb::AuthRoleGrantPermissionRequest),
    /// Revokes a permission from a role.
    RoleRevokePermission(pb::AuthRoleRevokePermissionRequest),
}
