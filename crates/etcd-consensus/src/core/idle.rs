//! Recognises a member that only waits for time to pass.

use std::collections::BTreeMap;

use raft::{Progress, StateRole};

use super::Core;
use super::announce::Announced;
use super::lost_log::Acknowledged;
use super::storage::Position;
use super::successor::Contacts;
use super::timeouts::Timeouts;

/// The state of a core that has no work.
///
/// From equal states of one member, equal inputs produce equal outputs, except for the
/// numbers of their rounds. A simulation can therefore skip time that repeats itself.
#[derive(Clone, Debug, PartialEq)]
pub struct IdleState {
    term: u64,
    vote: u64,
    role: StateRole,
    leader: u64,
    log_begin: Position,
    log_end: Position,
    commit: u64,
    persisted: u64,
    applied: u64,
    saved_commit: u64,
    /// Ticks since the last message of the leader, or since the last check of the quorum.
    elapsed: usize,
    timeout: usize,
    timeouts: Timeouts,
    announced: Announced,
    contacts: Contacts,
    acknowledged: Acknowledged,
    progress: BTreeMap<u64, Progress>,
    votes: BTreeMap<u64, bool>,
}

impl Core {
    /// Returns the state of this member if it has no work: all outputs were taken and reported as durable and applied,
    /// and no read, snapshot or transfer of leadership is in progress.
    ///
    /// Always returns `None` if there are several ticks between two heartbeats: raft does not show how many have
    /// passed.
    pub fn idle_state(&self) -> Option<IdleState> {
        let raft = &self.raw.raft;
        let is_idle = self.options.heartbeat_ticks == 1
            && !self.raw.has_ready()
            && self.rounds.is_empty()
            && self.unapplied.is_empty()
            && self.installing.is_none()
            && self.transfer.is_none()
            && self.held_change.is_none()
            && self.early_elections.is_none()
            && self.delivered.is_empty()
            && raft.lead_transferee.is_none()
            && self.read_requests.is_empty()
            && raft.read_only.read_index_queue.is_empty();
        is_idle.then(|| IdleState {
            term: raft.term,
            vote: raft.vote,
            role: raft.state,
            leader: raft.leader_id,
            log_begin: self.raw.store().base,
            log_end: self.raw.store().last(),
            commit: raft.raft_log.committed,
            persisted: raft.raft_log.persisted,
            applied: raft.raft_log.applied,
            saved_commit: self.saved_commit,
            // A learner without a leader keeps counting ticks, but ticks after the timeout have no effect.
            elapsed: raft.election_elapsed.min(self.timeout),
            timeout: self.timeout,
            timeouts: self.timeouts.clone(),
            announced: self.announced.clone(),
            contacts: self.contacts.clone(),
            acknowledged: self.acknowledged,
            progress: raft.prs().iter().map(|(id, progress)| (*id, progress.clone())).collect(),
            votes: raft.prs().votes().iter().map(|(id, vote)| (*id, *vote)).collect(),
        })
    }
}
