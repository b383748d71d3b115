//! `/raft`: receives a single message.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use bytes::{Bytes, BytesMut};
use etcd_http::Share;
use etcd_membership::MemberId;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{Message, MessageType};
use http::{Method, StatusCode};
use tokio::time::timeout;

use super::incoming::Incoming;
use super::{Port, Refused, TOO_MANY_MESSAGES, address, json, no_content, refused, sender};
use crate::Options;

/// # Source
/// etcd `server/etcdserver/api/rafthttp/http.go`, `pipelineHandler`.
pub(super) async fn receive(State(port): State<Arc<Port>>, request: Request) -> Response {
    if let Err(refused) = Port::allow(request.method(), &Method::POST) {
        return *refused;
    }
    if let Err(refused) = port.check(request.headers()) {
        return *refused;
    }
    let from = port.known(sender(request.headers()));
    let share = port.posts.begin(address(&request));
    let outcome = tokio::select! {
        biased;
        outcome = take(&port, request, &share) => outcome,
        () = share.ended() => Err(refused(StatusCode::SERVICE_UNAVAILABLE, TOO_MANY_MESSAGES)),
    };
    let response = outcome.unwrap_or_else(|refused| {
        port.inner.shared.metrics.received_failure(from);
        *refused
    });
    port.identified(response)
}

async fn take(port: &Port, request: Request, share: &Share) -> Result<Response, Refused> {
    let (head, body) = request.into_parts();
    port.note_sender(&head.headers);
    let shared = &port.inner.shared;
    let body = read(body, &shared.options, share).await?;
    let size = body.len() as u64;
    let message = Message::decode(body)
        .map_err(|_| refused(StatusCode::BAD_REQUEST, "error unmarshalling raft message"))?;
    let from = MemberId::new(message.from);
    if let Some(peer) = port.inner.peer(from) {
        peer.metrics().received_bytes.inc_by(size);
    }
    port.accept(&message)?;
    port.admit(&head.headers, &message).await?;
    if message.r#type == MessageType::MsgApp as i32 {
        shared.received_appends.note(1, size, std::time::Instant::now());
    }
    match shared.node.receive(vec![message]).await {
        Ok(()) => Ok(no_content()),
        Err(_) => Err(refused(StatusCode::INTERNAL_SERVER_ERROR, "error processing raft message")),
    }
}

/// Reads the whole message and adds its bytes to `share`.
async fn read(body: Body, options: &Options, share: &Share) -> Result<Bytes, Refused> {
    let mut incoming = Incoming::new(body, options.request_timeout);
    let mut body = BytesMut::new();
    let whole = async {
        while incoming.read(&mut body, options.max_message_bytes, share).await? {}
        Ok::<_, io::Error>(())
    };
    let status = match timeout(options.request_timeout, whole).await {
        Ok(Ok(())) => return Ok(body.freeze()),
        Ok(Err(error)) if error.kind() == io::ErrorKind::StorageFull => {
            return Err(refused(StatusCode::SERVICE_UNAVAILABLE, TOO_MANY_MESSAGES));
        }
        Ok(Err(error)) if error.kind() != io::ErrorKind::TimedOut => StatusCode::BAD_REQUEST,
        Ok(Err(_)) | Err(_) => StatusCode::REQUEST_TIMEOUT,
    };
    Err(refused(status, "error reading raft message"))
}

impl Port {
    /// Rejects messages from removed members and messages to other members.
    ///
    /// The status for a message to another member is not 403, because a member that receives 403 stops
    /// itself. The sender only has outdated members; it is not removed.
    pub(super) fn accept(&self, message: &Message) -> Result<(), Refused> {
        let shared = &self.inner.shared;
        if shared.node.is_removed(MemberId::new(message.from)) {
            let mut response = json(r#"{"message":"cannot process message from removed member"}"#.to_owned());
            *response.status_mut() = StatusCode::FORBIDDEN;
            return Err(Box::new(response));
        }
        if message.to != shared.identity.member.get() {
            return Err(refused(StatusCode::PRECONDITION_FAILED, "to field mismatch"));
        }
        Ok(())
    }
}
