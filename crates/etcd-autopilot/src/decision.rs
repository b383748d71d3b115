//! The membership changes of the coordinator, with their reasons.

use std::fmt;

use etcd_membership::{Change, Member};

/// A membership change that the coordinator must propose.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// Adds a newcomer as a learner.
    Admit(Member),
    /// Gives a learner its vote.
    Promote(Member),
    /// Removes a member.
    Remove(Member, Cause),
}

/// The reason for a removal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The member is silent, and a newcomer has its name or one of its peer URLs.
    Replaced,
    /// The voter is silent, and the cluster has more voters than its size.
    Surplus,
    /// The voter has been silent for `--remove-dead-after`, and a learner can take its place.
    Dead,
    /// The learner makes no progress.
    Stuck,
}

impl Decision {
    /// All values of [`Decision::label`].
    pub const LABELS: [&str; 6] =
        ["admit", "promote", "remove_replaced", "remove_surplus", "remove_dead", "remove_stuck"];

    /// Returns the member that the decision is about.
    pub fn member(&self) -> &Member {
        match self {
            Self::Admit(member) | Self::Promote(member) | Self::Remove(member, _) => member,
        }
    }

    /// Returns the change for the log.
    pub fn change(&self) -> Change {
        match self {
            Self::Admit(member) => Change::Add(member.clone()),
            Self::Promote(member) => Change::Promote(member.id),
            Self::Remove(member, _) => Change::Remove(member.id),
        }
    }

    /// Returns a word for metrics and logs.
    pub fn label(&self) -> &'static str {
        let [admit, promote, replaced, surplus, dead, stuck] = Self::LABELS;
        match self {
            Self::Admit(_) => admit,
            Self::Promote(_) => promote,
            Self::Remove(_, Cause::Replaced) => replaced,
            Self::Remove(_, Cause::Surplus) => surplus,
            Self::Remove(_, Cause::Dead) => dead,
            Self::Remove(_, Cause::Stuck) => stuck,
        }
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.label(), crate::Peer::from(self.member()))
    }
}
