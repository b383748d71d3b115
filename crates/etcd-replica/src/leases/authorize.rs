//! Permissions for requests about leases.

use etcd_api::{Caller, Error};
use etcd_auth::{AuthError, AuthStore, Identity};

use super::LeaseManager;

impl LeaseManager {
    /// Checks that the caller may write all keys of a lease. This is required to renew it.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` checkLeaseRenew.
    pub(super) async fn authorize_renewal(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        if !self.auth.state.is_enabled() {
            return Ok(());
        }
        let next_key = |from: &[u8]| self.lessor.next_key(id, from);
        let who = Box::pin(self.auth.check(caller, |users, who| {
            if users.may_administer(who).is_ok() { Ok(()) } else { users.may_write_all(who, &next_key) }
        }))
        .await?;
        self.auth.require_user(who.as_ref())?;
        self.auth.check_auth_revision(who.as_ref())
    }

    /// Checks that the caller may read all keys of a lease. Returns the user, for
    /// [`crate::auth::Authenticator::check_auth_revision`].
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` checkLeaseTimeToLive.
    pub(crate) async fn authorize_keys(&self, caller: &Caller, id: i64) -> Result<Option<Identity>, Error> {
        // This member may be behind the leader.
        self.log.barrier(false).await?;
        let who = self.auth.check(caller, |users, who| self.may_read_keys(users, who, id)).await?;
        self.auth.require_user(who.as_ref())?;
        Ok(who)
    }

    /// Checks that a user may read all keys of a lease.
    pub(super) fn may_read_keys(&self, users: &AuthStore, who: &Identity, id: i64) -> Result<(), AuthError> {
        if users.may_administer(who).is_ok() {
            return Ok(());
        }
        users.may_read_all(who, &|from| self.lessor.next_key(id, from))
    }
}
