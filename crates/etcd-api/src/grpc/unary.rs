//! Handles unary calls.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::Share;
use etcd_proto::prost::Message;
use futures_util::FutureExt as _;
use http::{HeaderMap, Response};
use tokio::time::error::Elapsed;
use tonic::{Code, Status};

use super::deferred::{DeferredCall, handle_deferred};
use super::rest::receive_rest;
use super::started_call::StartedCall;
use super::{Body, Call, MessageReader};
use crate::body::RequestBody;
use crate::metrics::{Count, Handled};
use crate::{Access, Error, Reply, RequestTimings};

/// The usual size limit of an HTTP/2 frame. Up to this size, a request that has already arrived is not counted.
const FRAME: usize = 16 << 10;

/// A request of a unary call.
pub(crate) trait Unary: Message + Default {
    /// Whether the call waits for other clients. If it does, a long duration is not a problem of the server.
    const WAITS: bool = false;
    /// The type of the response: a message or a [`Reply`].
    type Reply: IntoReply;

    /// Returns whether a learner may handle the request.
    fn for_learner(&self) -> bool {
        false
    }

    /// Returns whether the request needs the role `root`, even if other requests of the same call do not.
    fn needs_admin(&self) -> bool {
        false
    }

    /// Returns the part of the request for the log of slow calls.
    fn summary(&self) -> RequestSummary {
        RequestSummary::default()
    }

    /// Returns whether the request is a read-only transaction.
    fn is_read_only_txn(&self) -> bool {
        false
    }

    /// Returns the number of keys in the response, or -1 if this is not known.
    fn count(_response: &<Self::Reply as IntoReply>::Message) -> i64 {
        -1
    }

    /// Validates and executes the request.
    fn run(self, call: &Call) -> impl Future<Output = Result<Self::Reply, Error>> + Send;
}

/// The result of a call: a message, or a response that is created later.
pub(crate) trait IntoReply: Send {
    type Message: Message + 'static;

    fn into_reply(self) -> Reply<Self::Message>;
}

impl<M: Message + 'static> IntoReply for M {
    type Message = M;

    fn into_reply(self) -> Reply<M> {
        Reply::Ready(self)
    }
}

impl<M: Message + 'static> IntoReply for Reply<M> {
    type Message = M;

    fn into_reply(self) -> Self {
        self
    }
}

/// The part of a request that may be logged. It never contains values.
#[derive(Debug, Default)]
pub(crate) struct RequestSummary {
    pub(crate) key: Bytes,
    /// The number of operations.
    pub(crate) count: i64,
}

/// Handles a unary call.
///
/// The parameters are references, because each async function that owned them would store them again. The whole future
/// is allocated for each call.
pub(crate) async fn handle<U: Unary>(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
) -> Response<Body> {
    let handled = call.metrics.rpcs().start(call.rpc);
    let started = Instant::now();
    match receive_unary::<U>(call, headers, body).await {
        Ok(received) => {
            let (request, begun) = received.begin(started, call);
            let outcome = run(call, request, begun).await;
            end(call, handled, outcome).await
        }
        Err(status) => refuse(handled, status),
    }
}

/// An admitted request.
pub(crate) struct Received<M> {
    pub(crate) request: M,
    size: usize,
    /// The timeout that the client has set.
    pub(crate) timeout: Option<Duration>,
    _share: Option<Share>,
}

impl<M> Received<M> {
    pub(crate) fn begin(self, started: Instant, call: &Call) -> (M, StartedCall)
    where
        M: Unary,
    {
        let Self { request, size, timeout, _share } = self;
        let (summary, is_read_only_txn) = (request.summary(), request.is_read_only_txn());
        let (rpc, remote) = (call.rpc, call.remote);
        let timings = RequestTimings::default();
        let begun = StartedCall {
            rpc,
            summary,
            size,
            is_read_only_txn,
            waits: M::WAITS,
            started,
            timeout,
            remote,
            timings,
            _share,
        };
        (request, begun)
    }
}

pub(crate) async fn receive_unary<U: Unary>(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
) -> Result<Received<U>, Status> {
    let access = |request: &U| if request.needs_admin() { Access::Admin } else { call.rpc.access() };
    receive(call, headers, body, |request: &U| (request.for_learner(), access(request))).await
}

/// Reads a request and checks it. `rules` returns whether a learner may handle the request, and the required access
/// level.
pub(crate) async fn receive<M: Message + Default>(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
    rules: impl Fn(&M) -> (bool, Access),
) -> Result<Received<M>, Status> {
    refuse_compressed(headers)?;
    let timeout = etcd_grpc::timeout(headers)?;
    let mut message = MessageReader::new(call.options.receive_limit());
    let share = match message.fill(body, FRAME).now_or_never() {
        Some(Err(status)) => return Err(status),
        // Most requests have arrived completely. Some clients end them with an empty frame.
        Some(Ok(true)) => None,
        Some(Ok(false)) | None => {
            let rest = receive_rest(call, headers, body, &mut message);
            Box::pin(tokio::time::timeout(call.options.request_read_timeout, rest))
                .await
                .map_err(|_| Status::deadline_exceeded("the request was not sent in time"))??
        }
    };
    let bytes = message.finish()?;
    call.metrics.rpcs().received(call.rpc, bytes.len());
    let size = bytes.len();
    let request = etcd_grpc::decode(bytes)?;
    let (for_learner, access) = rules(&request);
    call.admit(headers, for_learner)?;
    if matches!(access, Access::User | Access::Admin) {
        call.replica.authorize(&call.caller, access).await?;
    }
    Ok(Received { request, size, timeout, _share: share })
}

/// The result of a call on the thread of its connection.
pub(crate) enum Done {
    /// The response with its frame.
    Frame(Bytes),
    Deferred(Box<DeferredCall>),
}

pub(crate) async fn run<U: Unary>(call: &Call, request: U, mut begun: StartedCall) -> Result<Done, Status> {
    let cancelled = |timings| begun.record_with(call.shared(), Err(Code::Cancelled), timings);
    // If the client has set no deadline, the timeout of the replica ends the call.
    let (outcome, timings) = RequestTimings::of(within(begun.left(), request.run(call)), cancelled).await;
    begun.timings = timings;
    let response = match outcome {
        Ok(Ok(response)) => response.into_reply(),
        outcome => {
            let status = match outcome {
                Ok(Err(error)) => error.into(),
                // Go's text. For calls that do not wait, the text begins with `etcdserver: `, as in etcd.
                _ if U::WAITS => Status::deadline_exceeded("context deadline exceeded"),
                _ => Error::DeadlineExceeded.into(),
            };
            begun.record(call.shared(), Err(status.code()));
            return Err(status);
        }
    };
    match response {
        Reply::Ready(response) => {
            let frame = etcd_grpc::encode(&response)?;
            begun.record(call.shared(), Ok((frame.len(), U::count(&response))));
            Ok(Done::Frame(frame))
        }
        Reply::Deferred(deferred) => Ok(Done::Deferred(Box::new(DeferredCall::new::<U>(begun, deferred)))),
    }
}

/// Sends the response, or creates it on another thread first.
pub(crate) async fn end(call: &Call, handled: Handled<'_>, outcome: Result<Done, Status>) -> Response<Body> {
    match outcome {
        Ok(Done::Frame(frame)) => finish(handled, frame),
        // Boxed, because it is rare.
        Ok(Done::Deferred(deferred)) => Box::pin(handle_deferred(call, handled, *deferred)).await,
        Err(status) => refuse(handled, status),
    }
}

/// Like tokio's `timeout`, but without a timer if the future completes at once, as most do.
pub(super) async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Result<T, Elapsed> {
    let mut work = pin!(work);
    match poll_fn(|context| Poll::Ready(work.as_mut().poll(context))).await {
        Poll::Ready(done) => Ok(done),
        Poll::Pending if limit == Duration::MAX => Ok(work.await),
        // Boxed, because a timer would double the size of the call's future.
        Poll::Pending => Box::pin(tokio::time::timeout(limit, work)).await,
    }
}

fn refuse_compressed(headers: &HeaderMap) -> Result<(), Status> {
    match headers.get("grpc-encoding") {
        None => Ok(()),
        Some(encoding) if encoding == "identity" => Ok(()),
        Some(encoding) => Err(Status::unimplemented(format!(
            "grpc: Decompressor is not installed for grpc-encoding {:?}",
            String::from_utf8_lossy(encoding.as_bytes())
        ))),
    }
}

/// Returns the response of a successful unary call, and counts it.
fn finish(mut handled: Handled<'_>, frame: Bytes) -> Response<Body> {
    handled.sent(frame.len());
    handled.done(Code::Ok);
    etcd_grpc::response(Body::message(frame))
}

/// Returns the response of a call that has failed before its first message, and counts it.
pub(crate) fn refuse(mut call: impl Count, status: Status) -> Response<Body> {
    call.done(status.code());
    status.into_http()
}
