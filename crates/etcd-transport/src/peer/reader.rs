//! Reads a stream. This member opens the connection, and the response of the peer is the stream.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_failpoints::Failpoint;
use etcd_membership::Timeline;
use etcd_proto::raftpb::Message;
use http::{HeaderMap, Method, Response, StatusCode};
use http_body::Body as _;
use http_body_util::Empty;
use hyper::body::Incoming;
use tokio::time::{Interval, MissedTickBehavior, interval, sleep, timeout};
use tracing::{info, warn};

use super::Peer;
use super::rejection_log::{Next, RejectionLog, is_refused};
use crate::codec::{DecodeError, Decoder, StreamKind};
use crate::exchange::{Exchange, ExchangeError, describe_error, request};
use crate::identity::{CLUSTER_ID, RAFT_TO, text};
use crate::node::ReceiveError;
use crate::timeline;
use crate::url::PeerUrl;
use crate::version::has_streams;

/// The maximum number of messages that are passed to the node at once.
const BATCH: usize = 1024;

/// The reason why a stream has ended.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
enum ReadError {
    #[error("the peer closed the stream")]
    Closed,
    #[error("{0}")]
    Broken(String),
    #[error("no data was received for too long")]
    Silent,
    #[error("{0}")]
    Decode(DecodeError),
    #[error("{0}")]
    Receive(ReceiveError),
    #[error("{}", ExchangeError::TimelineMismatch)]
    TimelineMismatch,
}

/// Keeps one stream from the peer open until the peer is stopped.
pub(super) async fn run(peer: Arc<Peer>, kind: StreamKind) {
    let mut refusals = RejectionLog::default();
    loop {
        // The copy of a member would take the stream away from its original.
        if let Some(gate) = peer.node().gate() {
            gate.unlocked().await;
        }
        let url = peer.urls.pick();
        let stream = open(&peer, kind, &url).await;
        peer.metrics.timeline_mismatch.set(matches!(stream, Err(ExchangeError::TimelineMismatch)).into());
        match stream {
            Ok(mut stream) => {
                peer.status.activate();
                peer.reconnected();
                info!(peer_id = %peer.id, stream = kind.name(), url = %url, "established TCP streaming connection with remote peer");
                let opened = Instant::now();
                peer.read_streams.fetch_add(1, Ordering::Relaxed);
                let error = stream.pump(&peer).await;
                peer.read_streams.fetch_sub(1, Ordering::Relaxed);
                warn!(peer_id = %peer.id, stream = kind.name(), url = %url, %error, "lost TCP streaming connection with remote peer");
                if !matches!(error, ReadError::Closed) {
                    peer.status.deactivate("read", url.as_str(), &error.to_string());
                }
                refusals.stream_lost();
                // The next attempt shows at once whether the process of the peer has ended.
                if opened.elapsed() > peer.options().dial_retry {
                    continue;
                }
            }
            Err(error) => {
                peer.urls.unreachable(&url);
                peer.status.deactivate("dial", url.as_str(), &error.to_string());
                peer.shared.report_refusal(peer.id, &error, true);
                match refusals.failed(is_refused(&error), peer.urls.all().len()) {
                    Next::Ended => peer.node().report_ended(peer.id),
                    Next::Continue => continue,
                    Next::Wait => {}
                }
            }
        }
        sleep(peer.options().dial_retry).await;
    }
}

/// # Source
/// etcd `server/etcdserver/api/rafthttp/stream.go`, `dial`.
async fn open(peer: &Peer, kind: StreamKind, url: &PeerUrl) -> Result<Stream, ExchangeError> {
    let mut exchange = Exchange::open(&peer.shared.connector(), url).await?;
    let path = format!("{}{}", kind.path(), peer.shared.identity.member);
    let mut request = request(&peer.shared, Method::GET, url, &path, Empty::new());
    crate::identity::insert(request.headers_mut(), RAFT_TO, &peer.id.to_string());
    let patience = peer.options().read_timeout;
    let response = timeout(patience, exchange.send(request)).await.map_err(|_| ExchangeError::Timeout)??;
    // A peer that does not know this member yet must still get its messages. Only members send a cluster id.
    if matches!(response.status(), StatusCode::OK | StatusCode::NOT_FOUND)
        && text(response.headers(), &CLUSTER_ID) == Some(&peer.shared.identity.cluster.to_string())
    {
        peer.meet(response.headers());
    }
    if response.status() != StatusCode::OK {
        let error = timeout(patience, exchange.rejection(response)).await;
        return Err(error.unwrap_or(ExchangeError::Timeout));
    }
    check_version(response.headers())?;
    let decoder = Decoder::new(kind, peer.shared.identity.member, peer.id, peer.options().max_message_bytes);
    Ok(Stream::new(exchange, response, decoder, kind, patience))
}

fn check_version(headers: &HeaderMap) -> Result<(), ExchangeError> {
    if has_streams(headers) { Ok(()) } else { Err(ExchangeError::IncompatibleVersion) }
}

struct Stream {
    exchange: Exchange<Empty<Bytes>>,
    body: Incoming,
    /// The timeline of the peer when the stream was opened.
    timeline: Timeline,
    decoder: Decoder,
    kind: StreamKind,
    /// Ticks at half of the time that the peer may be silent.
    silence: Interval,
    /// The number of ticks since the last received data.
    silent: u8,
    received: u64,
}

impl Stream {
    fn new(
        exchange: Exchange<Empty<Bytes>>,
        response: Response<Incoming>,
        decoder: Decoder,
        kind: StreamKind,
        read_timeout: Duration,
    ) -> Self {
        let mut silence = interval(read_timeout / 2);
        silence.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (timeline, body) = (timeline::of(response.headers()), response.into_body());
        Self { exchange, body, timeline, decoder, kind, silence, silent: 0, received: 0 }
    }

    /// Passes messages to the node until the stream ends.
    async fn pump(&mut self, peer: &Peer) -> ReadError {
        loop {
            let mut messages = Vec::new();
            let outcome = std::future::poll_fn(|cx| self.poll_batch(cx, &mut messages)).await;
            let received = std::mem::take(&mut self.received);
            peer.metrics.received_bytes.inc_by(received);
            if etcd_failpoints::try_reach(Failpoint::RaftDropHeartbeat).is_err() {
                messages.clear();
            }
            if peer.node().timeline().conflicts_with(self.timeline) {
                return ReadError::TimelineMismatch;
            }
            if !messages.is_empty() && peer.admits(&messages).await {
                if self.kind == StreamKind::MsgApp {
                    peer.shared.received_appends.note(messages.len() as u64, received, Instant::now());
                }
                if let Err(error) = peer.node().receive(messages).await {
                    peer.metrics.received_failures.inc();
                    return ReadError::Receive(error);
                }
                self.silent = 0;
            }
            if let Err(error) = outcome {
                return error;
            }
        }
    }

    /// Collects messages until no more data is available. Returns an error if the stream has ended.
    fn poll_batch(
        &mut self,
        cx: &mut Context<'_>,
        messages: &mut Vec<Message>,
    ) -> Poll<Result<(), ReadError>> {
        loop {
            match self.poll_chunk(cx) {
                Poll::Ready(Some(Ok(chunk))) => {
                    self.silent = 0;
                    self.received += chunk.len() as u64;
                    if let Err(error) = self.decoder.feed(&chunk, messages) {
                        return Poll::Ready(Err(ReadError::Decode(error)));
                    }
                    if messages.len() >= BATCH {
                        return Poll::Ready(Ok(()));
                    }
                }
                Poll::Ready(Some(Err(error))) => {
                    return Poll::Ready(Err(ReadError::Broken(describe_error(&error))));
                }
                Poll::Ready(None) => return Poll::Ready(Err(ReadError::Closed)),
                Poll::Pending if !messages.is_empty() => return Poll::Ready(Ok(())),
                Poll::Pending => return self.poll_silence(cx),
            }
        }
    }

    fn poll_chunk(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Bytes, hyper::Error>>> {
        let mut moved = false;
        loop {
            match Pin::new(&mut self.body).poll_frame(cx) {
                Poll::Ready(Some(Ok(frame))) => {
                    if let Ok(data) = frame.into_data() {
                        return Poll::Ready(Some(Ok(data)));
                    }
                }
                Poll::Ready(Some(Err(error))) => return Poll::Ready(Some(Err(error))),
                Poll::Ready(None) => return Poll::Ready(None),
                Poll::Pending if moved => return Poll::Pending,
                Poll::Pending => {
                    self.exchange.poll(cx);
                    moved = true;
                }
            }
        }
    }

    fn poll_silence(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), ReadError>> {
        while self.silence.poll_tick(cx).is_ready() {
            self.silent += 1;
            if self.silent > 2 {
                return Poll::Ready(Err(ReadError::Silent));
            }
        }
        Poll::Pending
    }
}
