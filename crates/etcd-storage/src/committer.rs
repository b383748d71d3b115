//! The thread that commits the buffer.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use tracing::debug;

use crate::Failure;
use crate::buffer::Buffer;
use crate::shared::Shared;
use crate::view::View;

/// Commits on request, when the buffer has reached a limit, or when a change has waited long enough.
pub(crate) fn run(shared: &Shared) {
    while let Some(ticket) = wait(shared) {
        commit(shared);
        shared.control.lock().served = ticket;
        shared.done.notify_all();
    }
    shared.control.lock().stopped = true;
    shared.done.notify_all();
}

/// Waits until a commit is due. Returns `None` if the thread must stop.
fn wait(shared: &Shared) -> Option<u64> {
    let mut control = shared.control.lock();
    loop {
        if control.stop {
            return None;
        }
        let due = control.deadline.is_some_and(|deadline| deadline <= Instant::now());
        if due || control.requested > control.served {
            control.deadline = None;
            return Some(control.requested);
        }
        match control.deadline {
            Some(deadline) => {
                shared.wake.wait_until(&mut control, deadline);
            }
            None => shared.wake.wait(&mut control),
        }
    }
}

/// Writes the buffered changes, if there are any. After a failure, no further commit is made.
fn commit(shared: &Shared) {
    let mut disk = shared.disk.lock();
    let Some(disk) = disk.as_mut() else { return };
    let Some((buffer, consistent_index)) = freeze(shared) else { return };
    // Writers can continue. Taking the lock makes sure that a writer that is just about to wait is woken too.
    drop(shared.control.lock());
    shared.done.notify_all();
    let started = Instant::now();
    // A panic in the database must not leave other threads waiting for this one.
    let result = catch_unwind(AssertUnwindSafe(|| disk.commit(&buffer, consistent_index, &shared.times)));
    match result {
        Ok(Ok(view)) => {
            if let Some(journal) = shared.journal.lock().as_mut() {
                journal.record(&buffer);
            }
            thaw(shared, view);
            shared.durable.store(consistent_index, Ordering::Release);
            shared.measure(disk);
            debug!(
                consistent_index,
                changes = buffer.ops(),
                took_us = started.elapsed().as_micros(),
                "committed"
            );
            recycle(shared, buffer);
        }
        Ok(Err(error)) => shared.latch.mark_failed(Failure::of(&error)),
        Err(panic) => shared.latch.mark_failed(Failure::Other(panic_text(panic.as_ref()).into())),
    }
}

/// Takes the active buffer for this commit. For readers it becomes the frozen one.
fn freeze(shared: &Shared) -> Option<(Arc<Buffer>, u64)> {
    let mut state = shared.state.write();
    if !state.dirty || shared.latch.failure().is_some() {
        return None;
    }
    let empty = shared.spare.lock().take().unwrap_or_default();
    let buffer = Arc::new(std::mem::replace(&mut state.active, empty));
    state.frozen = Some(Arc::clone(&buffer));
    state.dirty = false;
    Some((buffer, state.consistent_index))
}

/// Replaces the frozen buffer by the new commit, for readers.
fn thaw(shared: &Shared, view: View) {
    let view = Some(Arc::new(view));
    let mut state = shared.state.write();
    let frozen = state.frozen.take();
    let old = std::mem::replace(&mut state.view, view);
    drop(state);
    // Freed outside the lock, because the view may be large. The caller still has the buffer.
    drop((frozen, old));
}

/// Keeps the memory of a buffer that is no longer read.
fn recycle(shared: &Shared, buffer: Arc<Buffer>) {
    if let Ok(mut buffer) = Arc::try_unwrap(buffer) {
        buffer.clear();
        *shared.spare.lock() = Some(buffer);
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(|s| &**s));
    format!("the database panicked: {}", text.unwrap_or("no message"))
}
