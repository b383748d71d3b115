//! A task of the leader that sets the cluster version.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use etcd_apply::Request;
use etcd_membership::{ClusterVersion, Version};
use etcd_proto::membershippb::ClusterVersionSetRequest;
use tracing::{info, warn};

use super::{MemberVersion, VersionManager};

/// Source: etcd `server/etcdserver/server.go` `monitorVersionInterval`.
const INTERVAL: Duration = Duration::from_secs(4);

impl VersionManager {
    /// Runs until dropped. Only the leader proposes a version. All members check again when the leader changes.
    pub(crate) async fn keep_cluster_version(self: Arc<Self>) -> Infallible {
        let mut leader = self.log.raft.leadership();
        let mut offered = None;
        loop {
            if self.log.is_leader()
                && let Some(version) = self.decide(&mut offered).await
            {
                let request = ClusterVersionSetRequest { ver: version.to_string() };
                if let Err(error) = self.log.propose(None, Request::ClusterVersionSet(request)).await {
                    warn!(%error, "failed to update cluster version");
                }
            }
            tokio::select! {
                () = tokio::time::sleep(INTERVAL) => {}
                changed = leader.changed() => if changed.is_err() {
                    // Raft has stopped, and the member stops.
                    return std::future::pending().await;
                },
            }
        }
    }

    /// Returns the new cluster version, if it must change.
    async fn decide(&self, offered: &mut Option<ClusterVersion>) -> Option<ClusterVersion> {
        let view = self.log.cluster.get();
        let now = view.version();
        if let Some(target) = self.downgrade.get().target() {
            return now.filter(|now| *now != target && now.may_become(target)).map(|_| target);
        }
        let members = self.of_all(&view).await;
        let lowest =
            |of: fn(&MemberVersion) -> Version| members.as_ref()?.iter().map(of).min().map(Version::cluster);
        if let (Some(now), Some(highest)) = (now, lowest(|member| member.own)) {
            offer(now, highest, offered);
        }
        match (now, lowest(|member| member.reported)) {
            // Not all members answer: start with the oldest version. It rises when all members answer.
            (None, None) => Some(ClusterVersion::MIN),
            (None, Some(lowest)) => Some(lowest),
            (Some(now), Some(lowest)) if now < lowest && now.may_become(lowest) => Some(lowest),
            _ => None,
        }
    }
}

/// Logs once that the operator can raise the cluster version.
fn offer(now: ClusterVersion, highest: ClusterVersion, offered: &mut Option<ClusterVersion>) {
    if (ClusterVersion::OLDEST..highest).contains(&now) && offered.replace(highest) != Some(highest) {
        let (now, highest) = (now.short(), highest.short());
        info!(
            "the cluster stays at version {now}, so that etcd {now} can come back; \
             `etcdctl downgrade cancel` raises it to {highest}"
        );
    }
}
