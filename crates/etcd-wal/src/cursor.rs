//! The rules for consecutive records, checked before records are written and after they are read.

use etcd_proto::raftpb::{Entry, HardState};
use etcd_proto::walpb;

use crate::Corruption;

/// No member reaches a higher index. The limit leaves room for additions.
const MAX_INDEX: u64 = 1 << 62;

/// The state of a log after its last record.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Cursor {
    /// Index of the last entry, or of the snapshot mark that replaces it.
    pub(crate) last: u64,
    /// Term of the entry at `last`; 0 if unknown.
    pub(crate) last_term: u64,
    pub(crate) state: HardState,
    /// Index and term of a snapshot mark beyond the last entry, written for a received snapshot. The log
    /// continues after it once it is committed or an entry follows it.
    pub(crate) ahead: Option<(u64, u64)>,
}

/// The effect of an accepted record on the entries before it.
#[derive(Debug, PartialEq)]
pub(crate) enum Effect {
    /// All entries stay. (A new entry replaces those from its own index on.)
    None,
    /// The entries after this index are removed.
    Cut(u64),
    /// All entries are removed; the log continues after this index.
    Jump(u64),
}

impl Cursor {
    /// Checks and adds an entry. `before` is the term of the entry before it, if known.
    pub(crate) fn entry(&mut self, entry: &Entry, before: Option<u64>) -> Result<Effect, Corruption> {
        if entry.index <= self.state.commit {
            return Err(Corruption::Committed);
        }
        if entry.index > MAX_INDEX {
            return Err(Corruption::Content);
        }
        let mut effect = Effect::None;
        if entry.index - 1 > self.last {
            match self.ahead {
                Some((index, term)) if index == entry.index - 1 => effect = self.jump(index, term),
                _ => return Err(Corruption::Gap),
            }
        }
        let follows = entry.index - 1 == self.last;
        let before = if follows { self.last_term } else { before.unwrap_or_default() };
        if entry.term < before.max(1) {
            return Err(Corruption::Term);
        }
        self.last = entry.index;
        self.last_term = entry.term;
        Ok(effect)
    }

    pub(crate) fn state(&mut self, state: HardState) -> Result<Effect, Corruption> {
        if state.term < self.state.term.max(1) {
            return Err(Corruption::Term);
        }
        if state.commit < self.state.commit {
            return Err(Corruption::Commit);
        }
        self.state = state;
        Ok(self.jump_if_committed())
    }

    /// Checks and adds a snapshot mark. `term` is the term of the log's entry at the same index, if known.
    pub(crate) fn mark(&mut self, mark: &walpb::Snapshot, term: Option<u64>) -> Result<Effect, Corruption> {
        if mark.index > MAX_INDEX {
            return Err(Corruption::Content);
        }
        let at_last = mark.index == self.last && self.last_term != 0;
        let term = term.or_else(|| at_last.then_some(self.last_term));
        if term.is_some_and(|term| term != mark.term) {
            if mark.index <= self.state.commit {
                return Err(Corruption::Term);
            }
            // A received snapshot replaces entries that were never committed.
            (self.last, self.last_term) = (mark.index - 1, 0);
            self.ahead = Some((mark.index, mark.term));
            return Ok(Effect::Cut(self.last));
        }
        if mark.index > self.last {
            self.ahead = Some((mark.index, mark.term));
        }
        Ok(self.jump_if_committed())
    }

    /// Returns the highest index that the log covers, by an entry or by a mark beyond the last entry.
    pub(crate) fn reach(&self) -> u64 {
        self.ahead.map_or(self.last, |(index, _)| index.max(self.last))
    }

    /// Checks that all committed entries are present. Between two records this need not be true.
    pub(crate) fn finish(&self) -> Result<(), Corruption> {
        if self.state.commit > self.last { Err(Corruption::Commit) } else { Ok(()) }
    }

    fn jump_if_committed(&mut self) -> Effect {
        match self.ahead {
            Some((index, term)) if index > self.last && index <= self.state.commit => self.jump(index, term),
            _ => Effect::None,
        }
    }

    fn jump(&mut self, index: u64, term: u64) -> Effect {
        self.ahead = None;
        self.last = index;
        self.last_term = term;
        Effect::Jump(index)
    }
}

#[cfg(test)]
mod tests;
