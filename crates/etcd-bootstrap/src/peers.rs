//! Requests to other members.

use std::future::Future;
use std::time::Duration;

use etcd_membership::{Cluster, ClusterId, ClusterVersion, Member, MemberId};
use tokio::time::timeout;
use tracing::warn;

/// The reason why a member did not respond.
pub type ProbeError = Box<dyn std::error::Error + Send + Sync>;

/// The versions that a member reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberVersions {
    /// Version of its cluster; `None` while it is undecided.
    pub cluster: Option<ClusterVersion>,
}

/// Sends requests to a member's peer URL. The caller implements it. Each call is one request without retries,
/// and is dropped after a timeout.
pub trait PeerProbe: Sync {
    /// Sends `GET <peer url>/members`. Returns the cluster id (from the header `X-Etcd-Cluster-ID`) and the
    /// members.
    fn members(
        &self,
        peer_url: &str,
    ) -> impl Future<Output = Result<(ClusterId, Vec<Member>), ProbeError>> + Send;

    /// Sends `GET <peer url>/version`.
    fn version(&self, peer_url: &str) -> impl Future<Output = Result<MemberVersions, ProbeError>> + Send;

    /// Sends `GET <peer url>/downgrade/enabled`.
    fn downgrade_enabled(&self, peer_url: &str) -> impl Future<Output = Result<bool, ProbeError>> + Send;
}

/// A probe that reaches no member, for a cluster of one member.
#[derive(Debug, Clone, Copy)]
pub struct Offline;

impl PeerProbe for Offline {
    async fn members(&self, _: &str) -> Result<(ClusterId, Vec<Member>), ProbeError> {
        Err("offline".into())
    }

    async fn version(&self, _: &str) -> Result<MemberVersions, ProbeError> {
        Err("offline".into())
    }

    async fn downgrade_enabled(&self, _: &str) -> Result<bool, ProbeError> {
        Err("offline".into())
    }
}

/// The error of fetching the cluster. The texts are etcd's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FetchError {
    #[error("could not retrieve cluster information from the given URLs")]
    NoResponse,
    #[error("failed to get raft cluster member(s) from the given URLs")]
    NoMembers,
}

/// Sends a request to one URL after the other, and uses the first response. Logs failures if `log` is set.
///
/// # Source
/// etcd `server/etcdserver/cluster_util.go`, `getClusterFromRemotePeers`.
pub(crate) async fn fetch_cluster(
    probe: &impl PeerProbe,
    peer_urls: &[String],
    limit: Duration,
    log: bool,
) -> Result<Cluster, FetchError> {
    for address in peer_urls {
        match within(limit, probe.members(address)).await {
            Ok((_, members)) if members.is_empty() => return Err(FetchError::NoMembers),
            Ok((id, members)) => return Ok(Cluster::new(id, members)),
            Err(error) if log => warn!(address, %error, "failed to get cluster response"),
            Err(_) => {}
        }
    }
    Err(FetchError::NoResponse)
}

/// Returns the cluster versions that all members except `local` report.
pub(crate) async fn cluster_versions(
    probe: &impl PeerProbe,
    cluster: &Cluster,
    local: MemberId,
    limit: Duration,
) -> Vec<ClusterVersion> {
    let mut versions = Vec::new();
    for member in cluster.members().filter(|member| member.id != local) {
        for address in &member.peer_urls {
            match within(limit, probe.version(address)).await {
                Ok(response) => {
                    versions.extend(response.cluster);
                    break;
                }
                Err(error) => {
                    warn!(address, peer_id = %member.id, %error, "failed to get the version of a member")
                }
            }
        }
    }
    versions
}

/// Returns whether the cluster is in a downgrade, according to the first member that answers.
pub(crate) async fn is_downgrading(
    probe: &impl PeerProbe,
    cluster: &Cluster,
    local: MemberId,
    limit: Duration,
) -> bool {
    for member in cluster.members().filter(|member| member.id != local) {
        for address in &member.peer_urls {
            if let Ok(enabled) = within(limit, probe.downgrade_enabled(address)).await {
                return enabled;
            }
        }
    }
    false
}

async fn within<T>(
    limit: Duration,
    response: impl Future<Output = Result<T, ProbeError>>,
) -> Result<T, ProbeError> {
    match timeout(limit, response).await {
        Ok(response) => response,
        Err(_) => Err(format!("no response within {limit:?}").into()),
    }
}
