//! Turns changes of users and roles into log entries.

use etcd_api::{AccountChange, Caller, Error};
use etcd_apply::AuthRequest;
use etcd_auth::AuthStore;
use etcd_proto::etcdserverpb::{AuthRoleAddRequest, AuthUserAddRequest, AuthUserChangePasswordRequest};

use super::Authenticator;

/// The maximum length of a key in a database of Go's etcd.
const MAX_NAME_BYTES: usize = 32_768;

impl Authenticator {
    /// Checks a change, and returns its log entry. Passwords are replaced by their hashes.
    pub(crate) async fn entry(&self, caller: &Caller, change: AccountChange) -> Result<AuthRequest, Error> {
        self.authorize_change(caller).await?;
        check_name(&change, MAX_NAME_BYTES)?;
        Ok(match change {
            AccountChange::UserAdd(request) => AuthRequest::UserAdd(self.with_hash(request).await?),
            AccountChange::UserChangePassword(request) => {
                AuthRequest::UserChangePassword(self.with_new_hash(request).await?)
            }
            AccountChange::Enable(request) => AuthRequest::Enable(request),
            AccountChange::Disable(request) => AuthRequest::Disable(request),
            AccountChange::UserDelete(request) => AuthRequest::UserDelete(request),
            AccountChange::UserGrantRole(request) => AuthRequest::UserGrantRole(request),
            AccountChange::UserRevokeRole(request) => AuthRequest::UserRevokeRole(request),
            AccountChange::RoleAdd(request) => AuthRequest::RoleAdd(request),
            AccountChange::RoleDelete(request) => AuthRequest::RoleDelete(request),
            AccountChange::RoleGrantPermission(request) => AuthRequest::RoleGrantPermission(request),
            AccountChange::RoleRevokePermission(request) => AuthRequest::RoleRevokePermission(request),
            _ => return Err(Error::NotAvailable("this change of users and roles")),
        })
    }

    async fn with_hash(&self, mut request: AuthUserAddRequest) -> Result<AuthUserAddRequest, Error> {
        if !request.options.is_some_and(|options| options.no_password) {
            request.hashed_password = self.hash(std::mem::take(&mut request.password)).await?;
        }
        Ok(request)
    }

    async fn with_new_hash(
        &self,
        mut request: AuthUserChangePasswordRequest,
    ) -> Result<AuthUserChangePasswordRequest, Error> {
        if !request.password.is_empty() {
            request.hashed_password = self.hash(std::mem::take(&mut request.password)).await?;
        }
        Ok(request)
    }

    /// Checks the permission for a change of users and roles. It is checked again when the entry is applied. But without
    /// this check, clients without permission could fill the log, and use up the time for hashing passwords.
    async fn authorize_change(&self, caller: &Caller) -> Result<(), Error> {
        if self.state.is_enabled() {
            self.require_user(self.identify(caller).await?.as_ref())?;
            // The permission may have been granted a moment ago.
            self.log.barrier(false).await?;
        }
        self.check(caller, AuthStore::may_administer).await.map(drop)
    }
}

/// Checks that the name of a new user or role has at most `max_bytes`.
fn check_name(change: &AccountChange, max_bytes: usize) -> Result<(), Error> {
    match change {
        AccountChange::UserAdd(AuthUserAddRequest { name, .. })
        | AccountChange::RoleAdd(AuthRoleAddRequest { name })
            if name.len() > max_bytes =>
        {
            Err(Error::NameTooLong)
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_new_users_and_roles_are_limited() {
        let user = AuthUserAddRequest { name: "ann".into(), ..AuthUserAddRequest::default() };
        let role = AuthRoleAddRequest { name: "all".into() };
        for change in [AccountChange::UserAdd(user), AccountChange::RoleAdd(role)] {
            assert_eq!(check_name(&change, 3), Ok(()));
            assert_eq!(check_name(&change, 2), Err(Error::NameTooLong));
        }
    }
}
