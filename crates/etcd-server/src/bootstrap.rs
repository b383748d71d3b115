//! Finds out whether a member has a log, and otherwise which cluster the flags describe.

pub(crate) mod discovery;
pub(crate) mod probe;

use std::net::IpAddr;
use std::time::Duration;

use etcd_bootstrap::{BootstrapError, InitialCluster, ignored_discovery};
use etcd_config::{ClusterState, Discovery};
use etcd_membership::Urls;
use tracing::{info, warn};

use crate::bootstrap::probe::resolve_initial_cluster;
use crate::disk::data_dir::DataDir;
use crate::disk::log;
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::tls;

/// The flags that describe the cluster. They are only used if there is no log.
#[derive(Debug)]
pub(crate) struct BootstrapSettings {
    pub(crate) name: String,
    pub(crate) peer_urls: Urls,
    pub(crate) initial_cluster: String,
    pub(crate) state: ClusterState,
    pub(crate) token: String,
    pub(crate) discovery: Discovery,
    pub(crate) max_learners: usize,
    pub(crate) request_timeout: Duration,
    /// The address from which this member connects to others.
    pub(crate) local_address: Option<IpAddr>,
}

/// The source of the member's identity and of its list of members.
pub(crate) enum BootstrapSource {
    /// The log of an earlier start.
    Log,
    /// The flags, because there is no log. They describe this cluster.
    Flags(InitialCluster),
    /// The autopilot, because there is no usable log. It finds the cluster when the ports are open.
    Autopilot,
}

impl BootstrapSource {
    /// Checks whether there is a log. Otherwise resolves the initial cluster, unless that is left to the autopilot.
    /// With `needs_new_id`, the autopilot also replaces a member that has a log.
    ///
    /// # Errors
    /// [`StartError`] if the directory cannot be read, or if the cluster cannot be resolved.
    pub(crate) async fn find(settings: &Settings, needs_new_id: bool) -> Result<Self, StartError> {
        let has_log = log::exists(&settings.paths.wal)?;
        if settings.engine.autopilot.is_some() {
            return Ok(if has_log && !needs_new_id { Self::Log } else { Self::Autopilot });
        }
        if has_log {
            warn_of_ignored_discovery(&settings.bootstrap.discovery, &settings.paths);
            return Ok(Self::Log);
        }
        resolve(settings).await.map(Self::Flags)
    }

    /// Returns whether this is the first start of the member.
    pub(crate) const fn is_first_start(&self) -> bool {
        !matches!(self, Self::Log)
    }
}

/// Resolves the cluster that the flags describe.
///
/// # Errors
/// [`StartError`]. Errors about the cluster are reported before those about certificates.
pub(crate) async fn resolve(settings: &Settings) -> Result<InitialCluster, StartError> {
    // Without valid certificates, the flags can still be checked. Only requests to other members are not possible.
    let client_tls = tls::for_bootstrap(&settings.tls);
    let resolved = resolve_initial_cluster(&settings.bootstrap, client_tls.as_ref().ok().cloned()).await;
    let initial = match (resolved, client_tls) {
        (Err(StartError::Bootstrap(BootstrapError::Unreachable { .. })), Err(error)) => {
            return Err(error.into());
        }
        (resolved, _) => resolved?,
    };
    info!(
        member_id = %initial.local_id,
        cluster_id = %initial.cluster_id,
        initial_cluster = in_flag_form(&initial),
        "resolved the initial cluster"
    );
    Ok(initial)
}

/// Logs that the discovery flags are ignored, because the member has a log.
fn warn_of_ignored_discovery(discovery: &Discovery, paths: &DataDir) {
    if !discovery.url.is_empty() || !discovery.endpoints.is_empty() {
        warn!(wal_dir = %paths.wal.display(), "{}", ignored_discovery("token", &paths.wal));
    }
    if !discovery.srv.is_empty() {
        warn!(wal_dir = %paths.wal.display(), "{}", ignored_discovery("domain", &paths.wal));
    }
}

/// Returns the members in the format of `--initial-cluster`: `name=url,…`.
fn in_flag_form(initial: &InitialCluster) -> String {
    let pairs = |member: &etcd_membership::Member| {
        let pairs: Vec<_> = member.peer_urls.iter().map(|url| format!("{}={url}", member.name)).collect();
        pairs.join(",")
    };
    initial.members.iter().map(pairs).collect::<Vec<_>>().join(",")
}
