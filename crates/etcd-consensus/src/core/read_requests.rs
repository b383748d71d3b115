//! Read index requests to a leader, and the heartbeat rounds that answer them.

use std::collections::VecDeque;

use etcd_proto::raftpb;

/// Maximum number of waiting requests. Further ones are dropped; the members repeat them.
pub(super) const MAX_READ_REQUESTS: usize = 1024;
/// Maximum number of heartbeat rounds in progress: the current one, and lost ones. Raft repeats the last one
/// with each heartbeat.
pub(super) const MAX_HEARTBEAT_ROUNDS: usize = 8;

/// A request for the index at which a read may be served.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum ReadRequest {
    /// A request of this member, with its context.
    Local(u64),
    /// A request of another member. The response must contain its entry.
    Remote {
        /// Id of the member.
        id: u64,
        /// The entry. Its data is the member's context.
        entry: raftpb::Entry,
    },
}

/// The requests to one leader in one term, and the heartbeat rounds that it began for them.
///
/// A round uses the commit index at its beginning. It answers the requests that existed then, and no later
/// ones. There is one round at a time, unless one is lost.
#[derive(Debug, Default)]
pub(super) struct ReadRequests {
    term: u64,
    /// In order of arrival.
    waiting: VecDeque<ReadRequest>,
    /// Number of the first waiting request: the count of all answered and dropped ones.
    first: u64,
    rounds: VecDeque<HeartbeatRound>,
    next_round: u64,
}

#[derive(Debug)]
struct HeartbeatRound {
    number: u64,
    /// Number of the first request that arrived too late for this round.
    end: u64,
    age: usize,
}

impl ReadRequests {
    /// Drops all requests of an earlier term. The members notice the new term, and repeat their requests.
    pub(super) fn enter(&mut self, term: u64) {
        if self.term != term {
            self.term = term;
            self.clear();
        }
    }

    /// Drops all requests. Round numbers keep counting, because they must not repeat.
    pub(super) fn clear(&mut self) {
        self.first += self.waiting.len() as u64;
        self.waiting.clear();
        self.rounds.clear();
    }

    /// Returns whether no request waits, and no round is in progress.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.rounds.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() >= MAX_READ_REQUESTS
    }

    /// Adds a request, or drops it if too many are waiting.
    pub(super) fn add(&mut self, request: ReadRequest) {
        if !self.is_full() {
            self.waiting.push_back(request);
        }
    }

    /// Counts one tick.
    pub(super) fn tick(&mut self) {
        self.rounds.iter_mut().for_each(|round| round.age += 1);
    }

    /// Begins a round for all waiting requests if necessary: no round is in progress, or the newest one is
    /// older than `patience` ticks. Returns the number of the new round.
    pub(super) fn begin(&mut self, patience: usize) -> Option<u64> {
        let newest_is_lost = self.rounds.back().is_none_or(|round| round.age > patience);
        if self.waiting.is_empty() || !newest_is_lost || self.rounds.len() >= MAX_HEARTBEAT_ROUNDS {
            return None;
        }
        let number = self.next_round;
        self.next_round += 1;
        let end = self.first + self.waiting.len() as u64;
        self.rounds.push_back(HeartbeatRound { number, end, age: 0 });
        Some(number)
    }

    /// Ends a confirmed round, and returns the requests that it answers. All earlier rounds end too, because
    /// this one also answers their requests.
    pub(super) fn confirm(&mut self, number: u64) -> impl Iterator<Item = ReadRequest> + '_ {
        let at = self.rounds.iter().position(|round| round.number == number);
        let end =
            at.and_then(|at| self.rounds.drain(..=at).next_back()).map_or(self.first, |round| round.end);
        let count = usize::try_from(end.saturating_sub(self.first)).unwrap_or(0);
        self.first += count as u64;
        self.waiting.drain(..count)
    }
}

#[cfg(test)]
mod tests;
