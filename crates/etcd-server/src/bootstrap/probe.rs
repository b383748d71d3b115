//! Sends the requests of `etcd-bootstrap` to other members.

use std::sync::Arc;
use std::time::Duration;

use etcd_bootstrap::{InitialCluster, MemberVersions, Mode, Options, PeerProbe, ProbeError, SystemResolver};
use etcd_config::ClusterState;
use etcd_membership::{ClusterId, Member};
use etcd_replica::PEER_VERSION;
use etcd_tls::Tls;
use etcd_transport::PeerClient;

use crate::bootstrap::BootstrapSettings;
use crate::bootstrap::discovery::mechanism;
use crate::start_error::StartError;

/// The timeout of a request. `etcd-bootstrap` has shorter timeouts and cancels the request earlier.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum duration of name lookups when a configuration is only checked.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the errors in the description of the cluster that can be found without requests to members or discovery
/// services.
pub(crate) async fn check_initial_cluster(settings: &BootstrapSettings) -> Vec<StartError> {
    match options(settings).await {
        Ok(mut options) => {
            options.resolve_limit = LOOKUP_TIMEOUT;
            let errors = etcd_bootstrap::check(&options, &SystemResolver).await;
            errors.into_iter().map(StartError::Bootstrap).collect()
        }
        Err(error) => vec![error],
    }
}

/// Finds the cluster of a member that has no data. `tls` is used for https URLs of members.
///
/// # Errors
/// If the initial cluster cannot be resolved.
pub(crate) async fn resolve_initial_cluster(
    settings: &BootstrapSettings,
    tls: Option<Arc<Tls>>,
) -> Result<InitialCluster, StartError> {
    let options = options(settings).await?;
    let probe = HttpPeerProbe(PeerClient::new(tls).with_local_address(settings.local_address));
    Ok(etcd_bootstrap::resolve(&options, &probe, &SystemResolver).await?)
}

async fn options(settings: &BootstrapSettings) -> Result<Options, StartError> {
    let mut options = Options::new(&settings.name, &settings.initial_cluster, settings.peer_urls.clone());
    options.token.clone_from(&settings.token);
    options.mode = match settings.state {
        ClusterState::New => Mode::New,
        ClusterState::Existing => Mode::Join,
    };
    options.mechanism = mechanism(settings).await?;
    options.version = PEER_VERSION;
    options.max_learners = settings.max_learners;
    options.version_limit = settings.request_timeout;
    Ok(options)
}

struct HttpPeerProbe(PeerClient);

impl PeerProbe for HttpPeerProbe {
    async fn members(&self, peer_url: &str) -> Result<(ClusterId, Vec<Member>), ProbeError> {
        Ok(self.0.fetch_members(peer_url, TIMEOUT).await?)
    }

    async fn version(&self, peer_url: &str) -> Result<MemberVersions, ProbeError> {
        let versions = self.0.fetch_version(peer_url, TIMEOUT).await?;
        // The text is `not_decided` if the cluster has no version yet.
        Ok(MemberVersions { cluster: versions.cluster.parse().ok() })
    }

    async fn downgrade_enabled(&self, peer_url: &str) -> Result<bool, ProbeError> {
        Ok(self.0.fetch_downgrade_enabled(peer_url, TIMEOUT).await?)
    }
}
