//! Elections after the process of the leader has ended.
//!
//! Without them, a cluster notices the end of its leader only after an election timeout. But the connections of a
//! process that has ended are closed at once, and its address refuses new ones. A member that learns this forgets its
//! leader, and starts an election within a few ticks.
//!
//! This is safe, because a member may start an election at any time. It does not disturb a leader that other members
//! can reach: a pre-vote does not change the term, and these members ignore it.

use raft::{INVALID_ID, StateRole};

use super::Core;

/// Maximum number of early elections. After that, only the election timeout counts.
const MAX_ATTEMPTS: usize = 5;

/// Ticks between the first elections of two members. Two candidates at the same time would split the votes.
const TICKS_PER_TURN: usize = 2;

/// The early elections of this member, until there is a leader.
#[derive(Debug)]
pub(super) struct EarlyElections {
    /// The number of other voters that start before this member.
    turn: usize,
    attempts: usize,
    /// Remaining ticks until the next one.
    ticks: usize,
    /// The term in which they were counted.
    term: u64,
}

impl Core {
    /// Reports that the process of member `id` has ended. If it was the leader, this member can vote for others at once,
    /// and soon starts an election.
    pub fn report_ended(&mut self, id: u64) {
        self.contacts.lose(id);
        let raft = &mut self.raw.raft;
        let was_leader = id != INVALID_ID && raft.leader_id == id && raft.state == StateRole::Follower;
        // Without pre-votes, an election could replace a leader that others can still reach.
        if !was_leader || !self.options.pre_vote {
            return;
        }
        raft.leader_id = INVALID_ID;
        let own = raft.id;
        let turn =
            raft.prs().conf().voters().ids().iter().filter(|voter| *voter != id && *voter < own).count();
        let ticks = 1 + turn * TICKS_PER_TURN;
        self.early_elections = Some(EarlyElections { turn, attempts: 0, ticks, term: raft.term });
    }

    /// Starts an early election if it is time.
    pub(super) fn tick_early_elections(&mut self) {
        let raft = &self.raw.raft;
        let (has_leader, term) = (raft.leader_id != INVALID_ID, raft.term);
        // `turn` gives each member a different pause, so that their elections do not collide repeatedly.
        let voters = raft.prs().conf().voters().ids().len();
        let pause = |turn: usize| (voters * TICKS_PER_TURN + turn).max(1); // a new member may not know any voter
        self.early_elections.take_if(|early| has_leader || early.attempts == MAX_ATTEMPTS);
        let Some(early) = &mut self.early_elections else { return };
        if early.term != term {
            // Another election has begun. It needs some time.
            (early.term, early.ticks) = (term, pause(early.turn));
        }
        early.ticks -= 1;
        if early.ticks == 0 {
            early.attempts += 1;
            early.ticks = pause(early.turn);
            self.campaign();
        }
    }
}
