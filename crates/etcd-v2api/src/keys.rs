//! `/v2/keys`.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use bytes::Bytes;
use etcd_v2store::{Code, Error};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use http_body_util::{BodyExt as _, Limited};

use crate::form::{self, Form, NO_BODY};
use crate::request::{self, KeyRequest};
use crate::{Shared, WriteError, disallowed, json, path, wait};

const METHODS: &[&str] = &["HEAD", "GET", "PUT", "POST", "DELETE"];

pub(super) async fn handle(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    if let Some(response) = disallowed(&parts.method, METHODS) {
        return response;
    }
    let key = match path::below("/v2/keys", &parts.method, &parts.uri) {
        Ok(key) => key,
        Err(redirection) => return *redirection,
    };
    let method = &parts.method;
    let mut response = match parse(&shared, method, &key, parts.uri.query(), &parts.headers, body).await {
        Ok(request) => respond(&shared, method, request).await,
        Err(error) => refuse(&error),
    };
    insert(&mut response, "x-etcd-cluster-id", &shared.replica.member_view().cluster_id.to_string());
    response
}

async fn parse(
    shared: &Shared,
    method: &Method,
    key: &str,
    query: Option<&str>,
    headers: &HeaderMap,
    body: Body,
) -> Result<KeyRequest, Error> {
    // Checked first, because a form may be large.
    if let Some(reason) = shared.keys.rejection() {
        return Err(Error::of_request(Code::Unauthorized, reason));
    }
    let has_form = matches!(*method, Method::PUT | Method::POST);
    let body = if has_form && form::is_form(headers.get(header::CONTENT_TYPE)) {
        read(body, shared.options.max_form_bytes, shared.options.form_timeout).await?
    } else {
        NO_BODY
    };
    let form = Form::parse(query.unwrap_or_default(), &body)?;
    request::parse(method, key, &form, now())
}

pub(super) async fn read(body: Body, limit: usize, timeout: Duration) -> Result<Bytes, Error> {
    let invalid = |cause: &str| Error::of_request(Code::InvalidForm, cause);
    match tokio::time::timeout(timeout, Limited::new(body, limit).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<http_body_util::LengthLimitError>() => {
            Err(invalid("http: request body too large"))
        }
        Ok(Err(error)) => Err(invalid(&error.to_string())),
        Err(_elapsed) => Err(invalid("the form took too long to arrive")),
    }
}

async fn respond(shared: &Arc<Shared>, method: &Method, request: KeyRequest) -> Response {
    let (name, silent) = match &request {
        KeyRequest::Wait { .. } => ("", false),
        KeyRequest::Get { quorum: true, .. } => ("QGET", false),
        KeyRequest::Get { .. } => (method.as_str(), false),
        KeyRequest::Write { silent, .. } => (method.as_str(), *silent),
    };
    let counted = shared.requests.start(name);
    let outcome = match request {
        KeyRequest::Wait { key, options } => {
            return match wait::begin(shared, &key, options) {
                Ok(response) => with_raft(shared, response),
                Err(error) => refuse(&error),
            };
        }
        KeyRequest::Get { key, recursive, quorum } => get(shared, &key, recursive, quorum).await,
        KeyRequest::Write { request, .. } => shared.keys.write(*request).await.map(|event| {
            let body = if silent { event.to_json_without_nodes() } else { event.to_json(now()) };
            (event.index(), event.is_created(), body)
        }),
    };
    match outcome {
        Ok((index, created, body)) => {
            counted.done(None);
            let status = if created { StatusCode::CREATED } else { StatusCode::OK };
            let mut response = json(status, body + "\n");
            insert(&mut response, "x-etcd-index", &index.to_string());
            with_raft(shared, response)
        }
        Err(error) => {
            let error = known(error);
            counted.done(Some(error.code.status()));
            refuse(&error)
        }
    }
}

/// The index, whether a key was created, and the body.
type Reply = (u64, bool, String);

async fn get(shared: &Shared, key: &str, recursive: bool, quorum: bool) -> Result<Reply, WriteError> {
    if quorum {
        shared.replica.linearize().await?;
    }
    let view = shared.keys.view();
    let index = view.index();
    if !recursive {
        return Ok((index, false, view.get(key, false)?.to_json(now())));
    }
    // A recursive read may be large, so it does not run on the thread of a connection.
    let _permit = shared.listings.acquire().await.map_err(|_| etcd_api::Error::Stopped)?;
    let key = key.to_owned();
    let list = move || view.get(&key, true).map(|event| event.to_json(now()));
    let listed = tokio::task::spawn_blocking(list).await.map_err(|_| etcd_api::Error::Stopped)?;
    Ok((index, false, listed?))
}

/// Returns the error of the store. In the v2 API, all other errors are internal errors.
fn known(error: WriteError) -> Error {
    match error {
        WriteError::Store(error) => error,
        WriteError::Server(error) => Error::of_request(Code::RaftInternal, error.to_string()),
    }
}

pub(super) fn refuse(error: &Error) -> Response {
    let status = StatusCode::from_u16(error.code.status()).unwrap_or(StatusCode::BAD_REQUEST);
    let mut response = json(status, error.to_json() + "\n");
    insert(&mut response, "x-etcd-index", &error.index.to_string());
    response
}

fn with_raft(shared: &Shared, mut response: Response) -> Response {
    insert(&mut response, "x-raft-index", &shared.replica.status().index.to_string());
    insert(&mut response, "x-raft-term", &shared.replica.member_view().term.to_string());
    response
}

pub(super) fn insert(response: &mut Response, name: &'static str, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(HeaderName::from_static(name), value);
    }
}

/// Returns the time in nanoseconds since 1970.
pub(super) fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
}
