//! A task of the leader that ends a downgrade when all members have the target version.

use std::convert::Infallible;
use std::time::Duration;

use etcd_apply::ClusterState;
use etcd_consensus::Raft;
use etcd_membership::MemberId;
use etcd_transport::PeerClient;
use tracing::{info, warn};

use crate::replica::ServerReplica;
use crate::versions;

/// Checks every `interval` (`--downgrade-check-time`). Runs until dropped.
///
/// # Source
/// etcd `server/etcdserver/version/monitor.go`, `CancelDowngradeIfNeeded`.
pub(crate) async fn end_downgrade(
    interval: Duration,
    raft: Raft,
    replica: ServerReplica,
    cluster: ClusterState,
    client: PeerClient,
    local: MemberId,
) -> Infallible {
    loop {
        tokio::time::sleep(interval).await;
        if raft.status().leader != local.get() {
            continue;
        }
        let Some(target) = replica.downgrade_target() else { continue };
        let view = cluster.get();
        let found = versions::of_all(&view, &client, local).await;
        let is_made =
            found.is_some_and(|found| found.iter().all(|member| member.reported.cluster() == target));
        if view.version() != Some(target) || !is_made {
            continue;
        }
        match replica.cancel_downgrade().await {
            Ok(()) => info!(version = %target, "the cluster has been downgraded"),
            Err(error) => warn!(%error, "failed to cancel downgrade"),
        }
    }
}
