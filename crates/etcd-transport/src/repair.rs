//! The two requests of a repair. A damaged member asks a peer for its database, and the peer then sends it to the URL in
//! its own member list.
//!
//! The database travels like a snapshot, but to a path that only a member without Raft serves. So a forged request cannot
//! make a running member, or one of Go's etcd, receive it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Json, Router};
use etcd_membership::MemberId;
use etcd_proto::raftpb::Message;
use etcd_recovery::{Refusal, Reply, Request};
use http::{Method, StatusCode};
use http_body_util::Full;
use tokio::time::timeout;

use crate::exchange::ExchangeError;
use crate::handlers::error;
use crate::url::PeerUrl;
use crate::{PeerClient, SnapshotSource, Transport};

/// Takes a [`Request`] as JSON. The status 202 means that the database follows; 409 comes with a [`Refusal`] as JSON.
const REQUEST_PATH: &str = "/repair/request";
/// Takes the same body as `/raft/snapshot`.
pub(crate) const DATABASE_PATH: &str = "/repair/database";

/// The maximum size of a request, and of its response.
const BODY_LIMIT: usize = 4 << 10;
/// The time limit for the body of a request.
const BODY_TIMEOUT: Duration = Duration::from_secs(5);

/// A member that damaged peers ask for its database.
#[async_trait]
pub trait DonorNode: Send + Sync + 'static {
    /// Decides a request, and begins the transfer with [`Transport::send_database`]. Anybody may have sent the request.
    ///
    /// # Errors
    /// If no database is sent.
    async fn donate(&self, request: Request) -> Result<(), Refusal>;
}

/// Returns the route for the peer port.
pub fn donor_routes(node: Arc<dyn DonorNode>) -> Router {
    Router::new().route(REQUEST_PATH, post(donate)).with_state(node)
}

impl Transport {
    /// Sends a snapshot message and its database to a peer that has asked for it. The node gets no report. If there is no
    /// such peer, `source` is dropped at once.
    pub fn send_database(&self, message: Message, source: Box<dyn SnapshotSource>) {
        if let Some(peer) = self.inner.peer(MemberId::new(message.to)) {
            peer.send_database(message, source);
        }
    }

    /// Returns whether a Raft stream comes from the URL of a peer. Only streams that this member has opened count, so a
    /// stranger cannot feign one. A silent stream ends after the read timeout.
    pub fn has_stream_from(&self, peer: MemberId) -> bool {
        self.inner.peer(peer).is_some_and(|peer| peer.is_streaming())
    }

    /// Returns the routes of a member that waits for a database, instead of [`Transport::router`]. The database goes to
    /// [`Node::store_snapshot`](crate::Node::store_snapshot). All other requests get the status 503, so peers see the
    /// member as silent.
    pub fn repair_router(&self) -> Router {
        crate::handlers::repair_router(Arc::clone(&self.inner))
    }
}

impl PeerClient {
    /// Asks the member at `url` to send its database. Each of at most two requests may take `patience`.
    ///
    /// # Errors
    /// If no database will come.
    pub async fn request_database(
        &self,
        url: &str,
        request: &Request,
        patience: Duration,
    ) -> Result<(), Reply> {
        let peer = PeerUrl::parse(url).map_err(failed)?;
        let body = Full::from(serde_json::to_vec(request).map_err(failed)?);
        let post =
            http::Request::builder().method(Method::POST).uri(REQUEST_PATH).body(body).map_err(failed)?;
        let exchange = async {
            let (mut exchange, response) = self.send(&peer, post, patience).await?;
            let (head, body) = response.into_parts();
            Ok((head.status, exchange.read(body, BODY_LIMIT).await?))
        };
        match timeout(patience, exchange).await.unwrap_or(Err(ExchangeError::Timeout)) {
            Ok((StatusCode::ACCEPTED, _)) => Ok(()),
            Ok((StatusCode::CONFLICT, body)) => {
                Err(Reply::Refused(serde_json::from_slice(&body).map_err(failed)?))
            }
            Ok((StatusCode::NOT_FOUND, _)) => Err(self.identify(url, request, patience).await),
            Ok((StatusCode::SERVICE_UNAVAILABLE, _)) => Err(failed("it is not running Raft")),
            Ok((status, _)) => Err(failed(format!("unexpected response {status}"))),
            Err(ExchangeError::ClusterMismatch { .. }) => Err(Reply::Refused(Refusal::OtherHistory)),
            Err(error) => Err(failed(error)),
        }
    }

    /// Finds out who does not know the request. Any server can respond with 404, and that must not cost a member its id.
    async fn identify(&self, url: &str, request: &Request, patience: Duration) -> Reply {
        match self.fetch_members(url, patience).await {
            Ok((cluster_id, _)) if cluster_id != request.cluster_id => Reply::Refused(Refusal::OtherHistory),
            Ok((_, members)) if members.iter().any(|member| member.id == request.member_id) => {
                Reply::Unsupported
            }
            Ok(_) => Reply::Refused(Refusal::UnknownMember),
            Err(error) => failed(error),
        }
    }
}

fn failed(reason: impl ToString) -> Reply {
    Reply::Failed(reason.to_string())
}

async fn donate(State(node): State<Arc<dyn DonorNode>>, body: Body) -> Response {
    let body = timeout(BODY_TIMEOUT, to_bytes(body, BODY_LIMIT)).await.ok().and_then(Result::ok);
    let Some(request) = body.and_then(|body| serde_json::from_slice(&body).ok()) else {
        return error(StatusCode::BAD_REQUEST, "the request is too large or not valid");
    };
    match node.donate(request).await {
        Ok(()) => StatusCode::ACCEPTED.into_response(),
        Err(refusal) => (StatusCode::CONFLICT, Json(refusal)).into_response(),
    }
}
