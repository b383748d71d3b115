//! Permissions for requests about leases.

use etcd_api::{Caller, Error};
use etcd_auth::{AuthError, AuthStore, Identity};

use crate::replica::ServerReplica;

impl ServerReplica {
    /// Checks that the caller may write all keys of a lease. This is required to renew it.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` checkLeaseRenew.
    pub(crate) async fn authorize_renewal(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        if !self.authenticator().state.is_enabled() {
            return Ok(());
        }
        let next_key = |from: &[u8]| self.leases().lessor.next_key(id, from);
        let who = Box::pin(self.check(caller, |users, who| {
            if users.may_administer(who).is_ok() { Ok(()) } else { users.may_write_all(who, &next_key) }
        }))
        .await?;
        self.require_user(who.as_ref())?;
        self.check_auth_revision(who.as_ref())
    }

    /// Checks that the caller may read all keys of a lease. Returns the user, for
    /// [`ServerReplica::check_auth_revision`].
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` checkLeaseTimeToLive.
    pub(crate) async fn authorize_keys(&self, caller: &Caller, id: i64) -> Result<Option<Identity>, Error> {
        let who = self.check(caller, |users, who| self.may_read_keys(users, who, id)).await?;
        self.require_user(who.as_ref())?;
        Ok(who)
    }

    /// Checks that a user may read all keys of a lease.
    pub(crate) fn may_read_keys(&self, users: &AuthStore, who: &Identity, id: i64) -> Result<(), AuthError> {
        if users.may_administer(who).is_ok() {
            return Ok(());
        }
        users.may_read_all(who, &|from| self.leases().lessor.next_key(id, from))
    }

    /// Returns an error if the caller is anonymous while authentication is enabled. This is also required for leases
    /// without keys.
    pub(crate) fn require_user(&self, who: Option<&Identity>) -> Result<(), Error> {
        if who.is_none() && self.authenticator().state.is_enabled() { Err(Error::UserEmpty) } else { Ok(()) }
    }
}
