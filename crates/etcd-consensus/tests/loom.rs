//! Checks `driver/event_loop.rs` with loom: in all orders of its threads, no input is left without a turn.
//!
//! The file is compiled here once more, with loom's types. A thread that sleeps has no timeout here, so a lost
//! wake-up is a deadlock, which loom reports.
#![expect(clippy::unwrap_used, reason = "a test")]

#[path = "../src/driver/event_loop.rs"]
mod event_loop;

mod sync {
    pub(crate) use loom::sync::atomic::{AtomicBool, fence};
    pub(crate) use loom::sync::{Mutex, MutexGuard};

    /// loom's own `unpark` is lost if the thread then waits for a mutex.
    #[derive(Clone, Default)]
    pub(crate) struct Thread(std::sync::Arc<(Mutex<bool>, loom::sync::Condvar)>);

    loom::thread_local! {
        static CURRENT: Thread = Thread::default();
    }

    impl Thread {
        pub(crate) fn unpark(&self) {
            *self.0.0.lock().unwrap() = true;
            self.0.1.notify_one();
        }
    }

    pub(crate) fn current() -> Thread {
        CURRENT.with(Thread::clone)
    }

    pub(crate) fn park_timeout(_: std::time::Duration) {
        let (token, changed) = &*current().0;
        let mut token = token.lock().unwrap();
        while !std::mem::take(&mut *token) {
            token = changed.wait(token).unwrap();
        }
    }
}

use std::sync::Arc;
use std::time::{Duration, Instant};

use event_loop::{EventLoop, Handler};
use loom::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// The number of threads with one input each.
const INPUTS: usize = 2;

#[derive(Default)]
struct State {
    event_loop: EventLoop,
    queued: AtomicUsize,
    is_done: AtomicBool,
}

/// Stops the `raft` thread when a turn has seen all inputs.
struct Counter {
    state: Arc<State>,
    is_long: bool,
    next_tick: Instant,
}

impl Handler for Counter {
    fn is_long(&self) -> bool {
        self.is_long
    }

    fn run(&mut self) -> Option<Instant> {
        if self.state.queued.load(Ordering::Acquire) == INPUTS {
            self.state.is_done.store(true, Ordering::Release);
            self.state.event_loop.wake();
        }
        Some(self.next_tick)
    }

    fn finish(&mut self) {}
}

#[test]
fn every_input_gets_a_turn() {
    for is_long in [false, true] {
        let mut model = loom::model::Builder::new();
        model.preemption_bound = Some(3);
        model.check(move || {
            let state = Arc::new(State::default());
            let senders = [(); INPUTS].map(|()| {
                let state = Arc::clone(&state);
                loom::thread::spawn(move || {
                    state.queued.fetch_add(1, Ordering::Release);
                    state.event_loop.notify().unwrap();
                })
            });
            let next_tick = Instant::now() + Duration::from_secs(3600);
            let counter = Counter { state: Arc::clone(&state), is_long, next_tick };
            state.event_loop.run(Box::new(counter), || state.is_done.load(Ordering::Acquire)).unwrap();
            senders.into_iter().for_each(|sender| sender.join().unwrap());
        });
    }
}
