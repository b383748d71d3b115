//! `LeaseKeepAlive`: a stream of renewals, with a response for each.

use std::future::{Future, Ready, ready};
use std::pin::Pin;
use std::task::{Context, Poll};

use etcd_proto::etcdserverpb::{LeaseKeepAliveRequest, LeaseKeepAliveResponse};
use etcd_proto::prost::Message as _;
use futures_util::stream::{Stream, StreamExt as _};
use http::{HeaderMap, Request, Response};
use tokio::sync::mpsc;
use tonic::server::{Grpc, StreamingService};
use tonic::{Code, Status, Streaming};
use tonic_prost::ProstCodec;
use tracing::warn;

use crate::Error;
use crate::api::{Call, SMALL};
use crate::body::RequestBody;
use crate::grpc::{Body, Rpc, refuse};
use crate::metrics::{Count as _, Metrics, Ongoing};

/// The maximum number of renewals of a stream that wait in memory. Further ones remain in the window of the
/// connection. A client with many leases sends all renewals at once.
const QUEUE: usize = 64 << 10;

/// The maximum number of concurrent renewals of a stream, if another member is the leader.
const UNDER_WAY: usize = 16;

/// Answers a call.
pub(crate) async fn keep_alive(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let ongoing = call.metrics.ongoing(call.rpc);
    let admitted = match call.admit(headers, false) {
        Ok(()) => call.replica.permit(&call.caller, call.rpc.access()).await,
        refused => refused,
    };
    let stream = match admitted.and_then(|()| call.open_stream()) {
        Ok(stream) => stream,
        Err(error) => return refuse(ongoing, error.into()),
    };
    // A request only contains a number.
    let mut grpc = Grpc::new(ProstCodec::default()).max_decoding_message_size(SMALL);
    let service = KeepAlives { call: call.clone(), ongoing: Some(ongoing) };
    let mut request = Request::new(axum::body::Body::from(std::mem::take(body)));
    request.headers_mut().clone_from(headers);
    let response = grpc.streaming(service, request).await;
    response.map(|body| Body::http(axum::body::Body::new(body)).counted(stream))
}

/// Renews a lease. If it does not exist, the TTL in the response is 0.
async fn renew(call: &Call, id: i64) -> Result<LeaseKeepAliveResponse, Error> {
    // Created before the renewal, because clients conclude that the lease was still alive at the revision in the
    // header.
    let mut header = None;
    call.fill(&mut header);
    let ttl = match call.replica.lease_renew(&call.caller, id).await {
        Err(Error::LeaseNotFound) => 0,
        outcome => outcome?,
    };
    Ok(LeaseKeepAliveResponse { header, id, ttl })
}

struct KeepAlives {
    call: Call,
    ongoing: Option<Ongoing>,
}

type Answer = Result<LeaseKeepAliveResponse, Status>;

impl StreamingService<LeaseKeepAliveRequest> for KeepAlives {
    type Response = LeaseKeepAliveResponse;
    type ResponseStream = Pin<Box<dyn Stream<Item = Answer> + Send>>;
    type Future = Ready<Result<tonic::Response<Self::ResponseStream>, Status>>;

    fn call(&mut self, request: tonic::Request<Streaming<LeaseKeepAliveRequest>>) -> Self::Future {
        let Some(ongoing) = self.ongoing.take() else {
            return ready(Err(Status::internal("a stream is served once")));
        };
        let (queue, waiting) = mpsc::channel(QUEUE);
        tokio::spawn(drain(request.into_inner(), queue, self.call.metrics.clone()));
        let call = self.call.clone();
        let answers = Waiting(waiting).map(move |id| answer(call.clone(), id)).buffered(UNDER_WAY);
        let call = self.call.clone();
        let ended = Box::pin(async move { call.ended().await });
        ready(Ok(tonic::Response::new(Box::pin(RenewalResponses {
            answers: Box::pin(answers),
            ended,
            ongoing,
        }))))
    }
}

async fn answer(call: Call, id: Result<i64, Status>) -> Answer {
    Ok(renew(&call, id?).await?)
}

/// Reads the requests as they arrive. Otherwise, unread frames would fill the window of the connection.
async fn drain(
    mut requests: Streaming<LeaseKeepAliveRequest>,
    queue: mpsc::Sender<Result<i64, Status>>,
    metrics: Metrics,
) {
    loop {
        let next = tokio::select! {
            next = requests.message() => next,
            () = queue.closed() => return,
        };
        let (id, is_last) = match next {
            Ok(Some(request)) => {
                metrics.rpcs().received(Rpc::LeaseKeepAlive, request.encoded_len());
                (Ok(request.id), false)
            }
            Ok(None) => return,
            Err(status) => {
                // A client that goes away is no failure.
                if !matches!(status.code(), Code::Cancelled | Code::Unknown) {
                    warn!(error = %status.message(), "failed to receive lease keepalive request from gRPC stream");
                    metrics.count_stream_failure("receive", "lease-keepalive");
                }
                (Err(status), true)
            }
        };
        if queue.send(id).await.is_err() || is_last {
            return;
        }
    }
}

/// The receiver of the queue as a stream.
struct Waiting<T>(mpsc::Receiver<T>);

impl<T> Stream for Waiting<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.0.poll_recv(context)
    }
}

/// The responses of the stream, which are counted. The stream ends after the last one, or when the server must end
/// it.
struct RenewalResponses<S, E> {
    answers: S,
    /// Completes with the reason when the server must end the stream.
    ended: E,
    ongoing: Ongoing,
}

impl<S, E> Stream for RenewalResponses<S, E>
where
    S: Stream<Item = Answer> + Unpin,
    E: Future<Output = Error> + Unpin,
{
    type Item = Answer;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Answer>> {
        let next = match self.answers.poll_next_unpin(context) {
            // Only checked if there is no response to send, which happens regularly.
            Poll::Pending => match Pin::new(&mut self.ended).poll(context) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(error) => Some(Err(error.into())),
            },
            Poll::Ready(next) => next,
        };
        match &next {
            Some(Ok(answer)) => self.ongoing.sent(1, answer.encoded_len()),
            Some(Err(status)) => self.ongoing.done(status.code()),
            None => self.ongoing.done(Code::Ok),
        }
        Poll::Ready(next)
    }
}
