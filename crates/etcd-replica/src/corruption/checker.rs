//! Compares the data of members: each member once before it serves clients, and the leader periodically.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use etcd_api::{Error, Replica as _};
use etcd_membership::MemberId;
use etcd_transport::{HashKvError, HashKvReply, PeerClient};
use tracing::{debug, error, info, warn};

use crate::corruption;
use crate::corruption::{OwnHash, PeerHash, Verdict};
use crate::faults::Faults;
use crate::log::ReplicatedLog;
use crate::replica::ServerReplica;
use crate::timeline::TimelineState;

/// The parts of a member that the checks use.
#[derive(Clone)]
pub(crate) struct Checker {
    pub(crate) replica: ServerReplica,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) client: PeerClient,
    /// The timeout for the response of a member.
    pub(crate) timeout: Duration,
    pub(crate) timeline: Arc<TimelineState>,
    pub(crate) faults: Faults,
    pub(crate) may_repair: bool,
    pub(crate) is_confirmed: Arc<AtomicBool>,
}

impl Checker {
    /// Compares this member with its peers before it serves clients.
    ///
    /// # Errors
    /// If a peer has different data. The text is one line for the operator. Peers that do not respond, or whose hash
    /// cannot be compared, are skipped.
    pub(crate) async fn check_before_serving(&self) -> Result<(), String> {
        info!(member_id = %self.log.member_id, "starting initial corruption check");
        let own = self
            .own()
            .await
            .map_err(|error| format!("{} failed to fetch hash ({error})", self.log.member_id))?;
        let peers = self.peer_hashes(own.hash.hash_revision).await;
        let differing = corruption::differing(own.hash, &peers);
        if differing.is_empty() {
            info!(member_id = %self.log.member_id, "initial corruption checking passed; no corruption");
            return Ok(());
        }
        for peer_id in differing {
            warn!(%peer_id, revision = own.hash.hash_revision, hash = own.hash.hash, "found different hash values from remote peer");
        }
        self.repair_if_outvoted(own.hash, &peers);
        Err(format!("{} found data inconsistency with peers", self.log.member_id))
    }

    /// Compares the members every `interval` while this member is the leader. Runs until dropped.
    pub(crate) async fn check_periodically(self, interval: Duration) -> Infallible {
        loop {
            tokio::time::sleep(interval).await;
            if !self.log.is_leader() {
                continue;
            }
            if let Err(error) = self.check_now().await {
                warn!(%error, "failed to check hash KV");
            }
        }
    }

    /// Compares the hashes of compactions every `interval` while this member is the leader. Runs until dropped.
    pub(crate) async fn check_compactions(self, interval: Duration) -> Infallible {
        let mut checked = 0;
        loop {
            tokio::time::sleep(interval).await;
            if self.log.is_leader() {
                info!(member_id = %self.log.member_id, "starting compact hash check");
                checked = self.check_compactions_after(checked).await;
                info!(revision = checked, "finished compaction hash check");
            }
        }
    }

    async fn check_now(&self) -> Result<(), Error> {
        let before = self.own().await?;
        let peers = self.peer_hashes(before.hash.hash_revision).await;
        self.replica.linearize().await?;
        let after = self.own().await?;
        let checked = peers.iter().filter(|(_, response)| response.is_some()).count();
        let local = self.log.member_id;
        let is_outvoted = self.compare(before.hash, &peers, |comparison| comparison.is_outvoted());
        match is_outvoted.then_some(local).or_else(|| corruption::periodic(local, before, after, &peers)) {
            None => info!(checked, "finished peer corruption check"),
            Some(peer_id) => {
                error!(%peer_id, revision = before.hash.hash_revision, "found hash mismatch");
                self.replica.raise_corrupt(peer_id).await?;
            }
        }
        Ok(())
    }

    /// Checks the latest compaction after revision `checked` for which all peers have a hash. Returns the last
    /// checked revision.
    async fn check_compactions_after(&self, checked: i64) -> i64 {
        let hashes = self.replica.compaction_hashes();
        for own in hashes.into_iter().rev().filter(|hash| hash.hash_revision > checked) {
            let peers = self.peer_hashes(own.hash_revision).await;
            let corrupt = match corruption::compacted(self.log.member_id, own, &peers) {
                Verdict::Open => continue,
                Verdict::Same => Vec::new(),
                // It is not known which member is corrupt, so the alarm is for the whole cluster.
                Verdict::Corrupt(members) if members.is_empty() => vec![MemberId::new(0)],
                Verdict::Corrupt(members) => members,
            };
            for peer_id in corrupt {
                error!(%peer_id, revision = own.hash_revision, "Detected compaction hash mismatch");
                if let Err(error) = self.replica.raise_corrupt(peer_id).await {
                    warn!(%error, "cannot raise the CORRUPT alarm yet");
                    return checked;
                }
            }
            return own.hash_revision;
        }
        checked
    }

    pub(super) async fn own(&self) -> Result<OwnHash, Error> {
        self.own_at(0).await
    }

    pub(super) async fn own_at(&self, revision: i64) -> Result<OwnHash, Error> {
        let found = self.replica.hash_kv(revision).await?;
        let hash = etcd_mvcc::HashKv {
            hash: found.hash,
            compact_revision: found.compact_revision,
            hash_revision: found.hash_revision,
        };
        Ok(OwnHash { hash, revision: found.revision.max(found.hash_revision) })
    }

    /// Requests the hashes of all other members at the same time. A member of another timeline counts as silent: its data
    /// is different, but not corrupt.
    pub(super) async fn peer_hashes(&self, revision: i64) -> Vec<PeerHash> {
        let mut requests = tokio::task::JoinSet::new();
        for member in self.log.cluster.members() {
            if member.id != self.log.member_id {
                let (client, timeout) = (self.client.clone(), self.timeout);
                requests.spawn(async move { (member.id, fetch(&client, &member, revision, timeout).await) });
            }
        }
        let (responses, timeline) = (requests.join_all().await, self.timeline.get());
        let has_same_history = |response: &HashKvReply| !response.timeline.conflicts_with(timeline);
        responses.into_iter().map(|(id, response)| (id, response.filter(has_same_history))).collect()
    }
}

async fn fetch(
    client: &PeerClient,
    member: &etcd_membership::Member,
    revision: i64,
    timeout: Duration,
) -> Option<HashKvReply> {
    for url in &member.peer_urls {
        match client.fetch_hash_kv(url, revision, timeout).await {
            Ok(response) => return Some(response),
            Err(error @ (HashKvError::Compacted | HashKvError::FutureRevision)) => {
                debug!(peer_id = %member.id, revision, %error, "cannot compare hashes");
                return None;
            }
            Err(error) => warn!(peer_id = %member.id, url, revision, %error, "failed hash kv request"),
        }
    }
    None
}
