//! Options of a core.

use bytes::Bytes;

/// Options of one member's core.
#[derive(Clone, Debug)]
pub struct CoreOptions {
    /// Id of this member; not zero.
    pub id: u64,
    /// Minimum number of ticks without a leader before an election; more than `heartbeat_ticks`. The actual
    /// timeout is drawn from `[election_ticks, 2 * election_ticks)` whenever the term or the role changes.
    pub election_ticks: usize,
    /// Ticks between two heartbeats of a leader.
    pub heartbeat_ticks: usize,
    /// Whether a candidate first asks for votes without increasing the term.
    pub pre_vote: bool,
    /// Approximate limit for the payload of one append message, and of one forwarded batch of proposals, in
    /// bytes.
    pub max_message_bytes: u64,
    /// Maximum number of unacknowledged append messages to one follower.
    pub max_inflight: usize,
    /// Maximum size of a leader's uncommitted proposals, in bytes. Beyond it, proposals are refused.
    pub max_uncommitted_bytes: u64,
    /// Maximum size of the committed entries in one [`Output`](crate::Output), in bytes.
    pub max_committed_bytes: u64,
    /// Maximum size of the committed entries that are not yet applied, in bytes. Beyond it, this member
    /// accepts no new entries.
    pub max_unapplied_bytes: u64,
    /// Recognises entries that must not be sent to a new member, because it may run another version. The member gets a
    /// snapshot that covers them.
    pub can_crash_new_member: fn(&Bytes) -> bool,
    /// Seed of the election timeouts. Each member of a cluster needs a different one.
    pub seed: u64,
}

impl CoreOptions {
    /// etcd's defaults: an election after 10 ticks, a heartbeat every tick, messages of 1 MiB, 512 of them
    /// unacknowledged.
    ///
    /// # Source
    /// etcd `server/etcdserver/raft.go` `maxSizePerMsg`, `maxInflightMsgs`.
    pub fn new(id: u64, seed: u64) -> Self {
        Self {
            id,
            election_ticks: 10,
            heartbeat_ticks: 1,
            pre_vote: true,
            max_message_bytes: 1 << 20,
            max_inflight: 512,
            max_uncommitted_bytes: 256 << 20,
            max_committed_bytes: 4 << 20,
            max_unapplied_bytes: 256 << 20,
            can_crash_new_member: |_| false,
            seed,
        }
    }

    pub(crate) fn config(&self, applied: u64) -> raft::Config {
        raft::Config {
            id: self.id,
            election_tick: self.election_ticks,
            heartbeat_tick: self.heartbeat_ticks,
            min_election_tick: self.election_ticks,
            max_election_tick: self.election_ticks * 2,
            applied,
            max_size_per_msg: self.max_message_bytes,
            max_inflight_msgs: self.max_inflight,
            check_quorum: true,
            pre_vote: self.pre_vote,
            read_only_option: raft::ReadOnlyOption::Safe,
            // See `Core::has_unannounced_commit`.
            skip_bcast_commit: true,
            // Must stay false: raft 0.7.0 appends entries to a commit-only message without comparing indexes,
            // and then counts entries as replicated that are not.
            batch_append: false,
            priority: 0,
            max_uncommitted_size: self.max_uncommitted_bytes.max(self.max_message_bytes),
            max_committed_size_per_ready: self.max_committed_bytes,
        }
    }
}
