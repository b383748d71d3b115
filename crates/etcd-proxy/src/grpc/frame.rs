//! gRPC messages in HTTP/2 bodies.

use std::net::IpAddr;
use std::time::Instant;

use bytes::{BufMut as _, Bytes, BytesMut};
pub(super) use etcd_grpc::decode;
use etcd_grpc::{PREFIX, error_in, message_size, prefix, trailers};
use etcd_http::{FairLimit, Share};
use etcd_proto::prost::Message;
use futures_util::stream::{Stream, StreamExt as _, try_unfold, unfold};
use http::{HeaderMap, Response};
use http_body::Frame;
use http_body_util::{BodyExt as _, Full, StreamBody};
use tokio::sync::mpsc;
use tonic::Status;

use super::{Body, BoxError};

/// Messages below this size do not count for the limit of all messages.
const SMALL: usize = 64 << 10;

/// The memory for large messages. All clients share it by the rules of [`FairLimit`].
#[derive(Debug, Clone)]
pub(super) struct Memory {
    limit: FairLimit,
    client: Option<IpAddr>,
}

impl Memory {
    pub(super) const fn new(limit: FairLimit, client: Option<IpAddr>) -> Self {
        Self { limit, client }
    }

    fn reserve(&self, size: usize) -> Result<Option<Share>, Status> {
        if size < SMALL {
            return Ok(None);
        }
        let share = self.limit.begin(self.client);
        share.grow(size).map_err(|_| no_memory())?;
        Ok(Some(share))
    }
}

fn no_memory() -> Status {
    Status::resource_exhausted("the proxy has too many large messages")
}

/// Takes messages out of a body, as they arrive.
pub(super) struct Messages<B> {
    body: B,
    /// Received bytes that are not part of a returned message.
    rest: BytesMut,
    limit: usize,
    memory: Memory,
    /// The memory of the message that is arriving, or of the last one.
    share: Option<Share>,
    /// Whether memory is reserved for the message that is arriving.
    is_reserved: bool,
    /// The trailers, after the end.
    trailers: Option<HeaderMap>,
}

impl<B> Messages<B>
where
    B: http_body::Body<Data = Bytes> + Unpin,
    B::Error: Into<BoxError>,
{
    /// Takes messages of up to `limit` bytes.
    pub(super) fn new(body: B, limit: usize, memory: Memory) -> Self {
        let rest = BytesMut::new();
        Self { body, rest, limit, memory, share: None, is_reserved: false, trailers: None }
    }

    /// Returns the next message, without its prefix; `None` at the end. Nothing is lost if the future is dropped.
    ///
    /// # Errors
    /// If the connection ends, there is no memory, or the message is too large, compressed or incomplete.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if let Some(prefix) = self.rest.first_chunk::<PREFIX>() {
                let size = message_size(*prefix, self.limit)?;
                if !self.is_reserved {
                    self.share = None;
                    self.share = self.memory.reserve(size)?;
                    self.is_reserved = true;
                }
                if self.rest.len() >= PREFIX + size {
                    self.is_reserved = false;
                    if let Some(share) = &self.share {
                        share.keep().map_err(|_| no_memory())?;
                    }
                    return Ok(Some(self.rest.split_to(PREFIX + size).freeze().slice(PREFIX..)));
                }
            }
            let frame = match &self.share {
                None => self.body.frame().await,
                Some(share) => {
                    share.set_stalled_since(Some(Instant::now()));
                    tokio::select! {
                        frame = self.body.frame() => frame,
                        () = share.ended() => return Err(no_memory()),
                    }
                }
            };
            match frame {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.rest.extend_from_slice(&data),
                    Err(frame) => self.trailers = frame.into_trailers().ok(),
                },
                Some(Err(error)) => return Err(lost(error.into())),
                None if self.rest.is_empty() => return Ok(None),
                None => return Err(Status::internal("grpc: the stream ends inside a message")),
            }
        }
    }

    /// Returns the next message. There must be one.
    ///
    /// # Errors
    /// The errors of [`Messages::next`], or if the stream has ended.
    pub(super) async fn expect(&mut self) -> Result<Bytes, Status> {
        self.next().await?.ok_or_else(|| match self.error() {
            Some(status) => status,
            None => Status::internal("the stream has ended without a message"),
        })
    }

    /// Returns the error in the trailers, after [`Messages::next`] has returned `None`.
    pub(super) fn error(&self) -> Option<Status> {
        self.trailers.as_ref().and_then(error_in)
    }

    /// Returns all messages, and then the error in the trailers.
    pub(super) fn into_stream(self) -> impl Stream<Item = Result<Bytes, Status>> {
        try_unfold(self, async |mut messages| match messages.next().await? {
            Some(message) => Ok(Some((message, messages))),
            None => messages.error().map_or(Ok(None), Err),
        })
    }
}

/// Returns the status for a broken connection to a member.
pub(super) fn lost(error: BoxError) -> Status {
    Status::unavailable(format!("error reading from server: {error}"))
}

/// Returns an encoded message with its prefix.
pub(super) fn frame(message: &[u8]) -> Bytes {
    let mut out = BytesMut::with_capacity(PREFIX + message.len());
    out.put_slice(&prefix(u32::try_from(message.len()).unwrap_or(u32::MAX)));
    out.extend_from_slice(message);
    out.freeze()
}

/// Returns a request with one message.
pub(super) fn one(message: &[u8]) -> Body {
    Body::new(Full::new(frame(message)))
}

/// Returns a request with all messages that are sent to this queue.
pub(super) fn queued(queue: mpsc::Receiver<Bytes>) -> Body {
    let frames = unfold(queue, async |mut queue| {
        let message = queue.recv().await?;
        Some((Ok::<_, Status>(Frame::data(frame(&message))), queue))
    });
    Body::new(StreamBody::new(frames))
}

/// Encodes a message.
pub(super) fn encode(message: &impl Message) -> Bytes {
    message.encode_to_vec().into()
}

/// Returns a response with one message.
pub(super) fn reply(message: Bytes) -> Response<Body> {
    reply_stream(futures_util::stream::iter([Ok(message)]))
}

/// Returns a response with these messages. The first error ends it.
pub(super) fn reply_stream(
    messages: impl Stream<Item = Result<Bytes, Status>> + Send + 'static,
) -> Response<Body> {
    let frames = unfold(Some(Box::pin(messages)), async |messages| {
        let mut messages = messages?;
        Some(match messages.next().await {
            Some(Ok(message)) => (Frame::data(frame(&message)), Some(messages)),
            Some(Err(status)) => (Frame::trailers(trailers(Some(&status))), None),
            None => (Frame::trailers(trailers(None)), None),
        })
    });
    etcd_grpc::response(Body::new(StreamBody::new(frames.map(Ok::<_, Status>))))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tonic::Code;

    use super::*;

    fn messages(bytes: impl Into<Bytes>) -> Messages<Full<Bytes>> {
        let memory = Memory::new(FairLimit::new(1 << 20, Duration::from_secs(1)), None);
        Messages::new(Full::new(bytes.into()), 7, memory)
    }

    #[tokio::test]
    async fn messages_are_taken_one_by_one() {
        let mut three = messages([frame(b"first"), frame(b""), frame(b"too long")].concat());
        assert_eq!(three.next().await.unwrap().unwrap(), "first");
        assert_eq!(three.next().await.unwrap().unwrap(), "");
        assert_eq!(three.next().await.unwrap_err().code(), Code::ResourceExhausted);

        let mut cut = messages(frame(b"first").slice(..7));
        assert_eq!(cut.next().await.unwrap_err().code(), Code::Internal);
    }

    #[tokio::test]
    async fn an_error_ends_a_response() {
        let stream = futures_util::stream::iter([
            Ok(Bytes::from_static(b"a")),
            Err(Status::aborted("stop")),
            Ok(Bytes::new()),
        ]);
        let collected = reply_stream(stream).into_body().collect().await.unwrap();
        let status = Status::from_header_map(collected.trailers().unwrap()).unwrap();
        assert_eq!((status.code(), status.message()), (Code::Aborted, "stop"));
        assert_eq!(collected.to_bytes(), frame(b"a"));
    }
}
