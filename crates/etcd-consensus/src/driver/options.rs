//! Options of the driver.

use std::time::Duration;

use crate::CoreOptions;

/// Options of a member.
#[derive(Clone, Debug)]
pub struct Options {
    /// Options of the core.
    pub core: CoreOptions,
    /// Duration of a tick; etcd's `--heartbeat-interval`.
    pub tick: Duration,
    /// Number of applied entries between two snapshot marks in the log; etcd's `--snapshot-count`.
    pub snapshot_count: u64,
    /// A mark is also written after entries with this many bytes of data. This limits the log that is kept on disk, and
    /// that a start has to read.
    pub snapshot_bytes: u64,
    /// Number of applied entries that stay in memory, for followers that are slightly behind. If a follower needs more, its
    /// leader keeps this number of entries before the newest mark.
    pub catch_up_entries: u64,
    /// Maximum size of these entries in bytes, unless a follower needs them. For a small state, the maximum is a 32nd of
    /// [`crate::StateMachine::snapshot_size`], but at least 4 MiB.
    pub catch_up_bytes: u64,
    /// Maximum number of proposals that wait for the `raft` thread.
    pub max_queued_proposals: usize,
    /// Maximum number of messages from other members that wait for the `raft` thread.
    pub max_queued_messages: usize,
    /// Maximum number of waiting readers.
    pub max_readers: usize,
    /// Maximum number of committed entries that are not applied. Beyond it, proposals are refused.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` `maxGapBetweenApplyAndCommitIndex`.
    pub max_apply_gap: u64,
    /// A proposal that waited this long for a leader is dropped. Its client has given up by then.
    pub proposal_timeout: Duration,
    /// Time after which a read index request is repeated.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` `readIndexRetryTime`.
    pub read_retry: Duration,
    /// First context for read index requests. Must be higher than all contexts of earlier runs, for example
    /// the current time.
    pub first_read_context: u64,
}

impl Options {
    /// Returns the maximum size of the applied entries in memory, in bytes, for a snapshot of this size.
    pub(super) fn kept_bytes(&self, snapshot_size: u64) -> u64 {
        (snapshot_size / 32).max(4 << 20).min(self.catch_up_bytes)
    }

    /// etcd's defaults: ticks of 100 ms, a snapshot mark every 10 000 entries, 5 000 entries kept.
    pub fn new(core: CoreOptions, first_read_context: u64) -> Self {
        Self {
            core,
            tick: Duration::from_millis(100),
            snapshot_count: 10_000,
            // Half a segment.
            snapshot_bytes: 32_000_000,
            catch_up_entries: 5_000,
            // Only entries of more than 13 KB reach this. 5 000 of the largest ones would need 7.5 GB.
            catch_up_bytes: 64 << 20,
            max_queued_proposals: 8_192,
            max_queued_messages: 8_192,
            max_readers: 65_536,
            max_apply_gap: 5_000,
            proposal_timeout: Duration::from_secs(7),
            read_retry: Duration::from_millis(500),
            first_read_context,
        }
    }

    /// Converts a duration to ticks, at least one.
    pub(crate) fn in_ticks(&self, duration: Duration) -> u32 {
        let ticks = duration.as_nanos().div_ceil(self.tick.as_nanos().max(1));
        u32::try_from(ticks).unwrap_or(u32::MAX).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_larger_state_keeps_more_entries() {
        let options = Options::new(CoreOptions::new(1, 0), 0);
        for (state, kept) in [(0, 4), (128, 4), (512, 16), (2048, 64), (30_000, 64)] {
            assert_eq!(options.kept_bytes(state << 20), kept << 20, "{state} MiB");
        }
    }
}
