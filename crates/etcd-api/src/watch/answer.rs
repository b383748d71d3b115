//! Serves watch streams over HTTP/2.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use etcd_http::room;
use etcd_proto::etcdserverpb::WatchRequest;
use etcd_proto::prost::Message as _;
use etcd_watch::Response as Watched;
use http::{HeaderMap, HeaderValue, Response, header};
use http_body::Frame;
use tokio::task::JoinHandle;
use tonic::{Code, Status};
use tracing::warn;

use super::Session;
use super::encode::Encoder;
use crate::api::{Call, Gate};
use crate::body::RequestBody;
use crate::grpc::{Body, Messages, Rpc, refuse, trailers};
use crate::metrics::{Count as _, Ongoing};

/// The approximate size of the chunks that are passed to the connection.
const CHUNK: usize = 32 << 10;

/// Answers a watch call. A separate task reads the requests, so they do not wait while responses wait for the client.
pub(crate) async fn watch(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let ongoing = call.metrics.ongoing(call.rpc);
    let session = match call.admit(headers, false).and_then(|()| Session::begin(call)) {
        Ok(session) => Arc::new(session),
        Err(error) => return refuse(ongoing, error.into()),
    };
    let memory = session.memory.clone();
    let requests = Messages::new(std::mem::take(body), call.options.receive_limit(), Gate::new(call.clone()));
    let task = tokio::spawn(drive(Arc::clone(&session), requests));
    let (batch, chunk) = (VecDeque::new(), BytesMut::new());
    let responses =
        Responses { session, batch, chunk, room: None, task, ongoing, was_idle: false, is_ended: false };
    let mut response = Response::new(Body::http(axum::body::Body::new(responses)).counted(memory));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

/// Reads requests until the stream ends.
async fn drive(session: Arc<Session>, requests: Messages) {
    let reason = tokio::select! {
        reason = read(&session, requests) => {
            // A client that goes away is no failure.
            if reason.code() != Code::Cancelled {
                warn!(error = %reason.message(), "failed to receive watch request from gRPC stream");
                session.call.metrics.count_stream_failure("receive", "watch");
            }
            reason
        }
        reason = session.keep() => reason,
    };
    session.end(reason);
}

/// Reads requests until there is an error. If the client sends no more requests, its watchers continue.
async fn read(session: &Session, mut requests: Messages) -> Status {
    loop {
        let bytes = match requests.next().await {
            Ok(Some(bytes)) => bytes,
            Ok(None) => return std::future::pending().await,
            Err(status) => return status,
        };
        session.call.metrics.rpcs().received(Rpc::Watch, bytes.len());
        match WatchRequest::decode(bytes) {
            Ok(request) => session.request(request).await,
            Err(error) => {
                return Status::internal(format!("grpc: error unmarshalling request: {error}"));
            }
        }
    }
}

/// The body of the response.
struct Responses {
    session: Arc<Session>,
    /// Responses of the stream that are not encoded yet.
    batch: VecDeque<Watched>,
    chunk: BytesMut,
    /// Waits until the client has read other responses on its connection.
    room: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    task: JoinHandle<()>,
    ongoing: Ongoing,
    /// Whether nothing was there at the last poll.
    was_idle: bool,
    is_ended: bool,
}

impl Responses {
    /// Waits while the client has too much unread data. Meanwhile, the events stay in the hub, which limits their size.
    fn poll_room(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.room.is_none() && etcd_http::has_room() {
            return Poll::Ready(());
        }
        let room = self.room.get_or_insert_with(|| Box::pin(async { while room().await.is_err() {} }));
        ready!(room.as_mut().poll(context));
        self.room = None;
        Poll::Ready(())
    }

    /// Returns the next bytes.
    fn poll_chunk(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, Status>> {
        if self.batch.is_empty() {
            ready!(self.poll_room(context));
            match self.session.poll(context, &mut self.batch) {
                Poll::Ready(Ok(())) => {}
                Poll::Ready(Err(status)) => return Poll::Ready(Err(status)),
                Poll::Pending => {
                    self.was_idle = true;
                    return Poll::Pending;
                }
            }
        }
        if std::mem::take(&mut self.was_idle) {
            // A write has woken this task, and the one that answers the write. Each connection of this thread first sends
            // its answers: a thousand events would delay them.
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let begun = Instant::now();
        let mut encoder = Encoder::new(&self.session);
        let mut messages = 0;
        let mut events = 0;
        while self.chunk.len() < CHUNK {
            let Some(response) = self.batch.pop_front() else { break };
            if let Watched::Events(some) = &response {
                events += some.events.len();
            }
            match encoder.frames(&response, &mut self.chunk) {
                Ok(count) => {
                    if messages == 0 && self.chunk.len() < CHUNK {
                        // The other watchers usually get the same events.
                        self.chunk.reserve((self.chunk.len() * self.batch.len()).min(CHUNK));
                    }
                    messages += count;
                }
                Err(status) => {
                    warn!(error = %status.message(), "failed to send watch response to gRPC stream");
                    self.session.call.metrics.count_stream_failure("send", "watch");
                    return Poll::Ready(Err(status));
                }
            }
        }
        self.session.call.metrics.watches().encoded(events, begun.elapsed());
        let chunk = self.chunk.split().freeze();
        self.ongoing.sent(messages, chunk.len());
        Poll::Ready(Ok(chunk))
    }
}

impl http_body::Body for Responses {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        if self.is_ended {
            return Poll::Ready(None);
        }
        match self.poll_chunk(context) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(Ok(chunk)) => Poll::Ready(Some(Ok(Frame::data(chunk)))),
            Poll::Ready(Err(status)) => {
                self.ongoing.done(status.code());
                self.is_ended = true;
                Poll::Ready(Some(Ok(Frame::trailers(trailers(&Err(status))))))
            }
        }
    }
}

impl Drop for Responses {
    fn drop(&mut self) {
        self.task.abort();
    }
}
