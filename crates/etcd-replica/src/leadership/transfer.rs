//! Transfers the leadership before the leader stops, so that the cluster need not wait for an election timeout.

use std::time::Duration;

use etcd_consensus::Raft;
use etcd_membership::MemberId;
use tokio::time::timeout;
use tracing::{info, warn};

use crate::log::ReplicatedLog;

/// The maximum time that the transfer can delay the stop.
const LIMIT: Duration = Duration::from_secs(2);

/// The interval at which the successor is chosen again. It may end during the transfer.
const INTERVAL: Duration = Duration::from_millis(50);

/// Transfers the leadership to another voter, if this member is the leader.
pub(crate) async fn transfer_leadership(log: &ReplicatedLog) {
    if !log.is_leader() {
        info!("skipped leadership transfer; local server is not leader");
        return;
    }
    if log.cluster.get().voters().count() < 2 {
        info!("skipped leadership transfer for single voting member cluster");
        return;
    }
    match timeout(LIMIT, transfer(&log.raft, log.member_id)).await {
        Ok(Some(leader)) => info!(to = %leader, "leadership transfer finished"),
        Ok(None) => warn!("leadership transfer failed: no other voter is connected"),
        Err(_elapsed) => warn!("leadership transfer failed: timed out"),
    }
}

/// Returns the new leader, or `None` if there is no successor.
async fn transfer(raft: &Raft, local: MemberId) -> Option<MemberId> {
    let mut leadership = raft.leadership();
    let mut target = None;
    loop {
        match raft.successor().await {
            Some(to) => {
                if target.replace(to) != Some(to) {
                    info!(from = %local, to = %MemberId::new(to), "leadership transfer starting");
                }
                // An error means that the election has begun.
                let _not_leader = raft.transfer_leader(to).await;
            }
            None if raft.progress().await.is_some() => return None,
            None => {}
        }
        let elected = leadership.wait_for(|now| now.leader != local.get() && now.leader != 0);
        if let Ok(elected) = timeout(INTERVAL, elected).await {
            return elected.ok().map(|now| MemberId::new(now.leader));
        }
    }
}
