//! A leader whose disk has stalled hands over its leadership.
//!
//! Such a leader still sends heartbeats, so no follower starts an election. But it cannot apply entries, and it accepts
//! only a limited number of new ones. So the writes of the whole cluster would wait for its disk.

use tracing::warn;

use super::Core;

impl Core {
    /// Returns whether a round has been waiting for the disk for an election timeout.
    pub fn has_stalled_log(&self) -> bool {
        self.ticks_without_sync >= self.options.election_ticks
    }

    /// Counts one tick, and starts a transfer if the log of this leader has stalled.
    pub(super) fn tick_stalled_log(&mut self) {
        self.ticks_without_sync += usize::from(!self.rounds.is_empty());
        if self.has_stalled_log()
            && self.is_leader()
            && self.raw.raft.lead_transferee.is_none()
            && let Some(to) = self.voter_with_faster_disk()
        {
            warn!(to = %format_args!("{to:x}"), "the sync of the log has stalled; transferring leadership");
            self.raw.transfer_leader(to);
        }
    }

    /// Returns the successor, if it and a quorum of connected voters have more durable entries than this leader. The
    /// others must win the election alone, because this member cannot store its vote.
    fn voter_with_faster_disk(&self) -> Option<u64> {
        let raft = &self.raw.raft;
        let ahead = || self.connected_voters().filter(|voter| voter.matched > raft.raft_log.persisted);
        let has_quorum = raft.prs().has_quorum(&ahead().map(|voter| voter.id).collect());
        self.successor().filter(|best| has_quorum && ahead().any(|voter| voter.id == *best))
    }
}
