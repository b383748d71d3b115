//! `/raft/snapshot`: receives a message, followed by a database.

use std::io;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::Response;
use bytes::{Buf as _, Bytes, BytesMut};
use etcd_http::Share;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{Message, MessageType};
use http::{Method, StatusCode};
use tokio::time::Instant;
use tracing::{info, warn};

use super::incoming::Incoming;
use super::{Port, Refused, TOO_MANY_MESSAGES, address, no_content, refused, sender};
use crate::metrics::SnapshotMetrics;
use crate::pace::RateLimited;
use crate::{background, blocking};

/// The maximum size of the message before the database.
const MESSAGE_LIMIT: usize = 64 << 20;
const LENGTH: usize = 8;

const TOO_MANY: &str = "too many snapshots at once";

/// # Source
/// etcd `server/etcdserver/api/rafthttp/http.go`, `snapshotHandler`.
pub(super) async fn receive(State(port): State<Arc<Port>>, request: Request) -> Response {
    if let Err(refused) = Port::allow(request.method(), &Method::POST) {
        return *refused;
    }
    let from = port.known(sender(request.headers()));
    let metrics = port.inner.shared.metrics.received_snapshot(from);
    if let Err(refused) = port.check(request.headers()) {
        metrics.failures.inc();
        return *refused;
    }
    let address = address(&request);
    let (message, database) = (port.posts.begin(address), port.snapshots.begin(address));
    let start = Instant::now();
    metrics.inflight.inc();
    let outcome = tokio::select! {
        biased;
        outcome = take(&port, request, &metrics, &message, &database) => outcome,
        () = message.ended() => Err(refused(StatusCode::SERVICE_UNAVAILABLE, TOO_MANY_MESSAGES)),
        () = database.ended() => Err(refused(StatusCode::SERVICE_UNAVAILABLE, TOO_MANY)),
    };
    metrics.inflight.dec();
    if outcome.is_ok() {
        metrics.success.inc();
        metrics.seconds.observe(start.elapsed());
    } else {
        metrics.failures.inc();
    }
    port.identified(outcome.unwrap_or_else(|refused| *refused))
}

/// Receives a snapshot. `held` counts the bytes of its message, `database` counts the database itself.
async fn take(
    port: &Port,
    request: Request,
    metrics: &SnapshotMetrics,
    held: &Share,
    database: &Share,
) -> Result<Response, Refused> {
    let (head, body) = request.into_parts();
    port.note_sender(&head.headers);
    let mut incoming = Incoming::new(body, port.inner.shared.options.snapshot_stall);
    let limit = MESSAGE_LIMIT.min(port.inner.shared.options.max_message_bytes);
    let (message, rest) = read_message(&mut incoming, limit, held).await.map_err(|reason| {
        refused(StatusCode::BAD_REQUEST, &format!("failed to decode raft message ({reason})"))
    })?;
    if message.r#type != MessageType::MsgSnap as i32 {
        return Err(refused(StatusCode::BAD_REQUEST, "wrong raft message type"));
    }
    port.accept(&message)?;
    port.admit(&head.headers, &message).await?;
    database.grow(1).map_err(|_full| refused(StatusCode::SERVICE_UNAVAILABLE, TOO_MANY))?;
    let peer_id = etcd_membership::MemberId::new(message.from);
    let index =
        message.snapshot.as_ref().and_then(|snapshot| snapshot.metadata.as_ref()).map(|meta| meta.index);
    info!(%peer_id, snapshot_index = index, "receiving database snapshot");
    let (message, bytes) = store(port, message, rest, incoming, database).await.map_err(|reason| {
        warn!(%peer_id, snapshot_index = index, error = %reason, "failed to save incoming database snapshot");
        refused(StatusCode::INTERNAL_SERVER_ERROR, &format!("failed to save KV snapshot ({reason})"))
    })?;
    metrics.bytes.inc_by(bytes);
    info!(%peer_id, snapshot_index = index, bytes, "received and saved database snapshot");
    match port.inner.shared.node.receive(vec![message]).await {
        Ok(()) => Ok(no_content()),
        Err(reason) => Err(refused(
            StatusCode::INTERNAL_SERVER_ERROR,
            &format!("failed to process raft message ({reason})"),
        )),
    }
}

/// Passes the database to the node, which reads it on another thread.
async fn store(
    port: &Port,
    message: Message,
    first: Bytes,
    mut incoming: Incoming,
    share: &Share,
) -> io::Result<(Message, u64)> {
    let (feed, reader) = blocking::reader();
    let node = Arc::clone(&port.inner.shared.node);
    let limit = port.inner.shared.options.snapshot_rate_limit;
    let storing = background::start("snapshot-receive", move || {
        let stored = node.store_snapshot(&message, &mut RateLimited::new(reader, |_| Vec::new(), limit));
        stored.map(|bytes| (message, bytes))
    });
    let mut chunk = Some(Ok(first));
    let mut complete = true;
    while let Some(next) = chunk {
        let failed = next.is_err();
        if feed.send(Some(next)).await.is_err() || failed {
            complete = false;
            break;
        }
        chunk = incoming.next(share).await;
    }
    if complete {
        complete = feed.send(None).await.is_ok();
    }
    drop(feed);
    let stored = storing.await?;
    if complete { Ok(stored) } else { Err(io::Error::other("the database was not read completely")) }
}

/// Reads the message. Also returns the bytes that were received after it.
async fn read_message(incoming: &mut Incoming, limit: usize, share: &Share) -> io::Result<(Message, Bytes)> {
    let mut buffer = BytesMut::new();
    let mut want = None;
    loop {
        if want.is_none() && buffer.len() >= LENGTH {
            let length = usize::try_from(buffer.get_u64()).ok().filter(|length| *length <= limit);
            want = Some(length.ok_or_else(|| io::Error::other("error limit exceeded"))?);
        }
        if let Some(length) = want.filter(|length| buffer.len() >= *length) {
            let message = Message::decode(buffer.split_to(length).freeze()).map_err(io::Error::other)?;
            return Ok((message, buffer.freeze()));
        }
        if !incoming.read(&mut buffer, usize::MAX, share).await? {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "unexpected EOF"));
        }
    }
}
