//! Authentication of callers, and their permissions.

mod changes;
mod fair_queue;
mod login;
mod tokens;

use std::sync::Arc;

use etcd_api::{Access, Caller, Error};
use etcd_apply::{AuthEvent, AuthState};
use etcd_auth::{AuthError, AuthStore, Identity};
use tokio::sync::watch;

pub use tokens::{TokenError, Tokens};

use crate::errors::auth_error;
use crate::log::ReplicatedLog;
use fair_queue::FairQueue;

/// The maximum number of passwords that are hashed or compared at the same time. Each uses a core for tens of
/// milliseconds.
const PASSWORDS_AT_ONCE: usize = 2;

/// The maximum number of passwords that wait for this. More of them would time out.
const PASSWORDS_WAITING: usize = 256;

/// Authenticates the callers of this member, and checks their permissions.
pub(crate) struct Authenticator {
    log: Arc<ReplicatedLog>,
    pub(crate) state: AuthState,
    tokens: Tokens,
    bcrypt_cost: u32,
    /// Whether the common name of a verified client certificate is used as the user name: `--client-cert-auth`.
    pub(crate) uses_common_names: bool,
    passwords: FairQueue,
    /// The auth revision, or 0 while authentication is disabled.
    pub(crate) revision: watch::Sender<u64>,
}

impl Authenticator {
    pub(crate) fn new(
        log: Arc<ReplicatedLog>,
        state: AuthState,
        tokens: Tokens,
        bcrypt_cost: u32,
        uses_common_names: bool,
    ) -> Self {
        let passwords = FairQueue::new(PASSWORDS_AT_ONCE, PASSWORDS_WAITING);
        let revision = watch::Sender::new(revision(&state));
        Self { log, state, tokens, bcrypt_cost, uses_common_names, passwords, revision }
    }

    /// Updates the tokens after a log entry, and notifies receivers if users or roles have changed. Called on the
    /// apply thread.
    pub(crate) fn follow(&self, event: &AuthEvent<'_>) {
        self.tokens.follow(event);
        let now = revision(&self.state);
        self.revision.send_if_modified(|known| std::mem::replace(known, now) != now);
    }

    /// Returns the user of a caller. Returns `None` if authentication is disabled, or if the caller has no
    /// credentials.
    ///
    /// # Errors
    /// `InvalidAuthToken` if the token is not valid, and the errors of a read barrier.
    pub(crate) async fn identify(&self, caller: &Caller) -> Result<Option<Identity>, Error> {
        let known = self.identify_now(caller);
        match (known, caller.token()) {
            // The token may belong to a login that this member has not applied yet.
            (Err(Error::InvalidAuthToken), Some(token)) if self.tokens.may_become_valid(token) => {
                self.log.barrier(false).await?;
                self.identify_now(caller)
            }
            (known, _) => known,
        }
    }

    /// Like [`Self::identify`], but does not wait for entries that are not applied yet.
    pub(crate) fn identify_now(&self, caller: &Caller) -> Result<Option<Identity>, Error> {
        if !self.state.is_enabled() {
            return Ok(None);
        }
        let revision = self.state.revision();
        let credentials = match caller {
            Caller::Anonymous => return Ok(None),
            Caller::User(user) => return Ok(Some(Identity::new(Arc::clone(user), revision))),
            Caller::Client(credentials) => credentials,
        };
        if let Some(token) = credentials.token() {
            return self.tokens.identify(token, revision).map(Some).ok_or(Error::InvalidAuthToken);
        }
        let name = credentials.common_name().filter(|_| self.uses_common_names);
        Ok(name.map(|name| Identity::new(Arc::clone(name), revision)))
    }

    /// Checks a request with `check`. Returns the user, for [`Self::check_auth_revision`].
    pub(crate) async fn check(
        &self,
        caller: &Caller,
        check: impl FnOnce(&AuthStore, &Identity) -> Result<(), AuthError> + Send,
    ) -> Result<Option<Identity>, Error> {
        if !self.state.is_enabled() {
            return Ok(None);
        }
        let who = self.identify(caller).await?;
        self.check_for(who.as_ref(), check)?;
        Ok(who)
    }

    /// Like [`Self::check`], but does not wait for entries that are not applied yet.
    pub(crate) fn check_now(
        &self,
        caller: &Caller,
        check: impl FnOnce(&AuthStore, &Identity) -> Result<(), AuthError>,
    ) -> Result<(), Error> {
        if !self.state.is_enabled() {
            return Ok(());
        }
        self.check_for(self.identify_now(caller)?.as_ref(), check)
    }

    fn check_for(
        &self,
        who: Option<&Identity>,
        check: impl FnOnce(&AuthStore, &Identity) -> Result<(), AuthError>,
    ) -> Result<(), Error> {
        let anonymous = Identity::new("", 0);
        check(&self.state.get(), who.unwrap_or(&anonymous)).map_err(auth_error)
    }

    /// Checks after a read that users and roles have not changed since the permission check.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` `doSerialize`.
    pub(crate) fn check_auth_revision(&self, who: Option<&Identity>) -> Result<(), Error> {
        match who {
            Some(who) if who.revision() != self.state.revision() => Err(Error::AuthOldRevision),
            _ => Ok(()),
        }
    }

    /// Returns an error if the caller is anonymous while authentication is enabled.
    pub(crate) fn require_user(&self, who: Option<&Identity>) -> Result<(), Error> {
        if who.is_none() && self.state.is_enabled() { Err(Error::UserEmpty) } else { Ok(()) }
    }

    /// Checks that the caller has an access level.
    pub(crate) async fn authorize(&self, caller: &Caller, access: Access) -> Result<(), Error> {
        if !self.state.is_enabled() {
            return Ok(());
        }
        match access {
            Access::User => match self.identify(caller).await? {
                Some(_) => Ok(()),
                None => Err(Error::UserEmpty),
            },
            Access::Admin => self.check(caller, AuthStore::may_administer).await.map(drop),
            Access::Open | Access::ByRequest => Ok(()),
        }
    }
}

fn revision(state: &AuthState) -> u64 {
    let accounts = state.get();
    if accounts.is_enabled() { accounts.revision() } else { 0 }
}
