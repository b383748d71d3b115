//! Checks permissions and passwords.

use std::fmt;
use std::ops::Bound;

use bytes::Bytes;

use super::AuthStore;
use crate::{AuthError, Identity, password};

/// Maximum length of a name for which a login takes its full time even if there is no such user. A login with a longer
/// unknown name is refused at once.
const MAX_CHECKED_NAME_BYTES: usize = 256;

/// The hash to compare with the password of a login.
///
/// A login takes the same time and returns the same error for an unknown user, a user without a password, and a wrong
/// password.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginCheck {
    pub(super) hash: Bytes,
    /// Whether this is the hash of the user, and not a decoy.
    pub(super) is_real: bool,
}

impl LoginCheck {
    /// Returns whether the password is correct. Takes tens of milliseconds.
    pub fn passes(&self, password: &str) -> bool {
        password::matches(password, &self.hash) && self.is_real
    }
}

/// Omits the hash.
impl fmt::Debug for LoginCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoginCheck").finish_non_exhaustive()
    }
}

impl AuthStore {
    /// Checks that `caller` may read these keys. `range_end` is that of a range request.
    ///
    /// # Errors
    /// `UserEmpty` without a login, `OldRevision` if users or roles have changed since the login, or
    /// `PermissionDenied`. There is no error while authentication is off.
    pub fn may_read(&self, caller: &Identity, key: &[u8], range_end: &[u8]) -> Result<(), AuthError> {
        self.may(caller, |account| account.reads.cover(key, range_end))
    }

    /// Checks that `caller` may write or delete these keys.
    ///
    /// # Errors
    /// Like [`AuthStore::may_read`].
    pub fn may_write(&self, caller: &Identity, key: &[u8], range_end: &[u8]) -> Result<(), AuthError> {
        self.may(caller, |account| account.writes.cover(key, range_end))
    }

    /// Checks that `caller` may write or delete all keys of a set. `next(key)` returns the first of them at or after
    /// `key`. It is called once for each range that `caller` may write, however many keys there are.
    ///
    /// # Errors
    /// Like [`AuthStore::may_read`]; none if there are no keys.
    pub fn may_write_all(
        &self,
        caller: &Identity,
        next: &dyn Fn(&[u8]) -> Option<Bytes>,
    ) -> Result<(), AuthError> {
        let Some(first) = next(b"") else { return Ok(()) };
        self.may(caller, |account| account.writes.cover_all(first, next))
    }

    /// Like [`AuthStore::may_write_all`], for reads.
    ///
    /// # Errors
    /// Like [`AuthStore::may_read`]; none if there are no keys.
    pub fn may_read_all(
        &self,
        caller: &Identity,
        next: &dyn Fn(&[u8]) -> Option<Bytes>,
    ) -> Result<(), AuthError> {
        let Some(first) = next(b"") else { return Ok(()) };
        self.may(caller, |account| account.reads.cover_all(first, next))
    }

    /// Checks that `caller` may change users and roles, and administer the cluster. This needs the role `root`.
    ///
    /// The auth revision of `caller` does not matter, because the current roles are used.
    ///
    /// # Errors
    /// `UserEmpty`, `UserNotFound` or `PermissionDenied`. There is no error while authentication is off.
    pub fn may_administer(&self, caller: &Identity) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        if caller.user().is_empty() {
            return Err(AuthError::UserEmpty);
        }
        match self.users.get(caller.user()) {
            None => Err(AuthError::UserNotFound),
            Some(account) if account.is_root => Ok(()),
            Some(_) => Err(AuthError::PermissionDenied),
        }
    }

    /// Checks that `caller` may see the user `name`. Users may see themselves.
    ///
    /// # Errors
    /// Like [`AuthStore::may_administer`].
    pub fn may_see_user(&self, caller: &Identity, name: &str) -> Result<(), AuthError> {
        self.may_administer(caller).or_else(|error| if caller.user() == name { Ok(()) } else { Err(error) })
    }

    /// Checks that `caller` may see the role `name`. Users may see their own roles.
    ///
    /// # Errors
    /// Like [`AuthStore::may_administer`].
    pub fn may_see_role(&self, caller: &Identity, name: &str) -> Result<(), AuthError> {
        let own = || self.user(caller.user()).is_some_and(|user| user.has_role(name));
        self.may_administer(caller).or_else(|error| if own() { Ok(()) } else { Err(error) })
    }

    /// Returns the check for a login as `name`. The bcrypt `cost` is only used if no user has a password.
    ///
    /// # Errors
    /// `NotEnabled`, or `AuthFailed` for a very long unknown name. Other unknown names have a [`LoginCheck`]
    /// that fails.
    pub fn login_check(&self, name: &str, cost: u32) -> Result<LoginCheck, AuthError> {
        match self.password_of(name) {
            Ok(hash) if !hash.is_empty() => Ok(LoginCheck { hash, is_real: true }),
            Err(AuthError::AuthFailed)
                if name.len() > MAX_CHECKED_NAME_BYTES && self.user(name).is_none() =>
            {
                Err(AuthError::AuthFailed)
            }
            Ok(_) | Err(AuthError::AuthFailed) => {
                let cost = self.cost_near(name).unwrap_or(cost);
                Ok(LoginCheck { hash: password::decoy(cost).into(), is_real: false })
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the bcrypt cost of the first user after `name` that has a password. Stored hashes keep their original
    /// cost. If a decoy used the configured cost, the login time could reveal which users exist.
    fn cost_near(&self, name: &str) -> Option<u32> {
        let after = self.users.range::<str, _>((Bound::Excluded(name), Bound::Unbounded));
        let mut users = after.chain(&self.users).map(|(_, account)| account.user());
        users.find_map(|user| password::cost_of(&user.password))
    }

    /// Returns the hash of a user's password.
    ///
    /// # Errors
    /// `NotEnabled`, or `AuthFailed` if there is no such user or the user has no password.
    pub fn password_of(&self, name: &str) -> Result<Bytes, AuthError> {
        if !self.enabled {
            return Err(AuthError::NotEnabled);
        }
        let user = self.user(name).filter(|user| !user.has_no_password());
        user.map(|user| user.password.clone()).ok_or(AuthError::AuthFailed)
    }

    fn may(&self, caller: &Identity, covers: impl FnOnce(&super::Account) -> bool) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        if caller.revision() == 0 {
            return Err(AuthError::UserEmpty);
        }
        if caller.revision() < self.revision {
            return Err(AuthError::OldRevision);
        }
        match self.users.get(caller.user()) {
            Some(account) if account.is_root || covers(account) => Ok(()),
            _ => Err(AuthError::PermissionDenied),
        }
    }
}
