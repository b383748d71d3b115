//! A proposed configuration change that waits until raft can accept it.
//!
//! Raft 0.7.0 silently replaces a change by an empty entry until it knows that the previous change is applied. A client
//! gets its response before that: from a follower that applies faster than the leader, or from the leader's state
//! machine, which reports its index later. A new leader does the same until it has applied its whole log. So the next
//! change of that client would be lost.
//!
//! A change that arrives while the previous one is not committed is still dropped, as in etcd. The checks that
//! protect the quorum have not seen the previous one.

use etcd_proto::prost::Message as _;
use etcd_proto::raftpb;
use tracing::{debug, info};

use super::Core;
use crate::convert::entry;

/// The maximum time that a change waits, in election timeouts. A failed transfer of leadership takes one of them.
const MAX_ELECTION_TIMEOUTS: usize = 3;

/// A change that is not proposed yet.
pub(super) struct HeldChange {
    entry: raftpb::Entry,
    /// Remaining ticks until it is dropped.
    ticks: usize,
    /// Whether the change removes this member.
    removes_self: bool,
    /// Whether this member has begun to transfer its leadership because of the change.
    has_transferred: bool,
}

impl Core {
    /// Proposes the change in `entry` as soon as that is possible. It replaces an older change that still waits.
    pub(super) fn hold_change(&mut self, entry: raftpb::Entry) {
        let removes_self = raftpb::ConfChange::decode(entry.data.clone()).is_ok_and(|change| {
            change.r#type() == raftpb::ConfChangeType::ConfChangeRemoveNode && change.node_id == self.id()
        });
        let ticks = MAX_ELECTION_TIMEOUTS * self.options.election_ticks;
        self.held_change = Some(HeldChange { entry, ticks, removes_self, has_transferred: false });
        self.propose_held_change();
    }

    /// Proposes the change that waits, if that is possible now.
    pub(super) fn propose_held_change(&mut self) {
        let Some(mut held) = self.held_change.take() else { return };
        if self.must_wait(&held) || self.transfer_before_removal(&mut held) {
            self.held_change = Some(held);
        } else if let Err(error) = self.propose_entries(vec![entry::to_raft(held.entry)]) {
            debug!(%error, "dropped a configuration change");
        }
    }

    pub(super) fn tick_held_change(&mut self) {
        if let Some(held) = &mut self.held_change {
            held.ticks -= 1;
        }
        self.held_change.take_if(|held| held.ticks == 0);
    }

    fn must_wait(&self, held: &HeldChange) -> bool {
        let raft = &self.raw.raft;
        if self.can_propose().is_err() {
            return true;
        }
        if !self.is_leader() {
            // The new leader may be Go's etcd, which drops changes until its old entries are committed.
            return held.has_transferred && !raft.commit_to_current_term();
        }
        let previous = raft.pending_conf_index;
        let is_concurrent = previous > self.commit() && self.matches(previous, raft.term);
        raft.has_pending_conf() && !is_concurrent
    }

    /// Starts a transfer if the change removes this leader, and returns whether it did. A removed leader would lose the
    /// proposals that are on their way to it. There is one attempt.
    fn transfer_before_removal(&mut self, held: &mut HeldChange) -> bool {
        let is_due = held.removes_self && !held.has_transferred && !self.raw.raft.has_pending_conf();
        let Some(to) = self.successor().filter(|_| is_due) else { return false };
        info!(to = %format_args!("{to:x}"), "this leader is being removed; transferring leadership");
        self.raw.transfer_leader(to);
        held.has_transferred = true;
        true
    }
}
