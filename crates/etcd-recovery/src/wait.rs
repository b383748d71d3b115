//! The reasons to wait, and the advice for each.

use crate::Repairs;

/// The reason why a member does not serve clients again yet. The texts contain no times, so they only change with the
/// reason.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Wait {
    /// No peer has sent a database. Each text is a peer and its reason.
    #[error("no peer sends a database ({})", .0.join("; "))]
    NoDonor(Vec<String>),
    /// The same, and one of the peers belongs to another cluster or timeline.
    #[error("no peer of the same history sends a database ({})", .0.join("; "))]
    OtherHistory(Vec<String>),
    /// The member has had all its repairs for a day.
    #[error("this member was already repaired {} times within a day", Repairs::LIMIT)]
    Limit,
    /// A write has failed, or the disk has no room for the next ones.
    #[error("the disk is full")]
    DiskFull,
}

impl Wait {
    /// Returns the action with which an operator can end the wait.
    pub const fn advice(&self) -> &'static str {
        match self {
            Self::NoDonor(_) => {
                "start another member; if no good copy is left, restore a backup, or run `etcdutl salvage`"
            }
            Self::OtherHistory(_) => {
                "if the running cluster has the right data, move the data directory of this member away, and add the \
                 member again"
            }
            Self::Limit => {
                "check or replace the disk; to allow another repair now, delete the file `repairs` in the data directory"
            }
            Self::DiskFull => "free some space on it; the member then continues by itself",
        }
    }
}
