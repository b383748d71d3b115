//! Conditions that must always be true.

use std::collections::{BTreeMap, VecDeque};

use etcd_proto::raftpb::{Message, MessageType};

/// A condition that a run has broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    /// An id has voted for two members in one term.
    SecondVote,
    /// A term has two leaders.
    SecondLeader,
    /// A leader lacks a committed entry, or two members have applied different ones.
    LostWrite,
    /// A read has returned an older state than a client had observed before.
    StaleRead,
    /// Two members have given different responses at one index of the same history.
    WrongAnswer,
    /// Two members have different data after the faults have ended.
    DifferentStates,
    /// A member has started a repair of a part that nobody has damaged.
    FalseAlarm,
    /// A member has accepted a message or a database from before or after a restore or a forced new cluster.
    MixedHistories,
    /// A cluster has served a client after another one has taken its place.
    SecondCluster,
    /// Two running processes have sent messages under one id.
    Twins,
    /// A repair has copied wrong data.
    SpreadDamage,
    /// The members have not reached one state after the faults have ended.
    NotHealed,
    /// This sentence of a schedule is false.
    Expected(&'static str),
}

pub(crate) type Outcome = Result<(), Violation>;

/// A response that must be the same on all members at one index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Question {
    /// The response to the entry.
    Write,
    /// A read after the entry.
    Read,
}

/// The observations of all members of one lineage. A restore or a forced new cluster begins another lineage.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// The highest index whose history was forgotten.
    forgotten: u64,
    /// For each later index, the digest of all entries up to it.
    histories: VecDeque<u64>,
    /// The digests of responses, by index.
    answers: BTreeMap<(u64, Question), u64>,
    /// The candidates, by term and voter.
    votes: BTreeMap<(u64, u64), u64>,
    leaders: BTreeMap<u64, u64>,
    terms: u64,
    /// The highest index that a client has observed, through an acknowledged write or a completed read.
    seen: u64,
    /// Whether the operator has given this lineage up.
    pub(crate) is_replaced: bool,
}

impl Ledger {
    /// Creates the ledger of a lineage whose first database has applied `index`.
    pub(crate) fn after(index: u64) -> Self {
        Self { forgotten: index, ..Self::default() }
    }

    /// Records that a member has applied the entry at `index`. `digest` is the digest of its history.
    pub(crate) fn applied(&mut self, index: u64, digest: u64) -> Outcome {
        // A digest covers all earlier entries, so a difference in the forgotten part appears later.
        let Some(place) = index.checked_sub(self.forgotten + 1) else { return Ok(()) };
        let place = usize::try_from(place).expect("an index in memory");
        assert!(place <= self.histories.len(), "a member skips entries before {index}");
        if place == self.histories.len() {
            self.histories.push_back(digest);
        }
        require(self.histories[place] == digest, Violation::LostWrite)
    }

    /// Records the digest of a response.
    pub(crate) fn answered(&mut self, index: u64, question: Question, digest: u64) -> Outcome {
        require(*self.answers.entry((index, question)).or_insert(digest) == digest, Violation::WrongAnswer)
    }

    /// Records a message that leaves a member.
    pub(crate) fn sent(&mut self, message: &Message) -> Outcome {
        let candidate = match message.r#type() {
            MessageType::MsgVote => message.from,
            MessageType::MsgVoteResp if !message.reject => message.to,
            _ => return Ok(()),
        };
        let known = *self.votes.entry((message.term, message.from)).or_insert(candidate);
        require(known == candidate, Violation::SecondVote)
    }

    /// Records that a member is the leader in `term`.
    pub(crate) fn leads(&mut self, member: u64, term: u64) -> Outcome {
        let known = *self.leaders.entry(term).or_insert_with(|| {
            self.terms += 1;
            member
        });
        require(known == member, Violation::SecondLeader)
    }

    /// Records that a client has observed the state at `index`.
    pub(crate) fn observed(&mut self, index: u64) -> Outcome {
        self.seen = self.seen.max(index);
        require(!self.is_replaced, Violation::SecondCluster)
    }

    /// Returns the index that a read must reach if it begins now.
    pub(crate) fn min_index(&self) -> u64 {
        self.seen
    }

    /// Records a read that returned the state at `index`. It had to return at least the state at `min_index`.
    pub(crate) fn read(&mut self, min_index: u64, index: u64) -> Outcome {
        require(index >= min_index, Violation::StaleRead)?;
        self.observed(index)
    }

    /// Returns the number of terms that had a leader.
    pub(crate) fn terms(&self) -> u64 {
        self.terms
    }

    /// Returns the highest applied index.
    pub(crate) fn highest(&self) -> u64 {
        self.forgotten + self.histories.len() as u64
    }

    /// Frees memory. All members have reached `term`, and durably applied the entries up to `index`.
    pub(crate) fn forget(&mut self, term: u64, index: u64) {
        self.leaders = self.leaders.split_off(&term);
        self.votes = self.votes.split_off(&(term, 0));
        let index = index.min(self.highest());
        self.answers = self.answers.split_off(&(index, Question::Write));
        let count = usize::try_from(index.saturating_sub(self.forgotten)).expect("an index in memory");
        self.histories.drain(..count);
        self.forgotten = self.forgotten.max(index);
    }
}

pub(crate) fn require(holds: bool, violation: Violation) -> Outcome {
    if holds { Ok(()) } else { Err(violation) }
}
