//! Members, learners, their ids and URLs, and the rules of cluster membership.
//!
//! - [`MemberId`], [`ClusterId`]: identifiers, derived exactly as in etcd.
//! - [`Url`], [`Urls`], [`UrlsMap`]: etcd's syntax for URLs and for `name=url,name=url`, with its error
//!   texts.
//! - [`Member`], [`Cluster`], [`Change`]: the members of a cluster, and the changes that are allowed.
//! - [`Timeline`]: tells histories apart that have the same cluster id.
//! - [`Version`], [`ClusterVersion`]: the releases that can work together.
//!
//! This crate is pure: no I/O, no clock, no randomness. Everything is ordered, so every member of a cluster
//! computes the same result from the same input. It stores and sends nothing.
//!
//! ```
//! use etcd_membership::{Cluster, UrlsMap};
//!
//! let map: UrlsMap = "infra0=http://10.0.1.10:2380,infra1=http://10.0.1.11:2380".parse()?;
//! let cluster = Cluster::from_urls_map(&map, "etcd-cluster")?;
//! assert_eq!(cluster.member_by_name("infra0").unwrap().id.to_string(), "794aea3ba77a1d64");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod cluster;
mod id;
mod member;
#[cfg(test)]
mod tests;
mod timeline;
mod url;
mod version;

pub use cluster::{
    Change, ChangeError, ChangeKind, Cluster, DEFAULT_MAX_LEARNERS, DecodeChangeError, NewClusterError,
};
pub use id::{ClusterId, MemberId, OriginId, ParseIdError, TimelineId};
pub use member::Member;
pub use timeline::{ParseTimelineError, Timeline};
pub use url::{Scheme, Url, UrlError, Urls, UrlsMap};
pub use version::{ClusterVersion, ParseVersionError, Version, can_join};
