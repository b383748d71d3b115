//! `LeaseKeepAlive`: a stream of renewals, with a response for each.

use std::task::{Context, Poll, ready};

use bytes::BytesMut;
use etcd_grpc::{decode, encode_into};
use etcd_proto::etcdserverpb::{LeaseKeepAliveRequest, LeaseKeepAliveResponse};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use http::{HeaderMap, Response};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tonic::{Code, Status};
use tracing::warn;

use crate::Error;
use crate::body::RequestBody;
use crate::grpc::{Body, Call, Chunk, ChunkSource, Messages, refuse};
use crate::limits::SMALL;
use crate::metrics::{Count as _, Metrics, Ongoing};
use crate::rpc::Rpc;

/// The maximum number of renewals of a stream that wait in memory. Further ones remain in the window of the
/// connection. A client with many leases sends all renewals at once.
const QUEUE: usize = 64 << 10;

/// The maximum number of concurrent renewals of a stream, if another member is the leader.
const UNDER_WAY: usize = 16;

/// Responses that are ready are passed to the connection together, up to about this size.
const CHUNK: usize = 16 << 10;

/// Handles a call.
pub(crate) async fn keep_alive(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let ongoing = call.metrics.ongoing(call.rpc);
    let admitted = match call.admit(headers, false) {
        Ok(()) => call.replica.authorize(&call.caller, call.rpc.access()).await,
        refused => refused,
    };
    let memory = match admitted.and_then(|()| call.open_stream()) {
        Ok(memory) => memory,
        Err(error) => return refuse(ongoing, error.into()),
    };
    // A request only contains a number.
    let requests = Messages::new(std::mem::take(body), SMALL, call.stream_reader());
    let (queue, mut waiting) = mpsc::channel(QUEUE);
    let reader = tokio::spawn(read_all(requests, queue, call.metrics.clone()));
    let (for_renewals, for_end) = (call.clone(), call.clone());
    let renewals = stream::poll_fn(move |context| waiting.poll_recv(context))
        .map(move |id| renew(for_renewals.clone(), id))
        .buffered(UNDER_WAY)
        .boxed();
    let ended = async move { for_end.ended().await }.boxed();
    let responses = RenewalResponses { renewals, ended, outcome: None, reader, ongoing };
    responses.into_response().map(|body| body.counted(memory))
}

/// Reads the requests as they arrive. Otherwise, unread frames would fill the window of the connection.
async fn read_all(mut requests: Messages, queue: mpsc::Sender<Result<i64, Status>>, metrics: Metrics) {
    while let Some(bytes) = requests.next().await.transpose() {
        let id = bytes.and_then(|bytes| {
            metrics.rpcs().received(Rpc::LeaseKeepAlive, bytes.len());
            decode(bytes).map(|LeaseKeepAliveRequest { id }| id)
        });
        // A client that disconnects is not a failure.
        if let Err(status) = &id
            && status.code() != Code::Cancelled
        {
            warn!(error = %status.message(), "failed to receive lease keepalive request from gRPC stream");
            metrics.count_stream_failure("receive", "lease-keepalive");
        }
        let is_last = id.is_err();
        if queue.send(id).await.is_err() || is_last {
            return;
        }
    }
}

/// Renews a lease. If it does not exist, the TTL in the response is 0.
async fn renew(call: Call, id: Result<i64, Status>) -> Result<LeaseKeepAliveResponse, Status> {
    let id = id?;
    // Created before the renewal, because clients conclude that the lease was still alive at the revision in the
    // header.
    let header = Some(call.header(0));
    let ttl = match call.replica.lease_renew(&call.caller, id).await {
        Err(Error::LeaseNotFound) => 0,
        outcome => outcome?,
    };
    Ok(LeaseKeepAliveResponse { header, id, ttl })
}

/// The responses of a stream, in the order of the requests.
struct RenewalResponses {
    renewals: BoxStream<'static, Result<LeaseKeepAliveResponse, Status>>,
    /// Completes with the reason when the server must end the stream.
    ended: BoxFuture<'static, Error>,
    /// The result of the call, until the responses before it are sent.
    outcome: Option<Result<(), Status>>,
    reader: JoinHandle<()>,
    ongoing: Ongoing,
}

impl ChunkSource for RenewalResponses {
    fn poll_part(&mut self, context: &mut Context<'_>) -> Poll<Chunk> {
        let (mut chunk, mut messages) = (BytesMut::new(), 0);
        while self.outcome.is_none() && chunk.len() < CHUNK {
            let Poll::Ready(next) = self.renewals.poll_next_unpin(context) else { break };
            match next.map(|response| encode_into(&response?, &mut chunk)) {
                Some(Ok(())) => messages += 1,
                Some(Err(status)) => self.outcome = Some(Err(status)),
                None => self.outcome = Some(Ok(())),
            }
        }
        if messages > 0 {
            self.ongoing.sent(messages, chunk.len());
            return Poll::Ready(Chunk::Bytes(chunk.freeze()));
        }
        let outcome = match self.outcome.take() {
            Some(outcome) => outcome,
            // Only checked if there is no response to send, which happens regularly.
            None => Err(ready!(self.ended.poll_unpin(context)).into()),
        };
        self.ongoing.done(outcome.as_ref().map_or_else(Status::code, |()| Code::Ok));
        Poll::Ready(Chunk::End(outcome))
    }
}

impl Drop for RenewalResponses {
    fn drop(&mut self) {
        self.reader.abort();
    }
}
