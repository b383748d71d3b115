//! The hub's handle, and the interface to the thread that lets watchers catch up.

use std::io;
use std::mem;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use etcd_mvcc::{Listener, Store};
use etcd_proto::mvccpb;
use parking_lot::{Condvar, Mutex};

use crate::Stream;
use crate::catch_up;
use crate::core::Core;
use crate::outbox::{Bounds, End, Pending};

/// How long the thread waits after the store could not be read.
const PAUSE: Duration = Duration::from_millis(100);

/// Limits of a [`Hub`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// Maximum size of the waiting events in one stream, in bytes. Beyond it, watchers read later events from
    /// the store.
    pub stream_bytes: usize,
    /// Maximum number of waiting responses to requests in one stream. Beyond it, the stream ends.
    pub stream_answers: usize,
    /// Maximum size of the events in all streams, in bytes: those that wait, and those that consumers are
    /// processing. Beyond it, a stream accepts events only if its consumer waits for them.
    pub all_bytes: usize,
    /// Maximum number of watchers that a commit visits, counted for each change. Beyond it, they read the changes
    /// from the store.
    pub commit_visits: usize,
    /// Maximum number of watchers in all streams.
    pub watchers: usize,
    /// Maximum number of watchers that catch up in one round.
    pub catch_up_watchers: usize,
    /// Maximum number of changes that are read in one round.
    pub catch_up_rows: usize,
    /// Maximum size of the changes that are read in one round, in bytes, unless one revision alone is larger.
    /// About the size of the largest message.
    pub catch_up_bytes: usize,
    /// If set, commits do not wake the tasks of watchers; [`Hub::wake`] does. This lets the apply thread wake the
    /// writing client before the watchers.
    pub wakes_on_request: bool,
    /// Maximum number of changes in the lists that are created for watchers in one round, unless one list alone is
    /// larger. Watchers that want the same changes share a list.
    pub catch_up_events: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            stream_bytes: 8 << 20,
            stream_answers: 1 << 16,
            all_bytes: 512 << 20,
            commit_visits: 1 << 14,
            watchers: 1 << 20,
            catch_up_watchers: 512,
            catch_up_rows: 2048,
            catch_up_bytes: 1 << 20,
            wakes_on_request: false,
            catch_up_events: 1 << 22,
        }
    }
}

/// The error of starting a hub.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The system cannot start another thread.
    #[error("could not start the watch thread")]
    Thread(#[source] io::Error),
    /// Another hub listens to this store.
    #[error("the key space has a listener already")]
    Taken,
}

/// Current numbers of the hub.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stats {
    /// Number of streams.
    pub streams: usize,
    /// Number of watchers in all streams.
    pub watchers: usize,
    /// Number of watchers that are catching up.
    pub slow_watchers: usize,
    /// Number of events that wait in streams.
    pub pending_events: usize,
    /// Size of the events in all streams, in bytes.
    pub pending_bytes: usize,
}

/// All watchers of one store. Clones share it.
///
/// All streams end when the last clone is dropped.
#[derive(Clone)]
pub struct Hub {
    handle: Arc<Handle>,
}

struct Handle {
    inner: Arc<Inner>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

pub(crate) struct Inner {
    pub(crate) store: Store,
    pub(crate) options: Options,
    core: Mutex<Core>,
    /// Signalled when the thread has something to do, or the hub is closed.
    wake: Condvar,
    is_closed: AtomicBool,
    streams: AtomicUsize,
    /// Increased before a watcher is added, so that a commit sees either no watchers or this one.
    watchers: AtomicUsize,
    pending: Arc<Pending>,
}

impl Hub {
    /// Listens to `store`. A store can have only one hub.
    ///
    /// # Errors
    /// [`StartError`].
    pub fn start(store: Store, options: Options) -> Result<Self, StartError> {
        let hub = Self::without_thread(store, options)?;
        let inner = Arc::clone(&hub.handle.inner);
        let thread = std::thread::Builder::new().name("watch".into()).spawn(move || catch_up::run(&inner));
        *hub.handle.thread.lock() = Some(thread.map_err(StartError::Thread)?);
        Ok(hub)
    }

    /// Creates a hub without a thread: watchers catch up only when a test says so.
    pub(crate) fn without_thread(store: Store, options: Options) -> Result<Self, StartError> {
        let inner = Arc::new(Inner {
            store,
            core: Mutex::new(Core::new(options.commit_visits)),
            options,
            wake: Condvar::new(),
            is_closed: AtomicBool::new(false),
            streams: AtomicUsize::new(0),
            watchers: AtomicUsize::new(0),
            pending: Arc::default(),
        });
        if !inner.store.listen(Box::new(StoreListener(Arc::downgrade(&inner)))) {
            return Err(StartError::Taken);
        }
        Ok(Self { handle: Arc::new(Handle { inner, thread: Mutex::new(None) }) })
    }

    /// Creates a stream.
    pub fn stream(&self) -> Stream {
        Stream::new(Arc::clone(&self.handle.inner))
    }

    /// Returns the current numbers.
    pub fn stats(&self) -> Stats {
        let inner = &self.handle.inner;
        Stats {
            streams: inner.streams.load(Ordering::Relaxed),
            watchers: inner.watchers.load(Ordering::Relaxed),
            slow_watchers: inner.core.lock().lagging(),
            pending_events: inner.pending.events(),
            pending_bytes: inner.pending.bytes(),
        }
    }

    /// Wakes the tasks that have responses since the last commits; see [`Options::wakes_on_request`]. Costs little
    /// if there are none.
    pub fn wake(&self) {
        let inner = &self.handle.inner;
        if inner.watchers.load(Ordering::SeqCst) > 0 {
            inner.locked(|_| ());
        }
    }

    /// Ends all streams after their waiting responses. New streams end at once.
    pub fn close(&self) {
        self.handle.inner.close();
    }

    #[cfg(test)]
    pub(crate) fn inner(&self) -> &Inner {
        &self.handle.inner
    }
}

impl Inner {
    /// Runs `act` under the lock, and then wakes the waiting tasks and the hub's thread if necessary.
    pub(crate) fn locked<T>(&self, act: impl FnOnce(&mut Core) -> T) -> T {
        let mut core = self.core.lock();
        let outcome = act(&mut core);
        let wakers = mem::take(&mut core.wakers);
        let has_work = core.has_work();
        drop(core);
        if has_work {
            self.wake.notify_one();
        }
        wakers.into_iter().for_each(std::task::Waker::wake);
        outcome
    }

    pub(crate) fn bounds(&self) -> Bounds {
        let Options { stream_bytes: bytes, stream_answers: responses, all_bytes, .. } = self.options;
        Bounds { bytes, responses, all_bytes }
    }

    pub(crate) fn end(&self) -> Option<End> {
        self.is_closed.load(Ordering::SeqCst).then_some(End::Closed)
    }

    pub(crate) fn count_stream(&self) -> Arc<Pending> {
        self.streams.fetch_add(1, Ordering::Relaxed);
        Arc::clone(&self.pending)
    }

    pub(crate) fn forget_stream(&self, watchers: usize) {
        self.streams.fetch_sub(1, Ordering::Relaxed);
        self.forget(watchers);
    }

    /// Counts a new watcher. Returns false if there are too many.
    pub(crate) fn reserve(&self) -> bool {
        if self.watchers.fetch_add(1, Ordering::SeqCst) < self.options.watchers {
            return true;
        }
        self.forget(1);
        false
    }

    /// Counts watchers that were removed.
    pub(crate) fn forget(&self, watchers: usize) {
        self.watchers.fetch_sub(watchers, Ordering::SeqCst);
    }

    /// Waits until the thread has something to do. Returns `Break` if the hub is closed.
    pub(crate) fn wait_for_work(&self) -> ControlFlow<()> {
        let mut core = self.core.lock();
        while !core.has_work() {
            if self.end().is_some() {
                return ControlFlow::Break(());
            }
            self.wake.wait(&mut core);
        }
        if self.end().is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// Waits for a short time. Returns `Break` if the hub is closed.
    pub(crate) fn pause(&self) -> ControlFlow<()> {
        std::thread::sleep(PAUSE);
        if self.end().is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        self.locked(|core| {
            let woken: Vec<_> = core.outboxes().filter_map(|outbox| outbox.end(End::Closed)).collect();
            core.wakers.extend(woken);
        });
        self.wake.notify_all();
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.inner.close();
        if let Some(thread) = self.thread.lock().take() {
            // If the thread panicked, the panic was already reported.
            let _ = thread.join();
        }
    }
}

/// Receives the commits of the store. It is weak, because the hub owns the store and not the reverse.
struct StoreListener(Weak<Inner>);

impl Listener for StoreListener {
    fn committed(&self, revision: i64, events: &[mvccpb::Event]) {
        let Some(inner) = self.0.upgrade() else { return };
        if inner.watchers.load(Ordering::SeqCst) == 0 {
            return;
        }
        if inner.options.wakes_on_request {
            inner.core.lock().commit(revision, events);
        } else {
            inner.locked(|core| core.commit(revision, events));
        }
    }

    fn reloaded(&self) {
        let Some(inner) = self.0.upgrade() else { return };
        let current = inner.store.revision();
        inner.locked(|core| core.reload(current));
    }
}
