//! Runs the turns of the `raft` thread, also on other threads.
//!
//! Waking a thread takes longer than most turns. So a thread with an input runs the turn itself, unless another thread
//! runs one at that moment. The `raft` thread runs turns that are due at a certain time, and those with much work.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{OnceLock, PoisonError, TryLockError};
use std::time::Instant;

use super::sync::{AtomicBool, Mutex, MutexGuard, Thread, current, fence, park_timeout};

/// The owner of the core.
pub(crate) trait Handler: Send {
    /// Returns whether much work is waiting, which would delay another thread for long.
    fn is_long(&self) -> bool;

    /// Handles all inputs. Returns the latest time for the next turn. Returns `None` if there is
    /// more to do at once.
    fn run(&mut self) -> Option<Instant>;

    /// Ends the log. This is the last call.
    fn finish(&mut self);
}

/// The turns of one member.
#[derive(Default)]
pub(crate) struct EventLoop {
    /// `None` before the start and after the end.
    owner: Mutex<Option<Owner>>,
    /// Set before a thread tries to run a turn. If it cannot, the thread that runs one sees this at its end.
    /// It is changed with `swap`, so that the thread that clears it also sees the inputs of all threads that have set it.
    has_input: AtomicBool,
    thread: OnceLock<Thread>,
}

struct Owner {
    raft: Box<dyn Handler>,
    /// The time at which the `raft` thread wakes up by itself.
    wakes_at: Instant,
}

impl fmt::Debug for EventLoop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EventLoop").finish_non_exhaustive()
    }
}

/// The payload of a panic in a turn. The owner of the core is already dropped.
pub(crate) type Panic = Box<dyn Any + Send>;

impl EventLoop {
    /// Runs turns until `is_stopping` returns `true`. Only the `raft` thread calls this.
    pub(crate) fn run(&self, raft: Box<dyn Handler>, is_stopping: impl Fn() -> bool) -> Result<(), Panic> {
        let _ = self.thread.set(current());
        *self.lock() = Some(Owner { raft, wakes_at: Instant::now() });
        while !is_stopping() {
            let mut owner = self.lock();
            self.has_input.swap(false, Ordering::SeqCst);
            let next = turn(&mut owner)?;
            if let (Some(owner), Some(next)) = (owner.as_mut(), next) {
                owner.wakes_at = next;
            }
            drop(owner);
            if let Some(next) = next.filter(|_| !self.has_missed_input()) {
                park_timeout(next.saturating_duration_since(Instant::now()));
            }
        }
        // Dropping the owner drops its queues, so that no caller waits for a response.
        if let Some(mut owner) = self.lock().take() {
            owner.raft.finish();
        }
        Ok(())
    }

    /// Handles inputs that the caller has queued or stored: runs a turn on this thread, or leaves it to another one.
    pub(crate) fn notify(&self) -> Result<(), Panic> {
        self.has_input.swap(true, Ordering::SeqCst);
        fence(Ordering::SeqCst);
        let mut guard = match self.owner.try_lock() {
            Ok(guard) => guard,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => return Ok(()),
        };
        let Some(owner) = guard.as_ref() else { return Ok(()) };
        let needs_thread = owner.raft.is_long() || {
            let planned = owner.wakes_at;
            self.has_input.swap(false, Ordering::SeqCst);
            let next = turn(&mut guard)?.unwrap_or_else(Instant::now);
            if let Some(owner) = guard.as_mut() {
                owner.wakes_at = next.min(planned);
            }
            next < planned
        };
        drop(guard);
        if needs_thread || self.has_missed_input() {
            self.wake();
        }
        Ok(())
    }

    /// Wakes the `raft` thread. If it does not sleep, its next sleep ends at once.
    pub(crate) fn wake(&self) {
        if let Some(thread) = self.thread.get() {
            thread.unpark();
        }
    }

    /// Returns whether another thread had an input while this one was running a turn.
    fn has_missed_input(&self) -> bool {
        fence(Ordering::SeqCst);
        self.has_input.load(Ordering::SeqCst)
    }

    fn lock(&self) -> MutexGuard<'_, Option<Owner>> {
        self.owner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs a turn. After a panic, the core may be inconsistent, so its owner is dropped.
fn turn(owner: &mut Option<Owner>) -> Result<Option<Instant>, Panic> {
    let Some(running) = owner else { return Ok(None) };
    let next = catch_unwind(AssertUnwindSafe(|| running.raft.run()));
    if next.is_err() {
        *owner = None;
    }
    next
}
