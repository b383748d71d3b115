//! The remedies for damage.

use crate::Part;

/// The facts about a damaged member that decide its remedy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Circumstances {
    /// Whether it knows another member of its cluster.
    pub has_peers: bool,
    /// Whether the operator allows repairs.
    pub may_repair: bool,
    /// Whether it has a cluster size, so that it can get a new id by itself.
    pub has_autopilot: bool,
}

/// The response to damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// Get a database from a peer before Raft starts. Keep the id, the term, the vote and the log.
    Fetch,
    /// Sync a marker, so that the id never speaks again. Then join with a new id. Keep the files until that one votes.
    Replace,
    /// Sync the same marker, and stop. The operator replaces the member.
    Retire,
    /// Stop, although a peer could send a database. The operator has turned repairs off.
    Refuse,
    /// Stop, and change no file. They are the only copy of the data.
    GiveUp,
}

impl Circumstances {
    /// Returns the remedy for damage of `part`. If no peer can ever send a database, that counts as damage of the log.
    pub const fn remedy(self, part: Part) -> Remedy {
        match part {
            _ if !self.has_peers => Remedy::GiveUp,
            Part::Database if self.may_repair => Remedy::Fetch,
            Part::Database => Remedy::Refuse,
            Part::Log if self.may_repair && self.has_autopilot => Remedy::Replace,
            Part::Log => Remedy::Retire,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_member_with_a_whole_log_keeps_its_id() {
        use Remedy::{Fetch, GiveUp, Refuse, Replace, Retire};
        for (has_peers, may_repair, has_autopilot, want) in [
            (true, true, true, [Fetch, Replace]),
            (true, true, false, [Fetch, Retire]),
            (true, false, true, [Refuse, Retire]),
            (true, false, false, [Refuse, Retire]),
            (false, true, true, [GiveUp, GiveUp]),
            (false, false, false, [GiveUp, GiveUp]),
        ] {
            let member = Circumstances { has_peers, may_repair, has_autopilot };
            assert_eq!(Part::ALL.map(|part| member.remedy(part)), want, "{member:?}");
        }
    }
}
