//! Changes of users and roles. If a change is refused, nothing changes.

use std::sync::Arc;

use bytes::Bytes;

use super::{AuthStore, ROOT, Role, User};
use crate::{AuthError, Permission};

/// The parts that a change has modified. The caller must store them again, or remove them from storage if
/// they no longer exist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[must_use]
pub struct Touched {
    /// Whether the revision or the enabled flag changed.
    pub settings: bool,
    /// Names of changed users.
    pub users: Vec<String>,
    /// Names of changed roles.
    pub roles: Vec<String>,
}

impl Touched {
    fn user(name: &str) -> Self {
        Self { settings: true, users: vec![name.to_owned()], roles: Vec::new() }
    }

    fn role(name: &str) -> Self {
        Self { settings: true, users: Vec::new(), roles: vec![name.to_owned()] }
    }

    fn settings() -> Self {
        Self { settings: true, ..Self::default() }
    }
}

/// Users.
impl AuthStore {
    /// Checks that a user with this name can be added.
    ///
    /// # Errors
    /// `UserEmpty`, `UserExists`.
    pub fn can_add_user(&self, name: &str) -> Result<(), AuthError> {
        if name.is_empty() {
            return Err(AuthError::UserEmpty);
        }
        if self.users.contains_key(name) { Err(AuthError::UserExists) } else { Ok(()) }
    }

    /// Adds a user without roles. `password` is the hash; it may be empty.
    ///
    /// # Errors
    /// See [`AuthStore::can_add_user`].
    pub fn add_user(
        &mut self,
        name: &str,
        password: impl Into<Bytes>,
        no_password: bool,
    ) -> Result<Touched, AuthError> {
        self.can_add_user(name)?;
        let (name, password) = (name.to_owned(), password.into());
        Ok(self.save(User { name, password, roles: Vec::new(), no_password: Some(no_password) }))
    }

    /// Removes a user.
    ///
    /// # Errors
    /// `InvalidManagement` for root while authentication is enabled, `UserNotFound`.
    pub fn delete_user(&mut self, name: &str) -> Result<Touched, AuthError> {
        if self.enabled && name == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        self.users.remove(name).ok_or(AuthError::UserNotFound)?;
        self.revision += 1;
        Ok(Touched::user(name))
    }

    /// Sets the hash of a password. A user that was created without a password does not get one.
    ///
    /// # Errors
    /// `UserNotFound`.
    pub fn change_password(&mut self, name: &str, password: impl Into<Bytes>) -> Result<Touched, AuthError> {
        let user = self.user(name).ok_or(AuthError::UserNotFound)?.clone();
        let password = if user.has_no_password() { Bytes::new() } else { password.into() };
        Ok(self.save(User { password, ..user }))
    }

    /// Grants a role to a user. If the user already has it, nothing changes, not even the revision.
    ///
    /// # Errors
    /// `UserNotFound`; `RoleNotFound`, except for the role `root`, which does not have to exist.
    pub fn grant_role(&mut self, name: &str, role: &str) -> Result<Touched, AuthError> {
        let mut user = self.user(name).ok_or(AuthError::UserNotFound)?.clone();
        if role != ROOT && !self.roles.contains_key(role) {
            return Err(AuthError::RoleNotFound);
        }
        if user.has_role(role) {
            return Ok(Touched::default());
        }
        user.roles.push(role.to_owned());
        user.roles.sort();
        Ok(self.save(user))
    }

    /// Revokes a role from a user.
    ///
    /// # Errors
    /// `InvalidManagement` for the role `root` of root while authentication is enabled, `UserNotFound`,
    /// `RoleNotGranted`.
    pub fn revoke_role(&mut self, name: &str, role: &str) -> Result<Touched, AuthError> {
        if self.enabled && name == ROOT && role == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        let mut user = self.user(name).ok_or(AuthError::UserNotFound)?.clone();
        if !user.has_role(role) {
            return Err(AuthError::RoleNotGranted);
        }
        user.roles.retain(|has| has != role);
        Ok(self.save(user))
    }

    fn save(&mut self, user: User) -> Touched {
        let touched = Touched::user(&user.name);
        self.put_user(user);
        self.revision += 1;
        touched
    }
}

/// Roles.
impl AuthStore {
    /// Adds a role without permissions.
    ///
    /// # Errors
    /// `RoleEmpty`, `RoleExists`.
    pub fn add_role(&mut self, name: &str) -> Result<Touched, AuthError> {
        if name.is_empty() {
            return Err(AuthError::RoleEmpty);
        }
        if self.roles.contains_key(name) {
            return Err(AuthError::RoleExists);
        }
        Ok(self.save_role(Role { name: name.to_owned(), permissions: Vec::new() }))
    }

    /// Removes a role, also from all its users.
    ///
    /// # Errors
    /// `InvalidManagement` for the role `root` while authentication is enabled, `RoleNotFound`.
    pub fn delete_role(&mut self, name: &str) -> Result<Touched, AuthError> {
        if self.enabled && name == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        self.roles.remove(name).ok_or(AuthError::RoleNotFound)?;
        let mut touched = Touched::role(name);
        for mut user in self.users_with(name) {
            user.roles.retain(|has| has != name);
            touched.users.push(user.name.clone());
            self.put_user(user);
        }
        self.revision += 1;
        Ok(touched)
    }

    /// Adds a permission to a role.
    ///
    /// It replaces an existing permission for the same keys only if that one is the first with the same first
    /// key; otherwise both exist. This is etcd's behaviour, and all members of a cluster must do the same.
    ///
    /// # Errors
    /// `InvalidManagement` for a permission without any key, `RoleNotFound`.
    pub fn grant_permission(&mut self, role: &str, permission: Permission) -> Result<Touched, AuthError> {
        if !permission.is_valid() {
            return Err(AuthError::InvalidManagement);
        }
        let mut role = self.role(role).ok_or(AuthError::RoleNotFound)?.clone();
        let position = role.permissions.partition_point(|has| has.key < permission.key);
        match role.permissions.get_mut(position) {
            Some(has) if has.has_range(&permission.key, &permission.range_end) => has.kind = permission.kind,
            _ => {
                role.permissions.push(permission);
                role.permissions.sort_by(|a, b| a.key.cmp(&b.key));
            }
        }
        Ok(self.save_role(role))
    }

    /// Removes all permissions for exactly these keys from a role.
    ///
    /// # Errors
    /// `RoleNotFound`, `PermissionNotGranted`.
    pub fn revoke_permission(
        &mut self,
        role: &str,
        key: &[u8],
        range_end: &[u8],
    ) -> Result<Touched, AuthError> {
        let mut role = self.role(role).ok_or(AuthError::RoleNotFound)?.clone();
        let before = role.permissions.len();
        role.permissions.retain(|permission| !permission.has_range(key, range_end));
        if role.permissions.len() == before {
            return Err(AuthError::PermissionNotGranted);
        }
        Ok(self.save_role(role))
    }

    fn save_role(&mut self, role: Role) -> Touched {
        let touched = Touched::role(&role.name);
        let name = role.name.clone();
        self.roles.insert(name.as_str().into(), Arc::new(role));
        for user in self.users_with(&name) {
            self.put_user(user);
        }
        self.revision += 1;
        touched
    }

    fn users_with(&self, role: &str) -> Vec<User> {
        self.users().filter(|user| user.has_role(role)).cloned().collect()
    }
}

/// Enabling and disabling authentication.
impl AuthStore {
    /// Enables authentication. The revision stays the same.
    ///
    /// # Errors
    /// `RootUserNotExist`, `RootRoleNotExist`.
    pub fn enable(&mut self) -> Result<Touched, AuthError> {
        if self.enabled {
            return Ok(Touched::default());
        }
        let root = self.user(ROOT).ok_or(AuthError::RootUserNotExist)?;
        if !root.has_role(ROOT) {
            return Err(AuthError::RootRoleNotExist);
        }
        self.enabled = true;
        Ok(Touched::settings())
    }

    /// Disables authentication. Users and roles stay the same.
    pub fn disable(&mut self) -> Touched {
        if !self.enabled {
            return Touched::default();
        }
        self.enabled = false;
        self.revision += 1;
        Touched::settings()
    }
}
