//! The consumer's side of a stream.

use std::borrow::Cow;
use std::collections::{HashSet, VecDeque};
use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use etcd_failpoints::{Failpoint, reach};
use etcd_mvcc::Store;

use crate::hub::Inner;
use crate::merge::merge;
use crate::outbox::{End, Outbox};
use crate::response::Response;
use crate::watch::{Watch, WatchError};

/// One consumer with any number of watchers. Dropping it removes them.
pub struct Stream {
    hub: Arc<Inner>,
    outbox: Arc<Outbox>,
    /// Number of this stream in the hub.
    number: usize,
}

impl Stream {
    pub(crate) fn new(hub: Arc<Inner>) -> Self {
        let pending = hub.count_stream();
        let (outbox, number) = hub.locked(|core| {
            // Under the lock, so that closing the hub finds every stream.
            let outbox = Arc::new(Outbox::new(hub.bounds(), pending, hub.end()));
            let number = core.add_stream(Arc::clone(&outbox));
            (outbox, number)
        });
        Self { hub, outbox, number }
    }

    /// Adds a watcher, and returns its id. [`Response::Created`] is queued before all other responses for it.
    ///
    /// # Errors
    /// If the watcher was not added. No response is queued; use [`Stream::refuse`] for that.
    pub fn watch(&self, watch: Watch) -> Result<i64, WatchError> {
        if !self.hub.reserve() {
            return Err(WatchError::TooMany);
        }
        let outcome = self.hub.locked(|core| {
            let current = self.hub.store.revision();
            core.watch(self.number, &watch, current)
        });
        if outcome.is_err() {
            self.hub.forget(1);
        }
        outcome
    }

    /// Queues the response that a watcher was refused.
    pub fn refuse(&self, reason: Cow<'static, str>) {
        let revision = self.revision();
        self.hub.locked(|core| core.respond(self.number, Response::Refused { reason, revision }));
    }

    /// Removes a watcher, and queues a response. Returns false if there is no watcher with this id. A watcher
    /// that ended because of a compaction still exists until it is removed.
    pub fn cancel(&self, id: i64) -> bool {
        let revision = self.revision();
        let was_there = self.hub.locked(|core| core.cancel(self.number, id, revision));
        self.hub.forget(usize::from(was_there));
        was_there
    }

    /// Removes all watchers for which `error` returns a reason. Its arguments are the key and the range end of the
    /// request. Drops the queued events of these watchers, and queues the reasons. Returns the ids: the caller must
    /// drop the events that it has already taken.
    ///
    /// `error` must be fast, because commits wait for it.
    pub fn cancel_unauthorized(
        &self,
        error: impl Fn(&[u8], &[u8]) -> Option<Cow<'static, str>>,
    ) -> HashSet<i64> {
        let revision = self.revision();
        let removed = self.hub.locked(|core| core.cancel_unauthorized(self.number, error, revision));
        self.hub.forget(removed.len());
        removed
    }

    /// Wakes the task that polls this stream, even if there is no response.
    pub fn wake(&self) {
        if let Some(waker) = self.outbox.waker() {
            waker.wake();
        }
    }

    /// Queues the progress of a watcher, unless it is catching up, or the store is below its start revision.
    pub fn request_progress(&self, id: i64) {
        reach(Failpoint::BeforeProgressIfSync);
        self.hub.locked(|core| core.progress(self.number, id));
    }

    /// Queues the progress of all watchers as soon as none of them is catching up. Does nothing if there are
    /// no watchers, or if the store is below the start revision of one of them.
    pub fn request_progress_all(&self) {
        reach(Failpoint::BeforeProgressIfSync);
        self.hub.locked(|core| core.progress_all(self.number));
    }

    /// Ends the stream after its waiting responses.
    pub fn end(&self) {
        if let Some(waker) = self.outbox.end(End::Closed) {
            waker.wake();
        }
    }

    /// Moves all waiting responses to `batch`, which must be empty. If there are none, the task is woken when
    /// one arrives. Only one task may poll at a time.
    ///
    /// # Errors
    /// If the stream has ended.
    pub fn poll_batch(
        &self,
        context: &mut Context<'_>,
        batch: &mut VecDeque<Response>,
    ) -> Poll<Result<(), End>> {
        debug_assert!(batch.is_empty(), "its responses would be queued again");
        let (polled, was_full) = self.outbox.poll(context, batch);
        if was_full {
            reach(Failpoint::BeforeMoveVictims);
            self.hub.locked(|core| core.resume(self.number));
        }
        ready!(polled)?;
        merge(batch);
        Poll::Ready(Ok(()))
    }

    /// Returns the next responses, at least one. No response is lost if the future is dropped.
    ///
    /// # Errors
    /// If the stream has ended.
    pub fn batch(&self) -> impl Future<Output = Result<VecDeque<Response>, End>> + Send + use<'_> {
        poll_fn(|context| {
            let mut batch = VecDeque::new();
            self.poll_batch(context, &mut batch).map_ok(|()| batch)
        })
    }

    /// Returns the store that is watched. Previous key-value pairs are read from it.
    pub fn store(&self) -> &Store {
        &self.hub.store
    }

    /// Returns the revision of the store.
    pub fn revision(&self) -> i64 {
        self.hub.store.revision()
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        let watchers = self.hub.locked(|core| core.remove_stream(self.number));
        self.hub.forget_stream(watchers);
    }
}
