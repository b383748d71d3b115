//! Finds the cluster of a member without data.
//!
//! [`resolve`] takes the operator's [`Options`] and returns the [`InitialCluster`], which is written to the
//! log:
//!
//! - [`Mode::New`]: the members start a new cluster together, and all of them compute the same ids. One
//!   [`Mechanism`] provides the list of members: `--initial-cluster`, a discovery service, or DNS.
//! - [`Mode::Join`]: the cluster is running, and this member has been added to it. The running members
//!   provide the ids.
//!
//! A member with data does not need this crate: its log knows the cluster, and all `initial-*` flags are
//! ignored. [`ignored_discovery`] is the log message for that case.
//!
//! This crate has no transport between members: it sends requests through the caller's [`PeerProbe`], and
//! looks up names with a [`HostResolver`] ([`SystemResolver`] uses the operating system). All waits are
//! limited, except for the wait for other members to register with a discovery service. It writes no files.
//!
//! ```
//! # use etcd_bootstrap::{Mode, Offline, Options, SystemResolver, resolve};
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let options = Options::new("infra0", "infra0=http://10.0.1.10:2380", "http://10.0.1.10:2380".parse()?);
//! let cluster = resolve(&options, &Offline, &SystemResolver).await?;
//! assert_eq!(cluster.local_id.to_string(), "794aea3ba77a1d64");
//! # Ok(())
//! # }
//! ```

mod compare;
mod error;
mod first_start;
mod join;
mod mechanism;
mod options;
mod peers;
mod start;
#[cfg(test)]
mod tests;

pub use compare::{CompareError, HostResolver, SystemResolver};
pub use error::BootstrapError;
pub use mechanism::Mechanism;
pub use options::{InitialCluster, Mode, Options};
pub use peers::{MemberVersions, Offline, PeerProbe, ProbeError};

use etcd_membership::UrlsMap;

/// Finds the cluster of a member that has no data.
///
/// Maximum duration: 30 s for all name look-ups together; 1 s for asking whether this member has run before; when
/// joining, 10 s for each other peer URL, which is repeated for 30 s. Waiting for registrations with a discovery
/// service has no limit.
/// Cancel safety: this member's state is not changed, but a discovery service keeps the registration.
///
/// # Errors
/// See [`BootstrapError`]. The member cannot start after any of them.
/// # Source
/// etcd `server/etcdserver/bootstrap.go`, `bootstrapCluster`.
pub async fn resolve(
    options: &Options,
    probe: &impl PeerProbe,
    resolver: &impl HostResolver,
) -> Result<InitialCluster, BootstrapError> {
    match (&options.mechanism, options.mechanism.token()) {
        (_, Some(_)) if options.mode == Mode::Join => Err(BootstrapError::DiscoveryWhileJoining),
        (_, Some(token)) => mechanism::discover(options, token, probe).await,
        (Mechanism::Dns { options: records, resolver }, _) => {
            let found = etcd_dns::find_members(records, resolver).await;
            let map = found.map_err(|cause| BootstrapError::Dns { cause })?.members;
            with_members(options, &map, probe, resolver).await
        }
        _ => {
            let map: UrlsMap =
                options.initial_cluster.parse().map_err(|cause| BootstrapError::InitialCluster { cause })?;
            with_members(options, &map, probe, resolver).await
        }
    }
}

/// Returns the errors in the options that [`resolve`] can find without connecting to members or a discovery service. Host
/// names in URLs are resolved for at most [`Options::resolve_limit`].
pub async fn check(options: &Options, resolver: &impl HostResolver) -> Vec<BootstrapError> {
    match (&options.mechanism, options.mechanism.token()) {
        (_, Some(_)) if options.mode == Mode::Join => vec![BootstrapError::DiscoveryWhileJoining],
        (Mechanism::Static, _) => match options.initial_cluster.parse() {
            Ok(map) => start::errors(options, &map, resolver).await,
            Err(cause) => vec![BootstrapError::InitialCluster { cause }],
        },
        _ => Vec::new(),
    }
}

async fn with_members(
    options: &Options,
    map: &UrlsMap,
    probe: &impl PeerProbe,
    resolver: &impl HostResolver,
) -> Result<InitialCluster, BootstrapError> {
    match options.mode {
        Mode::New => start::new_cluster(options, map, probe, resolver).await,
        Mode::Join => join::existing_cluster(options, map, probe, resolver).await,
    }
}

/// Returns the log message for a member that restarts with data although a discovery service or DNS is set,
/// and therefore ignores it. `what` is the token or the domain.
pub fn ignored_discovery(what: &str, wal_dir: &std::path::Path) -> String {
    format!(
        "discovery {what} ignored since a cluster has already been initialized. Valid log found at {}",
        wal_dir.display()
    )
}
