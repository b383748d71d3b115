//! Serves watch streams over HTTP/2.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use etcd_grpc::decode;
use etcd_http::{StreamWaker, wait_for_capacity};
use etcd_watch::Response as Watched;
use http::{HeaderMap, Response};
use tokio::task::JoinHandle;
use tonic::{Code, Status};
use tracing::warn;

use super::Session;
use super::encode::Encoder;
use crate::body::RequestBody;
use crate::grpc::{Body, Call, Chunk, ChunkSource, Messages, refuse};
use crate::metrics::{Count as _, Ongoing};
use crate::rpc::Rpc;

/// The approximate size of the chunks that are passed to the connection.
const CHUNK: usize = 32 << 10;

/// Handles a watch call. A separate task reads the requests, so they do not wait while responses wait for the client.
pub(crate) async fn watch(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let ongoing = call.metrics.ongoing(call.rpc);
    let session = match call.admit(headers, false).and_then(|()| Session::begin(call)) {
        Ok(session) => Arc::new(session),
        Err(error) => return refuse(ongoing, error.into()),
    };
    let memory = session.memory.clone();
    let requests = Messages::new(std::mem::take(body), call.options.receive_limit(), call.stream_reader());
    let task = tokio::spawn(drive(Arc::clone(&session), requests));
    let (batch, chunk) = (VecDeque::new(), BytesMut::new());
    let responses =
        Responses { session, batch, chunk, capacity: None, task, ongoing, waker: StreamWaker::default() };
    responses.into_response().map(|body| body.counted(memory))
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
        match decode(bytes) {
            Ok(request) => session.request(request).await,
            Err(status) => return status,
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
    capacity: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    task: JoinHandle<()>,
    ongoing: Ongoing,
    waker: StreamWaker,
}

impl Responses {
    /// Waits while the client has too much unread data. Meanwhile, the events stay in the hub, which limits their size.
    fn poll_capacity(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.capacity.is_none() && etcd_http::has_capacity() {
            return Poll::Ready(());
        }
        let capacity = self
            .capacity
            .get_or_insert_with(|| Box::pin(async { while wait_for_capacity().await.is_err() {} }));
        ready!(capacity.as_mut().poll(context));
        self.capacity = None;
        Poll::Ready(())
    }

    /// Returns the next bytes.
    fn poll_chunk(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, Status>> {
        if self.batch.is_empty() {
            ready!(self.poll_capacity(context));
            ready!(self.session.poll(&mut self.waker.context(context), &mut self.batch))?;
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

impl ChunkSource for Responses {
    fn poll_part(&mut self, context: &mut Context<'_>) -> Poll<Chunk> {
        self.poll_chunk(context).map(|chunk| match chunk {
            Ok(chunk) => Chunk::Bytes(chunk),
            Err(status) => {
                self.ongoing.done(status.code());
                Chunk::End(Err(status))
            }
        })
    }
}

impl Drop for Responses {
    fn drop(&mut self) {
        self.task.abort();
    }
}
