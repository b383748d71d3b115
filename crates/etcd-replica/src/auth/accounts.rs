//! Implements the service `etcdserverpb.Auth`.

use std::net::IpAddr;
use std::sync::Arc;

use async_trait::async_trait;
use etcd_api::{Access, AccountChange, Accounts, Caller, Error};
use etcd_apply::{AuthRequest, Request};
use etcd_auth::ROOT;
use etcd_proto::authpb;
use etcd_proto::etcdserverpb::{
    AuthRoleAddRequest, AuthUserAddRequest, AuthUserChangePasswordRequest, WatchCreateRequest,
};
use tokio::sync::watch;

use crate::replica::ServerReplica;

#[async_trait]
impl Accounts for ServerReplica {
    async fn authorize(&self, caller: &Caller, access: Access) -> Result<(), Error> {
        self.authorize_access(caller, access).await
    }

    async fn authorize_watch(&self, caller: &Caller, create: &WatchCreateRequest) -> Result<(), Error> {
        self.check(caller, |users, who| users.may_read(who, &create.key, &create.range_end)).await.map(drop)
    }

    fn recheck_watch(&self, caller: &Caller, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        self.check_now(caller, |users, who| users.may_read(who, key, range_end))
    }

    async fn for_stream(&self, caller: &Caller) -> Result<Caller, Error> {
        Ok(match self.identify(caller).await? {
            Some(who) => Caller::User(who.user().into()),
            None => caller.clone(),
        })
    }

    fn auth_enabled(&self) -> bool {
        self.authenticator().state.is_enabled()
    }

    fn auth_revision(&self) -> watch::Receiver<u64> {
        self.authenticator().revision.subscribe()
    }

    fn user(&self, caller: &Caller) -> Option<Arc<str>> {
        self.identify_now(caller).ok().flatten().map(|who| who.user().into())
    }

    fn uses_common_names(&self) -> bool {
        self.authenticator().uses_common_names
    }

    async fn change_accounts(&self, caller: &Caller, change: AccountChange) -> Result<(), Error> {
        self.authorize_change(caller).await?;
        let request = self.entry(change).await?;
        self.propose(caller, Request::Auth(request)).await.map(drop)
    }

    async fn log_in(&self, name: String, password: String, client: Option<IpAddr>) -> Result<String, Error> {
        self.authenticate(name, password, client).await
    }

    async fn auth_status(&self, caller: &Caller) -> Result<(bool, u64), Error> {
        // A token is not required. But if the request contains one, it must be valid.
        self.identify(caller).await?;
        self.barrier(false).await?;
        let accounts = self.authenticator().state.get();
        Ok((accounts.is_enabled(), accounts.revision()))
    }

    async fn user_roles(&self, caller: &Caller, name: String) -> Result<Vec<String>, Error> {
        self.barrier(false).await?;
        self.check(caller, |accounts, who| accounts.may_see_user(who, &name)).await?;
        let accounts = self.authenticator().state.get();
        accounts.user(&name).map(|user| user.roles.clone()).ok_or(Error::UserNotFound)
    }

    async fn users(&self, caller: &Caller) -> Result<Vec<String>, Error> {
        self.barrier(false).await?;
        self.check(caller, etcd_auth::AuthStore::may_administer).await?;
        Ok(self.authenticator().state.get().users().map(|user| user.name.clone()).collect())
    }

    async fn role_permissions(
        &self,
        caller: &Caller,
        role: String,
    ) -> Result<Vec<authpb::Permission>, Error> {
        self.barrier(false).await?;
        self.check(caller, |accounts, who| accounts.may_see_role(who, &role)).await?;
        let accounts = self.authenticator().state.get();
        let found = accounts.role(&role).ok_or(Error::RoleNotFound)?;
        if found.name == ROOT {
            return Ok(vec![everything()]);
        }
        Ok(found.permissions.iter().map(on_the_wire).collect())
    }

    async fn roles(&self, caller: &Caller) -> Result<Vec<String>, Error> {
        self.barrier(false).await?;
        self.check(caller, etcd_auth::AuthStore::may_administer).await?;
        Ok(self.authenticator().state.get().roles().map(|role| role.name.clone()).collect())
    }
}

/// The maximum length of a key in a database of Go's etcd.
const MAX_NAME_BYTES: usize = 32_768;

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

impl ServerReplica {
    /// Returns the log entry for a change. Passwords are replaced by their hashes.
    async fn entry(&self, change: AccountChange) -> Result<AuthRequest, Error> {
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
        if self.auth_enabled() {
            self.require_user(self.identify(caller).await?.as_ref())?;
            // The permission may have been granted a moment ago.
            self.barrier(false).await?;
        }
        self.check(caller, etcd_auth::AuthStore::may_administer).await.map(drop)
    }
}

/// Returns the permission of the role `root`: all keys, independent of granted permissions.
fn everything() -> authpb::Permission {
    authpb::Permission {
        perm_type: authpb::permission::Type::Readwrite as i32,
        key: bytes::Bytes::new(),
        range_end: bytes::Bytes::from_static(&[0]),
    }
}

fn on_the_wire(permission: &etcd_auth::Permission) -> authpb::Permission {
    authpb::Permission {
        perm_type: permission.kind.to_wire(),
        key: permission.key.clone(),
        range_end: permission.range_end.clone(),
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
