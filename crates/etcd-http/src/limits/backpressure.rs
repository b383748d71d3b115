//! Counts the data of responses that a client has not read yet.
//!
//! HTTP/2 buffers unread data for each request, and a client can send any number of requests. So each
//! connection counts its unread bytes. Before a service creates a large response, it calls [`wait_for_capacity`], which
//! waits while the client has too much unread data. The connections of a port also share a limit. If it is
//! reached, the connection that has stalled longest is closed, by the rules of [`FairLimit`].

use std::cell::RefCell;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::sync::{Mutex, Notify};

use crate::client::Remote;
use crate::limits::fair_limit::{FairLimit, Full, Share};

/// The number of unread bytes at which a connection gets no further large responses.
const MAX_UNREAD: usize = 32 << 20;

/// The time limit for waiting until the client has read other responses.
const PATIENCE: Duration = Duration::from_secs(10);

/// Smaller chunks are not counted, because an open request needs as much memory.
const MIN_COUNTED: usize = 1 << 10;

/// The connections of a port report their unread bytes to the shared limit in steps of this size.
const STEP: usize = 64 << 10;

thread_local! {
    /// The connection of the currently running task.
    static CURRENT: RefCell<Option<Arc<Backpressure>>> = const { RefCell::new(None) };
}

/// The unread bytes of one connection.
pub(crate) struct Backpressure {
    bytes: AtomicUsize,
    /// The connection's share of the port's limit.
    share: Share,
    /// Whether the port's limit was reached, so that the share could not grow.
    is_over: AtomicBool,
    /// Held by the request that continues next. The others wait for it in order.
    queue: Mutex<()>,
    /// Notified when the client has read some data.
    taken: Notify,
}

/// A chunk of a response. It is dropped when it was written or discarded.
struct Chunk {
    bytes: Bytes,
    backpressure: Arc<Backpressure>,
}

impl Backpressure {
    pub(crate) fn new(limit: &FairLimit, remote: Remote) -> Self {
        Self {
            bytes: AtomicUsize::new(0),
            share: limit.begin(remote.ip()),
            is_over: AtomicBool::new(false),
            queue: Mutex::new(()),
            taken: Notify::new(),
        }
    }

    /// Counts a chunk of a response until it is dropped.
    pub(crate) fn count(self: &Arc<Self>, bytes: Bytes) -> Bytes {
        if bytes.len() < MIN_COUNTED {
            return bytes;
        }
        let before = self.bytes.fetch_add(bytes.len(), Ordering::Relaxed);
        self.share(before, before + bytes.len());
        Bytes::from_owner(Chunk { bytes, backpressure: Arc::clone(self) })
    }

    /// Waits until the connection must be closed for another one.
    pub(crate) async fn ended(&self) {
        self.share.ended().await;
    }

    /// Reports the number of unread bytes to the port's limit, if it has changed by a step.
    fn share(&self, before: usize, now: usize) {
        if before / STEP == now / STEP {
            return;
        }
        if before < STEP || now < before {
            self.share.set_stalled_since((now >= STEP).then(Instant::now));
        }
        let is_over = self.share.set(now / STEP * STEP) == Err(Full);
        self.is_over.store(is_over, Ordering::Relaxed);
    }

    fn has_capacity(&self) -> bool {
        let unread = self.bytes.load(Ordering::Relaxed);
        unread < MAX_UNREAD && (unread < STEP || !self.is_over.load(Ordering::Relaxed))
    }

    /// Returns whether a request can continue at once: the limits are not reached, and no other request is
    /// waiting.
    fn is_free(&self) -> bool {
        self.bytes.load(Ordering::Relaxed) < STEP || (self.has_capacity() && self.queue.try_lock().is_ok())
    }

    async fn wait_for_capacity(&self) {
        let _first = self.queue.lock().await;
        loop {
            let mut taken = pin!(self.taken.notified());
            taken.as_mut().enable();
            if self.has_capacity() {
                return;
            }
            taken.await;
        }
    }
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        let before = self.backpressure.bytes.fetch_sub(self.bytes.len(), Ordering::Relaxed);
        self.backpressure.share(before, before - self.bytes.len());
        if self.backpressure.has_capacity() {
            self.backpressure.taken.notify_one();
        }
    }
}

/// Swaps `backpressure` with the connection of the current task.
pub(crate) fn swap(backpressure: &mut Option<Arc<Backpressure>>) {
    CURRENT.with_borrow_mut(|current| std::mem::swap(current, backpressure));
}

/// The client has not read other responses on the same connection in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the client does not read its responses")]
pub struct SlowClient;

/// Returns whether [`wait_for_capacity`] would return at once.
pub fn has_capacity() -> bool {
    CURRENT.with_borrow(|current| current.as_ref().is_none_or(|backpressure| backpressure.is_free()))
}

/// Waits until the client of the current request has read most of the data on its connection. Must be called
/// by the task that handles the request, just before it creates a response that may be large.
///
/// # Errors
/// If the client has not read enough after ten seconds.
pub async fn wait_for_capacity() -> Result<(), SlowClient> {
    let behind = CURRENT
        .with_borrow(|current| current.as_ref().filter(|backpressure| !backpressure.is_free()).cloned());
    let Some(backpressure) = behind else { return Ok(()) };
    // Boxed because it is rare, so that the future of a request stays small.
    Box::pin(tokio::time::timeout(PATIENCE, async move { backpressure.wait_for_capacity().await }))
        .await
        .map_err(|_| SlowClient)
}
