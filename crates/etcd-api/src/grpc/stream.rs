//! Calls whose response is sent in parts: a stream of messages, or one large message.
//!
//! The parts are created on a thread for blocking work, one after another. So a client that reads slowly only delays
//! this thread, and no other calls. The call needs a [slot](Slot) until all parts are sent. If a client does not
//! read its response, the response ends after some time, or earlier if another client needs the slot.

use std::cell::Cell;
use std::future::Future;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_proto::prost::Message;
use http::{HeaderMap, Response};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

use super::Call;
use super::unary::{receive, refuse};
use super::{Body, Chunk, ChunkSource};
use crate::Error;
use crate::body::RequestBody;
#[cfg(test)]
use crate::limits::Owner;
use crate::limits::{FairSemaphore, Slot};
use crate::metrics::{Count as _, Ongoing};
#[cfg(test)]
use crate::rpc::Rpc;

/// The maximum number of messages that wait for the client.
pub(super) const QUEUE: usize = 2;

/// The maximum time that a message waits for the client.
const STALL_LIMIT: Duration = Duration::from_secs(60);

/// A call with a response stream.
pub(crate) trait ServerStream: 'static {
    type Request: Message + Default + Send;

    /// Returns the slots of which the call needs one.
    fn slots<'a>(request: &Self::Request, call: &'a Call) -> &'a FairSemaphore;

    /// Returns whether a learner may handle the call.
    fn for_learner(_request: &Self::Request) -> bool {
        false
    }

    /// Validates the request, and waits for everything that needs no slot. So a client without permission never has
    /// one.
    fn authorize(request: &Self::Request, call: &Call) -> impl Future<Output = Result<(), Error>> + Send;

    /// Opens the data that the response contains. The call has a slot from now on.
    fn prepare(request: Self::Request, call: &Call) -> impl Future<Output = Result<Producer, Error>> + Send;
}

/// Sends the messages of a response. It runs on a thread for blocking work.
pub(crate) type Producer = Box<dyn FnOnce(&Sink) -> Result<(), Error> + Send>;

/// Handles a call with a response stream.
pub(crate) async fn handle_stream<S: ServerStream>(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
) -> Response<Body> {
    let ongoing = call.metrics.ongoing(call.rpc);
    match prepare::<S>(call, headers, body).await {
        Ok((slot, deadline, producer)) => produce(ongoing, slot, deadline, producer),
        Err(status) => refuse(ongoing, status),
    }
}

/// Runs `producer` on another thread, and returns its response.
pub(crate) fn produce(
    ongoing: Ongoing,
    slot: Slot,
    deadline: Option<Instant>,
    producer: Producer,
) -> Response<Body> {
    let (queue, parts) = mpsc::channel(QUEUE);
    let (runtime, slot) = (Handle::current(), Arc::new(slot));
    let messages = QueuedChunks { parts, slot: Some(Arc::clone(&slot)) };
    let sink = Sink { queue, runtime, deadline, ongoing, slot, unsent: Cell::new(0) };
    tokio::task::spawn_blocking(move || sink.run(producer));
    messages.into_response()
}

async fn prepare<S: ServerStream>(
    call: &Call,
    headers: &HeaderMap,
    body: &mut RequestBody,
) -> Result<(Slot, Option<Instant>, Producer), Status> {
    let started = Instant::now();
    let rules = |request: &S::Request| (S::for_learner(request), call.rpc.access());
    let received = receive(call, headers, body, rules).await?;
    let deadline = received.timeout.and_then(|timeout| started.checked_add(timeout));
    S::authorize(&received.request, call).await?;
    let slot = S::slots(&received.request, call).take(call.owner()).await?;
    let producer = slot.prepare(S::prepare(received.request, call)).await?;
    Ok((slot, deadline, producer))
}

/// Sends the parts of a response.
pub(crate) struct Sink {
    queue: mpsc::Sender<Chunk>,
    runtime: Handle,
    deadline: Option<Instant>,
    ongoing: Ongoing,
    slot: Arc<Slot>,
    /// The remaining bytes of the current message, which [`Sink::begin_message`] has started.
    unsent: Cell<usize>,
}

impl Sink {
    /// Sends a message. Waits until the client can receive it.
    ///
    /// # Errors
    /// If the client has disconnected, does not read, or has set a deadline that has passed. After that, nothing can
    /// be sent.
    pub(crate) fn send(&self, message: &impl Message) -> Result<(), Error> {
        let frame = etcd_grpc::encode(message).map_err(|status| Error::Unknown(status.message().into()))?;
        self.send_frame(frame)
    }

    /// Like [`Sink::send`], for a message that is already encoded with its frame.
    pub(crate) fn send_frame(&self, frame: Bytes) -> Result<(), Error> {
        self.begin_message(frame.len());
        self.send_part(frame)
    }

    /// Starts a message that is sent in parts. Its frame has `size` bytes.
    pub(crate) fn begin_message(&self, size: usize) {
        self.unsent.set(size);
        self.ongoing.sent(1, size);
    }

    /// Sends the next bytes of a message. The errors are those of [`Sink::send`].
    pub(crate) fn send_part(&self, part: Bytes) -> Result<(), Error> {
        if self.is_late() {
            return Err(Error::DeadlineExceeded);
        }
        let size = part.len();
        self.put(Chunk::Bytes(part))?;
        self.unsent.set(self.unsent.get().saturating_sub(size));
        self.slot.takes(size);
        Ok(())
    }

    /// Returns whether the client still waits for the response.
    pub(crate) fn is_wanted(&self) -> bool {
        !self.queue.is_closed() && !self.slot.ended().is_cancelled() && !self.is_late()
    }

    /// Returns whether the deadline of the client has passed.
    pub(super) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn run(mut self, producer: Producer) {
        let ended = producer(&self).map_err(Status::from);
        self.ongoing.done(ended.as_ref().map_or_else(Status::code, |()| Code::Ok));
        let last = match ended {
            Err(status) if self.unsent.get() > 0 => Chunk::Cut(status),
            ended => Chunk::End(ended),
        };
        if self.is_wanted() {
            if self.put(last).is_err() {
                self.ongoing.done(Code::Cancelled);
                self.slot.ended().cancel();
            }
        } else {
            // The deadline has passed, or the client does not read. An incomplete message can only be ended with a
            // reset. If the client has set a deadline, it reports that the deadline has passed.
            if matches!(last, Chunk::Cut(_)) {
                self.slot.ended().cancel();
            }
            if self.queue.try_send(last).is_err() {
                self.slot.ended().cancel();
            }
        }
        // From now on, the server only waits for the client.
        self.slot.stalls();
    }

    fn put(&self, part: Chunk) -> Result<(), Error> {
        let part = match self.queue.try_send(part) {
            Ok(()) => return Ok(()),
            Err(mpsc::error::TrySendError::Closed(_)) => return Err(Error::Canceled),
            Err(mpsc::error::TrySendError::Full(part)) => part,
        };
        self.slot.stalls();
        let left = self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        let limit = left.map_or(STALL_LIMIT, |left| left.min(STALL_LIMIT));
        self.runtime.block_on(async {
            tokio::select! {
                () = self.slot.ended().cancelled() => Err(Error::TooManyRequests),
                sent = tokio::time::timeout(limit, self.queue.send(part)) => match sent {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(_gone)) => Err(Error::Canceled),
                    Err(_elapsed) => {
                        self.slot.ended().cancel();
                        Err(Error::DeadlineExceeded)
                    }
                },
            }
        })
    }
}

/// The parts of a response that wait for the client.
pub(super) struct QueuedChunks {
    parts: mpsc::Receiver<Chunk>,
    /// Held until the last byte is sent.
    slot: Option<Arc<Slot>>,
}

impl QueuedChunks {
    /// Returns the queue of a response with few and small messages, which needs no slot.
    pub(super) fn new(parts: mpsc::Receiver<Chunk>) -> Self {
        Self { parts, slot: None }
    }
}

impl ChunkSource for QueuedChunks {
    fn poll_part(&mut self, context: &mut Context<'_>) -> Poll<Chunk> {
        let cut = || Chunk::Cut(Status::internal("the response was cut off"));
        self.parts.poll_recv(context).map(|part| part.unwrap_or_else(cut))
    }

    fn ended(&self) -> Option<&CancellationToken> {
        self.slot.as_ref().map(|slot| slot.ended())
    }
}

/// All parts that a producer has sent, and the result.
#[cfg(test)]
pub(crate) struct Taken {
    pub(crate) parts: Vec<Bytes>,
    pub(crate) ended: Result<(), Status>,
}

/// Runs a producer and returns all parts that it sends.
#[cfg(test)]
pub(crate) fn take(
    runtime: &tokio::runtime::Runtime,
    producer: impl FnOnce(&Sink) -> Result<(), Error> + Send + 'static,
) -> Taken {
    let (queue, mut messages) = mpsc::channel(QUEUE);
    let owner = Owner { user: None.into(), connection: None };
    let slot = Arc::new(runtime.block_on(FairSemaphore::new(1).take(owner)).unwrap());
    let ongoing = Ongoing::start(Arc::default(), Rpc::Range);
    let (runtime, unsent) = (runtime.handle().clone(), Cell::new(0));
    let sink = Sink { queue, runtime, deadline: None, ongoing, slot, unsent };
    let thread = std::thread::spawn(move || sink.run(Box::new(producer)));
    let mut parts = Vec::new();
    let ended = loop {
        match messages.blocking_recv() {
            Some(Chunk::Bytes(part)) => parts.push(part),
            Some(Chunk::End(ended)) => break ended,
            Some(Chunk::Cut(status)) => break Err(status),
            None => break Err(Status::internal("cut off")),
        }
    };
    let _ = thread.join();
    Taken { parts, ended }
}
