//! Client of etcd's discovery services: programs that do not know each other's addresses find each other with
//! a token.
//!
//! The operator creates a token and sets the number of members. Each member registers its name and URLs under
//! the token, and waits until enough members have registered. The first ones, in the order of registration,
//! are the cluster; all others get the error that the cluster is full.
//!
//! - [`join_v2`]: the service is a URL with etcd's v2 keys API.
//! - [`join_v3`]: the service is an etcd cluster with the v3 API.
//! - [`seeds_v2`], [`seeds_v3`]: the same for a member that only needs addresses. A full token is no error for it.
//!
//! # Invariants
//! - All members of a token get the same [`DiscoveredCluster`], or an error.
//! - The size of responses, the number of redirects and the duration of requests are limited. Only the wait
//!   for other members has no limit, because they may start much later. The log says which members are
//!   missing.
//! - Temporary failures are retried, with increasing pauses ([`Sleeper`]). Other failures end with a
//!   [`DiscoveryError`].
//! - Error messages contain no passwords, not even those from URLs.
//!
//! This crate opens no port, writes no file, and does not know Raft: any program can use it to find its
//! peers.
//!
//! The features `v2` and `v3` select the protocols. Both are on by default.
//!
//! ```no_run
//! # #[cfg(feature = "v2")]
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use etcd_discovery::{V2Options, join_v2};
//!
//! let options = V2Options::new("https://discovery.example.com/6c007a14875d53d9bf0ef5a6fc0257c8");
//! let found = join_v2(&options, "infra0", &"http://10.0.1.10:2380".parse()?).await?;
//! println!("{}", found.members); // infra0=http://10.0.1.10:2380,infra1=…
//! # Ok(())
//! # }
//! ```

mod entry;
mod error;
mod join;
mod progress;
mod retry;
mod seeds;
mod sleeper;
#[cfg(test)]
mod tests;
#[cfg(feature = "v2")]
mod v2;
#[cfg(feature = "v3")]
mod v3;

#[doc(hidden)]
#[cfg(all(feature = "v2", feature = "v3"))]
pub mod fuzz;

#[cfg(feature = "v3")]
pub use etcd_clientv3::User;
pub use etcd_membership::{MemberId, Url, Urls, UrlsMap};
pub use etcd_tls::{Options as TlsOptions, Pair, Tls};

pub use entry::DiscoveredCluster;
pub use error::DiscoveryError;
pub use seeds::{Seeds, Seeker};
pub use sleeper::{Sleeper, TokioSleeper};
#[cfg(feature = "v2")]
pub use v2::{V2Options, join_v2, seeds_v2};
#[cfg(feature = "v3")]
pub use v3::{V3Options, join_v3, seeds_v3};
