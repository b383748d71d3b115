//! The choice of the voter to which a leader transfers its leadership.
//!
//! A transfer to a member that is down blocks all writes for an election timeout. Raft's own view does not help: the
//! log of a dead member can be complete, and its flag `recent_active` can be an election timeout old.

use std::collections::BTreeMap;

use super::Core;

/// A member is responsive if its last message is at most this many heartbeat intervals old.
const RESPONSIVE_HEARTBEATS: usize = 2;

/// The connected members, each with the number of ticks since its last message. A member is connected until it is
/// silent for an election timeout, or the transport reports that it cannot be reached.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Contacts(BTreeMap<u64, usize>);

impl Contacts {
    pub(super) fn lose(&mut self, id: u64) {
        self.0.remove(&id);
    }

    pub(super) fn tick(&mut self, election_ticks: usize) {
        self.0.retain(|_, silent| {
            *silent += 1;
            *silent <= election_ticks
        });
    }
}

impl Core {
    /// Returns the best voter for [`Core::transfer_leader`], or `None` if this member is not the leader or no other
    /// voter is connected.
    ///
    /// The target of a running transfer comes first, because two candidates would split the votes. Responsive voters
    /// come next. Among equal ones, the longest log decides.
    pub fn successor(&self) -> Option<u64> {
        let target = self.raw.raft.lead_transferee;
        let limit = RESPONSIVE_HEARTBEATS * self.options.heartbeat_ticks;
        let rank = |voter: &ConnectedVoter| (target == Some(voter.id), voter.silent <= limit, voter.matched);
        self.connected_voters().max_by_key(rank).map(|voter| voter.id)
    }

    /// Returns the other voters that are connected to this leader.
    pub(super) fn connected_voters(&self) -> impl Iterator<Item = ConnectedVoter> + '_ {
        let voters = self.raw.raft.prs().conf().voters();
        self.contacts.0.iter().filter(|(id, _)| voters.contains(**id)).filter_map(|(id, silent)| {
            let (matched, _) = self.progress_of(*id)?;
            Some(ConnectedVoter { id: *id, matched, silent: *silent })
        })
    }

    /// Records that a message of member `id` has arrived.
    pub(super) fn record_contact(&mut self, id: u64) {
        // Other processes can send any id, and the map must stay small.
        if id != self.id() && self.raw.raft.prs().get(id).is_some() {
            self.contacts.0.insert(id, 0);
        }
    }
}

/// A voter that is connected to the leader.
pub(super) struct ConnectedVoter {
    pub(super) id: u64,
    /// The highest index that it has acknowledged.
    pub(super) matched: u64,
    /// Ticks since its last message.
    silent: usize,
}
