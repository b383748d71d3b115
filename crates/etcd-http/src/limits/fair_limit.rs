//! A limit that all users and client addresses share.

mod shares;
mod user;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use shares::{ShareState, Shares};
pub use user::{User, network};

/// A limit of connections, bytes or similar things that all [users](User) share.
///
/// A single client could use up such a limit. So a [`Share`] can grow at the cost of others. If nothing is
/// left:
///
/// 1. If another user uses more than the growing share's user would use, one share of that user ends: the one
///    that has stalled the longest.
/// 2. Otherwise the share that has stalled the longest ends, if it has stalled for at least `patience`. It must
///    belong to the same user, or to one that uses at least as much. So no user loses a share to a user that
///    uses more.
/// 3. Otherwise the share cannot grow.
///
/// A share that is [kept](Share::keep) does not end. Clones are cheap.
#[derive(Clone)]
pub struct FairLimit(Arc<Inner>);

struct Inner {
    patience: Duration,
    start: Instant,
    shares: Mutex<Shares>,
}

/// The limit is used up, and no other share may end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the limit is used up")]
pub struct Full;

impl FairLimit {
    /// Creates a limit of `limit`, at least 1. A share that has stalled for `patience` may end for any other
    /// one.
    pub fn new(limit: usize, patience: Duration) -> Self {
        let shares = Mutex::new(Shares::new(limit.max(1)));
        Self(Arc::new(Inner { patience, start: Instant::now(), shares }))
    }

    /// Creates an empty share of a user, or of the clients at an address.
    pub fn begin(&self, user: impl Into<User>) -> Share {
        let (id, state) = self.0.shares.lock().begin(user.into());
        Share { limit: self.clone(), id, state }
    }

    /// Returns the sum of all shares.
    pub fn used(&self) -> usize {
        self.0.shares.lock().used()
    }
}

impl fmt::Debug for FairLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FairLimit").field("used", &self.used()).finish_non_exhaustive()
    }
}

/// The part of a limit that one client uses. Dropping it gives the part back.
pub struct Share {
    limit: FairLimit,
    id: u64,
    state: Arc<ShareState>,
}

impl Share {
    /// Adds `count` to the share.
    ///
    /// # Errors
    /// If not enough is left and no other share may end, or if this share has ended.
    pub fn grow(&self, count: usize) -> Result<(), Full> {
        self.grow_at(count, self.limit.0.start.elapsed())
    }

    fn grow_at(&self, count: usize, now: Duration) -> Result<(), Full> {
        self.limit.0.shares.lock().grow(self.id, count, now, self.limit.0.patience)
    }

    /// Sets the size of the share.
    ///
    /// # Errors
    /// Like [`Share::grow`]. The size does not change then.
    pub(crate) fn set(&self, size: usize) -> Result<(), Full> {
        let now = self.limit.0.start.elapsed();
        self.limit.0.shares.lock().set(self.id, size, now, self.limit.0.patience)
    }

    /// Gives back `count` of the share. Does nothing if the share has ended.
    pub fn shrink(&self, count: usize) {
        self.limit.0.shares.lock().shrink(self.id, count);
    }

    /// Protects the share from being ended for another one.
    ///
    /// # Errors
    /// If it has already ended.
    pub fn keep(&self) -> Result<(), Full> {
        self.limit.0.shares.lock().keep(self.id)
    }

    /// Sets the time since which the share waits for its client. `None` means that it does not wait.
    pub fn set_stalled_since(&self, since: Option<Instant>) {
        self.state.set_stalled_since(since.map(|since| since.saturating_duration_since(self.limit.0.start)));
    }

    /// Waits until the share has ended for another one. The caller must then stop the work that the share is
    /// for.
    pub async fn ended(&self) {
        self.state.ended.cancelled().await;
    }

    /// Returns a token that is cancelled when the share has ended for another one.
    pub fn ended_token(&self) -> &CancellationToken {
        &self.state.ended
    }
}

impl fmt::Debug for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Share").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.limit.0.shares.lock().end(self.id);
    }
}
