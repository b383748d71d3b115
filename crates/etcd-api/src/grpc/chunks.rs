//! The source of a response that is sent in parts.
//!
//! There are two kinds. Watches and lease renewals create their messages when the connection asks for them. All other
//! calls fill a [queue](super::stream::QueuedChunks) from a task or a thread.

use std::task::{Context, Poll};

use bytes::Bytes;
use http::Response;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::Body;

/// A part of a response.
#[derive(Debug)]
pub(crate) enum Chunk {
    /// Messages with their frames, or a piece of one.
    Bytes(Bytes),
    /// The end of the response, after a complete message.
    End(Result<(), Status>),
    /// The end of the response, inside a message.
    Cut(Status),
}

/// Gives the parts of a response.
pub(crate) trait ChunkSource: Send + 'static {
    /// Returns the next part. It is not called again after the end.
    fn poll_part(&mut self, context: &mut Context<'_>) -> Poll<Chunk>;

    /// Returns a token that is cancelled when the response must end, even if the client does not read it.
    fn ended(&self) -> Option<&CancellationToken> {
        None
    }

    /// Returns the gRPC response with these parts.
    fn into_response(self) -> Response<Body>
    where
        Self: Sized,
    {
        etcd_grpc::response(Body::stream(Box::new(self)))
    }
}
