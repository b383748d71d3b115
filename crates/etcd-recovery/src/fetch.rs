//! The rules of a member that asks its peers for a database.

use std::cmp::Ordering;

use crate::{Refusal, Wait};

/// An entry of the log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

/// The log beside a damaged database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WholeLog {
    /// The index of its newest snapshot mark.
    pub mark: u64,
    /// The newest entry that it knows to be committed.
    pub committed: Position,
}

/// The reason why a request has brought no database.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Reply {
    /// The peer has refused it.
    #[error(transparent)]
    Refused(Refusal),
    /// The peer is in this cluster, and does not know the request.
    #[error("it is Go's etcd or an older release")]
    Unsupported,
    /// There was no response, or the transfer has failed, for this reason.
    #[error("{0}")]
    Failed(String),
}

/// The step after all peers were asked in vain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Ask again after a pause.
    Wait(Wait),
    /// No peer can ever send a database. Go on as if the log were damaged.
    Retire,
    /// The member is not in the cluster any more, so it needs no database.
    Removed,
}

impl WholeLog {
    /// Returns whether this log can continue from a database that has applied the entries up to `applied`.
    ///
    /// The terms of one history never decrease. That also keeps most other histories out if a timeline is unknown.
    pub fn fits(self, applied: Position) -> bool {
        let has_same_history = match applied.index.cmp(&self.committed.index) {
            Ordering::Less => applied.term <= self.committed.term,
            Ordering::Equal => applied.term == self.committed.term,
            Ordering::Greater => applied.term >= self.committed.term,
        };
        has_same_history && applied.index >= self.mark
    }
}

impl Step {
    /// Decides the next step from the name and the reply of each peer.
    pub fn after(replies: &[(String, Reply)]) -> Self {
        let count = |wanted: Reply| replies.iter().filter(|(_, reply)| *reply == wanted).count();
        if count(Reply::Refused(Refusal::Removed)) > 0 {
            return Self::Removed;
        }
        // A silent peer may return with a database, and that is cheaper than a new voter.
        if !replies.is_empty() && count(Reply::Unsupported) == replies.len() {
            return Self::Retire;
        }
        let reasons = replies.iter().map(|(name, reply)| format!("{name}: {reply}")).collect();
        let has_other_history = count(Reply::Refused(Refusal::OtherHistory)) > 0;
        Self::Wait(if has_other_history { Wait::OtherHistory(reasons) } else { Wait::NoDonor(reasons) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_must_reach_the_mark_and_agree_with_the_committed_entries() {
        let log = WholeLog { mark: 10, committed: Position { index: 20, term: 3 } };
        for (index, term, fits) in [
            (9, 2, false),
            (10, 2, true),
            (19, 4, false),
            (20, 3, true),
            (20, 2, false),
            (21, 2, false),
            (21, 3, true),
            (99, 7, true),
        ] {
            assert_eq!(log.fits(Position { index, term }), fits, "{index} {term}");
        }
    }

    #[test]
    fn the_id_is_only_given_up_if_no_peer_can_ever_send_a_database() {
        let after = |replies: [Reply; 2]| Step::after(&replies.map(|reply| ("a".to_owned(), reply)));
        let silent = || Reply::Failed("no response".to_owned());
        assert_eq!(after([Reply::Unsupported, Reply::Unsupported]), Step::Retire);
        assert_eq!(after([silent(), Reply::Refused(Refusal::Removed)]), Step::Removed);
        for other in [silent(), Reply::Refused(Refusal::Behind), Reply::Refused(Refusal::Busy)] {
            assert!(matches!(after([Reply::Unsupported, other]), Step::Wait(Wait::NoDonor(_))));
        }
        let foreign = after([Reply::Unsupported, Reply::Refused(Refusal::OtherHistory)]);
        assert!(matches!(foreign, Step::Wait(Wait::OtherHistory(_))));
        assert!(matches!(Step::after(&[]), Step::Wait(_)));
    }
}
