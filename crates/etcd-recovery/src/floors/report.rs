//! The floors that one member sends to another, and their result.

use std::collections::BTreeMap;
use std::fmt;

use etcd_membership::{ClusterId, MemberId, Timeline};
use serde::{Deserialize, Serialize};

use super::Floor;

/// The floors of one member, for one peer. Both the request and its response are a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The cluster of the sender.
    pub cluster: ClusterId,
    /// The timeline of the sender.
    #[serde(with = "crate::timeline_text")]
    pub timeline: Timeline,
    /// The sender.
    pub from: MemberId,
    /// The receiver.
    pub to: MemberId,
    /// The floor of the receiver according to its own Raft messages to the sender.
    pub witnessed: Floor,
    /// The floors of all members, from any source.
    pub floors: BTreeMap<MemberId, Floor>,
}

/// The result of a [`Report`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// This member may exchange Raft messages with the peer.
    Pass,
    /// The report is for another member, cluster or timeline. It was ignored.
    Foreign,
    /// This member is below a floor, but the floor may belong to another history with the same ids. For example, this
    /// member is restored already, and the peer is not. Or the peer is not known as a member. This member must not
    /// exchange Raft messages with the peer, and asks again.
    Unproven,
    /// This member must never use its id again.
    Behind(Behind),
}

/// The proof that a member has lost a part of its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Behind {
    /// The member that had the floor. It is the member itself if its own file had it.
    pub witness: MemberId,
    /// The floor.
    pub floor: Floor,
    /// The position of the log.
    pub log: Floor,
}

impl Behind {
    /// Returns whether the log shows no vote and no leader, as after a start with an empty directory.
    pub const fn is_empty(&self) -> bool {
        !self.log.reaches(Floor::HAS_RUN)
    }
}

impl fmt::Display for Behind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { witness, floor, log } = self;
        write!(f, "the log is behind: ")?;
        if self.is_empty() {
            write!(f, "it is empty, but member {witness} remembers that this id has run before")
        } else if log.index < floor.index {
            write!(f, "it ends at index {}, but member {witness} remembers index {}", log.index, floor.index)
        } else if log.term >= floor.term {
            let (ours, theirs) = (log.log_term, floor.log_term);
            write!(f, "its last entry has term {ours}, but member {witness} remembers one of term {theirs}")
        } else {
            write!(f, "it has term {}, but member {witness} remembers term {}", log.term, floor.term)
        }
    }
}
