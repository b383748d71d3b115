//! The two requests of the autopilot: the probe and the request to join.
//!
//! Both are POST requests with the JSON body `{"token": …, "request": …}`. They carry no cluster id in a header, because
//! a newcomer has none. The status 401 means another token. Members without an autopilot respond with 404.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Json, Router};
use etcd_autopilot::{JoinRequest, JoinResponse, Profile, Reply, Timings};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http::{Method, Request, StatusCode};
use http_body_util::Full;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::PeerClient;
use crate::exchange::ExchangeError;
use crate::handlers::error;
use crate::url::PeerUrl;

const PROBE_PATH: &str = "/autopilot/probe";
const JOIN_PATH: &str = "/autopilot/join";

/// The maximum size of a request.
const REQUEST_LIMIT: usize = 8 << 10;
/// The maximum size of a response. A profile lists all members.
const RESPONSE_LIMIT: usize = 64 << 10;
/// The time limit for the body of a request.
const BODY_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for a request to join. The coordinator makes a read and up to two membership changes for it.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// A member that responds to the autopilot's requests. It only gets those with the right token.
#[async_trait]
pub trait AutopilotNode: Send + Sync + 'static {
    /// Returns the current profile of this member.
    fn probe(&self) -> Profile;

    /// Decides a request to join. Its name and URLs are not validated yet. The future is dropped if the sender leaves.
    async fn join(&self, request: JoinRequest) -> JoinResponse;
}

/// Sends the autopilot's requests. Each uses a new connection.
#[derive(Clone)]
pub struct AutopilotClient {
    client: PeerClient,
    token: Arc<str>,
}

#[derive(Serialize, Deserialize)]
struct Envelope<T> {
    token: String,
    request: T,
}

/// A request has no valid response.
#[derive(Debug, thiserror::Error)]
enum CallError {
    #[error("the member has no autopilot")]
    NoAutopilot,
    #[error("the member has another cluster token")]
    WrongToken,
    #[error("{0}")]
    NoResponse(String),
}

struct Handler {
    token: String,
    node: Arc<dyn AutopilotNode>,
}

/// Returns the routes for the peer port. They must not be limited to one cluster id.
pub fn autopilot_routes(token: &str, node: Arc<dyn AutopilotNode>) -> Router {
    let handler = Arc::new(Handler { token: token.to_owned(), node });
    Router::new().route(PROBE_PATH, post(probe)).route(JOIN_PATH, post(join)).with_state(handler)
}

impl AutopilotClient {
    /// Creates a client that sends `token`. It reaches members of any cluster, whatever the cluster of `client` is.
    pub fn new(client: &PeerClient, token: &str) -> Self {
        Self { client: client.of_any_cluster(), token: token.into() }
    }

    /// Probes the member at these URLs, all at once, for at most [`Timings::PROBE_TIMEOUT`]. Returns the first response,
    /// or else the reason why the last URL is silent.
    pub async fn probe(&self, urls: &[String]) -> Reply {
        let mut calls: FuturesUnordered<_> =
            urls.iter().map(|url| self.call(url, PROBE_PATH, (), Timings::PROBE_TIMEOUT)).collect();
        let mut silence = "no peer URL".to_owned();
        while let Some(outcome) = calls.next().await {
            match outcome {
                Ok(profile) => return Reply::Profile(profile),
                Err(CallError::NoAutopilot) => return Reply::NoAutopilot,
                Err(CallError::WrongToken) => return Reply::WrongToken,
                Err(CallError::NoResponse(reason)) => silence = reason,
            }
        }
        Reply::Silent(silence)
    }

    /// Sends a request to join to the coordinator. Tries its URLs in order, each for at most 10 s.
    ///
    /// # Errors
    /// The reason why the last URL gave no response. The request may still have had its effect, and can be repeated.
    pub async fn join(&self, urls: &[String], request: &JoinRequest) -> Result<JoinResponse, String> {
        let mut failure = "the coordinator has no peer URL".to_owned();
        for url in urls {
            match self.call(url, JOIN_PATH, request, JOIN_TIMEOUT).await {
                Ok(response) => return Ok(response),
                Err(error) => failure = format!("{url}: {error}"),
            }
        }
        Err(failure)
    }

    async fn call<T: DeserializeOwned>(
        &self,
        url: &str,
        path: &str,
        request: impl Serialize,
        limit: Duration,
    ) -> Result<T, CallError> {
        let url = PeerUrl::parse(url).map_err(no_response)?;
        let body = serde_json::to_vec(&Envelope { token: self.token.to_string(), request });
        let request = Request::builder().method(Method::POST).uri(path);
        let request = request.body(Full::from(body.map_err(no_response)?)).map_err(no_response)?;
        let exchange = async {
            let (mut exchange, response) = self.client.send(&url, request, limit).await?;
            let (head, body) = response.into_parts();
            Ok((head.status, exchange.read(body, RESPONSE_LIMIT).await?))
        };
        let outcome = timeout(limit, exchange).await.unwrap_or(Err(ExchangeError::Timeout));
        match outcome.map_err(no_response)? {
            (StatusCode::OK, body) => serde_json::from_slice(&body).map_err(no_response),
            (StatusCode::NOT_FOUND, _) => Err(CallError::NoAutopilot),
            (StatusCode::UNAUTHORIZED, _) => Err(CallError::WrongToken),
            (status, _) => Err(no_response(format!("unexpected response {status}"))),
        }
    }
}

fn no_response(reason: impl ToString) -> CallError {
    CallError::NoResponse(reason.to_string())
}

async fn probe(State(handler): State<Arc<Handler>>, body: Body) -> Response {
    match handler.read(body).await {
        Ok(()) => Json(handler.node.probe()).into_response(),
        Err((status, reason)) => error(status, reason),
    }
}

async fn join(State(handler): State<Arc<Handler>>, body: Body) -> Response {
    match handler.read(body).await {
        Ok(request) => Json(handler.node.join(request).await).into_response(),
        Err((status, reason)) => error(status, reason),
    }
}

impl Handler {
    /// Reads a request, and checks its token.
    async fn read<T: DeserializeOwned>(&self, body: Body) -> Result<T, (StatusCode, &'static str)> {
        let body = timeout(BODY_TIMEOUT, to_bytes(body, REQUEST_LIMIT)).await.ok().and_then(Result::ok);
        let envelope = body.and_then(|body| serde_json::from_slice::<Envelope<T>>(&body).ok());
        let envelope = envelope.ok_or((StatusCode::BAD_REQUEST, "the request is too large or not valid"))?;
        // Digests have one length, so the time of the comparison does not even show the length of the token.
        let [ours, theirs] = [&self.token, &envelope.token].map(|token| digest(&SHA256, token.as_bytes()));
        verify_slices_are_equal(ours.as_ref(), theirs.as_ref())
            .map_err(|_| (StatusCode::UNAUTHORIZED, "wrong cluster token"))?;
        Ok(envelope.request)
    }
}
