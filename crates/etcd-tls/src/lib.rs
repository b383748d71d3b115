//! TLS for one member: reads PEM files and options, and creates [`rustls`] configurations.
//!
//! - [`Tls`] is the TLS configuration of one port (client or peer): its own certificate, the trusted
//!   certificates, the allowed names and the revoked serial numbers. [`Tls::check_files`] reloads changed
//!   files. Open connections are not affected. If a new file is invalid, the old configuration stays in use.
//! - [`Acceptor`] performs server-side handshakes. Their duration and number are limited.
//! - [`auto`] creates and renews certificates for `--auto-tls`.
//! - [`client_config`] creates a configuration for a client, and [`connect()`] performs its handshake.
//!
//! Files, chains, names and handshakes follow the rules of Go's `crypto/x509` and `crypto/tls`, and errors have
//! Go's texts.
//!
//! The only crypto provider is aws-lc-rs. Every configuration names it, so nothing depends on a default of the
//! process. Private keys never appear in logs or debug output.
//!
//! This crate reads files, the system's certificates and the clock, and looks up the names of peers. It does not
//! listen, dial or use HTTP.
//!
//! ```
//! use std::time::SystemTime;
//! use etcd_tls::{Options, Tls, auto};
//!
//! let directory = tempfile::tempdir()?;
//! let pair = auto::ensure(directory.path(), &["127.0.0.1".to_owned()], 1, SystemTime::now())?;
//! let tls = Tls::load(Options { server: Some(pair), ..Options::default() })?;
//! assert!(tls.server_config().is_some());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod error;
mod groups;
mod options;
mod suites;

mod pem;
mod rejected;
mod revoked;
mod roots;
mod rules;
mod verify;
mod x509;

mod reload;
mod tls;

mod accept;
pub mod address;
pub mod auto;
mod connect;
mod describe;

pub use accept::{Acceptor, HandshakeError};
pub use connect::{ClientStream, connect};
pub use describe::describe;
pub use error::LoadError;
pub use options::{Options, Pair, Version};
pub use pem::certificates;
pub use reload::reload_changed_files;
pub use suites::{CipherSuites, UnavailableSuites};
pub use tls::{Certificate, Change, Role, Tls, client_config};
pub use x509::{common_name, not_after};
pub use {rustls, tokio_rustls};

#[cfg(test)]
mod tests;
