//! `/raft/floors`: a peer sends its floors, and gets those of this member.

use std::sync::Arc;

use axum::Json;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use etcd_proto::raftpb::Message;
use etcd_recovery::floors::Report;
use http::{HeaderMap, Method, StatusCode};
use tokio::time::timeout;

use super::{Port, Refused, refused, sender};
use crate::gate::{self, REPORT_LIMIT};

const NOT_YET: &str = "the member has not compared its log with the floors of the sender";

pub(super) async fn exchange(State(port): State<Arc<Port>>, request: Request) -> Response {
    port.identified(handle(&port, request).await.unwrap_or_else(|refused| *refused))
}

async fn handle(port: &Port, request: Request) -> Result<Response, Refused> {
    let (head, body) = request.into_parts();
    Port::allow(&head.method, &Method::POST)?;
    port.check(&head.headers)?;
    let shared = &port.inner.shared;
    let gate = shared.node.gate().ok_or_else(|| refused(StatusCode::NOT_FOUND, "404 page not found"))?;
    let body = timeout(shared.options.read_timeout, to_bytes(body, REPORT_LIMIT)).await;
    let theirs = body.ok().and_then(Result::ok).and_then(|body| serde_json::from_slice::<Report>(&body).ok());
    let theirs = theirs
        .filter(|theirs| Some(theirs.from) == sender(&head.headers))
        .ok_or_else(|| refused(StatusCode::BAD_REQUEST, "the floors are too large or not valid"))?;
    if shared.node.is_removed(theirs.from) {
        return Err(refused(StatusCode::GONE, "removed member"));
    }
    if !gate.unlocks_soon().await {
        return Err(refused(StatusCode::SERVICE_UNAVAILABLE, NOT_YET));
    }
    port.note_sender(&head.headers);
    // The floors remember each sender, and only the number of peers and remotes is limited.
    if port.inner.peer_or_remote(theirs.from).is_some() {
        gate.judge(&theirs);
    }
    Ok(Json(gate.read(|floors| floors.report_for(theirs.from))).into_response())
}

impl Port {
    /// Rejects a message whose sender has not passed the gate. A forwarded message names another member than the headers.
    pub(super) async fn admit(&self, headers: &HeaderMap, message: &Message) -> Result<(), Refused> {
        let Some(gate) = self.inner.shared.node.gate() else { return Ok(()) };
        let messages = std::slice::from_ref(message);
        let is_admitted = match sender(headers).and_then(|from| self.inner.peer_or_remote(from)) {
            Some(peer) => {
                peer.meet(headers);
                peer.admits(messages).await
            }
            None => !gate::is_marked(headers) && gate.receive(messages),
        };
        is_admitted.then_some(()).ok_or_else(|| refused(StatusCode::SERVICE_UNAVAILABLE, NOT_YET))
    }
}
