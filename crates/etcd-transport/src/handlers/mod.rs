//! The handlers of the peer port.
//!
//! # Source
//! etcd `server/etcdserver/api/rafthttp/http.go` and `server/etcdserver/api/etcdhttp/peer.go`.

mod floors;
mod incoming;
mod info;
mod message;
mod snapshot;
mod stream;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::response::Response;
use axum::routing::any;
use etcd_http::FairLimit;
use etcd_membership::MemberId;
use http::header::{ALLOW, CONTENT_TYPE, HeaderName};
use http::{HeaderMap, HeaderValue, Method, StatusCode};

use crate::gate::FLOORS_PATH;
use crate::identity::{CLUSTER_ID, PEER_URLS, SERVER_FROM, insert, text};
use crate::repair::DATABASE_PATH;
use crate::timeline;
use crate::transport::Inner;
use crate::version::compatible;

/// An error response.
type Refused = Box<Response>;

/// If the limit is reached, a sender that has stalled for this time can lose its share to another one.
const STALL: Duration = Duration::from_secs(1);

const TOO_MANY_MESSAGES: &str = "too many messages at once";

/// The state that the handlers share.
pub(crate) struct Port {
    inner: Arc<Inner>,
    /// The limit of received bytes of messages.
    posts: FairLimit,
    /// The limit of databases that are being received.
    snapshots: FairLimit,
}

pub(crate) fn router(inner: Arc<Inner>) -> Router {
    Router::new()
        .route("/raft", any(message::receive))
        .route("/raft/stream/{*rest}", any(stream::open))
        .route("/raft/snapshot", any(snapshot::receive))
        .route(FLOORS_PATH, any(floors::exchange))
        .route("/raft/probing", any(info::probing))
        .route("/members", any(info::members))
        .route("/version", any(info::version))
        .fallback(async || error(StatusCode::NOT_FOUND, "404 page not found"))
        .with_state(Port::new(inner))
}

pub(crate) fn repair_router(inner: Arc<Inner>) -> Router {
    Router::new()
        .route(DATABASE_PATH, any(snapshot::receive))
        .route("/raft/probing", any(info::probing))
        .fallback(async || error(StatusCode::SERVICE_UNAVAILABLE, "this member is being repaired"))
        .with_state(Port::new(inner))
}

impl Port {
    fn new(inner: Arc<Inner>) -> Arc<Self> {
        let options = &inner.shared.options;
        let posts = FairLimit::new(options.max_post_bytes, STALL);
        let snapshots = FairLimit::new(options.snapshot_receives, STALL);
        Arc::new(Self { inner, posts, snapshots })
    }

    /// Rejects a request with another method.
    fn allow(method: &Method, allowed: &Method) -> Result<(), Refused> {
        if method == allowed {
            return Ok(());
        }
        let mut response = refused(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed");
        insert(response.headers_mut(), ALLOW, allowed.as_str());
        Err(response)
    }

    /// Rejects a sender of another cluster or timeline, or with an incompatible version.
    ///
    /// # Source
    /// etcd `server/etcdserver/api/rafthttp/http.go`, `checkClusterCompatibilityFromHeader`.
    fn check(&self, headers: &HeaderMap) -> Result<(), Refused> {
        let shared = &self.inner.shared;
        let cluster = text(headers, &CLUSTER_ID);
        let reason = if !compatible(&shared.identity, headers) {
            tracing::debug!(from = text(headers, &SERVER_FROM), "failed version compatibility check");
            "incompatible version"
        } else if cluster != Some(shared.identity.cluster.to_string().as_str()) {
            shared.refused_cluster(sender(headers), cluster.and_then(|id| id.parse().ok()));
            "cluster ID mismatch"
        } else if shared.node.timeline().conflicts_with(timeline::of(headers))
            // The caller refuses a removed member in a way that stops it. Otherwise, the old members could keep serving
            // beside a forced new cluster.
            && !sender(headers).is_some_and(|id| shared.node.is_removed(id))
        {
            timeline::MISMATCH
        } else {
            return Ok(());
        };
        Err(Box::new(self.identified(error(StatusCode::PRECONDITION_FAILED, reason))))
    }

    /// Stores the URLs of an unknown sender, so that this member can respond to its messages.
    fn note_sender(&self, headers: &HeaderMap) {
        let Some(from) = sender(headers) else { return };
        let Some(urls) = text(headers, &PEER_URLS) else { return };
        if self.inner.shared.node.is_removed(from) {
            return;
        }
        let urls: Vec<String> = urls.split(',').map(str::to_owned).collect();
        if let Err(error) = self.inner.add_remote(from, &urls) {
            tracing::debug!(peer_id = %from, %error, "the sender has no valid URL");
        }
    }

    /// Returns the id if it belongs to a peer. Only ids of peers may become labels of metrics.
    fn known(&self, id: Option<MemberId>) -> Option<MemberId> {
        id.filter(|id| self.inner.peer(*id).is_some())
    }

    fn identified(&self, mut response: Response) -> Response {
        insert(response.headers_mut(), CLUSTER_ID, &self.inner.shared.identity.cluster.to_string());
        response
    }
}

/// Returns the client address of a request.
pub(crate) fn address(request: &Request) -> Option<IpAddr> {
    request.extensions().get().map(|ConnectInfo::<SocketAddr>(address)| address.ip())
}

fn sender(headers: &HeaderMap) -> Option<MemberId> {
    text(headers, &SERVER_FROM).and_then(|id| id.parse().ok())
}

/// Creates an error response like Go's `http.Error`.
pub(crate) fn error(status: StatusCode, sentence: &str) -> Response {
    let mut response = Response::new(Body::from(format!("{sentence}\n")));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    headers.insert(HeaderName::from_static("x-content-type-options"), HeaderValue::from_static("nosniff"));
    response
}

fn refused(status: StatusCode, sentence: &str) -> Refused {
    Box::new(error(status, sentence))
}

fn no_content() -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    response
}

fn json(body: String) -> Response {
    let mut response = Response::new(Body::from(body));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}
