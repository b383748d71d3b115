//! gRPC calls, directly on HTTP/2.
//!
//! The servers that tonic generates box each request four times, and copy it through an 8 KiB buffer in both
//! directions. This module decodes a request from the frame in which it arrived, and encodes the response into one
//! buffer of the exact size. Only the health service uses tonic.

mod admission;
mod body;
mod call;
mod chunks;
mod deferred;
mod health;
mod leader;
mod message;
mod messages;
mod response_sender;
mod rest;
mod shared;
mod slow;
mod started_call;
mod stream;
pub(crate) mod unary;

pub(crate) use body::{Body, route};
pub(crate) use call::Call;
pub(crate) use chunks::{Chunk, ChunkSource};
pub(crate) use deferred::DeferredCall;
pub(crate) use health::health;
pub(crate) use leader::{leader_is_lost, requires_leader};
pub(crate) use message::MessageReader;
pub(crate) use messages::Messages;
pub(crate) use response_sender::ResponseSender;
pub(crate) use shared::Shared;
pub(crate) use started_call::StartedCall;
pub(crate) use stream::{Producer, ServerStream, Sink, handle_stream, produce};
#[cfg(test)]
pub(crate) use stream::{Taken, take};
pub(crate) use unary::{Received, RequestSummary, Unary, receive, refuse};

use http::{HeaderMap, Method, Request, Version, header};

/// Returns whether a request is a gRPC call.
///
/// # Source
/// etcd `server/embed/serve.go`, `grpcHandlerFunc`.
pub(crate) fn is_call<B>(request: &Request<B>) -> bool {
    request.version() == Version::HTTP_2 && has_grpc_type(request.headers())
}

/// Returns whether the method is POST. gRPC allows no other method.
pub(crate) fn is_post<B>(request: &Request<B>) -> bool {
    request.method() == Method::POST
}

fn has_grpc_type(headers: &HeaderMap) -> bool {
    const TYPE: &[u8] = b"application/grpc";
    headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|value| value.as_bytes().windows(TYPE.len()).any(|part| part == TYPE))
}
