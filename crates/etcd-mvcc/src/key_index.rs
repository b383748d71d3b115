//! The revisions of one key.

use crate::revision::{Change, Revision};

/// The revisions of one key, oldest first. They are divided into generations. A generation begins when the
/// key is created, and ends with a tombstone.
///
/// Most keys have only one revision, which is stored without an allocation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum KeyIndex {
    /// An existing key with only one version.
    One { main: i64, sub: u32, created: i64, version: i64 },
    /// All other keys.
    Many(Box<History>),
}

/// Several revisions, in one or more generations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct History {
    /// Never empty, in ascending order.
    changes: Vec<Change>,
    /// The start of the last generation, or the length if the last change is a tombstone.
    start: usize,
    /// The create revision and the version of the first change. Earlier changes may have been compacted.
    created: i64,
    version: i64,
}

/// A version of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) modified: Revision,
    pub(crate) created: i64,
    pub(crate) version: i64,
}

/// The state of a key after a compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Compacted {
    /// Whether no change is left.
    pub(crate) is_empty: bool,
    /// Whether a revision at or below the compacted one was kept.
    pub(crate) kept: bool,
}

impl KeyIndex {
    /// Creates a key with its oldest known change.
    pub(crate) fn new(change: Change, created: i64, version: i64) -> Self {
        let Revision { main, sub } = change.revision();
        if change.tombstone {
            Self::Many(Box::new(History { changes: vec![change], start: 1, created, version }))
        } else {
            Self::One { main, sub, created, version }
        }
    }

    /// Creates a key with its first version.
    pub(crate) fn created_by(revision: Revision) -> Self {
        Self::One { main: revision.main, sub: revision.sub, created: revision.main, version: 1 }
    }

    /// Adds a version at `revision`, which must be higher than all others.
    pub(crate) fn put(&mut self, revision: Revision) -> Version {
        let history = self.make_history();
        // After a tombstone, `start` is already the position of the new change.
        history.changes.push(Change::new(revision, false));
        history.version_at(history.changes.len() - 1, history.start)
    }

    /// Adds a tombstone at `revision`, which must be higher than all others. Returns `false` if the key does
    /// not exist.
    pub(crate) fn tombstone(&mut self, revision: Revision) -> bool {
        if !self.is_live() {
            return false;
        }
        let history = self.make_history();
        history.changes.push(Change::new(revision, true));
        history.start = history.changes.len();
        true
    }

    /// Adds a version or a tombstone, whose revision must be higher than all others.
    pub(crate) fn add(&mut self, change: Change) {
        if change.tombstone {
            self.tombstone(change.revision());
        } else {
            self.put(change.revision());
        }
    }

    /// Removes the latest change. Returns whether no change is left.
    pub(crate) fn undo(&mut self) -> bool {
        let Self::Many(history) = self else { return true };
        history.changes.pop();
        history.start = history.generation(history.changes.len());
        let is_empty = history.changes.is_empty();
        self.simplify();
        is_empty
    }

    /// Returns whether the key exists now.
    pub(crate) fn is_live(&self) -> bool {
        match self {
            Self::One { .. } => true,
            Self::Many(history) => history.start < history.changes.len(),
        }
    }

    /// Returns the oldest known revision since which the key has existed, or has not existed, without a break.
    pub(crate) fn since(&self) -> i64 {
        match self {
            Self::One { main, .. } => *main,
            // The beginning of the last generation, or its tombstone.
            Self::Many(history) => history.changes[history.start.min(history.changes.len() - 1)].main,
        }
    }

    /// Returns the latest version, or `None` if the key is deleted.
    #[cfg(test)]
    pub(crate) fn latest(&self) -> Option<Version> {
        self.at(Revision::end_of(i64::MAX))
    }

    /// Returns the version at the revision `at`.
    pub(crate) fn at(&self, at: Revision) -> Option<Version> {
        match self {
            &Self::One { main, sub, created, version } => {
                let modified = Revision { main, sub };
                (modified <= at).then_some(Version { modified, created, version })
            }
            Self::Many(history) => {
                let position = history.position(at)?;
                Some(history.version_at(position, history.generation(position)))
            }
        }
    }

    /// Returns the revision of the version at the revision `at`.
    pub(crate) fn modified_at(&self, at: Revision) -> Option<Revision> {
        match self {
            &Self::One { main, sub, .. } => Some(Revision { main, sub }).filter(|modified| *modified <= at),
            Self::Many(history) => Some(history.changes[history.position(at)?].revision()),
        }
    }

    /// Removes the versions that readers at `main` or later do not need, and adds them to `dropped`.
    ///
    /// Keeps a tombstone at `main`, but removes one below.
    ///
    /// # Source
    /// etcd `server/storage/mvcc/key_index.go` compact.
    pub(crate) fn compact(&mut self, main: i64, dropped: &mut Vec<Change>) -> Compacted {
        let Self::Many(history) = self else {
            let kept = self.modified_at(Revision::end_of(main)).is_some();
            return Compacted { is_empty: false, kept };
        };
        let Some(newest) = history.changes.partition_point(|c| c.main <= main).checked_sub(1) else {
            return Compacted { is_empty: false, kept: false };
        };
        let gone = history.changes[newest].tombstone && history.changes[newest].main != main;
        let cut = if gone { newest + 1 } else { newest };
        if let Some(first) = history.changes.get(cut) {
            (history.created, history.version) = if first.tombstone {
                (0, 0)
            } else {
                let first = history.version_at(cut, history.generation(cut));
                (first.created, first.version)
            };
            history.start = history.start.saturating_sub(cut);
        }
        dropped.extend(history.changes.drain(..cut));
        let is_empty = history.changes.is_empty();
        self.simplify();
        Compacted { is_empty, kept: !gone }
    }

    fn make_history(&mut self) -> &mut History {
        if let &mut Self::One { main, sub, created, version } = self {
            let mut changes = Vec::with_capacity(2);
            changes.push(Change::new(Revision { main, sub }, false));
            *self = Self::Many(Box::new(History { changes, start: 0, created, version }));
        }
        match self {
            Self::Many(history) => history,
            Self::One { .. } => unreachable!("it was replaced above"),
        }
    }

    /// Uses the short form if only one existing version is left. Otherwise frees unused memory.
    fn simplify(&mut self) {
        let Self::Many(history) = self else { return };
        match history.changes.as_slice() {
            &[only] if !only.tombstone => {
                let Revision { main, sub } = only.revision();
                let (created, version) = (history.created, history.version);
                *self = Self::One { main, sub, created, version };
            }
            changes if history.changes.capacity() > changes.len() * 4 => history.changes.shrink_to_fit(),
            _ => {}
        }
    }
}

impl History {
    /// Returns the index of the latest change up to `at`, or `None` if it is a tombstone.
    fn position(&self, at: Revision) -> Option<usize> {
        let newest = match self.changes.last() {
            Some(last) if last.revision() <= at => self.changes.len() - 1,
            _ => self.changes.partition_point(|change| change.revision() <= at).checked_sub(1)?,
        };
        (!self.changes[newest].tombstone).then_some(newest)
    }

    /// Returns the start of the generation that contains the change with the index `at`.
    fn generation(&self, at: usize) -> usize {
        if at >= self.start && self.start < self.changes.len() {
            return self.start;
        }
        let before = &self.changes[..at];
        before.iter().rposition(|change| change.tombstone).map_or(0, |tombstone| tombstone + 1)
    }

    /// Returns the version with the index `at`, in the generation that begins at `start`.
    fn version_at(&self, at: usize, start: usize) -> Version {
        let step = i64::try_from(at - start).expect("the length of a vector fits into i64");
        let modified = self.changes[at].revision();
        if start == 0 {
            Version { modified, created: self.created, version: self.version + step }
        } else {
            Version { modified, created: self.changes[start].main, version: step + 1 }
        }
    }
}
