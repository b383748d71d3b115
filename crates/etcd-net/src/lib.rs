//! Listens, resolves names and dials, by the rules of Go's `net`, `net/http` and gRPC.
//!
//! - [`Address`] is `host:port`. [`listen`] opens a port for it.
//! - [`Resolver`] finds the addresses of a name, with `/etc/hosts` and the name servers of `/etc/resolv.conf`.
//! - [`Dialer`] connects to one of these addresses.
//! - [`Proxies`] selects the proxy of the environment for an address.
//! - [`Endpoint`] does all of this for a gRPC client.
//! - [`wait_for`] repeats a step of a start that depends on DNS or on other hosts.
//!
//! This crate has no TLS: the caller adds it to the stream.
//!
//! # Invariants
//!
//! - The resolver of the C library is not used. It cannot be cancelled, and in a static program it loads the
//!   modules of another C library. The releases of Go's etcd do not use it either.
//! - No response and no file is cached, so a changed record or file applies to the next connection.
//! - A lookup has its own time limit. It does not count as part of the time limit of a connection.
//!
//! ```no_run
//! # async fn example() -> std::io::Result<()> {
//! let route = etcd_net::Endpoint::parse("http://infra0:2379").route().await?;
//! let stream = route.connect(std::time::Duration::from_secs(2)).await?;
//! # Ok(())
//! # }
//! ```

mod address;
mod dial;
mod endpoint;
mod listen;
mod proxy;
mod resolver;
mod wait;

pub use address::{Address, AddressError};
pub use dial::{Dialer, set_tcp_options};
pub use endpoint::{Endpoint, Route, Stream};
pub use listen::{ListenError, ListenOptions, listen};
pub use proxy::{Proxies, Proxy};
pub use resolver::{LookupError, Resolver, ResolverError};
pub use wait::{START_LIMIT, wait_for};

/// Returns the text of the operating system as Go prints it: in lower case, and without the error number.
pub fn describe(error: &std::io::Error) -> String {
    let text = error.to_string();
    let words = text.split(" (os error").next().unwrap_or(&text);
    let mut letters = words.chars();
    letters.next().map_or_else(String::new, |first| first.to_lowercase().chain(letters).collect())
}
