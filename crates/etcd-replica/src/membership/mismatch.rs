//! Decides whether this member must stop because its peers belong to another cluster.

use std::time::{Duration, Instant};

use etcd_consensus::Raft;
use etcd_membership::{Cluster, ClusterId, MemberId};
use etcd_transport::PeerClient;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{error, warn};

use crate::ExitReason;
use crate::membership::foreign_peers::GracePeriod;
use crate::peers::node::Mismatch;
use crate::stored::Identity;

/// The minimum time for the peers if their cluster contains a member with the peer URLs of this one. It is enough to
/// stop a member and start it again from a snapshot.
const REBUILD_TIME: Duration = Duration::from_secs(30);

/// The time for the peers otherwise, in election timeouts. It is enough to find a leader among other peers.
const ELECTIONS: u32 = 3;

/// The interval of the checks.
const INTERVAL: Duration = Duration::from_secs(1);

/// The interval of the log lines.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The timeout for requesting the members of the other cluster from a peer.
const TIMEOUT: Duration = Duration::from_secs(1);

type PeerClusters = [(MemberId, ClusterId)];

/// Completes when the member must stop.
///
/// A member that already had a leader never stops because of peers of another cluster. It only refuses their
/// messages. If a new member has no leader, and peers belong to another cluster, it gives them time to be started
/// again as members of its own cluster. It stops if most of them still belong to the other cluster after that.
pub(crate) async fn wait_for_mismatch(
    mut mismatch: watch::Receiver<Option<Mismatch>>,
    raft: Raft,
    identity: Identity,
    client: PeerClient,
    election_timeout: Duration,
) -> ExitReason {
    let (initial, mut has_worked) = (&identity.initial, identity.has_worked);
    let mut grace_period = GracePeriod::default();
    let mut is_taken = None;
    let mut logged: Option<Instant> = None;
    loop {
        has_worked |= raft.status().leader != 0;
        let now = Instant::now();
        let foreign_peers = match &*mismatch.borrow_and_update() {
            Some(Mismatch::Removed) => return ExitReason::Removed,
            Some(Mismatch::ForeignPeers(foreign_peers)) if !has_worked => Some(foreign_peers.at(now)),
            _ => None,
        };
        let Some(foreign_peers) = foreign_peers else {
            wait(&mut mismatch).await;
            continue;
        };
        if is_taken.is_none() {
            is_taken = is_place_taken(&identity, &client, &foreign_peers).await;
        }
        let elections = election_timeout * ELECTIONS;
        let limit = if is_taken == Some(false) { elections } else { elections.max(REBUILD_TIME) };
        let peers = initial.members().len().saturating_sub(1);
        match (grace_period.left(limit, foreign_peers.len(), peers, now), foreign_peers.first()) {
            (None, Some((_, theirs))) => return conflict(initial, *theirs),
            (Some(left), Some(_)) if logged.is_none_or(|at| now.duration_since(at) >= LOG_INTERVAL) => {
                logged = Some(now);
                log_foreign_peers(initial, &foreign_peers, left);
            }
            _ => {}
        }
        // A peer that repeats its message does not wake this task.
        let _elapsed = timeout(INTERVAL, wait(&mut mismatch)).await;
    }
}

/// Waits for a new message. Never returns if there cannot be one.
async fn wait(mismatch: &mut watch::Receiver<Option<Mismatch>>) {
    if mismatch.changed().await.is_err() {
        std::future::pending().await
    }
}

/// Requests the members of the other cluster. Returns whether one of them has a peer URL of this member. In this
/// case, the cluster is probably being rebuilt with the same URLs. Otherwise, this member does not belong there.
/// Returns `None` if no peer answers.
async fn is_place_taken(
    identity: &Identity,
    client: &PeerClient,
    foreign_peers: &PeerClusters,
) -> Option<bool> {
    let own = &identity.initial.member(identity.member_id)?.peer_urls;
    for (id, _) in foreign_peers {
        for url in identity.initial.member(*id).into_iter().flat_map(|member| &member.peer_urls) {
            if let Ok((_, members)) = client.fetch_members(url, TIMEOUT).await {
                return Some(
                    members.iter().flat_map(|member| &member.peer_urls).any(|url| own.contains(url)),
                );
            }
        }
    }
    None
}

fn log_foreign_peers(initial: &Cluster, foreign_peers: &PeerClusters, left: Duration) {
    let describe = |(id, theirs): &(MemberId, ClusterId)| {
        let name = initial.member(*id).map_or("", |member| member.name.as_str());
        format!("{name} ({theirs})")
    };
    let peers: Vec<String> = foreign_peers.iter().map(describe).collect();
    warn!(
        peers = peers.join(", "),
        ours = %initial.id(),
        left_s = left.as_secs(),
        "peers belong to another cluster; waiting for them to be started anew as members of this one"
    );
}

fn conflict(initial: &Cluster, theirs: ClusterId) -> ExitReason {
    let ours = initial.id();
    error!(%ours, %theirs, "conflicting cluster ID");
    ExitReason::Failed(format!("conflicting cluster ID to the target cluster ({ours} != {theirs}). Exiting."))
}
