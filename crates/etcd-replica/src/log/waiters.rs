//! Requests that wait for the outcomes of their proposals.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use etcd_apply::Outcome;
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The outcome of a proposal, with the times of two earlier steps.
pub(crate) struct Applied {
    pub(crate) outcome: Outcome,
    /// The time at which this member learned that the entry is committed.
    pub(crate) committed: Instant,
    /// The time at which this member began to apply the entry.
    pub(crate) begun: Instant,
}

/// Waiting requests by proposal id. The limit of concurrent requests also limits their number.
pub(crate) struct Waiters<T> {
    shards: Box<[Shard<T>]>,
    failed: AtomicU64,
}

/// Waiters by request id.
type Shard<T> = Mutex<HashMap<u64, Waiter<T>>>;

struct Waiter<T> {
    sender: oneshot::Sender<T>,
    /// Whether the metrics of proposals include it.
    is_counted: bool,
}

const SHARDS: u64 = 16;

impl<T> Waiters<T> {
    pub(crate) fn new() -> Self {
        Self { shards: (0..SHARDS).map(|_| Mutex::default()).collect(), failed: AtomicU64::new(0) }
    }

    /// Starts to wait for the outcome of proposal `id`. Must be called before it is proposed, or the outcome may be
    /// missed.
    pub(crate) fn register(&self, id: u64) -> Waiting<'_, T> {
        self.insert(id, false)
    }

    /// Like [`Waiters::register`], and includes the proposal in [`Waiters::pending`] and [`Waiters::failed`].
    ///
    /// # Source
    /// etcd 3.7.1 counts in `server/etcdserver/v3_server.go` processInternalRaftRequestOnce, so it leaves out changes of
    /// the membership.
    pub(crate) fn register_counted(&self, id: u64) -> Waiting<'_, T> {
        self.insert(id, true)
    }

    /// Returns the number of proposals that wait for their outcome.
    pub(crate) fn pending(&self) -> usize {
        self.shards.iter().map(|shard| shard.lock().values().filter(|waiter| waiter.is_counted).count()).sum()
    }

    /// Returns the number of waits that have ended before their outcome: Raft has refused the proposal, it has timed out,
    /// or the client has canceled it. An outcome that is an error does not count, and neither does a stop of the member.
    pub(crate) fn failed(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }

    fn insert(&self, id: u64, is_counted: bool) -> Waiting<'_, T> {
        let (sender, receiver) = oneshot::channel();
        self.shard(id).lock().insert(id, Waiter { sender, is_counted });
        Waiting { waiters: self, id, receiver }
    }

    /// Passes the outcome to the request that waits for `id`. If no request waits, the outcome is dropped.
    pub(crate) fn complete(&self, id: u64, outcome: T) {
        let waiting = self.shard(id).lock().remove(&id);
        if let Some(Waiter { sender, .. }) = waiting {
            let _gone = sender.send(outcome);
        }
    }

    /// Ends all waits without an outcome.
    pub(crate) fn abandon(&self) {
        for shard in &self.shards {
            shard.lock().clear();
        }
    }

    fn shard(&self, id: u64) -> &Shard<T> {
        &self.shards[(id % SHARDS) as usize]
    }
}

/// A waiting request. Dropping it ends the wait, for example after the client has disconnected.
pub(crate) struct Waiting<'a, T> {
    waiters: &'a Waiters<T>,
    id: u64,
    receiver: oneshot::Receiver<T>,
}

impl<T> Waiting<'_, T> {
    /// Waits for the outcome. Returns `None` if the member stops.
    pub(crate) async fn outcome(&mut self) -> Option<T> {
        (&mut self.receiver).await.ok()
    }
}

impl<T> Drop for Waiting<'_, T> {
    fn drop(&mut self) {
        let unanswered = self.waiters.shard(self.id).lock().remove(&self.id);
        if unanswered.is_some_and(|waiter| waiter.is_counted) {
            self.waiters.failed.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_outcome_finds_its_waiter_and_a_dropped_wait_is_forgotten() {
        let waiters = Waiters::new();
        let mut first = waiters.register(1);
        let second = waiters.register(17);
        drop(second);
        waiters.complete(17, "dropped");
        waiters.complete(1, "done");
        assert_eq!(first.outcome().await, Some("done"));
        drop(first);
        assert!(waiters.shards.iter().all(|shard| shard.lock().is_empty()));
    }

    #[test]
    fn only_a_counted_wait_that_ends_before_its_outcome_has_failed() {
        let waiters = Waiters::new();
        let [answered, dropped, stopped] = [1, 2, 3].map(|id| waiters.register_counted(id));
        let other = waiters.register(4);
        assert_eq!((waiters.pending(), waiters.failed()), (3, 0));
        waiters.complete(1, ());
        drop((answered, dropped, other));
        assert_eq!((waiters.pending(), waiters.failed()), (1, 1));
        waiters.abandon();
        drop(stopped);
        assert_eq!((waiters.pending(), waiters.failed()), (0, 1));
    }
}
