//! Implements the service `etcdserverpb.Auth`.

use std::net::IpAddr;
use std::sync::Arc;

use async_trait::async_trait;
use etcd_api::{Access, AccountChange, AuthService, Caller, Error};
use etcd_apply::Request;
use etcd_auth::{AuthStore, ROOT};
use etcd_proto::authpb;
use etcd_proto::etcdserverpb::WatchCreateRequest;
use tokio::sync::watch;

use crate::replica::ServerReplica;

#[async_trait]
impl AuthService for ServerReplica {
    async fn authorize(&self, caller: &Caller, access: Access) -> Result<(), Error> {
        self.0.auth.authorize(caller, access).await
    }

    async fn authorize_watch(&self, caller: &Caller, create: &WatchCreateRequest) -> Result<(), Error> {
        self.0
            .auth
            .check(caller, |users, who| users.may_read(who, &create.key, &create.range_end))
            .await
            .map(drop)
    }

    fn recheck_watch(&self, caller: &Caller, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        self.0.auth.check_now(caller, |users, who| users.may_read(who, key, range_end))
    }

    async fn for_stream(&self, caller: &Caller) -> Result<Caller, Error> {
        Ok(match self.0.auth.identify(caller).await? {
            Some(who) => Caller::User(who.user().into()),
            None => caller.clone(),
        })
    }

    fn auth_enabled(&self) -> bool {
        self.0.auth.state.is_enabled()
    }

    fn auth_revision(&self) -> watch::Receiver<u64> {
        self.0.auth.revision.subscribe()
    }

    fn user(&self, caller: &Caller) -> Option<Arc<str>> {
        self.0.auth.identify_now(caller).ok().flatten().map(|who| who.user().into())
    }

    fn uses_common_names(&self) -> bool {
        self.0.auth.uses_common_names
    }

    async fn change_accounts(&self, caller: &Caller, change: AccountChange) -> Result<(), Error> {
        let request = self.0.auth.entry(caller, change).await?;
        self.propose(caller, Request::Auth(request)).await.map(drop)
    }

    async fn log_in(&self, name: String, password: String, client: Option<IpAddr>) -> Result<String, Error> {
        self.0.auth.authenticate(name, password, client).await
    }

    async fn auth_status(&self, caller: &Caller) -> Result<(bool, u64), Error> {
        // A token is not required. But if the request contains one, it must be valid.
        self.0.auth.identify(caller).await?;
        self.0.log.barrier(false).await?;
        let accounts = self.0.auth.state.get();
        Ok((accounts.is_enabled(), accounts.revision()))
    }

    async fn user_roles(&self, caller: &Caller, name: String) -> Result<Vec<String>, Error> {
        self.0.log.barrier(false).await?;
        self.0.auth.check(caller, |accounts, who| accounts.may_see_user(who, &name)).await?;
        let accounts = self.0.auth.state.get();
        accounts.user(&name).map(|user| user.roles.clone()).ok_or(Error::UserNotFound)
    }

    async fn users(&self, caller: &Caller) -> Result<Vec<String>, Error> {
        self.0.log.barrier(false).await?;
        self.0.auth.check(caller, AuthStore::may_administer).await?;
        Ok(self.0.auth.state.get().users().map(|user| user.name.clone()).collect())
    }

    async fn role_permissions(
        &self,
        caller: &Caller,
        role: String,
    ) -> Result<Vec<authpb::Permission>, Error> {
        self.0.log.barrier(false).await?;
        self.0.auth.check(caller, |accounts, who| accounts.may_see_role(who, &role)).await?;
        let accounts = self.0.auth.state.get();
        let found = accounts.role(&role).ok_or(Error::RoleNotFound)?;
        if found.name == ROOT {
            return Ok(vec![everything()]);
        }
        Ok(found.permissions.iter().map(on_the_wire).collect())
    }

    async fn roles(&self, caller: &Caller) -> Result<Vec<String>, Error> {
        self.0.log.barrier(false).await?;
        self.0.auth.check(caller, AuthStore::may_administer).await?;
        Ok(self.0.auth.state.get().roles().map(|role| role.name.clone()).collect())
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
