//! The JSON gateway: `POST /v3/…`.
//!
//! Each request becomes a gRPC call in this process, without a connection. The table of messages in `etcd-proto` is
//! used to convert the JSON value to the message, and the response to JSON. So the gateway supports the same calls as
//! gRPC, with the same checks, limits, metrics and errors. The table of calls ([`Rpc`]) contains the paths.
//!
//! Wherever possible, responses are those of etcd 3.7.1.
//!
//! The conversion is written by hand. `prost-reflect` builds a tree of values for each message, so it cannot convert a large
//! response while it arrives. The error texts of `serde_json` and `prost-reflect` are not those of Go, which scripts
//! show to users.
//!
//! Source: etcd `api/etcdserverpb/rpc.proto` (paths), grpc-gateway `runtime` (statuses, errors, streams).

mod body;
mod decode;
mod encode;
mod failure;
pub(crate) mod fuzz;
mod scan;
mod stream;
mod transcoder;
mod value;
mod websocket;

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use bytes::{BufMut as _, Bytes};
use etcd_grpc::PREFIX;
use etcd_http::{Client, Remote, run_cpu_bound};
use etcd_proto::schema::{METHODS, Method};
use http::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use http::{Extensions, HeaderMap, Request, Response, StatusCode, Version};
use tonic::Status;

use crate::body::RequestBody;
use crate::grpc::{Body, Call, Shared};
use crate::http::{AccessRules, text};
use crate::limits::{RequestReservation, Reserve as _, SMALL, size_of_waiting};
use crate::rpc::Rpc;
use crate::{Access, CommonName};
use body::Values;
use failure::failure;
use transcoder::ResponseTranscoder;

/// The calls by path.
static CALLS: LazyLock<HashMap<&str, (Rpc, &'static Method)>> = LazyLock::new(|| {
    let schema = |rpc: Rpc| METHODS.iter().find(|method| method.path == rpc.path());
    let calls = Rpc::ALL.iter().filter_map(|rpc| Some((*rpc, schema(*rpc)?)));
    calls.flat_map(|(rpc, method)| rpc.json_paths().iter().map(move |path| (*path, (rpc, method)))).collect()
});

/// The response to a client with a certificate, which may expect that its common name is used. The text is the same
/// as in etcd.
const COMMON_NAME_IGNORED: &str =
    "CommonName of client sending a request against gateway will be ignored and not used as expected\n";

/// The server that executes the calls of the gateway.
pub(crate) trait Backend: Send + Sync + 'static {
    fn shared(&self) -> &Arc<Shared>;

    fn access(&self) -> &AccessRules;

    /// Executes a gRPC call whose request has already passed the checks of the listener.
    fn call(
        &self,
        request: Request<RequestBody>,
        remote: Remote,
    ) -> impl Future<Output = Response<Body>> + Send;
}

/// Returns whether a path belongs to the gateway. `/v3beta/` is an older name of `/v3/`.
pub(crate) fn is_gateway_path(path: &str) -> bool {
    path.starts_with("/v3/") || path.starts_with("/v3beta/")
}

/// Handles a request with such a path, also as a WebSocket if the response is a stream.
pub(crate) async fn handle(
    api: impl Backend,
    request: Request<RequestBody>,
    client: &Client,
) -> Response<Body> {
    let is_stream = |path: &str| call_of(path).is_some_and(|(_, method)| method.streams_responses);
    if websocket::is_wanted(request.headers())
        && is_stream(request.uri().path())
        && !ignores_common_name(api.shared(), request.extensions())
    {
        return websocket::handle(api, request.into_parts().0, client).await;
    }
    handle_call(api, request, client.remote).await
}

/// Returns whether the client has a certificate whose common name would be its user in a gRPC call. The gateway
/// ignores the common name.
fn ignores_common_name(shared: &Shared, extensions: &Extensions) -> bool {
    extensions.get::<CommonName>().is_some_and(|name| !name.0.is_empty())
        && shared.replica.uses_common_names()
        && shared.replica.auth_enabled()
}

/// Returns the call of a path.
fn call_of(path: &str) -> Option<(Rpc, &'static Method)> {
    let newer = path.strip_prefix("/v3beta/").map(|rest| format!("/v3/{rest}"));
    CALLS.get(newer.as_deref().unwrap_or(path)).copied()
}

async fn handle_call(api: impl Backend, request: Request<RequestBody>, remote: Remote) -> Response<Body> {
    let (parts, body) = request.into_parts();
    if ignores_common_name(api.shared(), &parts.extensions) {
        discard(body).await;
        return text(StatusCode::BAD_REQUEST, COMMON_NAME_IGNORED).map(Body::http);
    }
    let Some((rpc, method)) = call_of(parts.uri.path()) else {
        discard(body).await;
        return failure(&Status::not_found("Not Found"));
    };
    if parts.method != http::Method::POST {
        discard(body).await;
        return failure(&Status::unimplemented("Method Not Allowed"));
    }
    if etcd_grpc::timeout(&parts.headers).is_err() {
        let value = parts.headers.get("grpc-timeout").map(HeaderValue::as_bytes).unwrap_or_default();
        return failure(&Status::invalid_argument(format!("invalid grpc-timeout: {}", value.escape_ascii())));
    }
    let headers = call_headers(&parts.headers);
    // Base64 and field names make a JSON request larger than its gRPC message.
    let limit = if rpc.access() == Access::Open { SMALL } else { 3 * api.shared().options.receive_limit() };
    let call = Call::new(api.shared(), rpc, &headers, &Extensions::new(), remote);
    let mut unfinished = call.reserve_small();
    if let Err(full) = unfinished.count(size_of_waiting(&parts.headers)) {
        return failure(&full.into());
    }
    let values = Values::new(body, limit, call.stream_reader());
    let gateway = Gateway { api, method, headers, remote, unfinished: Some(unfinished) };
    let response =
        if method.streams_responses { gateway.stream(values).await } else { gateway.unary(values).await };
    response.unwrap_or_else(|status| failure(&status))
}

/// Reads a small body before a refusal. With HTTP/2, an earlier response resets the stream, and curl 7.88 then shows
/// that instead of the response.
async fn discard(body: RequestBody) {
    const LIMIT: usize = 4 << 10;
    const TIMEOUT: std::time::Duration = std::time::Duration::from_millis(200);
    let read = http_body_util::BodyExt::collect(http_body_util::Limited::new(body, LIMIT));
    let _too_large_or_slow = tokio::time::timeout(TIMEOUT, read).await;
}

/// A request that is being handled.
struct Gateway<B> {
    api: B,
    method: &'static Method,
    headers: HeaderMap,
    remote: Remote,
    /// Counts the request until its first value has arrived.
    unfinished: Option<RequestReservation>,
}

/// The maximum size of a request that is converted on the thread of the connection. Larger ones would delay other clients.
const CONVERTED_AT_ONCE: usize = 32 << 10;

impl<B: Backend> Gateway<B> {
    async fn unary(mut self, mut values: Values) -> Result<Response<Body>, Status> {
        let first = self.first(&mut values).await?;
        let json = first.unwrap_or_else(|| Bytes::from_static(b"{}"));
        let frame = if json.len() > CONVERTED_AT_ONCE {
            let method = self.method;
            let convert = move || frame(method, &json);
            let converted = tokio::task::spawn_blocking(|| run_cpu_bound(convert)).await;
            converted.map_err(|_| Status::internal("the request cannot be converted"))??
        } else {
            frame(self.method, &json)?
        };
        drop(values);
        let response = self.call(axum::body::Body::from(frame)).await;
        ResponseTranscoder::new(self.method.response, response).into_json().await.map(success)
    }

    /// Returns the first value of the body. There is a timeout for it.
    async fn first(&mut self, values: &mut Values) -> Result<Option<Bytes>, Status> {
        let limit = self.api.shared().options.request_read_timeout;
        let unfinished = self.unfinished.take();
        let first = async {
            match &unfinished {
                Some(unfinished) => unfinished.wait(values.next()).await?,
                None => values.next().await,
            }
        };
        tokio::time::timeout(limit, first)
            .await
            .map_err(|_| Status::deadline_exceeded("the request was not sent in time"))?
    }

    /// Executes the gRPC call.
    async fn call(&self, body: axum::body::Body) -> Response<Body> {
        let mut request = Request::new(RequestBody::Local(body));
        *request.version_mut() = Version::HTTP_2;
        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = http::Uri::from_static(self.method.path);
        *request.headers_mut() = self.headers.clone();
        self.api.call(request, self.remote).await
    }
}

/// Converts a JSON value to a message with its frame.
fn frame(method: &Method, json: &[u8]) -> Result<Bytes, Status> {
    let mut frame = Vec::with_capacity(PREFIX + json.len());
    frame.put_bytes(0, PREFIX);
    decode::message(method.request, json, &mut frame).map_err(|error| Status::invalid_argument(error.0))?;
    let length = u32::try_from(frame.len() - PREFIX).map_err(|_| Status::resource_exhausted("too large"))?;
    frame[..PREFIX].copy_from_slice(&etcd_grpc::prefix(length));
    Ok(frame.into())
}

/// Returns the metadata for the call: the token, the deadline, and all headers with the prefix `Grpc-Metadata-`.
fn call_headers(from: &HeaderMap) -> HeaderMap {
    /// Headers that only the transport may set.
    const RESERVED: [&str; 5] =
        ["content-type", "te", "grpc-encoding", "grpc-accept-encoding", "grpc-timeout"];
    let mut headers = HeaderMap::new();
    for (name, value) in from {
        let kept = match name.as_str() {
            "authorization" | "grpc-timeout" => Some(name.clone()),
            other => other
                .strip_prefix("grpc-metadata-")
                .filter(|meant| !RESERVED.contains(meant))
                .and_then(|meant| HeaderName::from_bytes(meant.as_bytes()).ok()),
        };
        if let Some(name) = kept {
            headers.append(name, value.clone());
        }
    }
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert(http::header::TE, HeaderValue::from_static("trailers"));
    headers
}

fn success(body: axum::body::Body) -> Response<Body> {
    let mut response = Response::new(Body::http(body));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert("grpc-metadata-content-type", HeaderValue::from_static("application/grpc"));
    response
}

fn malformed() -> Status {
    Status::internal("the response cannot be shown as JSON")
}

#[cfg(test)]
mod tests;
