//! The bounded queue between the hub and one consumer.

use std::collections::{HashSet, VecDeque};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use crate::Response;

/// Size of a response without its events, in bytes.
const FIXED_COST: usize = 64;

/// The reason why a stream has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum End {
    /// The hub was closed.
    #[error("the watch hub is closed")]
    Closed,
    /// The consumer sends requests faster than it reads the responses.
    #[error("too many responses are waiting in the stream")]
    Overflow,
    /// The storage cannot give the events that a watcher needs. The consumer should continue with another copy of it.
    #[error("the history cannot be read")]
    Unreadable,
}

/// The maximum content of a queue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bounds {
    /// Size of events, in bytes.
    pub(crate) bytes: usize,
    /// Number of responses to requests.
    pub(crate) responses: usize,
    /// Size of the events in all queues of the hub, in bytes. Beyond it, a queue only accepts events if its consumer
    /// waits for them.
    pub(crate) all_bytes: usize,
}

/// The events that all consumers of a hub have not processed yet.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// Number of events in the queues.
    events: AtomicI64,
    /// Size of the events in the queues, and of those that consumers are processing.
    bytes: AtomicI64,
}

impl Pending {
    pub(crate) fn events(&self) -> usize {
        usize::try_from(self.events.load(Ordering::Relaxed)).unwrap_or(0)
    }

    pub(crate) fn bytes(&self) -> usize {
        usize::try_from(self.bytes.load(Ordering::Relaxed)).unwrap_or(0)
    }

    fn add(&self, events: usize, bytes: usize) {
        self.events.fetch_add(signed(events), Ordering::Relaxed);
        self.bytes.fetch_add(signed(bytes), Ordering::Relaxed);
    }

    fn remove(&self, events: usize, bytes: usize) {
        self.events.fetch_sub(signed(events), Ordering::Relaxed);
        self.bytes.fetch_sub(signed(bytes), Ordering::Relaxed);
    }
}

#[derive(Debug)]
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    bounds: Bounds,
    pending: Arc<Pending>,
}

#[derive(Debug, Default)]
struct Queue {
    responses: VecDeque<Response>,
    bytes: usize,
    /// Size of the events that the consumer has taken and is still processing, in bytes.
    taken: usize,
    events: usize,
    request_responses: usize,
    waker: Option<Waker>,
    /// Whether events were refused since the consumer last read the queue.
    was_full: bool,
    end: Option<End>,
}

/// The result of queueing events.
#[derive(Debug)]
pub(crate) enum Pushed {
    /// The events are in the queue. Wake the consumer if there is a waker.
    Taken(Option<Waker>),
    /// The queue is full. The consumer tells the hub when there is space again.
    Full,
}

impl Outbox {
    pub(crate) fn new(bounds: Bounds, pending: Arc<Pending>, end: Option<End>) -> Self {
        Self { queue: Mutex::new(Queue { end, ..Queue::default() }), bounds, pending }
    }

    /// Queues events with a size of `cost` bytes. A queue without events accepts them whatever their size. If there is
    /// too much in all queues, only a queue whose consumer waits accepts them.
    pub(crate) fn push_events(&self, response: Response, events: usize, cost: usize) -> Pushed {
        let cost = cost + FIXED_COST;
        let is_crowded = self.pending.bytes() >= self.bounds.all_bytes;
        let mut queue = self.queue.lock();
        let has_space = match queue.bytes {
            0 => !is_crowded || queue.waker.is_some(),
            bytes => !is_crowded && bytes + cost <= self.bounds.bytes,
        };
        if !has_space {
            queue.was_full = true;
            return Pushed::Full;
        }
        queue.bytes += cost;
        queue.events += events;
        self.pending.add(events, cost);
        queue.responses.push_back(response);
        Pushed::Taken(queue.waker.take())
    }

    /// Returns whether events were refused since the consumer last read the queue.
    pub(crate) fn is_full(&self) -> bool {
        self.queue.lock().was_full
    }

    /// Queues a response to a request. If too many responses are waiting, the stream ends.
    pub(crate) fn push_response(&self, response: Response) -> Option<Waker> {
        let mut queue = self.queue.lock();
        if queue.request_responses >= self.bounds.responses {
            queue.end.get_or_insert(End::Overflow);
        } else {
            queue.request_responses += 1;
            queue.responses.push_back(response);
        }
        queue.waker.take()
    }

    /// Drops the queued events of these watchers.
    pub(crate) fn drop_events(&self, watchers: &HashSet<i64>) {
        let mut queue = self.queue.lock();
        let Queue { responses, bytes, events, .. } = &mut *queue;
        responses.retain(|response| {
            let Response::Events(some) = response else { return true };
            if !watchers.contains(&some.id) {
                return true;
            }
            let cost = FIXED_COST + some.events.iter().map(|event| event.cost()).sum::<usize>();
            *bytes -= cost;
            *events -= some.events.len();
            self.pending.remove(some.events.len(), cost);
            false
        });
    }

    /// Returns the waker of the waiting task, if there is one.
    pub(crate) fn waker(&self) -> Option<Waker> {
        self.queue.lock().waker.take()
    }

    pub(crate) fn end(&self, end: End) -> Option<Waker> {
        let mut queue = self.queue.lock();
        queue.end.get_or_insert(end);
        queue.waker.take()
    }

    /// Swaps all waiting responses with `batch`, which must be empty: the consumer has processed the earlier ones. Also
    /// returns whether events were refused since the last call.
    pub(crate) fn poll(
        &self,
        context: &Context<'_>,
        batch: &mut VecDeque<Response>,
    ) -> (Poll<Result<(), End>>, bool) {
        let mut queue = self.queue.lock();
        self.pending.remove(0, mem::take(&mut queue.taken));
        let was_full = mem::take(&mut queue.was_full);
        if queue.responses.is_empty() {
            if let Some(end) = queue.end {
                return (Poll::Ready(Err(end)), was_full);
            }
            if !queue.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
                queue.waker = Some(context.waker().clone());
            }
            return (Poll::Pending, was_full);
        }
        mem::swap(&mut queue.responses, batch);
        queue.taken = mem::take(&mut queue.bytes);
        queue.request_responses = 0;
        self.pending.remove(mem::take(&mut queue.events), 0);
        (Poll::Ready(Ok(())), was_full)
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        let queue = self.queue.get_mut();
        self.pending.remove(queue.events, queue.bytes + queue.taken);
    }
}

fn signed(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}
