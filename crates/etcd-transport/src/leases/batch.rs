//! Renewals that arrive together are sent to the leader in one request.
//!
//! The body of the request is a list of lease ids. The body of the response is the list of their new TTLs. Each number
//! has eight bytes (big endian). The leader never waits for a lease: a TTL of 0 means that the lease needs a request of
//! its own. Go's etcd has no such route, so all leases need one there.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// The maximum number of leases in a batch.
const MAX_LEASES: usize = 1024;

/// The maximum number of batches without a response.
const MAX_BATCHES: usize = 64;

/// The time without batches after one has failed. The leader may be a member of Go's etcd.
const PAUSE: Duration = Duration::from_secs(10);

/// A lease id, and the sender for its new TTL. The sender is dropped if the lease needs a request of its own.
type Renewal = (i64, oneshot::Sender<i64>);

/// The renewals that are not sent yet.
pub(super) struct Batches {
    state: Mutex<State>,
    permits: Arc<Semaphore>,
}

#[derive(Default)]
struct State {
    by_url: HashMap<String, Vec<Renewal>>,
    failed_at: Option<Instant>,
}

impl Batches {
    pub(super) fn new() -> Self {
        Self { state: Mutex::default(), permits: Arc::new(Semaphore::new(MAX_BATCHES)) }
    }

    /// Adds a renewal to the batch for `url`, or drops it if a limit is reached. Returns a permit if the batch is new.
    /// The caller must then [take](Self::take) the batch, and hold the permit until it is answered.
    pub(super) fn add(&self, url: &str, renewal: Renewal) -> Option<OwnedSemaphorePermit> {
        let mut state = self.state.lock();
        if let Some(batch) = state.by_url.get_mut(url) {
            if batch.len() < MAX_LEASES {
                batch.push(renewal);
            }
            return None;
        }
        if state.failed_at.is_some_and(|time| time.elapsed() < PAUSE) {
            return None;
        }
        let permit = Arc::clone(&self.permits).try_acquire_owned().ok()?;
        state.by_url.insert(url.to_owned(), vec![renewal]);
        Some(permit)
    }

    /// Returns the batch for `url`. The next renewal starts a new one.
    pub(super) fn take(&self, url: &str) -> Vec<Renewal> {
        self.state.lock().by_url.remove(url).unwrap_or_default()
    }

    /// Starts no batches for some time.
    pub(super) fn pause(&self) {
        self.state.lock().failed_at = Some(Instant::now());
    }
}

/// Encodes lease ids or TTLs.
pub(super) fn encode(numbers: impl IntoIterator<Item = i64>) -> Bytes {
    numbers.into_iter().flat_map(i64::to_be_bytes).collect()
}

/// Decodes lease ids or TTLs. Returns `None` if the last one is incomplete, or if there are too many.
pub(super) fn decode(body: &[u8]) -> Option<Vec<i64>> {
    let (numbers, rest) = body.as_chunks();
    let is_valid = rest.is_empty() && numbers.len() <= MAX_LEASES;
    is_valid.then(|| numbers.iter().copied().map(i64::from_be_bytes).collect())
}
