//! The replicated part: users, roles, the auth revision, and whether authentication is enabled.

mod change;
mod check;
mod user;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use change::Touched;
pub use check::LoginCheck;
pub use user::{Role, User};

use user::Account;

/// The name of the user and the role that may do everything.
pub const ROOT: &str = "root";

/// Users and roles at one index of the log.
///
/// Cheap to clone: a clone shares all users and roles until they are changed.
///
/// # Source
/// etcd `server/auth/store.go`.
#[derive(Debug, Clone)]
pub struct AuthStore {
    enabled: bool,
    revision: u64,
    users: BTreeMap<Arc<str>, Arc<Account>>,
    roles: BTreeMap<Arc<str>, Arc<Role>>,
}

impl Default for AuthStore {
    /// No users and roles, disabled, at revision 1.
    fn default() -> Self {
        Self { enabled: false, revision: 1, users: BTreeMap::new(), roles: BTreeMap::new() }
    }
}

impl AuthStore {
    /// Restores accounts from storage. A store without any change has revision 0, which counts as 1.
    pub fn restore(
        enabled: bool,
        revision: u64,
        users: impl IntoIterator<Item = User>,
        roles: impl IntoIterator<Item = Role>,
    ) -> Self {
        let mut accounts = Self { enabled, revision: revision.max(1), ..Self::default() };
        accounts.roles = roles.into_iter().map(|role| (role.name.as_str().into(), Arc::new(role))).collect();
        for user in users {
            accounts.put_user(user);
        }
        accounts
    }

    /// Returns whether authentication is enabled.
    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Returns the auth revision. It increases with every change, except for enabling authentication.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the user with this name.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name).map(|account| account.user())
    }

    /// Returns all users, ordered by name.
    pub fn users(&self) -> impl Iterator<Item = &User> {
        self.users.values().map(|account| account.user())
    }

    /// Returns the role with this name.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.get(name).map(Arc::as_ref)
    }

    /// Returns all roles, ordered by name.
    pub fn roles(&self) -> impl Iterator<Item = &Role> {
        self.roles.values().map(Arc::as_ref)
    }

    /// Adds or replaces a user, and computes the user's permissions.
    fn put_user(&mut self, user: User) {
        let roles = user.roles.iter().filter_map(|role| self.roles.get(role.as_str()));
        let account = Account::new(&user, roles.map(Arc::as_ref));
        self.users.insert(user.name.as_str().into(), Arc::new(account));
    }
}

#[cfg(test)]
mod tests;
