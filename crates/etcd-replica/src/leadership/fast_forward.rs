//! Shortens the first election timeout after a start. There is probably no leader for which the member would have to
//! wait.

use std::time::Duration;

use etcd_consensus::Raft;
use etcd_membership::Cluster;
use etcd_transport::{Gate, PeerStatus, Transport};
use tracing::info;

const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The time after which the election timeout is no longer shortened.
const MAX_TIME: Duration = Duration::from_secs(5);

/// Skips most of the first election timeout. A single member does this at once, others as soon as they can reach a
/// quorum. If there is a leader, its next heartbeat prevents the election.
///
/// # Source
/// etcd `server/etcdserver/server.go` `adjustTicks`.
pub(crate) async fn fast_forward(raft: &Raft, transport: &Transport, gate: &Gate, initial: &Cluster) {
    let quorum = initial.voters().count() / 2 + 1;
    let is_reached = |peer: &&PeerStatus| peer.active_since.is_some() && gate.is_open_for(peer.id);
    let reached = async {
        loop {
            let active = transport.peer_status().iter().filter(is_reached).count();
            if active + 1 >= quorum {
                return;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    if tokio::time::timeout(MAX_TIME, reached).await.is_ok() && raft.status().leader == 0 {
        if quorum == 1 {
            info!("started as single-node; fast-forwarding election ticks");
        } else {
            info!("initialized peer connections; fast-forwarding election ticks");
        }
        raft.advance_ticks();
    }
}
