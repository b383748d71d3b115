//! The state of a member, for people.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Size, Wait};

/// The state of a member's autopilot. It contains plain texts, so that a client of another version can show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The role of the member.
    pub state: State,
    /// The size in the member's settings.
    pub size: Size,
    /// The number of voters, as far as the member knows; 0 if it knows no cluster.
    pub voters: usize,
    /// The reason why the member or its cluster is not as it should be. `None` if all is well.
    pub waits_for: Option<String>,
    /// The command or action with which an operator can end the wait. `None` if it ends by itself.
    pub advice: Option<String>,
}

/// The role of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// It has no log yet.
    Empty,
    /// It has data that it cannot use any more, usually because it was removed.
    Retired,
    /// It receives the log, and has no vote.
    Learner,
    /// It votes.
    Voter,
}

impl Status {
    /// Returns the status of a member that waits for `wait`, or for nothing.
    pub fn new(state: State, size: Size, voters: usize, wait: Option<&Wait>) -> Self {
        Self {
            state,
            size,
            voters,
            waits_for: wait.map(Wait::to_string),
            advice: wait.and_then(Wait::advice),
        }
    }
}

impl fmt::Display for Status {
    /// Writes one line, such as `learner, 2 of 3 voters: this learner is catching up`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {} of {} voters", self.state, self.voters, self.size)?;
        if let Some(reason) = &self.waits_for {
            write!(f, ": {reason}")?;
        }
        self.advice.as_ref().map_or(Ok(()), |advice| write!(f, "; {advice}"))
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Empty => "empty",
            Self::Retired => "retired",
            Self::Learner => "learner",
            Self::Voter => "voter",
        })
    }
}
