//! Limits the cores that are busy with long work.

use std::num::NonZero;
use std::sync::LazyLock;
use std::thread::available_parallelism;

use parking_lot::{Condvar, Mutex};

/// Half of the cores are for long work, so that the others are free for short requests.
static CORES: LazyLock<TicketSemaphore> =
    LazyLock::new(
        || TicketSemaphore::new(available_parallelism().map_or(1, NonZero::get).div_ceil(2) as u64),
    );

/// Runs work that keeps a core busy for more than a few milliseconds, such as copying a large response. Waits until fewer
/// than half of the cores are busy with such work. It starts in the order of the calls.
///
/// `work` must not wait for clients or other members, and must not call this function.
pub fn run_cpu_bound<T>(work: impl FnOnce() -> T) -> T {
    let _permit = CORES.take();
    work()
}

/// Gives permits in the order of the requests, a limited number at the same time.
struct TicketSemaphore {
    state: Mutex<State>,
    changed: Condvar,
}

struct State {
    /// The number of the next request.
    next: u64,
    /// Requests below this number have had their permit, or have it now.
    allowed: u64,
}

impl TicketSemaphore {
    fn new(at_once: u64) -> Self {
        Self { state: Mutex::new(State { next: 0, allowed: at_once }), changed: Condvar::new() }
    }

    fn take(&self) -> Permit<'_> {
        let mut state = self.state.lock();
        let number = state.next;
        state.next += 1;
        self.changed.wait_while(&mut state, |state| state.allowed <= number);
        Permit(self)
    }
}

struct Permit<'a>(&'a TicketSemaphore);

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.0.state.lock().allowed += 1;
        self.0.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;

    #[test]
    fn work_starts_in_order_and_only_when_other_work_has_ended() {
        let permits = TicketSemaphore::new(2);
        let (send, started) = mpsc::channel();
        let (first, second) = (permits.take(), permits.take());
        thread::scope(|scope| {
            for number in 0..3 {
                let send = send.clone();
                let permits = &permits;
                scope.spawn(move || {
                    let permit = permits.take();
                    send.send((number, permit)).unwrap();
                });
                while permits.state.lock().next < number + 3 {
                    thread::yield_now();
                }
            }
            assert!(started.try_recv().is_err());
            drop(second);
            let (number, third) = started.recv().unwrap();
            assert_eq!(number, 0);
            assert!(started.try_recv().is_err());
            drop((first, third));
            let mut rest = [started.recv().unwrap().0, started.recv().unwrap().0];
            rest.sort_unstable();
            assert_eq!(rest, [1, 2]);
        });
    }
}
