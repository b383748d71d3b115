//! Sends a database to a peer that needs entries which the log no longer has.
//!
//! # Source
//! etcd `server/etcdserver/api/rafthttp/snapshot_sender.go`.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{BufMut as _, Bytes, BytesMut};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::Message;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, StatusCode};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::Peer;
use super::receiver::snapshot_format;
use crate::background;
use crate::blocking::{self, ChannelBody, Progress};
use crate::exchange::{Exchange, ExchangeError, request};
use crate::metrics::SnapshotMetrics;
use crate::net::Connector;
use crate::node::{SnapshotFormat, SnapshotSource};
use crate::pace::RateLimited;
use crate::repair::DATABASE_PATH;
use crate::url::PeerUrl;

/// The result of one snapshot. Dropping it reports a failure, unless `ok` is set. This includes a task that
/// was cancelled before it started.
pub(super) struct Outcome {
    peer: Arc<Peer>,
    metrics: SnapshotMetrics,
    ok: bool,
}

impl Outcome {
    /// Counts a new snapshot for `peer`.
    pub(super) fn new(peer: Arc<Peer>) -> Self {
        let metrics = peer.shared.metrics.sent_snapshot(peer.id);
        metrics.inflight.inc();
        Self { peer, metrics, ok: false }
    }
}

impl Drop for Outcome {
    fn drop(&mut self) {
        self.metrics.inflight.dec();
        if self.ok {
            self.metrics.success.inc();
        } else {
            self.metrics.failures.inc();
            self.peer.report_lost();
        }
        self.peer.snapshot.store(false, Ordering::Release);
        self.peer.node().report_snapshot(self.peer.id, self.ok);
    }
}

/// How many times the pause after a failure can double.
const MAX_DOUBLINGS: u32 = 4;

/// Sends `message`, followed by the database. After a failure, the report to Raft is delayed, because Raft
/// then starts the next attempt at once.
pub(super) async fn send(mut outcome: Outcome, message: Message, source: Box<dyn SnapshotSource>) {
    let peer = Arc::clone(&outcome.peer);
    attempt(&mut outcome, message, source).await;
    if outcome.ok {
        peer.failed_snapshots.store(0, Ordering::Relaxed);
    } else {
        let failures = peer.failed_snapshots.fetch_add(1, Ordering::Relaxed);
        sleep(peer.options().snapshot_retry * (1 << failures.min(MAX_DOUBLINGS))).await;
    }
}

/// Sends a database that the peer has asked for. Raft does not run there, so this says nothing about the connection.
pub(super) async fn send_for_repair(peer: Arc<Peer>, message: Message, source: Box<dyn SnapshotSource>) {
    let Ok(_permit) = Arc::clone(&peer.shared.snapshot_sends).acquire_owned().await else { return };
    let (url, start) = (peer.urls.pick(), Instant::now());
    let metrics = peer.shared.metrics.sent_snapshot(peer.id);
    match transfer(&peer, &url, DATABASE_PATH, &message, source).await {
        Ok(bytes) => {
            metrics.success.inc();
            metrics.bytes.inc_by(bytes);
            metrics.seconds.observe(start.elapsed());
            info!(peer_id = %peer.id, bytes, took_ms = start.elapsed().as_millis(), "sent the database for a repair");
        }
        Err(error) => {
            metrics.failures.inc();
            peer.urls.unreachable(&url);
            warn!(peer_id = %peer.id, url = %url, %error, "failed to send the database for a repair");
        }
    }
}

async fn attempt(outcome: &mut Outcome, message: Message, source: Box<dyn SnapshotSource>) {
    let peer = Arc::clone(&outcome.peer);
    let Ok(_permit) = Arc::clone(&peer.shared.snapshot_sends).acquire_owned().await else { return };
    let index =
        message.snapshot.as_ref().and_then(|snapshot| snapshot.metadata.as_ref()).map(|meta| meta.index);
    let start = Instant::now();
    let url = peer.urls.pick();
    info!(peer_id = %peer.id, url = %url, snapshot_index = index, "sending database snapshot");
    match transfer(&peer, &url, "/raft/snapshot", &message, source).await {
        Ok(bytes) => {
            outcome.ok = true;
            outcome.metrics.bytes.inc_by(bytes);
            outcome.metrics.seconds.observe(start.elapsed());
            peer.status.activate();
            let took_ms = start.elapsed().as_millis();
            info!(peer_id = %peer.id, snapshot_index = index, bytes, took_ms, "sent database snapshot");
        }
        Err(error) => {
            peer.urls.unreachable(&url);
            peer.status.deactivate("post snapshot", url.as_str(), &error.to_string());
            peer.shared.report_refusal(peer.id, &error, false);
            warn!(peer_id = %peer.id, url = %url, snapshot_index = index, %error, "failed to send database snapshot");
        }
    }
}

/// Returns the number of sent bytes.
async fn transfer(
    peer: &Peer,
    url: &PeerUrl,
    path: &str,
    message: &Message,
    source: Box<dyn SnapshotSource>,
) -> Result<u64, ExchangeError> {
    let options = peer.options();
    let connector = Connector { write_timeout: options.snapshot_stall, ..peer.shared.connector() };
    let mut exchange = Exchange::open(&connector, url).await?;
    let format = snapshot_format(peer, url, &mut exchange).await?;
    let source = prepare(source, format).await?;
    if format == SnapshotFormat::Etcd {
        // Preparing may take longer than five seconds, after which Go's etcd closes an idle connection.
        exchange = Exchange::open(&connector, url).await?;
    }
    let (writer, body, progress) = blocking::body(framed(message));
    let (node, limit) = (Arc::clone(&peer.shared.node), options.snapshot_rate_limit);
    let writing = background::start("snapshot-send", move || {
        let mut paced = RateLimited::new(writer, move |seen| node.write_latencies(seen), limit);
        source.write_to(&mut paced)?;
        paced.into_inner().finish()
    });
    let mut request = request(&peer.shared, Method::POST, url, path, body);
    request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    let posted = tokio::select! {
        posted = post(&mut exchange, request) => posted,
        () = stalled(peer, &progress) => Err(ExchangeError::Timeout),
    };
    // This closes the body, so that the writing thread does not wait forever.
    drop(exchange);
    let written = writing.await;
    posted?;
    match written {
        Ok(()) => Ok(progress.bytes()),
        Err(error) => Err(ExchangeError::Body(error.to_string())),
    }
}

async fn prepare(
    mut source: Box<dyn SnapshotSource>,
    format: SnapshotFormat,
) -> Result<Box<dyn SnapshotSource>, ExchangeError> {
    let prepared =
        background::start("snapshot-prepare", move || source.prepare(format).map(|()| source)).await;
    prepared.map_err(|error| ExchangeError::Body(error.to_string()))
}

async fn post(
    exchange: &mut Exchange<ChannelBody>,
    request: http::Request<ChannelBody>,
) -> Result<(), ExchangeError> {
    let response = exchange.send(request).await?;
    if response.status() == StatusCode::NO_CONTENT {
        return Ok(());
    }
    Err(exchange.rejection(response).await)
}

/// Returns when the snapshot has made no progress for too long.
async fn stalled(peer: &Peer, progress: &Progress) {
    let options = peer.options();
    let step = options.snapshot_stall.min(options.snapshot_response).min(Duration::from_secs(1));
    let mut last = (0, false, Instant::now());
    loop {
        let (bytes, ended) = (progress.bytes(), progress.ended());
        if (bytes, ended) != (last.0, last.1) {
            last = (bytes, ended, Instant::now());
        }
        let patience = if ended { options.snapshot_response } else { options.snapshot_stall };
        if last.2.elapsed() >= patience {
            return;
        }
        sleep(step).await;
    }
}

fn framed(message: &Message) -> Bytes {
    let len = message.encoded_len();
    let mut bytes = BytesMut::with_capacity(8 + len);
    bytes.put_u64(len as u64);
    message.encode_raw(&mut bytes);
    bytes.freeze()
}
