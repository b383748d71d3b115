//! The kinds of damage, and the facts that prove it.

use std::fmt;

use etcd_membership::{OriginId, Timeline};
use serde::{Deserialize, Serialize};

/// The part of a member's data that is damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// The database. Each peer has the same data.
    Database,
    /// The write-ahead log. No peer has a copy of its votes.
    Log,
}

/// The proof that a member has lost data, or has wrong data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the {part} is corrupt: {detail}")]
pub struct Damage {
    /// The part.
    pub part: Part,
    /// One line for the operator. It may contain paths and the keys of rows, but no values.
    pub detail: String,
}

/// A problem of the disk that a member survives by starting again.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The member needs a repair.
    #[error(transparent)]
    Damage(#[from] Damage),
    /// The data directory is a copy of that of a running member; the text is the proof. Its log counts as damaged, but
    /// the id in it belongs to the original.
    #[error("the data directory is a copy: {0}")]
    Copy(String),
    /// A write has failed with this error, because the disk is full. The files are as after a crash.
    #[error("the disk is full: {0}")]
    DiskFull(String),
}

/// The files that a member finds at its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inventory {
    /// Whether there is a log. One without entries, marks and terms does not count.
    pub has_log: bool,
    /// Whether there is a database.
    pub has_database: bool,
    /// Whether a file shows that the member has applied an entry.
    pub has_applied: bool,
}

impl Part {
    /// All parts.
    pub const ALL: [Self; 2] = [Self::Database, Self::Log];

    /// Returns the name for logs and metrics.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Database => "database",
            Self::Log => "log",
        }
    }
}

impl Damage {
    /// Returns damage of the database.
    pub fn database(detail: impl Into<String>) -> Self {
        Self { part: Part::Database, detail: detail.into() }
    }

    /// Returns damage of the log. This includes a log that lacks something that the member has acknowledged.
    pub fn log(detail: impl Into<String>) -> Self {
        Self { part: Part::Log, detail: detail.into() }
    }
}

impl Inventory {
    /// Returns the part that is missing, if no crash can explain that.
    ///
    /// A first start creates the database before the log, and an entry is only applied after it is in the synced log.
    pub fn damage(self) -> Option<Damage> {
        if self.has_log {
            (!self.has_database).then(|| Damage::database("its file is missing"))
        } else {
            self.has_applied
                .then(|| Damage::log("it is missing or empty, but this member has applied entries"))
        }
    }
}

/// Returns whether a leader that commits entries which this member lacks proves that they are lost. `has_worked` says
/// whether the log had a leader before this start.
///
/// A member that was just restored has its old id. So it may still meet a leader of its old cluster, and Go's etcd has no
/// timeline that would keep the two apart.
pub fn trusts_leader(timeline: Timeline, has_worked: bool) -> bool {
    has_worked || timeline.id.is_some() || timeline.origin == Some(OriginId::EMPTY)
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.label())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restored_member_does_not_trust_a_leader_before_it_has_worked() {
        for (timeline, is_trusted) in [("/", false), ("7/", false), ("0/", true), ("7/a", true)] {
            let verdicts =
                [false, true].map(|has_worked| trusts_leader(timeline.parse().unwrap(), has_worked));
            assert_eq!(verdicts, [is_trusted, true], "{timeline}");
        }
    }

    #[test]
    fn an_interrupted_first_start_is_no_damage() {
        for (has_log, has_database, has_applied, want) in [
            (false, false, false, None),
            (false, true, false, None),
            (true, true, false, None),
            (true, true, true, None),
            (true, false, false, Some(Part::Database)),
            (true, false, true, Some(Part::Database)),
            (false, true, true, Some(Part::Log)),
            (false, false, true, Some(Part::Log)),
        ] {
            let inventory = Inventory { has_log, has_database, has_applied };
            assert_eq!(inventory.damage().map(|damage| damage.part), want, "{inventory:?}");
        }
    }
}
