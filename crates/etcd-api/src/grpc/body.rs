//! The body of a response.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::Router;
use bytes::Bytes;
use etcd_grpc::trailers;
use http::{Request, Response};
use http_body::{Frame, SizeHint};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;

use super::{Chunk, ChunkSource};
use crate::body::RequestBody;
use crate::limits::OpenStream;
use crate::trace::Traced;

/// The body of a response: gRPC messages with trailers, an empty body, or the body of an HTTP handler.
#[derive(Default)]
pub(crate) struct Body {
    kind: Kind,
    /// The span that ends with the response.
    traced: Option<Box<Traced>>,
    /// The memory that the stream uses.
    stream: Option<OpenStream>,
}

impl From<Kind> for Body {
    fn from(kind: Kind) -> Self {
        Self { kind, traced: None, stream: None }
    }
}

#[derive(Default)]
enum Kind {
    #[default]
    Empty,
    /// The frame of the only message. It is followed by `grpc-status: 0`.
    Message(Bytes),
    Success,
    Stream(Box<dyn ChunkSource>),
    Http(axum::body::Body),
}

impl Body {
    /// Returns the body of a successful call. `frame` contains its only message.
    pub(crate) fn message(frame: Bytes) -> Self {
        Kind::Message(frame).into()
    }

    /// Returns a body that sends the messages of a stream.
    pub(super) fn stream(messages: Box<dyn ChunkSource>) -> Self {
        Kind::Stream(messages).into()
    }

    /// Returns a token that is cancelled when the response must end, even if the client does not read it.
    pub(crate) fn ended(&self) -> Option<&CancellationToken> {
        match (&self.stream, &self.kind) {
            (Some(stream), _) => Some(stream.ended()),
            (None, Kind::Stream(messages)) => messages.ended(),
            _ => None,
        }
    }

    /// Returns the same body, which counts as an open stream until it is dropped.
    pub(crate) fn counted(self, stream: OpenStream) -> Self {
        Self { stream: Some(stream), ..self }
    }

    /// Returns the same body, which also passes the status in its trailers to `traced`.
    pub(crate) fn traced(self, traced: Box<Traced>) -> Self {
        Self { traced: Some(traced), ..self }
    }

    /// Returns the body of an HTTP handler.
    pub(crate) fn http(body: axum::body::Body) -> Self {
        Kind::Http(body).into()
    }
}

/// Passes a request to an axum router.
pub(crate) async fn route(router: Router, request: Request<RequestBody>) -> Response<Body> {
    let Ok(response) = router.oneshot(request.map(axum::body::Body::from)).await;
    response.map(Body::http)
}

impl Kind {
    fn poll_frame(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        match self {
            Self::Empty => Poll::Ready(None),
            Self::Message(frame) => {
                let frame = std::mem::take(frame);
                *self = Self::Success;
                Poll::Ready(Some(Ok(Frame::data(frame))))
            }
            Self::Success => {
                *self = Self::Empty;
                Poll::Ready(Some(Ok(Frame::trailers(trailers(None)))))
            }
            Self::Stream(messages) => {
                let Poll::Ready(part) = messages.poll_part(context) else { return Poll::Pending };
                Poll::Ready(Some(match part {
                    Chunk::Bytes(bytes) => Ok(Frame::data(bytes)),
                    Chunk::End(ended) => {
                        *self = Self::Empty;
                        Ok(Frame::trailers(trailers(ended.as_ref().err())))
                    }
                    // This resets the HTTP/2 stream.
                    Chunk::Cut(status) => {
                        *self = Self::Empty;
                        Err(axum::Error::new(status))
                    }
                }))
            }
            Self::Http(body) => http_body::Body::poll_frame(Pin::new(body), context),
        }
    }
}

impl http_body::Body for Body {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = self.kind.poll_frame(context);
        if let Some(traced) = &mut self.traced
            && let Poll::Ready(Some(Ok(frame))) = &frame
            && let Some(trailers) = frame.trailers_ref()
        {
            traced.note(trailers);
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        match &self.kind {
            Kind::Empty => true,
            Kind::Message(_) | Kind::Success | Kind::Stream(_) => false,
            Kind::Http(body) => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.kind {
            Kind::Empty => SizeHint::with_exact(0),
            // gRPC responses have no content length.
            Kind::Message(_) | Kind::Success | Kind::Stream(_) => SizeHint::default(),
            Kind::Http(body) => body.size_hint(),
        }
    }
}
