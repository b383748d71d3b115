//! The versions that members report to each other.
//!
//! The leader sets the cluster version to the lowest version that a member reports. After that, older versions of
//! etcd can neither join nor start. So a member does not report its own version, but that of its cluster. The cluster
//! then keeps its version, and older members can return, until an operator raises the version.

mod cluster_version;
mod downgrade;

use std::sync::Arc;
use std::time::Duration;

use etcd_apply::DowngradeState;
use etcd_membership::{Cluster, ClusterVersion, Member, Version};
use etcd_transport::PeerClient;
use tracing::debug;

use crate::log::ReplicatedLog;

/// The version of etcd whose API this server implements. Clients get this version; peers get that of the cluster.
pub const API_VERSION: &str = "3.7.1";

/// The oldest version of etcd that can be in a cluster with this server. Older members refuse its messages.
pub(crate) const MIN_CLUSTER_VERSION: &str = "3.5.0";

/// The version of etcd whose peer protocol this server implements. It is the newest cluster version.
pub const PEER_VERSION: Version = Version::new(3, 7, 0);

/// The first cluster version with a storage version.
const FIRST_STORAGE_VERSION: ClusterVersion = ClusterVersion::new(3, 6);

/// The timeout for the response of a member.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The pause between two rounds of requests to all members.
const PAUSE: Duration = Duration::from_millis(100);

/// The versions of one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MemberVersion {
    /// The version from which the cluster version is determined.
    pub(crate) reported: Version,
    /// The version of the program. Go's etcd always reports this one.
    pub(crate) own: Version,
}

impl MemberVersion {
    /// Returns the versions of this member in a cluster of version `cluster`. [`ClusterVersion::MIN`] is ignored: it
    /// means that the cluster has not decided yet.
    pub(crate) fn local(cluster: Option<ClusterVersion>) -> Self {
        let decided =
            cluster.filter(|version| (ClusterVersion::OLDEST..PEER_VERSION.cluster()).contains(version));
        let reported = decided.map_or(PEER_VERSION, |version| Version::new(version.major, version.minor, 0));
        Self { reported, own: PEER_VERSION }
    }
}

/// Sets the cluster version, and handles downgrades.
pub(crate) struct VersionManager {
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) downgrade: DowngradeState,
    pub(crate) client: PeerClient,
}

impl VersionManager {
    /// Requests the versions of all members. Returns `None` if a member does not respond.
    async fn of_all(&self, cluster: &Cluster) -> Option<Vec<MemberVersion>> {
        let mut versions = vec![MemberVersion::local(cluster.version())];
        for member in cluster.members().filter(|member| member.id != self.log.member_id) {
            versions.push(of(member, &self.client).await?);
        }
        Some(versions)
    }

    /// Waits until the cluster has a leader. Meanwhile checks that no member is too old to read the log entries of this
    /// one.
    ///
    /// # Errors
    /// If a member is too old. The text is one line for the operator.
    pub(crate) async fn refuse_old_members(&self, initial: &Cluster) -> Result<(), String> {
        loop {
            if self.log.cluster.get().version().is_some_and(|version| version >= ClusterVersion::OLDEST) {
                return Ok(());
            }
            // Read before the requests, so that the members of the leader's quorum were already running when they are
            // asked.
            let has_leader = self.log.raft.status().leader != 0;
            for member in initial.members().filter(|member| member.id != self.log.member_id) {
                let version = of(member, &self.client).await.map(|version| version.reported);
                if let Some(version) = version.filter(|version| version.cluster() < ClusterVersion::OLDEST) {
                    let (name, oldest) = (&member.name, ClusterVersion::OLDEST.short());
                    return Err(format!(
                        "member {name} runs etcd {version}, and this server can only be in a cluster with etcd {oldest} and later"
                    ));
                }
            }
            if has_leader {
                return Ok(());
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Requests the versions of a member.
async fn of(member: &Member, client: &PeerClient) -> Option<MemberVersion> {
    for url in &member.peer_urls {
        match client.fetch_version(url, TIMEOUT).await {
            Ok(versions) => {
                let reported = versions.server.parse().ok()?;
                return Some(MemberVersion { reported, own: versions.own.parse().unwrap_or(reported) });
            }
            Err(error) => debug!(peer_id = %member.id, url, %error, "cannot ask for the version"),
        }
    }
    None
}

/// Returns the storage version. It is the same as the cluster version. Below 3.6 there is none, as in etcd.
pub(crate) fn storage_version(cluster: Option<ClusterVersion>) -> Option<String> {
    cluster.filter(|version| *version >= FIRST_STORAGE_VERSION).map(|version| version.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_reports_the_version_of_its_cluster() {
        for (cluster, reported) in [
            (None, "3.7.0"),
            (Some("3.0"), "3.7.0"),
            (Some("3.5"), "3.5.0"),
            (Some("3.6"), "3.6.0"),
            (Some("3.7"), "3.7.0"),
        ] {
            let cluster = cluster.map(|version| version.parse().unwrap());
            let versions = MemberVersion::local(cluster);
            assert_eq!((versions.reported.to_string().as_str(), versions.own), (reported, PEER_VERSION));
        }
    }
}
