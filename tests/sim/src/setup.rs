//! The settings of a simulation.

use crate::recovery::Flaw;

/// The settings of one run.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// Decides all random choices.
    pub seed: u64,
    /// The number of voters at the start.
    pub size: u64,
    /// Whether members have databases.
    pub databases: Databases,
    /// A rule that is taken out.
    pub flaw: Option<Flaw>,
    /// Whether all events are printed.
    pub trace: bool,
}

/// The databases of the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Databases {
    /// The real state machine applies the entries to real files.
    Real,
    /// A member only knows the members and a digest of its entries, and damage of its database is a flag. The log, Raft
    /// and the rules of recovery are still real. This is much faster, so it can search more seeds for bugs in them.
    Omitted,
}

impl Setup {
    /// Returns settings with all rules and without a trace.
    pub const fn new(seed: u64, size: u64, databases: Databases) -> Self {
        Self { seed, size, databases, flaw: None, trace: false }
    }

    pub(crate) fn has(self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}
