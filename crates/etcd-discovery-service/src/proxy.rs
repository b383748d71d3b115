//! Forwards the requests below a token to the storage, as far as discovery needs them. They use etcd's v2
//! protocol.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use axum::body::{Body, to_bytes};
use axum::extract::{Path, RawQuery, State};
use axum::response::{IntoResponse as _, Response};
use futures_util::StreamExt as _;
use http::{HeaderMap, HeaderName, Method, StatusCode, header};
use tokio::sync::OwnedSemaphorePermit;
use tracing::warn;

use crate::page;
use crate::registry::{self, Registry};
use crate::service::{Shared, html, wants_html};
use crate::storage::{Request, StorageError};
use crate::token::{Token, is_member_id};

/// The allowed fields of a read request.
const READ_FIELDS: [&str; 5] = ["recursive", "sorted", "quorum", "wait", "waitIndex"];

/// The allowed fields of a registration.
const WRITE_FIELDS: [&str; 4] = ["value", "prevExist", "prevValue", "prevIndex"];

/// The headers of the storage that are forwarded.
const HEADERS: [&str; 5] =
    ["content-type", "x-etcd-cluster-id", "x-etcd-index", "x-raft-index", "x-raft-term"];

/// `/<token>`: shows a page in browsers; lists members and waits for them.
pub(crate) async fn token(
    State(shared): State<Arc<Shared>>,
    Path(token): Path<String>,
    RawQuery(query): RawQuery,
    method: Method,
    headers: HeaderMap,
) -> Response {
    let Some(token) = Token::parse(&token) else { return not_found() };
    let query = query.unwrap_or_default();
    if wants_html(&headers) && query.is_empty() && method == Method::GET {
        return show(&shared, &token, &headers).await;
    }
    read(&shared, &method, &registry::key(&token), &query).await
}

/// `/<token>/_config/size`: returns the size.
pub(crate) async fn size(
    State(shared): State<Arc<Shared>>,
    Path(token): Path<String>,
    RawQuery(query): RawQuery,
    method: Method,
) -> Response {
    let Some(token) = Token::parse(&token) else { return not_found() };
    read(&shared, &method, &registry::size_key(&token), &query.unwrap_or_default()).await
}

/// `/<token>/<member>`: registers, removes or reads a member.
pub(crate) async fn member(
    State(shared): State<Arc<Shared>>,
    Path((token, member)): Path<(String, String)>,
    RawQuery(query): RawQuery,
    method: Method,
    body: Body,
) -> Response {
    let (Some(token), true) = (Token::parse(&token), is_member_id(&member)) else { return not_found() };
    let query = query.unwrap_or_default();
    let key = format!("{}/{member}", registry::key(&token));
    match method {
        Method::PUT => register(&shared, &token, &member, &query, body).await,
        Method::DELETE => {
            let request = Request { method, ..Request::get(&key) };
            answered(&shared, shared.storage.ask(&request).await)
        }
        _ => read(&shared, &method, &key, &query).await,
    }
}

async fn show(shared: &Shared, token: &Token, headers: &HeaderMap) -> Response {
    let url = format!("{}/{token}", shared.base_url(headers));
    match Registry::read(&shared.storage, token).await {
        Ok(Some(registry)) => html(page::token(&url, &registry, seconds())),
        Ok(None) => {
            let mut response = html(page::unknown(&url));
            *response.status_mut() = StatusCode::NOT_FOUND;
            response
        }
        Err(error) => unavailable(shared, &error),
    }
}

async fn read(shared: &Arc<Shared>, method: &Method, key: &str, query: &str) -> Response {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return (StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n").into_response();
    }
    let fields = fields(query.as_bytes(), &READ_FIELDS);
    let query = fields.iter().map(|(name, value)| (name.as_str(), value.clone())).collect();
    let request = Request { method: method.clone(), query, ..Request::get(key) };
    let waits = fields.iter().any(|(name, value)| name == "wait" && value != "false");
    if waits { wait(shared, &request).await } else { answered(shared, shared.storage.ask(&request).await) }
}

/// Forwards a request that waits, and its response while it arrives. After the timeout the connection is
/// closed, and the client sends the request again.
async fn wait(shared: &Arc<Shared>, request: &Request<'_>) -> Response {
    let Ok(permit) = Arc::clone(&shared.waits).try_acquire_owned() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "too many members are waiting\n").into_response();
    };
    let waiting = WaitGuard::new(Arc::clone(shared), permit);
    let timeout = shared.options.wait_timeout;
    match shared.storage.send(request, Some(timeout)).await {
        Ok(response) => {
            let (status, headers) = (response.status(), response.headers().clone());
            let pieces = response.bytes_stream().map(move |piece| {
                let _held_until_the_body_ends = &waiting;
                piece
            });
            passed_on(status, &headers, Body::from_stream(pieces))
        }
        Err(error) => unavailable(shared, &error),
    }
}

/// Counts an open wait.
struct WaitGuard {
    shared: Arc<Shared>,
    _permit: OwnedSemaphorePermit,
}

impl WaitGuard {
    fn new(shared: Arc<Shared>, permit: OwnedSemaphorePermit) -> Self {
        shared.metrics.waits.inc();
        Self { shared, _permit: permit }
    }
}

impl Drop for WaitGuard {
    fn drop(&mut self) {
        self.shared.metrics.waits.dec();
    }
}

/// Registers a member. Rejects it if far too many members have registered.
async fn register(shared: &Shared, token: &Token, member: &str, query: &str, body: Body) -> Response {
    // An escaped byte has three characters.
    let limit = 3 * shared.options.max_value_bytes + 512;
    let Ok(body) = to_bytes(body, limit).await else {
        return (StatusCode::PAYLOAD_TOO_LARGE, "the registration is too large\n").into_response();
    };
    let mut form = fields(&body, &WRITE_FIELDS);
    form.extend(fields(query.as_bytes(), &WRITE_FIELDS));
    let value = form.iter().find(|(name, _)| name == "value").map_or(0, |(_, value)| value.len());
    if value == 0 || value > shared.options.max_value_bytes {
        return (StatusCode::BAD_REQUEST, "value must be name=url, not empty and not too long\n")
            .into_response();
    }
    let size = registry::size(&shared.storage, token).await;
    let count = registry::count(&shared.storage, token).await;
    match (size, count) {
        // The response of the storage contains the missing key.
        (Ok(None), _) => {
            return answered(shared, shared.storage.ask(&Request::get(&registry::size_key(token))).await);
        }
        (Ok(Some(size)), Ok(count)) if count >= size + shared.options.max_late_members => {
            return (StatusCode::FORBIDDEN, "too many members have registered\n").into_response();
        }
        (Err(error), _) | (_, Err(error)) => return unavailable(shared, &error),
        _ => {}
    }
    let key = format!("{}/{member}", registry::key(token));
    let form = form.iter().map(|(name, value)| (name.as_str(), value.clone())).collect();
    let response = shared.storage.ask(&Request::put(&key, form)).await;
    if response.as_ref().is_ok_and(|response| response.status == StatusCode::CREATED) {
        shared.metrics.registrations.inc();
        note_time(shared, token, member).await;
    }
    answered(shared, response)
}

/// Stores the time of the registration. Only the page uses it.
async fn note_time(shared: &Shared, token: &Token, member: &str) {
    let key = registry::time_key(token, member);
    let ttl = shared.options.token_ttl.as_secs().max(1).to_string();
    let form = vec![("value", seconds().to_string()), ("ttl", ttl)];
    if let Err(error) = shared.storage.ask(&Request::put(&key, form)).await {
        warn!(%error, "cannot store the time of a registration");
    }
}

/// Returns the wanted fields of a form or query. If a name is repeated, the first field counts.
fn fields(text: &[u8], wanted: &[&str]) -> Vec<(String, String)> {
    let mut found: Vec<(String, String)> = Vec::new();
    for (name, value) in url::form_urlencoded::parse(text) {
        if wanted.contains(&&*name) && found.iter().all(|(known, _)| *known != *name) {
            found.push((name.into_owned(), value.into_owned()));
        }
    }
    found
}

fn answered(shared: &Shared, response: Result<crate::storage::Reply, StorageError>) -> Response {
    match response {
        Ok(response) => passed_on(response.status, &response.headers, response.body.into()),
        Err(error) => unavailable(shared, &error),
    }
}

fn passed_on(status: StatusCode, headers: &HeaderMap, body: Body) -> Response {
    let mut response = (status, body).into_response();
    response.headers_mut().remove(header::CONTENT_TYPE);
    for name in HEADERS {
        if let Some(value) = headers.get(name) {
            response.headers_mut().insert(HeaderName::from_static(name), value.clone());
        }
    }
    response
}

/// Returns an error with status 503, so that members try again.
fn unavailable(shared: &Shared, error: &StorageError) -> Response {
    shared.metrics.storage_errors.inc();
    warn!(%error, "the storage does not respond");
    (StatusCode::SERVICE_UNAVAILABLE, format!("{error}\n")).into_response()
}

fn not_found() -> Response {
    (StatusCode::NOT_FOUND, "404 page not found\n").into_response()
}

fn seconds() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unwanted_and_repeated_fields_are_removed() {
        let found = fields(b"value=a%3Db&dir=true&value=c&prevExist=false", &WRITE_FIELDS);
        assert_eq!(
            found,
            [("value".to_owned(), "a=b".to_owned()), ("prevExist".to_owned(), "false".to_owned())]
        );
    }
}
