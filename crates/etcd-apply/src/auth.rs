//! Users and roles, and their records in the storage.

mod authorize;
mod change;
mod records;
mod request;

use std::sync::Arc;

use arc_swap::ArcSwap;
use etcd_auth::{AuthError, AuthStore, Touched};
use etcd_storage::{Batch, Storage};

pub use authorize::LeaseKeys;
pub use records::AuthLoadError;
pub use request::AuthRequest;

/// The users and roles at the applied index. It is cheap to clone, and can be read from any thread without a
/// lock.
///
/// Only the apply thread changes it.
#[derive(Debug, Clone)]
pub struct AuthState(Arc<ArcSwap<AuthStore>>);

/// The effect of a change on existing tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum AuthEvent<'a> {
    /// A user has logged in. From now on, the simple token with this random text and this index is valid.
    LoggedIn {
        /// The name of the user.
        user: &'a str,
        /// The random text. Empty if the cluster does not use simple tokens.
        secret: &'a str,
        /// The index of the previous entry.
        index: u64,
    },
    /// All tokens of a user are now invalid.
    Revoked {
        /// The name of the user.
        user: &'a str,
    },
    /// All tokens are now invalid.
    AllRevoked,
    /// Users, roles or settings have changed, but all tokens are still valid.
    Changed,
}

impl AuthState {
    pub(crate) fn open(storage: &Storage) -> Result<Self, AuthLoadError> {
        Ok(Self(Arc::new(ArcSwap::from_pointee(records::load(storage)?))))
    }

    /// Returns the current users and roles.
    pub fn get(&self) -> Arc<AuthStore> {
        self.0.load_full()
    }

    /// Returns whether authentication is enabled. This is fast.
    pub fn is_enabled(&self) -> bool {
        self.0.load().is_enabled()
    }

    /// Returns the revision. Each change of users and roles increases it.
    pub fn revision(&self) -> u64 {
        self.0.load().revision()
    }

    /// Reloads all users and roles after the storage was replaced.
    pub(crate) fn reload(&self, storage: &Storage) -> Result<(), AuthLoadError> {
        self.0.store(Arc::new(records::load(storage)?));
        Ok(())
    }

    /// Makes a change and stores the changed records.
    fn change(
        &self,
        batch: &mut Batch,
        change: impl FnOnce(&mut AuthStore) -> Result<Touched, AuthError>,
    ) -> Result<(), AuthError> {
        let mut accounts = AuthStore::clone(&self.0.load());
        let touched = change(&mut accounts)?;
        records::store(&accounts, &touched, batch);
        self.0.store(Arc::new(accounts));
        Ok(())
    }
}

#[cfg(test)]
mod tests;
