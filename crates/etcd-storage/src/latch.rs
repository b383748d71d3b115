//! Records why a storage has stopped (fail-stop).

use std::future::poll_fn;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::task::{Poll, Waker};

use parking_lot::Mutex;
use tracing::error;

use crate::{Bucket, Corruption, Failure, ReadError, Storage};

/// The first corruption and the first failed commit of a storage. Neither is ever cleared.
pub(crate) struct Latch {
    /// The database file.
    pub(crate) path: PathBuf,
    corruption: OnceLock<Corruption>,
    failed_commit: OnceLock<Failure>,
    /// One for each task that has waited.
    waiting: Mutex<Vec<Waker>>,
}

impl Storage {
    /// Returns why the storage has stopped. After a failed commit it refuses writes; after a corruption also reads. If both
    /// have happened, this is the corruption.
    pub fn failure(&self) -> Option<Failure> {
        self.shared().latch.failure()
    }

    /// Waits until there is a [failure](Self::failure). The future does not keep the storage open, and never ends if it
    /// is closed without one.
    pub fn wait_for_failure(&self) -> impl Future<Output = Failure> + Send + use<> {
        let latch = Arc::clone(&self.shared().latch);
        poll_fn(move |context| {
            let mut waiting = latch.waiting.lock();
            let failure = latch.failure();
            if failure.is_none() && !waiting.iter().any(|waker| waker.will_wake(context.waker())) {
                waiting.push(context.waker().clone());
            }
            failure.map_or(Poll::Pending, Poll::Ready)
        })
    }

    /// Stops the storage because of damage that the caller has proven. What the storage finds stops it anyway.
    pub fn mark_corrupt(&self, corruption: Corruption) {
        self.shared().latch.mark_corrupt(corruption);
    }

    /// Stops the storage because the caller cannot decode a row. Returns [`ReadError::Corrupt`] for it.
    pub fn mark_row_corrupt(&self, bucket: Bucket, key: &[u8]) -> ReadError {
        let corruption = Corruption::row(&self.shared().latch.path, bucket, key);
        self.mark_corrupt(corruption.clone());
        ReadError::Corrupt(corruption)
    }

    /// Checks that no corruption was found so far. It reads no file.
    ///
    /// # Errors
    /// [`ReadError::Corrupt`] with the first corruption.
    pub fn check_not_corrupt(&self) -> Result<(), ReadError> {
        self.shared().latch.corruption().map_or(Ok(()), |found| Err(ReadError::Corrupt(found.clone())))
    }
}

impl Latch {
    pub(crate) fn new(path: PathBuf) -> Arc<Self> {
        let (corruption, failed_commit) = (OnceLock::new(), OnceLock::new());
        Arc::new(Self { path, corruption, failed_commit, waiting: Mutex::default() })
    }

    pub(crate) fn corruption(&self) -> Option<&Corruption> {
        self.corruption.get()
    }

    pub(crate) fn failure(&self) -> Option<Failure> {
        self.corruption().cloned().map(Failure::Corrupt).or_else(|| self.failed_commit.get().cloned())
    }

    pub(crate) fn mark_corrupt(&self, corruption: Corruption) {
        if self.corruption.set(corruption.clone()).is_ok() {
            error!(error = %corruption, "the database is corrupt, storage stops");
            self.wake();
        }
    }

    /// Records a failed commit, unless it is the result of a corruption.
    pub(crate) fn mark_failed(&self, failure: Failure) {
        if self.corruption().is_none() && self.failed_commit.set(failure.clone()).is_ok() {
            error!(error = %failure, "commit failed, storage stops");
            self.wake();
        }
    }

    fn wake(&self) {
        let waiting = std::mem::take(&mut *self.waiting.lock());
        waiting.into_iter().for_each(Waker::wake);
    }
}
