//! The limit of open connections of a port.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::client::Remote;
use crate::limits::fair_limit::{FairLimit, Full, Share};
use crate::options::{Options, WhenFull};

/// The slots for the open connections of a port.
pub(crate) enum Slots {
    /// A new connection waits for a free slot.
    Waiting(Arc<Semaphore>),
    /// A new connection can take the slot of another one.
    Shared(FairLimit),
}

impl Slots {
    pub(crate) fn new(options: &Options) -> Self {
        match options.when_full {
            WhenFull::Wait => {
                let count = options.max_connections.clamp(1, Semaphore::MAX_PERMITS);
                Self::Waiting(Arc::new(Semaphore::new(count)))
            }
            WhenFull::Replace { idle_for } => Self::Shared(FairLimit::new(options.max_connections, idle_for)),
        }
    }

    /// Waits until a connection may be accepted.
    pub(crate) async fn wait(&self) -> Permit<'_> {
        match self {
            // This fails only if the semaphore is closed, which never happens.
            Self::Waiting(slots) => Permit::Free(Arc::clone(slots).acquire_owned().await.ok()),
            Self::Shared(limit) => Permit::Shared(limit),
        }
    }
}

/// Permission to accept one connection.
pub(crate) enum Permit<'a> {
    Free(Option<OwnedSemaphorePermit>),
    Shared(&'a FairLimit),
}

impl Permit<'_> {
    /// Returns a slot for a connection from `remote`.
    ///
    /// # Errors
    /// If no slot is free and no other connection must give its slot up.
    pub(crate) fn take(self, remote: Remote) -> Result<Slot, Full> {
        match self {
            Self::Free(permit) => Ok(Slot::Free(permit)),
            Self::Shared(limit) => {
                let share = limit.begin(remote.ip());
                share.set_stalled_since(Some(Instant::now()));
                share.grow(1)?;
                Ok(Slot::Shared(Arc::new(SharedSlot { share, requests: AtomicUsize::new(0) })))
            }
        }
    }
}

/// The slot of one connection. Dropping it frees the slot.
pub(crate) enum Slot {
    Free(#[expect(dead_code, reason = "dropped with the connection")] Option<OwnedSemaphorePermit>),
    Shared(Arc<SharedSlot>),
}

impl Slot {
    /// Returns the slot if another connection can take it.
    pub(crate) fn shared_slot(&self) -> Option<Arc<SharedSlot>> {
        match self {
            Self::Free(_) => None,
            Self::Shared(shared_slot) => Some(Arc::clone(shared_slot)),
        }
    }
}

/// A slot that another connection can take. Connections without open requests lose it first.
pub(crate) struct SharedSlot {
    share: Share,
    /// The number of open requests.
    requests: AtomicUsize,
}

impl SharedSlot {
    /// Waits until another connection has taken the slot.
    pub(crate) async fn taken(&self) {
        self.share.ended().await;
    }
}

/// An open request. It is dropped when its response is sent.
pub(crate) struct OpenRequest(Arc<SharedSlot>);

impl OpenRequest {
    pub(crate) fn new(shared_slot: &Arc<SharedSlot>) -> Self {
        shared_slot.requests.fetch_add(1, Ordering::Relaxed);
        shared_slot.share.set_stalled_since(None);
        Self(Arc::clone(shared_slot))
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        if self.0.requests.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.0.share.set_stalled_since(Some(Instant::now()));
        }
    }
}
