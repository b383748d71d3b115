//! Membership changes that clients and other members request.

pub(crate) mod foreign_peers;
pub(crate) mod metrics;
pub(crate) mod mismatch;
pub(crate) mod publish;
pub(crate) mod waiting;

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use etcd_api::{Caller, Error, MembersError};
use etcd_consensus::Progress;
use etcd_membership::{Change, Cluster, Member, MemberId};
use etcd_transport::{PeerClient, PromoteError};
use tokio::sync::watch;
use tracing::{debug, warn};

use crate::log::{LEADER_RETRY, Leader, ReplicatedLog};
use crate::membership::metrics::Promotions;
use crate::peers::node::Mismatch;

/// A connection counts as steady after this time.
///
/// # Source
/// etcd `server/etcdserver/server.go` HealthInterval.
const STEADY: Duration = Duration::from_secs(5);

/// Checks membership changes, and proposes them.
pub(crate) struct MembershipManager {
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) peer_client: PeerClient,
    /// The latest reason why the cluster may refuse this member, such as its removal.
    pub(crate) mismatch: watch::Receiver<Option<Mismatch>>,
    /// Whether a quorum of started and connected members must remain after a change: `--strict-reconfig-check`.
    pub(crate) is_strict: bool,
    pub(crate) promotions: Promotions,
}

impl MembershipManager {
    /// Changes the membership through the log. Returns all members after the change.
    pub(crate) async fn change(&self, caller: &Caller, change: Change) -> Result<Vec<Member>, MembersError> {
        match &change {
            Change::Add(member) => self.check_add(member)?,
            Change::Remove(id) if *id == self.log.member_id => return Box::pin(self.remove_self()).await,
            Change::Remove(id) => self.check_remove(*id)?,
            Change::Update { .. } => {}
            // Only the leader knows how many entries a learner has.
            Change::Promote(id) => return Box::pin(self.promote_at_leader(caller, *id)).await,
        }
        self.log.propose_change(&change).await
    }

    /// Promotes a learner. This member must be the leader.
    ///
    /// # Errors
    /// [`Error::NotLeader`] if it is not.
    pub(crate) async fn promote(&self, id: MemberId) -> Result<Vec<Member>, MembersError> {
        let outcome = self.decide_promotion(id).await;
        self.promotions.count(&outcome);
        outcome
    }

    async fn decide_promotion(&self, id: MemberId) -> Result<Vec<Member>, MembersError> {
        self.log.barrier(false).await?;
        let Some(progress) = self.log.raft.progress().await else { return Err(Error::NotLeader.into()) };
        if !is_in_sync(&progress, self.log.member_id, id) {
            warn!(member_id = %id, "rejecting promote learner: learner is not ready");
            return Err(MembersError::LearnerNotReady);
        }
        if self.is_strict && !self.log.cluster.get().is_ready_to_promote() {
            return Err(MembersError::NotEnoughStarted);
        }
        self.log.propose_change(&Change::Promote(id)).await
    }

    /// Removes this member. The others close their connections to it when they apply the change, so it may never get
    /// the commit. Then it learns of its removal from their refusals.
    async fn remove_self(&self) -> Result<Vec<Member>, MembersError> {
        let id = self.log.member_id;
        self.check_remove(id)?;
        let mut mismatch = self.mismatch.clone();
        let refused = mismatch.wait_for(|now| matches!(now, Some(Mismatch::Removed)));
        let change = Change::Remove(id);
        tokio::select! {
            outcome = self.log.propose_change(&change) => outcome,
            true = async { refused.await.is_ok() } => {
                Ok(self.log.cluster.members().into_iter().filter(|member| member.id != id).collect())
            }
        }
    }

    /// Promotes a learner, or sends the request to the leader.
    async fn promote_at_leader(&self, caller: &Caller, id: MemberId) -> Result<Vec<Member>, MembersError> {
        let attempts = async {
            loop {
                match self.log.leader() {
                    Leader::Here => match self.promote(id).await {
                        Err(MembersError::Server(Error::NotLeader)) => {}
                        outcome => return outcome,
                    },
                    Leader::At(urls) => {
                        if let Some(outcome) = self.ask_to_promote(caller, &urls, id).await {
                            return outcome;
                        }
                    }
                    Leader::None => {}
                }
                tokio::time::sleep(LEADER_RETRY).await;
            }
        };
        match tokio::time::timeout(self.log.request_timeout, attempts).await {
            Ok(outcome) => outcome,
            Err(_elapsed) => Err(self.log.timed_out(self.log.request_timeout).into()),
        }
    }

    /// Returns `None` if the leader has not decided. Then the request can be repeated.
    async fn ask_to_promote(
        &self,
        caller: &Caller,
        urls: &[String],
        id: MemberId,
    ) -> Option<Result<Vec<Member>, MembersError>> {
        let token = caller.token();
        for url in urls {
            match self.peer_client.promote(url, id, token, self.log.request_timeout).await {
                Ok(members) => return Some(Ok(members)),
                Err(PromoteError::Refused(refused)) => return Some(Err(refused.into())),
                Err(PromoteError::LearnerNotReady) => return Some(Err(MembersError::LearnerNotReady)),
                Err(PromoteError::Denied) => return Some(Err(Error::PermissionDenied.into())),
                Err(error) => debug!(url, %error, "the leader did not answer a request to promote a learner"),
            }
        }
        None
    }

    /// # Source
    /// etcd `server/etcdserver/server.go` mayAddMember.
    fn check_add(&self, member: &Member) -> Result<(), MembersError> {
        if !self.is_strict {
            return Ok(());
        }
        let cluster = self.log.cluster.get();
        if !member.is_learner && !cluster.is_ready_to_add_voter() {
            warn!("rejecting member add request; not enough healthy members");
            return Err(MembersError::NotEnoughStarted);
        }
        let voters = cluster.voters().count();
        // The new member counts as disconnected.
        if voters > 1 && self.steady_voters(&cluster) < quorum(voters + 1) {
            warn!(
                "rejecting member add request; local member has not been connected to majority peers, \
                 reconfigure breaks active quorum"
            );
            return Err(MembersError::Unhealthy);
        }
        Ok(())
    }

    /// # Source
    /// etcd `server/etcdserver/server.go` mayRemoveMember.
    fn check_remove(&self, id: MemberId) -> Result<(), MembersError> {
        let cluster = self.log.cluster.get();
        if !self.is_strict || cluster.member(id).is_some_and(|member| member.is_learner) {
            return Ok(());
        }
        if !cluster.is_ready_to_remove_voter(id) {
            warn!(member_id = %id, "rejecting member remove request; not enough healthy members");
            return Err(MembersError::NotEnoughStarted);
        }
        // A disconnected member is not part of the active quorum, so its removal cannot break it.
        if id != self.log.member_id && self.log.connected_since(id).is_none() {
            return Ok(());
        }
        let left = cluster.voters().count().saturating_sub(1);
        if self.steady_voters(&cluster).saturating_sub(1) < quorum(left) {
            warn!(
                member_id = %id,
                "rejecting member remove request; local member has not been connected to all peers, \
                 reconfigure breaks active quorum"
            );
            return Err(MembersError::Unhealthy);
        }
        Ok(())
    }

    /// Returns the number of voters with a steady connection, including this member.
    fn steady_voters(&self, cluster: &Cluster) -> usize {
        let own = self.log.member_id;
        let is_steady = |since: SystemTime| since.elapsed().is_ok_and(|connected| connected >= STEADY);
        cluster
            .voters()
            .filter(|member| member.id == own || self.log.connected_since(member.id).is_some_and(is_steady))
            .count()
    }
}

const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

/// Returns whether `learner` has at least 90 % of the entries of `leader`. Also returns `true` if there is no such
/// member: then the state machine refuses the change.
///
/// # Source
/// etcd `server/etcdserver/server.go` isLearnerReady.
fn is_in_sync(progress: &[Progress], leader: MemberId, learner: MemberId) -> bool {
    let matched = |id: MemberId| progress.iter().find(|member| member.id == id.get()).map(|m| m.matched);
    match (matched(learner), matched(leader)) {
        (Some(learner), Some(leader)) => u128::from(learner) * 10 >= u128::from(leader) * 9,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_learner_with_nine_tenths_of_the_log_is_in_sync() {
        let progress = |matched| {
            let member = |id, matched| Progress { id, matched, active: true };
            [member(1, 1000), member(2, matched)]
        };
        let (leader, learner) = (MemberId::new(1), MemberId::new(2));
        for (matched, expected) in [(0, false), (899, false), (900, true), (1000, true)] {
            assert_eq!(is_in_sync(&progress(matched), leader, learner), expected, "{matched}");
        }
        assert!(is_in_sync(&progress(0), leader, MemberId::new(3)), "the state machine decides");
    }
}
