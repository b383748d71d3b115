//! State that the threads and the handle share: counters, wake-ups, and the end of the member.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence};
use std::time::{Duration, Instant};

use tokio::sync::{Notify, watch};
use tracing::error;

use super::event_loop::{EventLoop, Panic};
use super::latencies::Latencies;
use super::machine::Stop;
use super::metrics::Metrics;
use crate::Leadership;

const NEVER: u64 = u64::MAX;

/// Shared by the threads of one member.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The newest durable round. `wal` stores it before it sends the messages of the round.
    pub(crate) persisted: AtomicU64,
    /// The newest round that was passed to `wal`.
    pub(crate) submitted: AtomicU64,
    /// Notified when `persisted` changes.
    synced: Notify,
    /// The newest applied index. `apply` stores it.
    pub(crate) applied: AtomicU64,
    /// See [`crate::StateMachine::snapshot_size`]. `apply` stores it.
    pub(crate) snapshot_size: AtomicU64,
    /// Notified when `apply` has installed a snapshot.
    pub(crate) installed: Notify,
    /// The inputs that need a turn; see [`Shared::set_awaited`].
    awaits_persisted: AtomicBool,
    awaits_applied: AtomicBool,
    awaits_readers: AtomicBool,
    awaited_proposals: AtomicUsize,
    /// Published by `raft`.
    pub(crate) commit: AtomicU64,
    pub(crate) last_index: AtomicU64,
    pub(crate) tick: AtomicU32,
    /// Time of the last tick, in milliseconds since `started`.
    ticked_ms: AtomicU64,
    /// The time at which the newest leader became known, in milliseconds since `started`; [`NEVER`] before
    /// the first one.
    led_ms: AtomicU64,
    started: Instant,
    pub(crate) leadership: watch::Sender<Leadership>,
    pub(crate) metrics: Metrics,
    pub(crate) commit_latencies: Latencies,
    stopping: AtomicBool,
    stopped: watch::Sender<Option<Stop>>,
    event_loop: EventLoop,
}

/// The inputs that need a turn at once. All others can wait for the next turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Awaited {
    /// A round is durable.
    pub(crate) persisted: bool,
    /// An entry is applied.
    pub(crate) applied: bool,
    /// A reader has arrived.
    pub(crate) readers: bool,
    /// At least this number of proposals is waiting.
    pub(crate) proposals: usize,
}

impl Shared {
    pub(crate) fn new(leadership: Leadership, applied: u64) -> Self {
        Self {
            persisted: AtomicU64::new(0),
            submitted: AtomicU64::new(0),
            synced: Notify::new(),
            applied: AtomicU64::new(applied),
            snapshot_size: AtomicU64::new(u64::MAX),
            installed: Notify::new(),
            awaits_persisted: AtomicBool::new(true),
            awaits_applied: AtomicBool::new(true),
            awaits_readers: AtomicBool::new(true),
            awaited_proposals: AtomicUsize::new(1),
            commit: AtomicU64::new(applied),
            last_index: AtomicU64::new(applied),
            tick: AtomicU32::new(0),
            ticked_ms: AtomicU64::new(0),
            led_ms: AtomicU64::new(NEVER),
            started: Instant::now(),
            leadership: watch::Sender::new(leadership),
            metrics: Metrics::default(),
            commit_latencies: Latencies::default(),
            stopping: AtomicBool::new(false),
            stopped: watch::Sender::new(None),
            event_loop: EventLoop::default(),
        }
    }

    /// Returns the turns of the `raft` thread.
    pub(crate) fn event_loop(&self) -> &EventLoop {
        &self.event_loop
    }

    /// Wakes the `raft` thread for rare inputs.
    pub(crate) fn wake(&self) {
        self.event_loop.wake();
    }

    /// Sets which inputs need a turn. The caller must check for them once more afterwards, so that none are missed.
    pub(crate) fn set_awaited(&self, awaited: Awaited) {
        self.awaits_persisted.store(awaited.persisted, Ordering::SeqCst);
        self.awaits_applied.store(awaited.applied, Ordering::SeqCst);
        self.awaits_readers.store(awaited.readers, Ordering::SeqCst);
        self.awaited_proposals.store(awaited.proposals, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    /// Reports that all rounds up to this one are durable.
    pub(crate) fn report_persisted(&self, round: u64) {
        self.persisted.store(round, Ordering::SeqCst);
        if self.awaits_persisted.load(Ordering::SeqCst) {
            self.notify();
        }
        self.synced.notify_waiters();
    }

    /// Waits until all rounds that were passed to `wal` before the call are durable.
    pub(crate) async fn log_synced(&self) {
        let round = self.submitted.load(Ordering::SeqCst);
        loop {
            let synced = self.synced.notified();
            if self.persisted.load(Ordering::SeqCst) >= round {
                return;
            }
            synced.await;
        }
    }

    /// Reports that all entries up to this one are applied.
    pub(crate) fn report_applied(&self, index: u64) {
        self.applied.store(index, Ordering::SeqCst);
        if self.awaits_applied.load(Ordering::SeqCst) {
            self.notify();
        }
    }

    /// Reports that a reader was queued.
    pub(crate) fn report_reader(&self) {
        fence(Ordering::SeqCst);
        if self.awaits_readers.load(Ordering::SeqCst) {
            self.notify();
        }
    }

    /// Reports that a proposal was queued. `waiting` returns the length of the queue.
    pub(crate) fn report_proposal(&self, waiting: impl Fn() -> usize) {
        fence(Ordering::SeqCst);
        let awaited = self.awaited_proposals.load(Ordering::SeqCst);
        if awaited == 1 || waiting() >= awaited {
            self.notify();
        }
    }

    /// Runs a turn for inputs that the caller has queued or stored, or leaves it to another thread.
    pub(crate) fn notify(&self) {
        if let Err(panic) = self.event_loop.notify() {
            self.fail_after("a turn of the raft thread", panic);
        }
    }

    /// Records that a tick has passed.
    pub(crate) fn record_tick(&self) {
        self.tick.fetch_add(1, Ordering::Relaxed);
        self.ticked_ms.store(millis(self.started.elapsed()), Ordering::Relaxed);
    }

    /// Returns the time since the last tick.
    pub(crate) fn since_tick(&self) -> Duration {
        let ago = millis(self.started.elapsed()).saturating_sub(self.ticked_ms.load(Ordering::Relaxed));
        Duration::from_millis(ago)
    }

    /// Records that a new leader has become known.
    pub(crate) fn found_leader(&self) {
        self.led_ms.store(millis(self.started.elapsed()), Ordering::Relaxed);
    }

    /// Returns the time since the newest leader became known.
    pub(crate) fn since_leader(&self) -> Option<Duration> {
        let at = self.led_ms.load(Ordering::Relaxed);
        let ago = millis(self.started.elapsed()).saturating_sub(at);
        (at != NEVER).then_some(Duration::from_millis(ago))
    }

    /// Asks the threads to end.
    pub(crate) fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.wake();
    }

    /// Stops the member because of a failure. Only the first reason is kept, and none after [`Shared::stop`].
    pub(crate) fn fail(&self, stop: Stop) {
        if !self.stopping.swap(true, Ordering::AcqRel) {
            error!(reason = stop.reason, "consensus stops");
            self.stopped.send_replace(Some(stop));
        }
        self.wake();
    }

    /// Stops the member after a panic in `place`.
    pub(crate) fn fail_after(&self, place: &str, panic: Panic) {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        self.fail(Stop::new(format!("{place} panicked: {text}")));
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.is_stopping() && self.stopped.borrow().is_some()
    }

    pub(crate) fn stopped(&self) -> watch::Receiver<Option<Stop>> {
        self.stopped.subscribe()
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
