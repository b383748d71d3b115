//! Sends the messages of Raft to the peers.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use etcd_consensus::Outbox;
use etcd_membership::Cluster;
use etcd_proto::raftpb::Message;
use etcd_snapshot::BoltFile;
use etcd_storage::Snapshot;
use etcd_transport::{SnapshotFormat, SnapshotSource, Transport};

/// Sends messages and snapshots through the transport.
pub(crate) struct PeerOutbox(Transport);

/// The state of the state machine after one entry.
pub(crate) struct PinnedState {
    pub(crate) database: Snapshot,
    pub(crate) cluster: Arc<Cluster>,
}

impl PeerOutbox {
    pub(crate) const fn new(transport: Transport) -> Self {
        Self(transport)
    }
}

impl Outbox<PinnedState> for PeerOutbox {
    fn send(&self, messages: Vec<Message>) {
        self.0.send(messages);
    }

    fn send_snapshot(&self, mut message: Message, state: PinnedState) {
        if let Some(snapshot) = &mut message.snapshot {
            snapshot.data = etcd_snapshot::members_json(&state.cluster).into();
        }
        self.0.send_snapshot(message, Box::new(Database { snapshot: state.database, planned: None }));
    }
}

/// A database that is sent to a member.
struct Database {
    snapshot: Snapshot,
    /// The file for members of Go's etcd.
    planned: Option<BoltFile>,
}

impl SnapshotSource for Database {
    fn prepare(&mut self, format: SnapshotFormat) -> io::Result<()> {
        if format == SnapshotFormat::Etcd {
            let content = etcd_snapshot::for_go(self.snapshot.clone(), self.snapshot.consistent_index());
            let planned = BoltFile::plan(content).map_err(io::Error::other)?;
            self.planned = Some(planned);
        }
        Ok(())
    }

    fn write_to(self: Box<Self>, out: &mut dyn io::Write) -> io::Result<u64> {
        let Some(planned) = self.planned else {
            return self.snapshot.write_to(out).map_err(io::Error::other);
        };
        let started = Instant::now();
        planned.write_to(out).map_err(io::Error::other)?;
        self.snapshot.note_sent(started.elapsed());
        Ok(planned.bytes())
    }
}
