//! Users, roles, range permissions, tokens and password hashes: checks what a user may do.
//!
//! [`AuthStore`] is the replicated part: users, roles, whether authentication is enabled, and the auth
//! revision, which increases with every change. It checks whether an [`Identity`] may access a key, a range
//! or the cluster itself. The other parts find the identity of a request: [`password`] hashes and compares
//! passwords, [`SimpleTokens`] is the table of simple tokens of one member, and [`Jwt`] signs and verifies
//! JSON Web Tokens.
//!
//! Invariants:
//! - No I/O, no clock, no randomness: the caller passes the content of files, the time, salts and random
//!   sources.
//! - The same changes in the same order lead to the same accounts and the same results on every member.
//! - `Debug` output never contains hashes, keys or tokens.
//!
//! This crate does not know how accounts are stored, or how requests arrive.
//!
//! ```
//! use etcd_auth::{AuthStore, AuthError, Identity, Kind, Permission};
//!
//! let mut accounts = AuthStore::default();
//! accounts.add_user("root", "", false)?;
//! accounts.grant_role("root", "root")?;
//! accounts.add_user("ann", "", false)?;
//! accounts.add_role("logs")?;
//! accounts.grant_permission("logs", Permission::new(Kind::Read, "log/", "log0"))?;
//! accounts.grant_role("ann", "logs")?;
//! accounts.enable()?;
//!
//! let ann = Identity::new("ann", accounts.revision());
//! assert_eq!(accounts.may_read(&ann, b"log/1", b""), Ok(()));
//! assert_eq!(accounts.may_write(&ann, b"log/1", b""), Err(AuthError::PermissionDenied));
//! # Ok::<(), AuthError>(())
//! ```

mod error;
mod identity;
mod intervals;
mod permission;
mod store;

mod jwt;
pub mod password;
mod simple;
mod token_options;

pub use error::AuthError;
pub use identity::Identity;
pub use intervals::Intervals;
pub use jwt::{Algorithm, Jwt, KeyError, SignError, VerifiedToken};
pub use permission::{Kind, Permission};
pub use simple::SimpleTokens;
pub use store::{AuthStore, LoginCheck, ROOT, Role, Touched, User};
pub use token_options::{JwtOptions, OptionsError, TokenOptions};
