//! Client of etcd's discovery services: programs that do not know each other's addresses find each other with
//! a token.
//!
//! The operator creates a token and sets the number of members. Each member registers its name and URLs under
//! the token, and waits until enough members have registered. The first ones, in the order of registration,
//! are the cluster; all others get the error that the cluster is full.
//!
//! - [`join_v2`]: the service is a URL with etcd's v2 keys API.
//! - [`join_v3`]: the service is an etcd cluster with the v3 API.
//!
//! # Invariants
//! - All members of a token get the same [`DiscoveredCluster`], or an error.
//! - The size of answers, the number of redirects and the duration of requests are limited. Only the wait
//!   for other members has no limit, because they may start much later. The log says which members are
//!   missing.
//! - Temporary failures are retried, with increasing pauses ([`Sleeper`]). Other failures end with a
//!   [`DiscoveryError`].
//! - Error messages contain no passwords, not even those from URLs.
//!
//! This crate opens no port, writes no file, and does not know Raft: any program can use it to find its
//! peers.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use etcd_discovery::{V2Options, join_v2};
//!
//! let options = V2Options::new("http://10.0.1.5:2379/v2/keys/discovery/6c007a14875d53d9bf0ef5a6fc0257c817f0fb83");
//! let found = join_v2(&options, "infra0", &"http://10.0.1.10:2380".parse()?).await?;
//! println!("{}", found.members); // infra0=http://10.0.1.10:2380,infra1=…
//! # Ok(())
//! # }
//! ```

mod entry;
mod error;
mod join;
mod options;
mod progress;
mod retry;
mod sleeper;
#[cfg(test)]
mod tests;
mod v2;
mod v3;

#[doc(hidden)]
pub mod fuzz;

pub use entry::DiscoveredCluster;
pub use error::DiscoveryError;
pub use options::{Password, V2Options, V3Options};
pub use sleeper::{RealPauses, Sleeper};
pub use v2::join_v2;
pub use v3::join_v3;
