//! Builds the log in memory from the log on disk and the state machine.

use etcd_proto::raftpb;
use raft::eraftpb::HardState;

use super::storage::{LogStore, Position};
use crate::convert::{conf, entry};

/// The data that a member found at its start.
#[derive(Clone, Debug, Default)]
pub struct RecoveredLog {
    /// The snapshot mark before the recovered entries; 0 for a log whose first entries still exist.
    pub mark: Position,
    /// The entries after the mark.
    pub entries: Vec<raftpb::Entry>,
    /// The newest hard state.
    pub hard_state: raftpb::HardState,
    /// The position up to which the state machine is durable. Its term may be 0 if the index is within the
    /// entries.
    pub applied: Position,
    /// The configuration as of `applied`. Empty for a joining member that has applied nothing.
    pub conf_state: raftpb::ConfState,
}

/// The error of starting from a log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LoadError {
    /// The log begins after an index that the state machine has not reached.
    #[error("the state machine is at index {applied}, before the start of the log at {mark}")]
    Behind {
        /// The index that the state machine has applied.
        applied: u64,
        /// The index at which the log starts.
        mark: u64,
    },
    /// An entry is missing.
    #[error("log entry {found} found instead of {expected}")]
    Gap {
        /// The index that was found.
        found: u64,
        /// The index that was expected.
        expected: u64,
    },
    /// The state machine is ahead of the log, and its term is unknown.
    #[error(
        "the state machine is at index {applied}, after the end of the log at {last}, in an unknown term"
    )]
    Ahead {
        /// The index that the state machine has applied.
        applied: u64,
        /// The last index of the log.
        last: u64,
    },
    /// The state machine contradicts a committed entry, so it has another history.
    #[error("the state machine at index {index} contradicts a committed entry of the log")]
    Diverged {
        /// The index that the state machine has applied.
        index: u64,
    },
    /// The configuration is invalid.
    #[error("the stored configuration contradicts itself")]
    ConfState,
    /// The options are invalid.
    #[error("raft refuses the options")]
    Settings {
        /// The error from raft.
        source: raft::Error,
    },
}

/// Returns the log in memory, and whether the log on disk must begin again at `applied`.
pub(super) fn load(recovered: RecoveredLog) -> Result<(LogStore, bool), LoadError> {
    let RecoveredLog { mark, mut entries, hard_state, applied, conf_state } = recovered;
    if applied.index < mark.index {
        return Err(LoadError::Behind { applied: applied.index, mark: mark.index });
    }
    if conf_state != raftpb::ConfState::default() && !conf::is_valid_state(&conf_state) {
        return Err(LoadError::ConfState);
    }
    check_contiguous(mark, &entries)?;
    entries.truncate(in_order(mark, &entries));

    let mut store =
        LogStore { base: mark, conf_state: conf::state_to_raft(conf_state), ..LogStore::default() };
    store.append(entries.into_iter().map(entry::to_raft).collect());
    let restart = must_restart(&store, applied, hard_state.commit)?;
    if restart {
        store.reset(applied);
    }
    store.applied = applied.index;
    store.hard_state = usable_hard_state(&store, hard_state);
    Ok((store, restart))
}

fn check_contiguous(mark: Position, entries: &[raftpb::Entry]) -> Result<(), LoadError> {
    for (expected, entry) in (mark.index + 1..).zip(entries) {
        if entry.index != expected {
            return Err(LoadError::Gap { found: entry.index, expected });
        }
    }
    Ok(())
}

/// Counts the entries until the term first decreases. The remaining entries are stale: the snapshot at `mark` has
/// replaced them.
fn in_order(mark: Position, entries: &[raftpb::Entry]) -> usize {
    let mut term = mark.term;
    let rises = |entry: &&raftpb::Entry| {
        let holds = entry.term >= term;
        term = entry.term;
        holds
    };
    entries.iter().take_while(rises).count()
}

/// Returns whether the state machine holds a snapshot that the log has not committed: the member stopped right after
/// installing it, or has fetched it while it was stopped.
///
/// No entry of the log is needed then. The snapshot covers the entries up to its index. The later ones follow an entry
/// that contradicts the snapshot, so they can never be committed.
fn must_restart(store: &LogStore, applied: Position, commit: u64) -> Result<bool, LoadError> {
    match store.term_of(applied.index) {
        Some(term) if applied.term == 0 || applied.term == term => Ok(false),
        Some(_) if applied.index <= commit => Err(LoadError::Diverged { index: applied.index }),
        Some(_) => Ok(true),
        None if applied.term == 0 => {
            Err(LoadError::Ahead { applied: applied.index, last: store.last().index })
        }
        None => Ok(true),
    }
}

/// Adjusts the commit index, because it must be within `[applied, last]`. The stored one may be
/// older, as it is not always synced.
fn usable_hard_state(store: &LogStore, stored: raftpb::HardState) -> HardState {
    let last = store.last();
    let mut state = HardState { term: stored.term, vote: stored.vote, ..HardState::default() };
    state.commit = stored.commit.max(store.applied).clamp(store.base.index, last.index);
    if state.term < last.term {
        // The hard state that was written after the entries is lost, or the term is that of a snapshot. No vote of that
        // term was sent.
        state.term = last.term;
        state.vote = 0;
    }
    state
}
