//! One peer: its streams, its separate requests, and the choice between them for each message.

mod floors;
mod outbox;
mod pipeline;
mod probe;
mod reader;
mod receiver;
mod rejection_log;
mod snapshot;
mod status;
mod stream_body;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use etcd_membership::MemberId;
use etcd_proto::raftpb::{Message, MessageType};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use self::floors::Sharing;
use self::outbox::{Outbox, Pushed};
use self::status::Status;
use crate::codec::StreamKind;
use crate::metrics::PeerMetrics;
use crate::node::SnapshotSource;
use crate::shared::Shared;
use crate::traffic::{SendStats, SendingLog};
use crate::url::{PeerUrl, UrlPicker};
use crate::{Node, Options};

pub(crate) use self::probe::Health;
pub(crate) use self::receiver::OWN_FORMAT;
pub use self::status::{PeerFailure, PeerStatus};
pub(crate) use self::stream_body::StreamBody;

/// Whether the other side is a known member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// A known member: it has streams, separate requests and probes.
    Peer,
    /// A sender that the local members do not contain yet: it only gets responses, as separate requests.
    Remote,
}

pub(crate) struct Peer {
    id: MemberId,
    shared: Arc<Shared>,
    urls: UrlPicker,
    status: Status,
    metrics: PeerMetrics,
    sending: SendingLog,
    sharing: Sharing,
    msgapp: Outbox,
    message: Outbox,
    pipeline: mpsc::Sender<Message>,
    /// The number of open streams that this member has requested from the peer.
    read_streams: AtomicU32,
    /// Whether a snapshot is being sent to this peer.
    snapshot: AtomicBool,
    /// The number of failed snapshots since the last successful one.
    failed_snapshots: AtomicU32,
    cancel: CancellationToken,
}

impl Peer {
    /// Starts the tasks of the peer. `urls` must not be empty.
    pub(crate) fn start(shared: Arc<Shared>, id: MemberId, urls: Vec<PeerUrl>, role: Role) -> Arc<Self> {
        let options = &shared.options;
        let metrics = shared.metrics.peer(shared.identity.member, id);
        let (pipeline, posts) = mpsc::channel(options.pipeline_queue);
        let peer = Arc::new(Self {
            id,
            urls: UrlPicker::new(urls),
            status: Status::new(id, metrics.clone()),
            metrics,
            sending: SendingLog::default(),
            sharing: Sharing::default(),
            msgapp: Outbox::new(options.stream_queue, options.stream_queue_bytes),
            message: Outbox::new(options.stream_queue, options.stream_queue_bytes),
            pipeline,
            read_streams: AtomicU32::new(0),
            snapshot: AtomicBool::new(false),
            failed_snapshots: AtomicU32::new(0),
            cancel: shared.cancel.child_token(),
            shared,
        });
        let posts = Arc::new(tokio::sync::Mutex::new(posts));
        for _ in 0..peer.options().pipeline_workers {
            peer.spawn(pipeline::work(Arc::clone(&peer), Arc::clone(&posts)));
        }
        if let Some(gate) = peer.node().gate() {
            peer.spawn(floors::run(Arc::clone(&peer), gate.clone()));
        }
        if role == Role::Peer {
            for kind in [StreamKind::MsgApp, StreamKind::Message] {
                peer.spawn(reader::run(Arc::clone(&peer), kind));
            }
            peer.spawn(probe::run(Arc::clone(&peer)));
        }
        info!(peer_id = %id, urls = ?peer.urls.all(), ?role, "started remote peer");
        peer
    }

    /// Queues a message without waking up the streams. Call [`Peer::wake`] after the last message.
    ///
    /// # Source
    /// etcd `server/etcdserver/api/rafthttp/peer.go`, `pick` and `send`.
    pub(crate) fn push(&self, message: Message) {
        let kind = message.r#type;
        let snapshot = kind == MessageType::MsgSnap as i32;
        let append = kind == MessageType::MsgApp as i32;
        let mut pushed = if self.may_send(&message) { Pushed::Inactive } else { Pushed::Full };
        let mut message = Some(message);
        if pushed == Pushed::Inactive && append {
            pushed = self.msgapp.push(&mut message);
        }
        if pushed == Pushed::Inactive && !snapshot {
            pushed = self.message.push(&mut message);
        }
        if pushed == Pushed::Inactive {
            pushed = self.post(message);
        }
        if pushed != Pushed::Queued {
            debug!(peer_id = %self.id, kind, active = self.status.is_active(), "dropped internal Raft message since sending buffer is full");
            self.report_lost();
            if snapshot {
                self.node().report_snapshot(self.id, false);
            }
        }
    }

    /// Queues a message as a separate request.
    fn post(&self, message: Option<Message>) -> Pushed {
        let Some(message) = message else { return Pushed::Queued };
        if self.pipeline.try_send(message).is_ok() { Pushed::Queued } else { Pushed::Full }
    }

    pub(crate) fn is_streaming(&self) -> bool {
        self.read_streams.load(Ordering::Relaxed) > 0
    }

    /// Wakes up the streams, so that they send the queued messages.
    pub(crate) fn wake(&self) {
        self.msgapp.wake();
        self.message.wake();
    }

    /// Sends a message followed by a database, in a separate task.
    pub(crate) fn send_snapshot(self: &Arc<Self>, message: Message, source: Box<dyn SnapshotSource>) {
        if !self.may_send(&message) || self.snapshot.swap(true, Ordering::AcqRel) {
            self.node().report_snapshot(self.id, false);
            return;
        }
        self.spawn(snapshot::send(snapshot::Outcome::new(Arc::clone(self)), message, source));
    }

    /// Sends a database for a repair, in a separate task. It is no message of Raft, so it needs no gate.
    pub(crate) fn send_database(self: &Arc<Self>, message: Message, source: Box<dyn SnapshotSource>) {
        self.spawn(snapshot::send_for_repair(Arc::clone(self), message, source));
    }

    pub(crate) fn update(&self, urls: Vec<PeerUrl>) {
        self.urls.update(urls);
    }

    pub(crate) fn stop(&self) {
        self.cancel.cancel();
        self.msgapp.close();
        self.message.close();
        self.metrics.active.set(0);
        self.metrics.timeline_mismatch.set(0);
        info!(peer_id = %self.id, "stopped remote peer");
    }

    pub(crate) fn status(&self) -> PeerStatus {
        self.status.snapshot(self.urls.all())
    }

    pub(crate) fn sending(&self) -> SendStats {
        self.sending.read()
    }

    pub(crate) fn metrics(&self) -> &PeerMetrics {
        &self.metrics
    }

    fn options(&self) -> &Options {
        &self.shared.options
    }

    fn node(&self) -> &dyn Node {
        &*self.shared.node
    }

    fn outbox(&self, kind: StreamKind) -> &Outbox {
        match kind {
            StreamKind::Message => &self.message,
            StreamKind::MsgApp => &self.msgapp,
        }
    }

    /// Registers a new connection on which the peer reads a stream.
    fn attach(&self, kind: StreamKind) -> Option<u64> {
        let (generation, lost) = self.outbox(kind).attach()?;
        if lost > 0 {
            self.report_lost();
        }
        self.status.activate();
        info!(peer_id = %self.id, stream = kind.name(), "established TCP streaming connection with remote peer, which opened it");
        Some(generation)
    }

    /// Removes such a connection. `taken` is the number of messages that were taken from the queue but not
    /// sent.
    fn detach(&self, kind: StreamKind, generation: u64, taken: usize) {
        let Some(lost) = self.outbox(kind).detach(generation) else { return };
        if lost + taken > 0 {
            self.report_lost();
        }
        self.status.deactivate("write", "", "the peer's stream was closed");
    }

    /// Reports that at least one message was lost.
    fn report_lost(&self) {
        self.metrics.sent_failures.inc();
        self.node().report_unreachable(self.id);
    }

    /// Runs a task until it ends or the peer is stopped.
    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let cancel = self.cancel.clone();
        self.shared.spawn(async move {
            cancel.run_until_cancelled(task).await;
        });
    }
}
