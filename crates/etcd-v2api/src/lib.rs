//! The v2 API: `/v2/keys`, `/v2/members`, `/v2/machines` and `/v2/stats`. The responses are the same as in etcd 3.4.
//!
//! Pass the result of [`router`] to [`etcd_api::Api::with_http`]. In addition to a [`Replica`], a member must
//! implement [`V2`].

mod form;
mod keys;
mod members;
mod membership;
mod metrics;
mod path;
mod request;
mod stats;
mod wait;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use etcd_proto::etcdserverpb;
use etcd_v2store::{Event, Sink, Stats, View, Watch, WatchId, WatchOptions};
use http::{HeaderValue, Method, StatusCode, header};
use tokio::sync::Semaphore;

pub use metrics::Requests;
pub use metrics::register as register_metrics;
pub use stats::{Follower, Latency, LeaderInfo, LeaderStats, SelfStats, SendCounts};

use etcd_api::{Error, Replica};

/// For the fuzz targets: parses the request for a form. The first byte selects the method, and a line feed ends the
/// query.
#[doc(hidden)]
pub fn fuzz_form(data: &[u8]) {
    let methods = [Method::GET, Method::PUT, Method::POST, Method::DELETE];
    let Some((number, rest)) = data.split_first() else { return };
    let at = rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len());
    let query = String::from_utf8_lossy(&rest[..at]);
    if let Ok(form) = form::Form::parse(&query, rest.get(at + 1..).unwrap_or_default()) {
        // Errors are allowed, but no panics.
        let _asked = request::parse(&methods[usize::from(*number) % methods.len()], "/1/k", &form, 1 << 60);
    }
}

/// The keys of the v2 API.
///
/// The rules of [`Replica`] for cancel safety and timeouts apply.
#[async_trait]
pub trait V2: Send + Sync + 'static {
    /// Returns the reason why the v2 API is not available. It does not support users, so it is disabled while
    /// authentication is enabled.
    fn rejection(&self) -> Option<&'static str>;

    /// Returns the keys according to this member.
    fn view(&self) -> View;

    /// Passes events to `sink`, see [`etcd_v2store::Store::watch`].
    ///
    /// # Errors
    /// The errors of the store.
    fn watch(
        &self,
        path: &str,
        options: WatchOptions,
        sink: Box<dyn Sink>,
    ) -> Result<Watch, etcd_v2store::Error>;

    /// Ends a wait.
    fn unwatch(&self, id: &WatchId);

    /// Writes a key through the log.
    async fn write(&self, request: etcdserverpb::Request) -> Result<Arc<Event>, WriteError>;

    /// Returns the counters of the store, and the number of waits.
    fn counters(&self) -> (Arc<Stats>, usize);

    /// Returns the response of `/v2/stats/self`.
    fn self_stats(&self) -> SelfStats;

    /// Returns the response of `/v2/stats/leader`, or `None` if this member is not the leader.
    async fn leader_stats(&self) -> Option<LeaderStats>;
}

/// A write has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// The store has refused the write.
    #[error(transparent)]
    Store(#[from] etcd_v2store::Error),
    /// The write has not reached the store, or its result is not known.
    #[error(transparent)]
    Server(#[from] Error),
}

/// The limits of requests.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct V2Options {
    /// The maximum size of a form in bytes. An escaped byte counts as three.
    pub max_form_bytes: usize,
    /// The time that a client has to send a form.
    pub form_timeout: Duration,
    /// The interval at which a wait without an event sends a newline. This detects clients that have disconnected, and
    /// prevents proxies from closing the connection. Clients ignore the newline, because it is white space before JSON.
    pub wait_interval: Duration,
    /// The maximum number of concurrent recursive reads.
    pub max_listings: usize,
}

impl Default for V2Options {
    fn default() -> Self {
        Self {
            max_form_bytes: 4 << 20,
            form_timeout: Duration::from_secs(30),
            wait_interval: Duration::from_secs(30),
            max_listings: 4,
        }
    }
}

/// The parts that every handler uses.
struct Shared {
    replica: Arc<dyn Replica>,
    keys: Arc<dyn V2>,
    options: V2Options,
    listings: Semaphore,
    requests: Requests,
}

/// Returns the routes of the v2 API. `requests` are its metrics, from [`register_metrics`].
pub fn router(
    replica: Arc<dyn Replica>,
    keys: Arc<dyn V2>,
    options: V2Options,
    requests: Requests,
) -> Router {
    let listings = Semaphore::new(options.max_listings.max(1));
    let shared = Arc::new(Shared { replica, keys, options, listings, requests });
    // These handlers check [`V2::rejection`] themselves, because their errors have another format.
    let keys = Router::new()
        .route("/v2/keys", any(keys::handle))
        .route("/v2/keys/", any(keys::handle))
        .route("/v2/keys/{*key}", any(keys::handle));
    Router::new()
        .route("/v2/members", any(members::handle))
        .route("/v2/members/", any(members::handle))
        .route("/v2/members/{*id}", any(members::handle))
        .route("/v2/machines", any(members::machines))
        .route("/v2/stats/self", any(stats::own))
        .route("/v2/stats/leader", any(stats::leader))
        .route("/v2/stats/store", any(stats::store))
        .route_layer(from_fn_with_state(Arc::clone(&shared), check_auth_is_disabled))
        .route("/v2/auth/{*what}", any(no_auth))
        .merge(keys)
        .with_state(shared)
}

/// Refuses all requests while authentication is enabled, because the v2 API cannot identify users.
async fn check_auth_is_disabled(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    match shared.keys.rejection() {
        Some(reason) => message(StatusCode::UNAUTHORIZED, reason),
        None => next.run(request).await,
    }
}

/// Answers requests for the users and roles of the v2 API, which are not supported. The format is the one that
/// clients of this API expect. They cannot parse any other text, and do not show the text of a 5xx error.
async fn no_auth() -> Response {
    const REASON: &str = "etcdserver: users and roles of the v2 API are not supported, use those of the v3 API (ETCDCTL_API=3)";
    message(StatusCode::NOT_FOUND, REASON)
}

/// Returns the response for a method that is not supported. The text is the same as in etcd.
fn disallowed(method: &Method, allowed: &'static [&'static str]) -> Option<Response> {
    if allowed.contains(&method.as_str()) {
        return None;
    }
    let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
    if let Ok(value) = HeaderValue::from_str(&allowed.join(",")) {
        response.headers_mut().insert(header::ALLOW, value);
    }
    Some(response)
}

/// Returns a text response like Go's `http.Error`.
fn text(status: StatusCode, text: &'static str) -> Response {
    let headers =
        [(header::CONTENT_TYPE, "text/plain; charset=utf-8"), (header::X_CONTENT_TYPE_OPTIONS, "nosniff")];
    (status, headers, text).into_response()
}

fn json(status: StatusCode, body: String) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}

/// Returns an error of all routes except `/v2/keys`: `{"message":…}`.
fn message(status: StatusCode, text: &str) -> Response {
    json(status, serde_json::json!({ "message": text }).to_string())
}
