//! The interface between the transport and its member.

use std::io;
use std::time::Duration;

use async_trait::async_trait;
use etcd_membership::{ClusterId, Member, MemberId, Timeline};
use etcd_proto::raftpb::Message;

use crate::Gate;

/// The node did not accept messages.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReceiveError {
    /// The node has stopped or is stopping.
    #[error("node is stopped")]
    Stopped,
    /// The node cannot accept messages now. The sender gets an error.
    #[error("node is too busy")]
    Busy,
}

/// The member that uses a transport. All methods may be called concurrently. Only [`Node::receive`] may wait,
/// and only [`Node::store_snapshot`] may block its thread.
#[async_trait]
pub trait Node: Send + Sync + 'static {
    /// Handles messages of one peer, at least one, in the order in which they were sent.
    ///
    /// The messages are not verified. The node must drop local message types, messages to other members, and
    /// messages from removed members. The stream of the peer is not read until this method returns. After
    /// five seconds the peer closes the stream.
    async fn receive(&self, messages: Vec<Message>) -> Result<(), ReceiveError>;

    /// Returns whether the member with this id was removed.
    fn is_removed(&self, id: MemberId) -> bool;

    /// Returns the timeline of this member. No messages are exchanged with a peer whose timeline conflicts with it.
    /// Called for each batch of messages, because it may become known while a stream is open.
    fn timeline(&self) -> Timeline {
        Timeline::default()
    }

    /// Returns the gate through which all messages must pass. It must always be the same one.
    fn gate(&self) -> Option<&Gate> {
        None
    }

    /// Reports that a message to this peer was lost.
    fn report_unreachable(&self, id: MemberId);

    /// Reports that the process of this peer has ended: a stream from it was closed, and all its addresses refuse
    /// connections. Called after each attempt to connect.
    fn report_ended(&self, _id: MemberId) {}

    /// Reports whether the snapshot to this peer was delivered.
    fn report_snapshot(&self, id: MemberId, ok: bool);

    /// Returns how long the latest writes took, a few hundred at most. A database is sent more slowly while they take
    /// longer than before its transfer.
    ///
    /// `seen` is 0 in the first call of a transfer. The node updates it, and later calls only return newer writes.
    fn write_latencies(&self, _seen: &mut u64) -> Vec<Duration> {
        Vec::new()
    }

    /// Returns the members for the response of `/members`.
    fn members(&self) -> Vec<Member>;

    /// Returns the cluster version for `/version`, or `None` if it is not decided yet.
    fn cluster_version(&self) -> Option<String>;

    /// Returns the server version for `/version`, or `None` if it is the one in [`Identity`](crate::Identity). The cluster
    /// version follows it.
    fn reported_version(&self) -> Option<String> {
        None
    }

    /// Returns the version of the storage schema for `/version`, or `None` if it is not known.
    fn storage_version(&self) -> Option<String> {
        None
    }

    /// Reports that a peer belongs to another cluster: this member or the peer has rejected a request. Called
    /// after each attempt.
    fn cluster_id_mismatch(&self, peer: MemberId, theirs: ClusterId);

    /// Reports that a peer considers this member removed from the cluster. etcd stops in this case.
    fn removed_by_cluster(&self, peer: MemberId);

    /// Stores the database that belongs to the snapshot message `message`. Returns its size in bytes.
    ///
    /// Called on a thread that may block. If the peer fails, reading returns an error, and the stored part
    /// must be discarded. After success, the message is passed to [`Node::receive`].
    ///
    /// # Errors
    /// If the database was not stored. The peer is told that the snapshot has failed.
    fn store_snapshot(&self, message: &Message, database: &mut dyn io::Read) -> io::Result<u64>;
}

/// The format of a database for another member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SnapshotFormat {
    /// The format of Go's etcd. All members accept it.
    Etcd,
    /// The format of this server.
    Own,
}

/// A database to send. Its methods are called on a thread that may block.
pub trait SnapshotSource: Send + 'static {
    /// Prepares the database in this format. Called once, before [`SnapshotSource::write_to`]. No peer waits
    /// for data yet: Go's etcd closes a connection after five seconds without data.
    ///
    /// # Errors
    /// If the database cannot be read. Nothing is sent.
    fn prepare(&mut self, format: SnapshotFormat) -> io::Result<()>;

    /// Writes the whole database and returns its size in bytes. Called once. If the peer fails, writing
    /// returns an error.
    ///
    /// # Errors
    /// If the database cannot be read or sent. The peer discards the received part.
    fn write_to(self: Box<Self>, out: &mut dyn io::Write) -> io::Result<u64>;
}
