//! Transfers the leadership before the leader stops, so that the cluster need not wait for an election timeout.

use std::time::Duration;

use etcd_membership::MemberId;
use tracing::{info, warn};

use crate::engine::Engine;

/// The maximum time that the transfer can delay the stop.
const LIMIT: Duration = Duration::from_secs(2);

/// Transfers the leadership to another voter, if this member is the leader.
pub(crate) async fn hand_over(engine: &Engine, local: MemberId) {
    let raft = &engine.raft;
    if raft.status().leader != local.get() {
        info!("skipped leadership transfer; local server is not leader");
        return;
    }
    let Some(successor) = successor(engine, local).await else {
        info!("skipped leadership transfer for single voting member cluster");
        return;
    };
    info!(from = %local, to = %successor, "leadership transfer starting");
    if let Err(error) = raft.transfer_leader(successor.get()).await {
        warn!(to = %successor, %error, "leadership transfer failed");
        return;
    }
    let mut leader = raft.leadership();
    let is_done = leader.wait_for(|leadership| leadership.leader != local.get() && leadership.leader != 0);
    match tokio::time::timeout(LIMIT, is_done).await {
        Ok(Ok(_)) => info!(to = %successor, "leadership transfer finished"),
        _ => warn!(to = %successor, "leadership transfer failed: timed out"),
    }
}

/// Returns the voter with the most entries. Voters with a recent response are preferred. There may be none, because
/// the leader regularly resets this information.
async fn successor(engine: &Engine, local: MemberId) -> Option<MemberId> {
    let progress = engine.raft.progress().await?;
    let cluster = engine.cluster.get();
    progress
        .into_iter()
        .filter(|member| member.id != local.get())
        .filter(|member| cluster.voters().any(|voter| voter.id.get() == member.id))
        .max_by_key(|member| (member.active, member.matched))
        .map(|member| MemberId::new(member.id))
}
