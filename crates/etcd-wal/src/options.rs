//! Options for opening a log, and the result of opening it.

use std::path::PathBuf;

use etcd_proto::raftpb::{Entry, HardState};
use etcd_proto::walpb;

/// Options of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Length of a segment in bytes; a single larger batch extends it.
    pub segment_bytes: u64,
    /// Skip all syncs. A crash can then lose acknowledged writes (etcd's `--unsafe-no-fsync`).
    pub no_sync: bool,
    /// Minimum number of segments to keep; 0 keeps all (etcd's `--max-wals`).
    pub max_wals: usize,
}

impl Default for Options {
    /// 64 MB segments as in etcd, with syncs; at least five segments are kept.
    fn default() -> Self {
        Self { segment_bytes: 64_000_000, no_sync: false, max_wals: 5 }
    }
}

/// Member and cluster that a log belongs to: etcd's `Metadata` message, at the start of each segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// Id of the member.
    pub node_id: u64,
    /// Id of the cluster.
    pub cluster_id: u64,
}

/// The content of an existing log.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Recovered {
    /// Member and cluster that the log belongs to.
    pub metadata: Metadata,
    /// The newest committed mark at or before the requested index.
    pub mark: walpb::Snapshot,
    /// The newest hard state; empty when there is none. Its term is at least that of the last entry.
    pub hard_state: HardState,
    /// The entries after the mark, contiguous. Entries beyond the commit index may still be replaced.
    pub entries: Vec<Entry>,
    /// The repair that was necessary, if any.
    pub repaired: Option<Repair>,
}

impl Recovered {
    /// Returns the index of the last entry, or of the mark if no entry follows it.
    pub fn last_index(&self) -> u64 {
        self.entries.last().map_or(self.mark.index, |entry| entry.index)
    }

    /// Returns the term at `index`, if it is that of the mark or of an entry.
    pub fn term_of(&self, index: u64) -> Option<u64> {
        match usize::try_from(index.checked_sub(self.mark.index)?).ok()? {
            0 => Some(self.mark.term),
            distance => self.entries.get(distance - 1).map(|entry| entry.term),
        }
    }
}

/// A repair of the last segment: a torn record was removed, or restored if the rest of it was complete.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Repair {
    /// The segment. Its content before the repair is in `<path>.broken`.
    pub path: PathBuf,
    /// The new end of the log in the segment, in bytes.
    pub offset: u64,
}
