//! Finds positions at which the log may be cut: applied, and durable by now.

use std::collections::VecDeque;

use etcd_proto::raftpb;

use super::options::Options;

#[cfg(test)]
mod tests;

/// Maximum number of remembered positions. New ones are skipped until an old one is durable.
const MAX_PENDING: usize = 64;

/// Remembers a position after each `max_entries` entries or `max_bytes` bytes, until the storage of the state machine is
/// durable up to it.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    max_entries: u64,
    max_bytes: u64,
    /// The index of the newest position, and the size of the applied entries after it.
    last: u64,
    bytes: u64,
    pending: VecDeque<raftpb::SnapshotMetadata>,
}

impl Checkpoints {
    /// `bytes` is the size of the entries from the newest mark up to `applied`.
    pub(crate) fn new(options: &Options, applied: u64, bytes: u64) -> Self {
        let (max_entries, max_bytes) = (options.snapshot_count.max(1), options.snapshot_bytes);
        Self { max_entries, max_bytes, last: applied, bytes, pending: VecDeque::new() }
    }

    /// Records that entries of `bytes` bytes up to `index` were applied. Returns whether this is a new position.
    pub(crate) fn applied(
        &mut self,
        index: u64,
        term: u64,
        bytes: u64,
        conf_state: &raftpb::ConfState,
    ) -> bool {
        self.bytes += bytes;
        let is_due = index >= self.last.saturating_add(self.max_entries) || self.bytes >= self.max_bytes;
        if !is_due || self.pending.len() >= MAX_PENDING {
            return false;
        }
        (self.last, self.bytes) = (index, 0);
        self.pending.push_back(raftpb::SnapshotMetadata {
            conf_state: Some(conf_state.clone()),
            index,
            term,
        });
        true
    }

    /// Starts again after a snapshot was installed, which has its own mark.
    pub(crate) fn restart(&mut self, index: u64) {
        self.pending.clear();
        (self.last, self.bytes) = (index, 0);
    }

    pub(crate) fn is_waiting(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns the newest remembered position at or before index `durable`.
    pub(crate) fn take_durable(&mut self, durable: u64) -> Option<raftpb::SnapshotMetadata> {
        let mut newest = None;
        while let Some(position) = self.pending.pop_front_if(|position| position.index <= durable) {
            newest = Some(position);
        }
        newest
    }
}

/// Returns the size of the data of `entries`.
pub(crate) fn data_bytes(entries: &[raftpb::Entry]) -> u64 {
    entries.iter().map(|entry| entry.data.len() as u64).sum()
}
