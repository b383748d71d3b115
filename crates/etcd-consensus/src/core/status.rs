//! The state of a core, for its driver.

use etcd_proto::raftpb;

use super::{Core, Leadership, Role};
use crate::convert::{conf, message};

/// A member's state at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CoreStatus {
    /// The member's id.
    pub id: u64,
    /// Leader, term and role.
    pub leadership: Leadership,
    /// The highest index that this member knows to be committed.
    pub commit: u64,
    /// The highest applied index that was reported to raft.
    pub applied: u64,
    /// The last index of the log, including entries that are not durable.
    pub last_index: u64,
    /// The first index that is still in memory.
    pub first_index: u64,
}

/// The reports that the core needs at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AwaitedReports {
    /// [`Core::persisted`]: a leader or candidate counts its own log for the quorum, and committed entries
    /// are returned only when they are durable.
    pub persisted: bool,
    /// [`Core::applied`].
    pub applied: bool,
}

impl Core {
    /// Returns this member's id.
    pub fn id(&self) -> u64 {
        self.options.id
    }

    /// Returns leader, role, term and indexes.
    pub fn status(&self) -> CoreStatus {
        CoreStatus {
            id: self.id(),
            leadership: self.current_leadership(),
            commit: self.commit(),
            applied: self.raw.raft.raft_log.applied,
            last_index: self.last_index(),
            first_index: self.raw.raft.raft_log.first_index(),
        }
    }

    /// Returns raft's current hard state.
    pub fn hard_state(&self) -> raftpb::HardState {
        message::hard_state_from_raft(&self.raw.raft.hard_state())
    }

    /// Returns the hard state to save with a snapshot mark, or when a driver stops. Its commit index is
    /// durable, and not lower than the saved one.
    pub fn durable_hard_state(&self) -> raftpb::HardState {
        let state = self.hard_state();
        let commit = state.commit.min(self.raw.raft.raft_log.persisted).max(self.saved_commit);
        raftpb::HardState { commit, ..state }
    }

    /// Returns the configuration as of the newest applied change.
    pub fn conf_state(&self) -> raftpb::ConfState {
        conf::state_from_raft(self.raw.store().conf_state.clone())
    }

    /// Returns the highest index that member `id` has acknowledged, and whether it answered since the last
    /// quorum check. Returns `None` if this member is not the leader, or `id` is not in the configuration.
    pub fn progress_of(&self, id: u64) -> Option<(u64, bool)> {
        let pr = self.is_leader().then(|| self.raw.raft.prs().get(id)).flatten()?;
        Some((pr.matched, pr.recent_active))
    }

    pub(super) fn current_leadership(&self) -> Leadership {
        let raft = &self.raw.raft;
        Leadership { leader: raft.leader_id, term: raft.term, role: Role::from(raft.state) }
    }

    /// Returns whether this member is the leader.
    pub fn is_leader(&self) -> bool {
        self.raw.raft.state == raft::StateRole::Leader
    }

    /// Returns the reports that would allow this member to continue some work. All other reports can wait for
    /// the next input.
    pub fn awaits(&self) -> AwaitedReports {
        let log = &self.raw.raft.raft_log;
        let passive = self.raw.raft.state == raft::StateRole::Follower && self.transfer.is_none();
        AwaitedReports {
            persisted: !passive || self.installing.is_some() || log.committed > log.persisted,
            applied: self.transfer.is_some()
                || self.held_change.is_some()
                || self.installing.is_some()
                || self.is_overloaded(),
        }
    }

    /// Returns whether this member is the leader of `term`.
    pub fn leads_in(&self, term: u64) -> bool {
        self.is_leader() && self.term() == term
    }

    pub(super) fn term(&self) -> u64 {
        self.raw.raft.term
    }

    pub(super) fn commit(&self) -> u64 {
        self.raw.raft.raft_log.committed
    }

    pub(super) fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// Returns whether the log has an entry with this index and term, or begins right after it.
    pub(super) fn matches(&self, index: u64, term: u64) -> bool {
        self.knows(index) && self.raw.raft.raft_log.match_term(index, term)
    }

    /// Returns whether the term at this index is known.
    pub(super) fn knows(&self, index: u64) -> bool {
        let log = &self.raw.raft.raft_log;
        index + 1 >= log.first_index() && index <= log.last_index()
    }
}
