//! The end of the log in memory, from which raft reads its entries.
//!
//! Contains all entries after the last compaction, also those that are not durable: raft needs to read
//! entries before it is told that they were stored.

use std::collections::VecDeque;

use bytes::Bytes;
use raft::eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};

use crate::convert::entry;

/// A position in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Index of the entry.
    pub index: u64,
    /// Term of the entry.
    pub term: u64,
}

/// The log in memory. Invariant: `entries[i].index == base.index + 1 + i`.
#[derive(Debug, Default)]
pub(crate) struct LogStore {
    /// The position before the first entry. Earlier entries were compacted, or a snapshot covers them.
    pub(crate) base: Position,
    pub(crate) entries: VecDeque<Entry>,
    /// Only read when raft starts.
    pub(crate) hard_state: HardState,
    /// The configuration as of the newest applied change.
    pub(crate) conf_state: ConfState,
    /// The index that the state machine has applied. Snapshots are offered at this index.
    pub(crate) applied: u64,
}

impl LogStore {
    pub(crate) fn last(&self) -> Position {
        self.entries.back().map_or(self.base, |entry| Position { index: entry.index, term: entry.term })
    }

    /// Returns the term of the entry at `index`, if it is known.
    pub(crate) fn term_of(&self, index: u64) -> Option<u64> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.get(index).map(|entry| entry.term)
    }

    /// Appends `entries`, and removes the entries that they replace.
    pub(crate) fn append(&mut self, entries: Vec<Entry>) {
        let Some(first) = entries.first() else { return };
        assert!(first.index > self.base.index, "an entry at or before the compacted part of the log");
        assert!(first.index <= self.last().index + 1, "a gap in the log");
        self.entries.truncate(offset(self.base.index, first.index));
        self.entries.extend(entries);
    }

    /// Removes all entries, and starts again after `base`.
    pub(crate) fn reset(&mut self, base: Position) {
        self.base = base;
        self.entries.clear();
    }

    /// Removes the entries up to and including `index`, but only applied ones.
    pub(crate) fn compact(&mut self, index: u64) {
        let index = index.min(self.applied);
        let Some(term) = self.term_of(index).filter(|_| index > self.base.index) else { return };
        self.entries.drain(..=offset(self.base.index, index));
        self.base = Position { index, term };
    }

    /// Returns the index before the newest applied entries: at most `count` of them, with at most `bytes` of data.
    pub(crate) fn before_newest(&self, count: u64, bytes: u64) -> u64 {
        let by_count = self.applied.saturating_sub(count);
        let mut size = 0;
        let mut applied = self.entries.iter().rev().skip_while(|entry| entry.index > self.applied);
        let too_much = applied.find(|entry| {
            size += entry.data.len() as u64;
            size > bytes || entry.index <= by_count
        });
        too_much.map_or(by_count, |entry| entry.index)
    }

    /// Returns the index of the newest normal entry whose data fulfil `condition`.
    pub(crate) fn newest(&self, condition: fn(&Bytes) -> bool) -> Option<u64> {
        let is_it =
            |entry: &&Entry| entry.get_entry_type() == EntryType::EntryNormal && condition(&entry.data);
        self.entries.iter().rev().find(is_it).map(|entry| entry.index)
    }

    /// Returns whether `state` has a member that the current configuration does not have.
    pub(crate) fn has_new_members(&self, state: &ConfState) -> bool {
        let now = &self.conf_state;
        let is_new = |id: &u64| !now.voters.contains(id) && !now.learners.contains(id);
        state.voters.iter().chain(&state.learners).any(is_new)
    }

    fn get(&self, index: u64) -> Option<&Entry> {
        if index <= self.base.index {
            return None;
        }
        self.entries.get(offset(self.base.index, index))
    }
}

impl Storage for LogStore {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState { hard_state: self.hard_state.clone(), conf_state: self.conf_state.clone() })
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.base.index {
            return Err(StorageError::Compacted.into());
        }
        if high > self.last().index + 1 || low > high {
            return Err(StorageError::Unavailable.into());
        }
        let limit = max_size.into().unwrap_or(u64::MAX);
        let wanted = self.entries.range(offset(self.base.index, low)..offset(self.base.index, high));
        let mut size = 0;
        let fits = |entry: &&Entry| {
            let first = size == 0;
            size += entry::size(entry);
            first || size <= limit
        };
        Ok(wanted.take_while(fits).cloned().collect())
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.base.index {
            return Err(StorageError::Compacted.into());
        }
        self.term_of(index).ok_or_else(|| StorageError::Unavailable.into())
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last().index)
    }

    /// Returns only the metadata. The data is added when the message is sent.
    fn snapshot(&self, request_index: u64, _: u64) -> raft::Result<Snapshot> {
        let term = self.term_of(self.applied).filter(|_| self.applied != 0 && self.applied >= request_index);
        let term = term.ok_or(StorageError::SnapshotTemporarilyUnavailable)?;
        let mut snapshot = Snapshot::default();
        let metadata = snapshot.mut_metadata();
        metadata.index = self.applied;
        metadata.term = term;
        metadata.set_conf_state(self.conf_state.clone());
        Ok(snapshot)
    }
}

/// Returns the position of `index` in `entries`.
fn offset(base: u64, index: u64) -> usize {
    usize::try_from(index - base - 1).expect("the log in memory has fewer entries than the address space")
}
