//! Notices that this member has lost a part of its log.
//!
//! The commit index in a heartbeat is at most the index that the receiver has acknowledged to this leader, in this term.
//! Leaders of Go's etcd have the same rule. A member acknowledges only what is synced, together with its term, and never
//! removes a committed entry. So no delay or reordering lets a healthy member see a higher commit index. An append
//! alone proves nothing, because a leader also sends appends to find the end of a log.

use etcd_proto::raftpb::{self, MessageType};

use super::Core;
use super::validate::StepError;

/// The proof that this member has forgotten entries that it has acknowledged. It may have forgotten a vote too, so it must
/// never take part under this id again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the log is lost or outdated: leader {leader:x} knows that this member has acknowledged index {commit} in term {term}, \
     but the log, which ends at index {last}, does not"
)]
pub struct LostLog {
    /// The leader whose heartbeat has shown it.
    pub leader: u64,
    /// The term of the heartbeat.
    pub term: u64,
    /// The commit index of the heartbeat.
    pub commit: u64,
    /// The last index of this member's log. If it is not lower, the log has older entries than the acknowledged ones.
    pub last: u64,
}

/// The acknowledgements of this member since its start.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Acknowledged {
    /// The term at the start. Only in this term can an earlier process have acknowledged more.
    first_term: u64,
    /// The newest term with an acknowledgement, and the highest index in it.
    newest: (u64, u64),
    /// The highest commit index of a heartbeat in the first term that the log could not confirm.
    unconfirmed: u64,
}

impl Acknowledged {
    pub(super) fn new(first_term: u64) -> Self {
        Self { first_term, newest: (0, 0), unconfirmed: 0 }
    }

    /// Records the acknowledgements in outgoing messages.
    pub(super) fn note(&mut self, messages: &[raftpb::Message]) {
        let accepts =
            |message: &&raftpb::Message| message.r#type() == MessageType::MsgAppResp && !message.reject;
        for message in messages.iter().filter(accepts) {
            self.newest = self.newest.max((message.term, message.index));
        }
    }

    fn index_in(self, term: u64) -> u64 {
        if self.newest.0 == term { self.newest.1 } else { 0 }
    }
}

impl Core {
    /// Returns the proof that the log is lost, if there is one. The core has no more outputs then, so it never votes.
    pub fn lost_log(&self) -> Option<LostLog> {
        self.lost_log
    }

    /// Compares the commit index of a heartbeat with the acknowledgements, and returns the part of it that is safe.
    pub(super) fn commit_of_heartbeat(&mut self, heartbeat: &raftpb::Message) -> Result<u64, StepError> {
        let &raftpb::Message { from: leader, term, commit, .. } = heartbeat;
        let last = self.last_index();
        let acknowledged = self.acknowledged.index_in(term).min(last);
        if term < self.term() || commit <= acknowledged {
            return Ok(commit);
        }
        if term != self.acknowledged.first_term || commit > last {
            return Err(self.lose_log(LostLog { leader, term, commit, last }));
        }
        if self.matches(commit, term) {
            return Ok(commit);
        }
        // The entry is from an earlier term, so this leader may have replaced it in a lost write. The next append tells.
        self.acknowledged.unconfirmed = self.acknowledged.unconfirmed.max(commit);
        Ok(acknowledged)
    }

    /// Checks that an append agrees with the entries that a heartbeat of its leader has called acknowledged.
    pub(super) fn check_unconfirmed(&mut self, append: &raftpb::Message) -> Result<(), StepError> {
        let &raftpb::Message { from: leader, term, index, log_term, .. } = append;
        let commit = self.acknowledged.unconfirmed;
        let applies = term == self.acknowledged.first_term && index <= commit && index > self.commit();
        if applies && !self.matches(index, log_term) {
            return Err(self.lose_log(LostLog { leader, term, commit, last: self.last_index() }));
        }
        Ok(())
    }

    /// Accepts the proof if it comes from a member. A member that has lost everything knows none, and believes everyone.
    fn lose_log(&mut self, lost: LostLog) -> StepError {
        let members = self.raw.raft.prs();
        if members.get(lost.leader).is_none() && members.iter().next().is_some() {
            return StepError::UnknownPeer { from: lost.leader };
        }
        self.lost_log = Some(lost);
        StepError::LogLost(lost)
    }
}
