//! WebSockets for the calls of the gateway that respond with a stream. A browser cannot send a request while it reads the
//! response, and a WebSocket can.
//!
//! Each message of the client is a JSON value of the request, and each line of the response is a message.
//!
//! # Source
//! grpc-websocket-proxy `wsproxy/websocket_proxy.go`, which etcd uses. Unlike there, a token in a cookie is ignored: a
//! browser would send it on behalf of any page.

use std::convert::Infallible;

use axum::extract::FromRequestParts as _;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::response::IntoResponse as _;
use bytes::{BufMut as _, Bytes, BytesMut};
use etcd_http::{Client, Remote};
use futures_util::{SinkExt as _, StreamExt as _, stream};
use http::header::{AUTHORIZATION, SEC_WEBSOCKET_PROTOCOL, UPGRADE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use tokio::sync::mpsc;

use super::Backend;
use crate::body::RequestBody;
use crate::grpc::Body;
use crate::http::text;

/// The maximum size of a message. Requests for watches and leases are much smaller.
const MAX_MESSAGE: usize = 64 << 10;

/// The size of the buffer for received bytes.
const READ_BUFFER: usize = 4 << 10;

/// A browser cannot set headers, so it sends two WebSocket subprotocols: this name, and then its token.
const BEARER: &str = "Bearer";

/// Returns whether the client wants a WebSocket.
pub(super) fn is_wanted(headers: &HeaderMap) -> bool {
    headers.get(UPGRADE).is_some_and(|protocol| protocol.as_bytes().eq_ignore_ascii_case(b"websocket"))
}

/// Handles a request for a WebSocket, and serves it.
pub(super) async fn handle(api: impl Backend, mut parts: Parts, client: &Client) -> Response<Body> {
    if !api.access().permits_socket(&parts.headers) {
        return text(StatusCode::FORBIDDEN, "this origin is not allowed by --cors\n").map(Body::http);
    }
    let upgrade = match WebSocketUpgrade::from_request_parts(&mut parts, &()).await {
        Ok(upgrade) => upgrade,
        Err(refused) => return refused.into_response().map(Body::http),
    };
    if let Some(token) = token(&parts.headers) {
        parts.headers.insert(AUTHORIZATION, token);
    }
    parts.method = Method::POST;
    let (remote, used) = (client.remote, client.upgrades.begin());
    upgrade
        .protocols([BEARER])
        .read_buffer_size(READ_BUFFER)
        .write_buffer_size(0)
        .max_frame_size(MAX_MESSAGE)
        .max_message_size(MAX_MESSAGE)
        .on_upgrade(move |socket| used.run(relay(socket, api, parts, remote)))
        .map(Body::http)
}

/// Returns the token in `Bearer, <token>`.
fn token(headers: &HeaderMap) -> Option<HeaderValue> {
    let protocols = headers.get(SEC_WEBSOCKET_PROTOCOL)?.to_str().ok()?;
    let token = protocols.strip_prefix(BEARER)?.trim_start().strip_prefix(',')?;
    HeaderValue::try_from(format!("{BEARER} {}", token.trim())).ok()
}

/// Passes messages on until the call or the client ends.
async fn relay(socket: WebSocket, api: impl Backend, parts: Parts, remote: Remote) {
    let (mut responses, mut requests) = socket.split();
    let (values, waiting) = mpsc::channel::<Bytes>(1);
    let body = stream::unfold(waiting, |mut waiting| async {
        let value = waiting.recv().await?;
        Some((Ok::<_, Infallible>(value), waiting))
    });
    let request = Request::from_parts(parts, RequestBody::Local(axum::body::Body::from_stream(body)));

    let read = async {
        while let Some(Ok(message)) = requests.next().await {
            let value = match message {
                Message::Text(text) => line(text.as_bytes()),
                Message::Binary(bytes) => line(&bytes),
                Message::Close(_) => return,
                Message::Ping(_) | Message::Pong(_) => continue,
            };
            // A call that reads no further request may still respond.
            let _ended = values.send(value).await;
        }
    };
    let write = async {
        let mut body = Box::pin(super::handle_call(api, request, remote)).await.into_body();
        while let Some(Ok(frame)) = body.frame().await {
            let Ok(line) = frame.into_data() else { break };
            let Ok(text) = std::str::from_utf8(line.trim_ascii_end()) else { break };
            if responses.send(Message::text(text)).await.is_err() {
                return;
            }
        }
        // If the client is gone, there is nothing left to close.
        let _closed = responses.close().await;
    };
    tokio::select! {
        () = read => {}
        () = write => {}
    }
}

/// Ends a value with a line break, so that the next one cannot continue it.
fn line(value: &[u8]) -> Bytes {
    let mut line = BytesMut::with_capacity(value.len() + 1);
    line.put_slice(value);
    line.put_u8(b'\n');
    line.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_is_the_name_of_the_second_protocol() {
        let found = |protocols: &'static str| {
            let headers = [(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(protocols))];
            token(&headers.into_iter().collect())
        };
        for protocols in ["Bearer, abc.7", "Bearer,abc.7"] {
            assert_eq!(found(protocols), Some(HeaderValue::from_static("Bearer abc.7")), "{protocols}");
        }
        assert_eq!(found("Bearer"), None);
        assert_eq!(found("chat, abc"), None);
        assert_eq!(token(&HeaderMap::new()), None);
    }
}
