//! The outputs of a core, which its driver carries out.

use etcd_proto::raftpb;

/// Work to do. All parts can be done at the same time, except for the order that [`Persist`] describes.
#[derive(Debug, Default)]
pub struct Output {
    /// Messages to send now. A leader replicates while its own disk writes.
    pub messages: Vec<raftpb::Message>,
    /// Snapshots (`MsgSnap`) that followers need, without data. Replace the metadata by that of the current
    /// state machine, send the snapshot, and report the outcome with
    /// [`Core::report_snapshot`](crate::Core::report_snapshot).
    pub snapshots: Vec<raftpb::Message>,
    /// Changes to make durable.
    pub persist: Option<Persist>,
    /// Committed entries to apply, in order. They follow the entries of earlier outputs without a gap.
    pub committed: Vec<raftpb::Entry>,
    /// Answers to [`Core::read_index`](crate::Core::read_index).
    pub read_states: Vec<ReadState>,
    /// The new leader, role and term, if one of them changed since the last output.
    pub leadership: Option<Leadership>,
}

/// Changes to make durable, as one round. Several rounds can be in progress; they become durable in order.
#[derive(Debug, Default)]
pub struct Persist {
    /// Number of the round, for [`Core::persisted`](crate::Core::persisted).
    pub round: u64,
    /// A snapshot to install first, after all earlier rounds are durable: write its snapshot mark to the log, then
    /// install it in the state machine durably, and only then write the rest of this round, which commits the mark. Write no
    /// other hard state in between. The order matters: a log that is behind its state machine counts as corrupt.
    pub snapshot: Option<raftpb::SnapshotMetadata>,
    /// Entries to append to the log. They replace all entries from the first one's index on.
    pub entries: Vec<raftpb::Entry>,
    /// Hard state to save after the entries.
    pub hard_state: Option<raftpb::HardState>,
    /// Whether the round must be synced.
    pub must_sync: bool,
    /// Messages to send once the round is durable. [`Core::persisted`](crate::Core::persisted) must be called
    /// before a response to them can arrive.
    pub messages_after: Vec<raftpb::Message>,
}

/// A response to a read index request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadState {
    /// The context that was passed to [`Core::read_index`](crate::Core::read_index).
    pub context: u64,
    /// The read may be served once this index is applied.
    pub index: u64,
}

/// The leader, the term, and the role of this member, as this member knows them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader's id; 0 if there is no leader.
    pub leader: u64,
    /// The term.
    pub term: u64,
    /// This member's role.
    pub role: Role,
}

/// The role of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub enum Role {
    /// Follows a leader, or waits for one.
    #[default]
    Follower = 0,
    /// Asks whether it could win an election.
    PreCandidate = 1,
    /// Asks for votes.
    Candidate = 2,
    /// Leads the cluster.
    Leader = 3,
}

impl From<raft::StateRole> for Role {
    fn from(role: raft::StateRole) -> Self {
        match role {
            raft::StateRole::Follower => Self::Follower,
            raft::StateRole::PreCandidate => Self::PreCandidate,
            raft::StateRole::Candidate => Self::Candidate,
            raft::StateRole::Leader => Self::Leader,
        }
    }
}
