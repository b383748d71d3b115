//! The HTTP API for the page.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use etcd_clientv3::Client;
use futures_util::{Stream, StreamExt as _};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Semaphore;
use tower::limit::GlobalConcurrencyLimitLayer;

use super::access::{self, Access};
use super::bytes64::Bytes64;
use super::http_error::HttpError;
use super::monitor::Monitor;
use super::{assets, changes, history, key, leases, tree, usage, write};

/// The maximum number of parallel requests. Streams only count until their response begins.
const MAX_REQUESTS: usize = 32;

/// The maximum number of open streams. Each open page has two.
const MAX_STREAMS: usize = 64;

/// The maximum size of a request. Servers reject larger ones anyway.
const MAX_REQUEST_SIZE: usize = 4 << 20;

#[derive(Clone)]
struct Console {
    client: Client,
    monitor: Arc<Monitor>,
    streams: Arc<Semaphore>,
    allows_writes: bool,
}

impl Console {
    /// Responds with a stream of lines that ends when the page is closed.
    fn stream(&self, lines: impl Stream<Item = Bytes> + Send + 'static) -> Result<Response, HttpError> {
        let refused =
            |_| HttpError::new(StatusCode::SERVICE_UNAVAILABLE, "too many pages of this console are open");
        let permit = Arc::clone(&self.streams).try_acquire_owned().map_err(refused)?;
        let body = Body::from_stream(lines.map(move |line| {
            let _held = &permit;
            Ok::<_, Infallible>(line)
        }));
        Ok(([(header::CONTENT_TYPE, "application/x-ndjson")], body).into_response())
    }
}

/// Returns the routes of the page and its API.
pub(super) fn router(client: Client, access: Access, allows_writes: bool) -> Router {
    let access = Arc::new(access);
    let monitor = Arc::new(Monitor::start(&client));
    let console = Console { client, monitor, streams: Arc::new(Semaphore::new(MAX_STREAMS)), allows_writes };
    let calls = Router::new()
        .route("/options", get(options))
        .route("/cluster", get(cluster))
        .route("/keys", get(keys))
        .route("/key", get(value))
        .route("/history", get(versions))
        .route("/changes", get(watch))
        .route("/leases", get(list_leases))
        .route("/lease", get(lease))
        .route("/usage", get(count_usage))
        .route("/write", post(change))
        .layer(DefaultBodyLimit::max(MAX_REQUEST_SIZE))
        .layer(GlobalConcurrencyLimitLayer::new(MAX_REQUESTS))
        .layer(middleware::from_fn_with_state(access.clone(), access::guard_calls))
        .with_state(console);
    Router::new()
        .nest("/api", calls)
        .fallback(get(assets::file))
        .layer(middleware::from_fn_with_state(access, access::guard_site))
}

async fn options(State(console): State<Console>) -> impl IntoResponse {
    let endpoints: Vec<String> = console.client.endpoints();
    Json(json!({ "allows_writes": console.allows_writes, "endpoints": endpoints }))
}

async fn cluster(State(console): State<Console>) -> Result<Response, HttpError> {
    console.stream(console.monitor.follow())
}

#[derive(Debug, Deserialize)]
struct Level {
    prefix: Bytes64,
    from: Option<Bytes64>,
}

async fn keys(
    State(console): State<Console>,
    Query(level): Query<Level>,
) -> Result<Json<tree::Page>, HttpError> {
    let from = level.from.unwrap_or_default();
    Ok(Json(tree::read(&console.client, level.prefix.0, from.0).await?))
}

#[derive(Debug, Deserialize)]
struct At {
    key: Bytes64,
    #[serde(default)]
    revision: i64,
}

async fn value(State(console): State<Console>, Query(at): Query<At>) -> Result<Json<key::Found>, HttpError> {
    Ok(Json(key::read(&console.client, at.key.0, at.revision).await?))
}

async fn versions(
    State(console): State<Console>,
    Query(at): Query<At>,
) -> Result<Json<history::History>, HttpError> {
    Ok(Json(history::read(&console.client, at.key.0, at.revision).await?))
}

#[derive(Debug, Deserialize)]
struct Changes {
    prefix: Bytes64,
    #[serde(default)]
    revision: i64,
}

async fn watch(State(console): State<Console>, Query(asked): Query<Changes>) -> Result<Response, HttpError> {
    let batches = changes::watch(console.client.clone(), asked.prefix.0, asked.revision).await;
    console.stream(batches.map(|batch| line(&batch)))
}

async fn list_leases(State(console): State<Console>) -> Result<Json<leases::Leases>, HttpError> {
    Ok(Json(leases::list(&console.client).await?))
}

#[derive(Debug, Deserialize)]
struct Id {
    id: String,
}

async fn lease(
    State(console): State<Console>,
    Query(Id { id }): Query<Id>,
) -> Result<Json<leases::Lease>, HttpError> {
    let wrong = |_| HttpError::new(StatusCode::BAD_REQUEST, "the id of a lease must be hexadecimal");
    let id = i64::from_str_radix(&id, 16).map_err(wrong)?;
    Ok(Json(leases::read(&console.client, id, true).await?))
}

#[derive(Debug, Deserialize)]
struct Below {
    prefix: Bytes64,
    depth: u32,
}

async fn count_usage(
    State(console): State<Console>,
    Query(below): Query<Below>,
) -> Result<Json<usage::Usage>, HttpError> {
    Ok(Json(usage::read(&console.client, below.prefix.0, below.depth).await?))
}

async fn change(
    State(console): State<Console>,
    Json(asked): Json<write::Write>,
) -> Result<Response, HttpError> {
    if !console.allows_writes {
        let reason = "this console is read-only; start it with --allow-writes to change keys";
        return Err(HttpError::new(StatusCode::FORBIDDEN, reason));
    }
    let revision = write::write(&console.client, asked).await?;
    Ok(Json(json!({ "revision": revision })).into_response())
}

/// Returns a value as a line of JSON.
pub(super) fn line(value: &impl Serialize) -> Bytes {
    // Cannot fail for text, numbers and lists.
    let mut text = serde_json::to_vec(value).unwrap_or_default();
    text.push(b'\n');
    text.into()
}
