//! Schedules slow work that any client can cause: the checks of passwords.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use etcd_api::Error;
use etcd_http::network;
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// A fair queue for slow work. A few pieces of work run at the same time, and the addresses of clients take turns. So
/// a client waits for at most one piece of work of each other address, even if that address has many more. Addresses
/// are grouped by their [`network`]. Clients without an address share one queue. Clones share the state.
#[derive(Clone)]
pub(crate) struct FairQueue(Arc<Mutex<Queues>>);

struct Queues {
    /// The number of free permits.
    free: usize,
    /// The maximum number of waiting clients.
    limit: usize,
    /// The queues by address, in the order in which they are served. There are no empty queues.
    queues: VecDeque<Queue>,
}

struct Queue {
    address: Option<IpAddr>,
    waiting: VecDeque<oneshot::Sender<Permit>>,
}

/// Allows one piece of work to run. When it is dropped, the next address gets the permit.
struct Permit(FairQueue);

impl FairQueue {
    /// `at_once` is the maximum number of pieces of work that run, and `limit` the maximum number that wait.
    pub(crate) fn new(at_once: usize, limit: usize) -> Self {
        Self(Arc::new(Mutex::new(Queues { free: at_once, limit, queues: VecDeque::new() })))
    }

    /// Runs work for a client at `address` on a thread for blocking work, when it is the turn of this address.
    ///
    /// Cancel safety: work that has started keeps its permit until it ends.
    ///
    /// # Errors
    /// `TooManyRequests` if too much work is waiting, most of it for this address. `Stopped` if the runtime stops.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        address: Option<IpAddr>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let permit = self.take(address).await?;
        let done = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        done.await.map_err(|_| Error::Stopped)
    }

    async fn take(&self, address: Option<IpAddr>) -> Result<Permit, Error> {
        let entered = self.0.lock().enter(address.map(network))?;
        match entered {
            Some(waiter) => waiter.await.map_err(|_| Error::TooManyRequests),
            None => Ok(Permit(self.clone())),
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let next = self.0.0.lock().leave();
        if let Some(waiter) = next {
            // If the client has disconnected, `send` returns the permit. Dropping it passes it to the next client.
            drop(waiter.send(Self(self.0.clone())));
        }
    }
}

impl Queues {
    /// Takes a free permit, or adds the client to the queue of its address.
    fn enter(&mut self, address: Option<IpAddr>) -> Result<Option<oneshot::Receiver<Permit>>, Error> {
        if self.free > 0 {
            self.free -= 1;
            return Ok(None);
        }
        if self.len() >= self.limit {
            self.make_room(address)?;
        }
        let (sender, receiver) = oneshot::channel();
        match self.queues.iter_mut().find(|queue| queue.address == address) {
            Some(queue) => queue.waiting.push_back(sender),
            None => self.queues.push_back(Queue { address, waiting: [sender].into() }),
        }
        Ok(Some(receiver))
    }

    /// Releases a permit. Returns the first client of the next address, if a client is waiting.
    fn leave(&mut self) -> Option<oneshot::Sender<Permit>> {
        let Some(mut next) = self.queues.pop_front() else {
            self.free += 1;
            return None;
        };
        let waiter = next.waiting.pop_front();
        if !next.waiting.is_empty() {
            self.queues.push_back(next);
        }
        waiter
    }

    /// Removes disconnected clients. If there are none, removes the last client of the longest queue.
    fn make_room(&mut self, address: Option<IpAddr>) -> Result<(), Error> {
        self.queues.retain_mut(|queue| {
            queue.waiting.retain(|waiter| !waiter.is_closed());
            !queue.waiting.is_empty()
        });
        if self.len() < self.limit {
            return Ok(());
        }
        let own = self.queues.iter().find(|queue| queue.address == address);
        let own = own.map_or(0, |queue| queue.waiting.len());
        match self.queues.iter_mut().max_by_key(|queue| queue.waiting.len()) {
            Some(longest) if longest.waiting.len() > own + 1 => {
                longest.waiting.pop_back();
                Ok(())
            }
            _ => Err(Error::TooManyRequests),
        }
    }

    fn len(&self) -> usize {
        self.queues.iter().map(|queue| queue.waiting.len()).sum()
    }
}

#[cfg(test)]
mod tests;
