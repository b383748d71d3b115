//! Linearizable reads: finds the index at which a read may be served.

use etcd_proto::raftpb::{self, MessageType};
use raft::{INVALID_ID, StateRole};

use super::Core;
use super::output::{Output, ReadState};
use super::read_requests::ReadRequest;
use crate::convert::message::to_raft;

/// The purpose of a context, and its first byte. The id of a member, its term and a number follow.
#[derive(Clone, Copy)]
enum Purpose {
    /// A read index request of a follower.
    Request = 1,
    /// A heartbeat round of a leader.
    Round = 2,
}

/// The error of requesting a read index. Repeat the request with a new context when the leader changes, or
/// after some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadIndexError {
    /// This member does not know a leader.
    #[error("no leader")]
    NoLeader,
    /// This member is the leader, but has not committed an entry in its term yet.
    #[error("the leader has not committed in its term")]
    NotCommitted,
    /// This member is the leader, and its network is so slow that too many requests are waiting.
    #[error("too many read requests are waiting")]
    TooMany,
}

impl Core {
    /// Requests the index at which a read that begins now may be served. The response is a [`ReadState`] in a
    /// later output. It may never arrive, because the request or the response can get lost.
    ///
    /// A leader answers after a heartbeat round that began after the request. All requests from before the
    /// round share it, and there is one round at a time. If a round takes longer than the time between two
    /// heartbeats, it counts as lost, and another one begins. No round is needed if the leader and the follower
    /// that asks are a quorum.
    ///
    /// This member must never use the same `context` twice, not even after a restart: a late response to the
    /// first request would count for the second.
    ///
    /// # Errors
    /// If no request was sent.
    pub fn read_index(&mut self, context: u64) -> Result<(), ReadIndexError> {
        self.can_read_index()?;
        if self.is_leader() {
            self.add_read_request(ReadRequest::Local(context));
        } else {
            self.raw.read_index(self.context_bytes(Purpose::Request, context));
        }
        Ok(())
    }

    /// Checks whether [`Core::read_index`] would send a request.
    ///
    /// # Errors
    /// The error that it would return.
    pub fn can_read_index(&self) -> Result<(), ReadIndexError> {
        if self.raw.raft.leader_id == INVALID_ID {
            Err(ReadIndexError::NoLeader)
        } else if self.lacks_commit_in_term() {
            Err(ReadIndexError::NotCommitted)
        } else if self.is_leader() && self.read_requests.is_full() {
            Err(ReadIndexError::TooMany)
        } else {
            Ok(())
        }
    }

    /// While `hold` is true, a leader begins no heartbeat rounds, so that requests gather. The next round
    /// answers all of them. Do not hold rounds for more than a few milliseconds: all readers of the cluster
    /// wait.
    pub fn hold_heartbeat_rounds(&mut self, hold: bool) {
        self.holds_heartbeat_rounds = hold;
    }

    /// Returns whether this member is the leader, but has not committed an entry in its term.
    pub(super) fn lacks_commit_in_term(&self) -> bool {
        self.raw.raft.state == StateRole::Leader && !self.raw.raft.commit_to_current_term()
    }

    /// Handles a read index request from another member, or one of our own that another member forwarded to
    /// us.
    pub(super) fn handle_read_index(&mut self, message: raftpb::Message) {
        let id = message.from;
        let Some(entry) = message.entries.into_iter().next() else { return };
        if id != self.id() && self.is_confirmed_by(id, &entry.data) {
            let response = respond(self.id(), id, self.term(), self.commit(), entry);
            self.raw.raft.msgs.extend(to_raft(response));
        } else if id != self.id() {
            self.add_read_request(ReadRequest::Remote { id, entry });
        } else if let Some(context) = self.own_context(&entry.data) {
            self.add_read_request(ReadRequest::Local(context));
        }
    }

    /// Returns whether a request needs no heartbeat round.
    ///
    /// A round shows that a quorum was still in this leader's term after the read began. The request shows the same for its
    /// sender, because its context contains the sender's term. With up to three voters, the sender and the leader are a quorum.
    fn is_confirmed_by(&self, sender: u64, context: &[u8]) -> bool {
        parse_context(Purpose::Request, context)
            .is_some_and(|[id, term, _]| id == sender && self.leads_in(term))
            && !self.lacks_commit_in_term()
            && self.raw.raft.prs().has_quorum(&[self.id(), sender].into_iter().collect())
    }

    fn add_read_request(&mut self, request: ReadRequest) {
        self.read_requests.enter(self.term());
        self.read_requests.add(request);
    }

    /// Begins a heartbeat round if requests are waiting for one. A leader that has not committed an entry in
    /// its term does not know the commit index; it keeps the requests until then.
    ///
    /// # Source
    /// etcd raft `raft.go` `releasePendingReadIndexMessages` (for keeping the requests).
    pub(super) fn begin_heartbeat_round(&mut self) {
        if !self.is_leader() {
            self.read_requests.clear();
            return;
        }
        self.read_requests.enter(self.term());
        if self.lacks_commit_in_term() || self.holds_heartbeat_rounds {
            return;
        }
        if let Some(number) = self.read_requests.begin(self.options.heartbeat_ticks) {
            self.raw.read_index(self.context_bytes(Purpose::Round, number));
        }
    }

    /// Converts raft's read states to answers: for heartbeat rounds that this member began as the leader, and
    /// for requests that it sent to another leader.
    pub(super) fn handle_read_states(&mut self, states: Vec<raft::ReadState>, output: &mut Output) {
        for state in states {
            if let Some(context) = self.own_context(&state.request_ctx) {
                output.read_states.push(ReadState { context, index: state.index });
            } else if let Some(number) = self.round_number(&state.request_ctx) {
                self.respond_to_requests(number, state.index, output);
            }
        }
    }

    fn respond_to_requests(&mut self, number: u64, index: u64, output: &mut Output) {
        let (from, term) = (self.id(), self.term());
        for request in self.read_requests.confirm(number) {
            match request {
                ReadRequest::Local(context) => output.read_states.push(ReadState { context, index }),
                ReadRequest::Remote { id, entry } => {
                    output.messages.push(respond(from, id, term, index, entry))
                }
            }
        }
    }

    /// Returns the bytes of a context. They contain the member's id, because contexts are compared across the
    /// cluster.
    fn context_bytes(&self, purpose: Purpose, number: u64) -> Vec<u8> {
        let fields = [self.id(), self.term(), number].map(u64::to_be_bytes);
        [&[purpose as u8], fields.as_flattened()].concat()
    }

    fn own_context(&self, bytes: &[u8]) -> Option<u64> {
        let [id, _term, number] = parse_context(Purpose::Request, bytes)?;
        (id == self.id()).then_some(number)
    }

    /// Returns the number of a round that this member began as the leader in the current term.
    fn round_number(&self, bytes: &[u8]) -> Option<u64> {
        let [id, term, number] = parse_context(Purpose::Round, bytes)?;
        (id == self.id() && self.leads_in(term)).then_some(number)
    }
}

/// Returns the response to the request of another member.
fn respond(from: u64, to: u64, term: u64, index: u64, request: raftpb::Entry) -> raftpb::Message {
    let r#type = MessageType::MsgReadIndexResp.into();
    raftpb::Message { r#type, from, to, term, index, entries: vec![request], ..raftpb::Message::default() }
}

/// Returns the id, the term and the number. Returns `None` for other contexts, such as those of Go's etcd.
fn parse_context(purpose: Purpose, bytes: &[u8]) -> Option<[u64; 3]> {
    match bytes.strip_prefix(&[purpose as u8])?.as_chunks() {
        (&[id, term, number], []) => Some([id, term, number].map(u64::from_be_bytes)),
        _ => None,
    }
}

#[cfg(test)]
impl Core {
    pub(super) fn context_for_test(&self, context: u64) -> Vec<u8> {
        self.context_bytes(Purpose::Request, context)
    }
}
