//! Passes data between the transport and the other parts of this member.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use etcd_apply::ClusterState;
use etcd_consensus::{Raft, SubmitError};
use etcd_membership::{ClusterId, Member, MemberId, Timeline};
use etcd_metrics::{Histogram, doubled};
use etcd_proto::raftpb::Message;
use etcd_storage::Compression;
use etcd_telemetry::with_causes;
use etcd_transport::{Gate, Node, ReceiveError};
use prometheus_client::registry::Registry;
use tokio::sync::watch;
use tracing::warn;

use crate::autopilot::progress::ReceivedBytes;
use crate::membership::foreign_peers::ForeignPeers;
use crate::timeline::TimelineState;
use crate::versions::{MemberVersion, storage_version};

/// A message of a peer that says that this member does not belong to its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Mismatch {
    /// Members of the initial cluster belong to another cluster.
    ForeignPeers(ForeignPeers),
    /// This member was removed from the cluster.
    Removed,
}

/// Implements the requests of the transport.
pub(crate) struct PeerNode {
    pub(crate) raft: Raft,
    pub(crate) cluster: ClusterState,
    pub(crate) timeline: Arc<TimelineState>,
    pub(crate) gate: Gate,
    /// The members of the cluster until the log contains them.
    pub(crate) initial: Vec<Member>,
    pub(crate) snap_dir: PathBuf,
    /// The option for received databases.
    pub(crate) compression: Compression,
    pub(crate) mismatch: Arc<watch::Sender<Option<Mismatch>>>,
    pub(crate) received: ReceiveTimes,
    pub(crate) received_bytes: ReceivedBytes,
}

/// The durations of storing received databases.
pub(crate) struct ReceiveTimes {
    total: Histogram,
    sync: Histogram,
}

impl ReceiveTimes {
    /// # Source
    /// etcd `server/etcdserver/api/snap/metrics.go`.
    pub(crate) fn register(registry: &mut Registry) -> Self {
        const BOUNDS: [u64; 10] = doubled(100_000);
        let times = Self { total: Histogram::new(&BOUNDS), sync: Histogram::default() };
        let help = "How long it takes to receive and store a database";
        registry.register("etcd_snap_db_save_total_duration_seconds", help, times.total.clone());
        let help = "How long syncs of received databases take";
        registry.register("etcd_snap_db_fsync_duration_seconds", help, times.sync.clone());
        times
    }
}

#[async_trait::async_trait]
impl Node for PeerNode {
    async fn receive(&self, messages: Vec<Message>) -> Result<(), ReceiveError> {
        self.raft.step(messages).map_err(|error| match error {
            // Raft repeats lost messages. The sender gets an error, so that it sends more slowly.
            SubmitError::TooManyRequests => ReceiveError::Busy,
            _ => ReceiveError::Stopped,
        })
    }

    fn is_removed(&self, id: MemberId) -> bool {
        self.cluster.get().is_removed(id)
    }

    fn timeline(&self) -> Timeline {
        self.timeline.get()
    }

    fn gate(&self) -> Option<&Gate> {
        Some(&self.gate)
    }

    fn report_unreachable(&self, id: MemberId) {
        self.raft.report_unreachable(id.get());
    }

    fn report_ended(&self, id: MemberId) {
        self.raft.report_ended(id.get());
    }

    fn report_snapshot(&self, id: MemberId, ok: bool) {
        self.raft.report_snapshot(id.get(), ok);
    }

    fn write_latencies(&self, seen: &mut u64) -> Vec<Duration> {
        self.raft.commit_latencies(seen)
    }

    fn members(&self) -> Vec<Member> {
        let members = self.cluster.members();
        if members.is_empty() { self.initial.clone() } else { members }
    }

    fn cluster_version(&self) -> Option<String> {
        self.cluster.get().version().map(|version| version.to_string())
    }

    fn reported_version(&self) -> Option<String> {
        Some(MemberVersion::local(self.cluster.get().version()).reported.to_string())
    }

    fn storage_version(&self) -> Option<String> {
        storage_version(self.cluster.get().version())
    }

    fn cluster_id_mismatch(&self, peer: MemberId, theirs: ClusterId) {
        // Other processes can send any id.
        if !self.initial.iter().any(|member| member.id == peer) {
            return;
        }
        self.mismatch.send_if_modified(|known| match known {
            Some(Mismatch::Removed) => false,
            Some(Mismatch::ForeignPeers(foreign_peers)) => foreign_peers.note(peer, theirs, Instant::now()),
            None => {
                let mut foreign_peers = ForeignPeers::default();
                foreign_peers.note(peer, theirs, Instant::now());
                *known = Some(Mismatch::ForeignPeers(foreign_peers));
                true
            }
        });
    }

    fn removed_by_cluster(&self, _peer: MemberId) {
        self.mismatch.send_replace(Some(Mismatch::Removed));
    }

    fn store_snapshot(&self, message: &Message, database: &mut dyn io::Read) -> io::Result<u64> {
        let snapshot = message.snapshot.clone().unwrap_or_default();
        if etcd_snapshot::has_client_keys(&snapshot.data) {
            warn!("the snapshot of the leader contains keys of the v2 API; they are ignored");
        }
        let metadata = snapshot.metadata.unwrap_or_default();
        let begun = Instant::now();
        let received = etcd_snapshot::receive(
            &etcd_snapshot::received_path(&self.snap_dir, metadata.index),
            &metadata,
            self.compression,
            &mut self.received_bytes.count(database),
        )
        .map_err(|error| io::Error::other(with_causes(&error)))?;
        self.received.total.observe(begun.elapsed());
        self.received.sync.observe(received.sync);
        Ok(received.bytes)
    }
}
