//! Finds the members of an etcd cluster, or its client endpoints, in DNS SRV records.
//!
//! | for | records, for the domain `example.com` |
//! |---|---|
//! | peers | `_etcd-server-ssl._tcp.example.com` (https), `_etcd-server._tcp.example.com` (http) |
//! | clients | `_etcd-client-ssl._tcp.example.com` (https), `_etcd-client._tcp.example.com` (http) |
//!
//! With a suffix `foo` the services are `_etcd-server-ssl-foo` and so on.
//!
//! - [`find_members`]: finds the initial members of a cluster, including the calling member.
//! - [`find_seeds`]: lists the peer URLs as they are at the moment.
//! - [`find_endpoints`]: finds the client endpoints of a cluster.
//!
//! # Invariants
//! - With [`find_members`], all members get the same set of URLs, or an error: if a target cannot be resolved,
//!   it is not skipped.
//! - The number of records in an answer and the duration of every call are limited.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use etcd_dns::{Options, find_members};
//! use etcd_net::Resolver;
//!
//! let resolver = Resolver::system();
//! let options = Options::new("infra0", "example.com", "http://10.0.1.10:2380".parse()?);
//! let found = find_members(&options, &resolver).await?;
//! println!("{}", found.members); // 0=http://infra1.example.com:2380,infra0=http://infra0.example.com:2380,…
//! # Ok(())
//! # }
//! ```

mod endpoints;
mod error;
mod members;
mod seeds;
mod service;
mod target;

#[doc(hidden)]
pub mod fuzz;

pub use endpoints::{Endpoint, find_endpoints, find_ranked_endpoints};
pub use error::DnsError;
pub use members::{DiscoveredCluster, Options, find_members};
pub use seeds::find_seeds;
pub use target::Target;
