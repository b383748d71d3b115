//! The mechanisms for finding the members of a cluster. A member uses exactly one.

use etcd_discovery::{DiscoveredCluster, DiscoveryError, V2Options, V3Options, join_v2, join_v3};
use etcd_membership::Cluster;
use etcd_net::Resolver;
use tracing::{error, info, warn};

use crate::error::BootstrapError;
use crate::first_start;
use crate::options::{InitialCluster, Mode, Options};
use crate::peers::PeerProbe;
use crate::start::local_member;

/// The source of the list of members.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub enum Mechanism {
    /// `--initial-cluster`.
    #[default]
    Static,
    /// A v2 discovery service, with the URL of a token: `--discovery`.
    DiscoveryV2(V2Options),
    /// A v3 discovery service, with a token: `--discovery-token`.
    DiscoveryV3(V3Options),
    /// DNS: `--discovery-srv`.
    Dns {
        /// Options for the search.
        options: etcd_dns::Options,
        /// The resolver for the records, and for all other names.
        resolver: Resolver,
    },
}

impl Mechanism {
    /// Returns the text that ids are derived from if this is a discovery service.
    pub(crate) fn token(&self) -> Option<&str> {
        match self {
            Self::DiscoveryV2(service) => Some(&service.url),
            Self::DiscoveryV3(service) => Some(&service.token),
            Self::Static | Self::Dns { .. } => None,
        }
    }
}

/// Registers with a discovery service, and waits for the other members.
///
/// # Source
/// etcd `server/etcdserver/bootstrap.go`, `bootstrapNewClusterNoWAL`.
pub(crate) async fn discover(
    options: &Options,
    token: &str,
    probe: &impl PeerProbe,
) -> Result<InitialCluster, BootstrapError> {
    let (name, urls) = (&options.name, &options.advertise_peer_urls);
    let found = match &options.mechanism {
        Mechanism::DiscoveryV2(service) => join_v2(service, name, urls).await,
        Mechanism::DiscoveryV3(service) => join_v3(service, name, urls).await,
        Mechanism::Static | Mechanism::Dns { .. } => unreachable!("only a discovery service has a token"),
    };
    let found = found.map_err(|cause| {
        report(&cause, token, name);
        BootstrapError::Discovery { name: name.clone(), token: token.to_owned(), cause }
    })?;
    info!(initial_cluster = %found.members, "discovery joined cluster successfully");
    cluster(options, found, probe).await
}

async fn cluster(
    options: &Options,
    found: DiscoveredCluster,
    probe: &impl PeerProbe,
) -> Result<InitialCluster, BootstrapError> {
    let DiscoveredCluster { token, members: map, .. } = found;
    if map.has_duplicate_url() {
        return Err(BootstrapError::DuplicateDiscovered { map });
    }
    let cluster = Cluster::from_urls_map(&map, &token).map_err(|cause| BootstrapError::Ids { cause })?;
    let local = local_member(&cluster, options, &map)?;
    first_start::check(probe, &cluster, local.id).await?;
    Ok(InitialCluster::new(&cluster, local.id, Mode::New, None))
}

/// Logs the same messages as etcd when discovery fails.
fn report(cause: &DiscoveryError, token: &str, name: &str) {
    error!(error = %cause, "discovery failed to join cluster");
    match cause {
        DiscoveryError::DuplicateId { .. } => {
            error!(name, discovery_token = token, "member has been registered with discovery service");
            error!("but could not find valid cluster configuration");
            warn!("check data dir if previous bootstrap succeeded");
            warn!("or use a new discovery token if previous bootstrap failed");
        }
        DiscoveryError::DuplicateName { .. } => {
            error!(discovery_token = token, "member with duplicated name has already been registered");
            warn!("cURL the discovery token URL for details");
            warn!("do not reuse discovery token; generate a new one to bootstrap a cluster");
        }
        _ => {
            warn!(discovery_token = token, error = %cause, "failed to bootstrap; discovery token was already used");
            warn!("do not reuse discovery token; generate a new one to bootstrap a cluster");
        }
    }
}
