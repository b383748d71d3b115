//! The state of a member's disk, for people.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Part;

/// The path on the client port at which a member responds with its [`Status`] as JSON.
pub const STATUS_PATH: &str = "/recovery";

/// The state of a member's repair. It contains plain texts, so that a client of another version can show it. Everybody
/// may read it, so it names no keys.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The step of the repair.
    pub state: State,
    /// The part that is being repaired.
    pub corrupt: Option<Part>,
    /// The reason why the repair makes no progress.
    pub waits_for: Option<String>,
    /// The action with which an operator can end the wait.
    pub advice: Option<String>,
    /// The number of repairs in the last 24 hours.
    pub recent_repairs: usize,
}

/// The step of a repair.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// No damage is known.
    #[default]
    Healthy,
    /// The member gets a database from a peer.
    Fetching,
    /// The member has given up its id, and joins with a new one.
    Replacing,
    /// The member has started again after a repair or a full disk, and does not serve clients yet.
    CatchingUp,
    /// The member waits for room on its disk.
    DiskFull,
}

impl fmt::Display for Status {
    /// Writes one line, such as `the database is corrupt, and is fetched from a peer`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = self.corrupt.unwrap_or(Part::Database);
        match self.state {
            State::Healthy => f.write_str("no corruption is known"),
            State::Fetching => write!(f, "the {part} is corrupt, and is fetched from a peer"),
            State::Replacing => write!(f, "the {part} is corrupt, so this member joins again with a new id"),
            State::CatchingUp => f.write_str("this member has started again, and is catching up"),
            State::DiskFull => f.write_str("this member cannot write"),
        }?;
        if let Some(reason) = &self.waits_for {
            write!(f, ": {reason}")?;
        }
        self.advice.as_ref().map_or(Ok(()), |advice| write!(f, "; {advice}"))
    }
}
