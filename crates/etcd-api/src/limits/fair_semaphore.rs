//! A fair semaphore: limits the number of concurrent responses that take long or need much memory.
//!
//! A response needs a slot from the first byte that is read until the last one is sent. If there is no free slot,
//! clients wait for a limited time, and a limited number of them. A free slot is given to the users and connections that have the fewest. If a
//! client does not read its response, or reads it too slowly, its stream is reset when another client needs the slot.

mod table;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use etcd_http::{FairLimit, User};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::Error;
pub(crate) use table::Owner;
use table::{CHECK_INTERVAL, Id, Requested, Table};

/// The maximum time that a client waits for a slot. etcdctl has a timeout of five seconds, and most other clients a
/// longer one.
const WAIT: Duration = Duration::from_secs(10);

/// The maximum number of waiting clients. All of them are visited whenever a slot becomes free.
const WAITING: usize = 256;

/// The slots of one type. Clones share them.
#[derive(Clone)]
pub(crate) struct FairSemaphore {
    state: Arc<Mutex<SlotState>>,
    /// The clients that wait. If there are too many, one of the user with the most waiting clients is refused.
    waiting: FairLimit,
}

struct SlotState {
    table: Table,
    /// The clients that have a slot or wait for one.
    tickets: HashMap<Id, Arc<Ticket>>,
}

/// Notifies a client about its slot.
#[derive(Default)]
struct Ticket {
    granted: Notify,
    ended: CancellationToken,
}

/// A slot, or a wait for one. It is released when it is dropped.
pub(crate) struct Slot {
    slots: FairSemaphore,
    id: Id,
    ticket: Arc<Ticket>,
}

impl FairSemaphore {
    pub(crate) fn new(slots: usize) -> Self {
        let state = SlotState { table: Table::new(slots), tickets: HashMap::new() };
        Self { state: Arc::new(Mutex::new(state)), waiting: FairLimit::new(WAITING, Duration::MAX) }
    }

    /// Takes a slot. Waits if none is free.
    ///
    /// # Errors
    /// `TooManyRequests` if there is no free slot in time, or if too many clients are waiting, most of them of the same
    /// user.
    pub(crate) async fn take(&self, owner: Owner) -> Result<Slot, Error> {
        let (requested, user) = (Instant::now(), owner.user.clone());
        let (slot, has_slot) = self.request(owner, requested);
        if has_slot {
            return Ok(slot);
        }
        // Boxed, because it is rare.
        Box::pin(self.wait(slot, user, requested)).await
    }

    async fn wait(&self, slot: Slot, user: User, requested: Instant) -> Result<Slot, Error> {
        let place = self.waiting.begin(user);
        place.grow(1).map_err(|_full| Error::TooManyRequests)?;
        while requested.elapsed() < WAIT {
            self.check(Instant::now());
            tokio::select! {
                () = slot.ticket.granted.notified() => return Ok(slot),
                () = place.ended() => break,
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
            }
        }
        Err(Error::TooManyRequests)
    }

    fn request(&self, owner: Owner, now: Instant) -> (Slot, bool) {
        let mut state = self.state.lock();
        let (id, has_slot) = match state.table.request(owner, now) {
            Requested::Granted(id) => (id, true),
            Requested::Waiting(id) => (id, false),
        };
        let ticket = Arc::<Ticket>::default();
        state.tickets.insert(id, Arc::clone(&ticket));
        (Slot { slots: self.clone(), id, ticket }, has_slot)
    }

    /// Ends the responses that must release their slots.
    fn check(&self, now: Instant) {
        let mut state = self.state.lock();
        for id in state.table.check(now) {
            if let Some(ticket) = state.tickets.get(&id) {
                ticket.ended.cancel();
            }
        }
    }
}

impl Slot {
    /// Waits for the work before the first byte. Meanwhile the client may lose its slot, as if it did not read.
    ///
    /// # Errors
    /// The errors of `work`, or `TooManyRequests` if another client needs the slot.
    pub(crate) async fn prepare<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        self.stalls();
        let done = tokio::select! {
            biased;
            done = work => done?,
            () = self.ticket.ended.cancelled() => return Err(Error::TooManyRequests),
        };
        self.slots.state.lock().table.resumes(self.id);
        Ok(done)
    }

    /// Records that the server waits until the client reads more.
    pub(crate) fn stalls(&self) {
        self.slots.state.lock().table.stalls(self.id, Instant::now());
    }

    /// Records that the client has read `bytes`.
    pub(crate) fn takes(&self, bytes: usize) {
        self.slots.state.lock().table.takes(self.id, bytes, Instant::now());
    }

    /// Returns a token that is cancelled when the response must end immediately, even if the client does not read it.
    pub(crate) fn ended(&self) -> &CancellationToken {
        &self.ticket.ended
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut state = self.slots.state.lock();
        state.tickets.remove(&self.id);
        let next = state.table.leave(self.id);
        if let Some(ticket) = next.and_then(|id| state.tickets.get(&id)) {
            ticket.granted.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn owner(user: &str) -> Owner {
        Owner { user: User::Named(user.into()), connection: None }
    }

    #[tokio::test]
    async fn a_place_goes_from_one_client_to_the_next() {
        let slots = FairSemaphore::new(1);
        let first = slots.take(owner("a")).await.ok().unwrap();
        let second = tokio::spawn({
            let slots = slots.clone();
            async move { slots.take(owner("b")).await }
        });
        tokio::task::yield_now().await;
        assert!(!second.is_finished());
        drop(first);
        assert!(second.await.unwrap().is_ok());
        assert!(slots.state.lock().tickets.is_empty());
    }

    #[tokio::test]
    async fn a_response_that_cannot_be_prepared_loses_its_slot() {
        let slots = FairSemaphore::new(1);
        let first = slots.take(owner("a")).await.ok().unwrap();
        let mut preparing = Box::pin(first.prepare(std::future::pending::<Result<(), Error>>()));
        assert!((&mut preparing).now_or_never().is_none());
        let (_waiting, has_slot) = slots.request(owner("b"), Instant::now());
        assert!(!has_slot);
        slots.check(Instant::now() + Duration::from_secs(3));
        assert!(matches!(preparing.await, Err(Error::TooManyRequests)));
    }

    #[tokio::test]
    async fn the_time_of_preparing_is_not_a_delay_of_the_client() {
        let slots = FairSemaphore::new(1);
        let first = slots.take(owner("a")).await.ok().unwrap();
        first.prepare(async { Ok(()) }).await.ok().unwrap();
        let _waiting = slots.request(owner("b"), Instant::now());
        slots.check(Instant::now() + Duration::from_secs(3));
        assert!(!first.ended().is_cancelled());
    }

    #[tokio::test]
    async fn a_user_with_many_waiting_clients_keeps_out_no_other_user() {
        let slots = FairSemaphore::new(1);
        let held = slots.take(owner("a")).await.ok().unwrap();
        let mut many: Vec<_> = (0..WAITING).map(|_| Box::pin(slots.take(owner("a")))).collect();
        for waiting in &mut many {
            assert!(waiting.now_or_never().is_none());
        }
        assert!(slots.take(owner("a")).now_or_never().is_some_and(|taken| taken.is_err()), "too many");
        let mut other = Box::pin(slots.take(owner("b")));
        assert!((&mut other).now_or_never().is_none(), "another user may still wait");
        let refused = many.iter_mut().filter_map(|waiting| waiting.now_or_never());
        assert_eq!(refused.filter(|taken| taken.is_err()).count(), 1);
        drop(many);
        drop(held);
        assert!(other.await.is_ok());
    }
}
