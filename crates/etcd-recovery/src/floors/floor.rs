//! The position that a member's log has reached, and the messages that prove it.

use etcd_proto::raftpb::{HardState, Message, MessageType};
use serde::{Deserialize, Serialize};

/// A position below which the log of a healthy member never falls. The parts are independent of each other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    /// The highest term in which the member has voted or acknowledged.
    pub term: u64,
    /// The highest index that it has acknowledged, and that is committed.
    pub index: u64,
    /// The highest term of such an entry. An old copy can reach the index with entries that were replaced later.
    pub log_term: u64,
}

/// The entries that this member has created in its latest term as the leader, according to its messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct OwnEntries {
    term: u64,
    /// The first of them that was sent.
    first: u64,
    /// The first entry that is known to be committed, of the latest term with one.
    committed: Floor,
}

impl Floor {
    /// The floor of a member that has ever run. The entries of term 1 only add the founders; the first leader has term 2.
    pub(super) const HAS_RUN: Self = Self::of_term(2);

    /// Returns the highest floor that a log reaches. `last_term` and `last_index` are the highest ones of its entries,
    /// its snapshot mark and its state machine.
    pub fn of_log(hard_state: &HardState, last_term: u64, last_index: u64) -> Self {
        Self { term: hard_state.term.max(last_term), index: last_index, log_term: last_term }
    }

    pub(super) const fn of_term(term: u64) -> Self {
        Self { term, index: 0, log_term: 0 }
    }

    /// Returns whether no part of `floor` is higher.
    pub const fn reaches(self, floor: Self) -> bool {
        self.term >= floor.term && self.index >= floor.index && self.log_term >= floor.log_term
    }

    /// Returns the higher value of each part.
    #[must_use]
    pub fn merged(self, other: Self) -> Self {
        Self {
            term: self.term.max(other.term),
            index: self.index.max(other.index),
            log_term: self.log_term.max(other.log_term),
        }
    }

    /// Returns what a message proves about its sender, which has synced the term before it sent it.
    ///
    /// The term of a pre-vote is not stored. A leader sends while it syncs. An acknowledged entry may still be replaced.
    pub(super) fn of_sender(message: &Message) -> Option<Self> {
        use MessageType::{MsgAppResp, MsgHeartbeatResp, MsgVote, MsgVoteResp};
        let is_promise = matches!(message.r#type(), MsgVote | MsgVoteResp | MsgAppResp | MsgHeartbeatResp);
        (is_promise && !message.reject).then_some(Self::of_term(message.term))
    }

    /// Returns the highest floor that others can derive for the sender from a message.
    pub(super) fn claimed_in(message: &Message) -> Self {
        match message.r#type() {
            MessageType::MsgPreVote | MessageType::MsgPreVoteResp => Self::default(),
            MessageType::MsgAppResp if !message.reject => {
                Self { term: message.term, index: message.index, log_term: message.term }
            }
            _ => Self::of_term(message.term),
        }
    }
}

impl OwnEntries {
    /// Records an outgoing message, and returns what it proves about its receiver. Raft limits the commit index of a
    /// heartbeat to the entries that the receiver has acknowledged. It does not limit that of an append.
    pub(super) fn send(&mut self, message: &Message) -> Option<Floor> {
        match message.r#type() {
            MessageType::MsgApp if message.term != self.term => {
                let entries = message.entries.iter().map(|entry| (entry.term, entry.index));
                let mut named = [(message.log_term, message.index)].into_iter().chain(entries);
                (self.term, self.first) = named.find(|(term, _)| *term == message.term)?;
                None
            }
            MessageType::MsgHeartbeat => {
                let is_own = message.term == self.term && message.commit >= self.first;
                let floor =
                    Floor { term: 0, index: message.commit, log_term: if is_own { self.term } else { 0 } };
                if floor.log_term > self.committed.log_term {
                    self.committed = floor;
                }
                Some(floor)
            }
            _ => None,
        }
    }

    /// Returns the floor of this member if its synced log has all committed entries up to `applied`.
    pub(super) const fn floor_at(&self, applied: u64) -> Floor {
        let log_term = if applied >= self.committed.index { self.committed.log_term } else { 0 };
        Floor { term: 0, index: applied, log_term }
    }
}
