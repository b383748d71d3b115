//! Changes of the configuration and of the leader.

use etcd_proto::raftpb;
use raft::{INVALID_ID, StateRole};

use super::Core;
use crate::convert::conf::{self, Change};

/// The error of applying a committed configuration change. All members get the same result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConfChangeError {
    /// The type of the change is unknown.
    #[error("unknown type of configuration change")]
    UnknownType,
    /// The result would be invalid, for example without a voter.
    #[error("{0}")]
    Refused(String),
}

/// The error of transferring leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransferError {
    /// Only a leader can transfer leadership.
    #[error("not the leader")]
    NotLeader,
    /// Only a voter can become the leader.
    #[error("member {0:x} is not a voter")]
    NotVoter(u64),
}

impl Core {
    /// Applies a committed configuration change. Call it in log order, before any later entry is applied. If
    /// the state machine refuses a change, do not call this.
    ///
    /// If the change removes the leader from the voters, the leader steps down at once, because raft 0.7.0 does
    /// not. The other voters then start an election without waiting for a timeout.
    ///
    /// # Errors
    /// If the change is invalid. The configuration stays the same.
    pub fn apply_conf_change(
        &mut self,
        change: &raftpb::ConfChange,
    ) -> Result<raftpb::ConfState, ConfChangeError> {
        self.change(conf::change(change))
    }

    /// Applies a committed configuration change of version 2; see [`Core::apply_conf_change`].
    ///
    /// # Errors
    /// If the change is invalid. The configuration stays the same.
    pub fn apply_conf_change_v2(
        &mut self,
        change: &raftpb::ConfChangeV2,
    ) -> Result<raftpb::ConfState, ConfChangeError> {
        self.change(conf::change_v2(change))
    }

    /// Transfers leadership to `to`. Proposals are refused until the transfer ends, at the latest after an
    /// election timeout.
    ///
    /// # Errors
    /// If no transfer was started.
    pub fn transfer_leader(&mut self, to: u64) -> Result<(), TransferError> {
        if !self.is_leader() {
            return Err(TransferError::NotLeader);
        }
        if !self.is_voter(to) {
            return Err(TransferError::NotVoter(to));
        }
        self.raw.transfer_leader(to);
        Ok(())
    }

    fn change(&mut self, change: Option<Change>) -> Result<raftpb::ConfState, ConfChangeError> {
        let Change::Raft(change) = change.ok_or(ConfChangeError::UnknownType)? else {
            return Ok(self.conf_state());
        };
        let refused = |error: raft::Error| ConfChangeError::Refused(error.to_string());
        let state = self.applied_conf.change(&change).map_err(refused)?;
        if self.raw.store().has_new_members(&state) {
            self.hide_entries();
        }
        let superseded = self.installing.is_some() || self.raw.snap().is_some();
        if !superseded {
            let leader = self.raw.raft.leader_id;
            let was_voter = self.is_voter(leader);
            self.raw.apply_conf_change(&change).map_err(refused)?;
            self.step_down_unless_voter();
            if was_voter && !self.is_voter(leader) {
                // It did not transfer its leadership: the attempt failed, or it is a member of Go's etcd.
                self.report_ended(leader);
            }
        }
        self.raw.mut_store().conf_state = state.clone();
        Ok(conf::state_from_raft(state))
    }

    fn is_voter(&self, id: u64) -> bool {
        self.raw.raft.prs().conf().voters().contains(id)
    }

    fn step_down_unless_voter(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.state == StateRole::Leader && !raft.prs().conf().voters().contains(raft.id) {
            let term = raft.term;
            raft.become_follower(term, INVALID_ID);
            self.read_requests.clear();
        }
        self.set_timeout();
    }
}
