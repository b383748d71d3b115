//! Requests to the `raft` thread other than proposals, messages and reads.

use crossbeam_channel::Sender;
use etcd_proto::raftpb;
use tokio::sync::oneshot;

use crate::{ConfChangeError, TransferError};

/// A rare request.
#[derive(Debug)]
pub(crate) enum Control {
    /// Apply a committed configuration change.
    ConfChange { change: AnyConfChange, reply: Sender<Result<raftpb::ConfState, ConfChangeError>> },
    /// The state machine has installed the received snapshot.
    Installed,
    /// The state machine is durable up to this mark. Write the mark, and remove earlier entries from the log.
    Checkpoint(raftpb::SnapshotMetadata),
    /// A snapshot was delivered to member `id`, or not.
    SnapshotReport { id: u64, delivered: bool },
    /// Transfer leadership.
    Transfer { to: u64, reply: oneshot::Sender<Result<(), TransferError>> },
    /// Return the best voter for a transfer.
    Successor { reply: oneshot::Sender<Option<u64>> },
    /// Return the leader's knowledge about its followers.
    Progress { reply: oneshot::Sender<Option<Vec<Progress>>> },
    /// Let this number of ticks pass at once.
    Advance(usize),
}

/// A configuration change of version 1 or 2.
#[derive(Debug)]
pub(crate) enum AnyConfChange {
    V1(raftpb::ConfChange),
    V2(raftpb::ConfChangeV2),
}

/// The replication state of one member, as the leader knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Id of the member.
    pub id: u64,
    /// The highest index that it has acknowledged.
    pub matched: u64,
    /// Whether it answered since the last quorum check.
    pub active: bool,
}

/// Input from other members.
#[derive(Debug)]
pub(crate) enum Inbound {
    Message(Box<raftpb::Message>),
    Unreachable(u64),
    /// The process of this member has ended.
    Ended(u64),
}

/// Data to replicate, and the tick in which it was proposed.
#[derive(Debug)]
pub(crate) struct Proposal {
    pub(crate) kind: ProposalKind,
    pub(crate) tick: u32,
}

/// The kinds of proposals.
#[derive(Debug)]
pub(crate) enum ProposalKind {
    Data(bytes::Bytes),
    /// Data that only the leader of this term may propose.
    AsLeader {
        data: bytes::Bytes,
        term: u64,
    },
    ConfChange(Box<raftpb::ConfChange>),
}
