//! The handle for readers.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse};
use etcd_storage::Storage;
use parking_lot::Mutex;

use crate::compactor;
use crate::hash::Hashes;
use crate::index::{Index, Span};
use crate::pins::{Pin, Pins};
use crate::queue::Queue;
use crate::restore::{self, Restored};
use crate::stats::{self, Counters};
use crate::view::View;
use crate::{Budget, CompactionTimes, HashKv, Listener, OpenError, RangeError, Stats, Writer, hash};

/// The maximum number of attempts for a read whose rows are missing because a newer revision has replaced
/// them.
const MAX_ATTEMPTS: usize = 50;

/// The number of attempts without a delay.
const QUICK_ATTEMPTS: usize = 3;

/// The delay before each further attempt.
const ATTEMPT_PAUSE: Duration = Duration::from_millis(1);

/// Settings of a [`Store`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// The maximum number of rows that a compaction removes in one batch.
    pub compaction_batch_limit: usize,
    /// The delay between the batches of a compaction.
    pub compaction_sleep_interval: Duration,
    /// The time limit for which a compaction waits for readers of older revisions. After that, their reads
    /// fail because the revision is compacted.
    pub compaction_reader_wait: Duration,
}

/// The key space. Clones refer to the same one.
///
/// When the last handle and the [`Writer`] are dropped, the compaction thread stops. An unfinished compaction
/// resumes when the storage is opened again.
#[derive(Clone)]
pub struct Store {
    handle: Arc<Handle>,
}

/// The state that the readers, the writer and the compaction thread share.
pub(crate) struct Inner {
    pub(crate) storage: Storage,
    pub(crate) options: Options,
    pub(crate) index: Index,
    /// The latest visible revision, at least 1.
    pub(crate) current: AtomicI64,
    /// The revision of the latest compaction, or -1.
    pub(crate) compacted: AtomicI64,
    /// Versions below this revision may be missing from the index. It follows `compacted` when there are no
    /// more older readers.
    pub(crate) trimmed: AtomicI64,
    pub(crate) pins: Pins,
    pub(crate) queue: Queue,
    pub(crate) hashes: Hashes,
    pub(crate) counters: Counters,
    /// The leases that were found when the store was loaded, until they are taken.
    pub(crate) leases: Mutex<Vec<(Bytes, i64)>>,
    pub(crate) listener: OnceLock<Box<dyn Listener>>,
}

struct Handle {
    inner: Arc<Inner>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Default for Options {
    /// Returns etcd's defaults.
    fn default() -> Self {
        Self {
            compaction_batch_limit: 1000,
            compaction_sleep_interval: Duration::from_millis(10),
            compaction_reader_wait: Duration::from_secs(30),
        }
    }
}

impl Store {
    /// Loads the index from `storage`, and resumes an interrupted compaction. Only the returned [`Writer`]
    /// may write the bucket `key`, and the keys `scheduledCompactRev` and `finishedCompactRev` in the bucket
    /// `meta`.
    ///
    /// # Errors
    /// If the storage could not be read or a row is not valid.
    pub fn open(storage: Storage, options: Options) -> Result<(Self, Writer), OpenError> {
        let inner = Arc::new(Inner {
            storage,
            options,
            index: Index::default(),
            current: AtomicI64::new(1),
            compacted: AtomicI64::new(-1),
            trimmed: AtomicI64::new(-1),
            pins: Pins::default(),
            queue: Queue::default(),
            hashes: Hashes::default(),
            counters: Counters::default(),
            leases: Mutex::default(),
            listener: OnceLock::new(),
        });
        inner.load()?;
        let thread = std::thread::Builder::new()
            .name("mvcc-compact".into())
            .spawn({
                let inner = Arc::clone(&inner);
                move || compactor::run(&inner)
            })
            .map_err(OpenError::Thread)?;
        let store = Self { handle: Arc::new(Handle { inner, thread: Mutex::new(Some(thread)) }) };
        Ok((store.clone(), Writer::new(store)))
    }

    /// Returns the latest revision. An empty store has revision 1. Each transaction that changes keys adds 1.
    pub fn revision(&self) -> i64 {
        self.inner().current()
    }

    /// Returns the revision of the latest compaction, or -1. Reads below it fail.
    pub fn compact_revision(&self) -> i64 {
        self.inner().compacted()
    }

    /// Reads keys. Also returns the latest revision at the time of the read, which is the only field of the
    /// header.
    ///
    /// This supports all options except `serializable`, which is the caller's responsibility. With
    /// `keys_only`, pairs have no lease, unless they are sorted by value.
    ///
    /// # Errors
    /// If the requested revision is compacted or does not exist yet, or the storage could not be read.
    ///
    /// # Source
    /// etcd 3.7 `server/etcdserver/txn/range.go` executeRange.
    pub fn range(&self, request: &RangeRequest) -> Result<(RangeResponse, i64), RangeError> {
        let response = self.read(request, |view| view.range(request, &mut Budget::unlimited()))?;
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        Ok((response, revision))
    }

    /// Like [`Store::range`], but with a limit. The pairs are encoded, so they are ready to be sent.
    ///
    /// # Errors
    /// Also [`RangeError::OverBudget`] and [`RangeError::Abandoned`].
    pub fn range_within(
        &self,
        request: &RangeRequest,
        budget: &mut Budget<'_>,
    ) -> Result<EncodedRange, RangeError> {
        self.read(request, |view| view.encoded_range(request, budget))
    }

    /// Returns the hash of all rows up to `revision`. Revision 0 means the latest one.
    ///
    /// The hash is equal on all members with the same history and the same compaction. It is also equal to
    /// the hash of Go's etcd 3.4 to 3.7.
    ///
    /// # Errors
    /// If the revision is compacted or does not exist yet, or the storage could not be read.
    pub fn hash_kv(&self, revision: i64) -> Result<HashKv, RangeError> {
        hash::hash_kv(self.inner(), revision)
    }

    /// Returns the stored hashes of the latest compactions, sorted by revision.
    pub fn compaction_hashes(&self) -> Vec<HashKv> {
        self.inner().hashes.all()
    }

    /// Reloads the index after the database in the storage was replaced. There must be no open
    /// [`crate::WriteTxn`].
    ///
    /// # Errors
    /// If the storage could not be read or a row is not valid. The store does not change then.
    pub fn reload(&self) -> Result<(), OpenError> {
        self.inner().load()?;
        if let Some(listener) = self.inner().listener.get() {
            listener.reloaded();
        }
        Ok(())
    }

    /// Returns the keys that had a lease when the store was opened or reloaded, with the ids of their leases.
    /// Further calls return nothing.
    ///
    /// The store only keeps the ids of leases. The caller must manage the leases themselves.
    pub fn take_leases(&self) -> Vec<(Bytes, i64)> {
        std::mem::take(&mut *self.inner().leases.lock())
    }

    /// Returns the counters.
    pub fn stats(&self) -> Stats {
        let inner = self.inner();
        inner.counters.read(inner.index.live(), inner.pins.count())
    }

    /// Returns the durations of compactions.
    pub fn compaction_times(&self) -> &CompactionTimes {
        &self.inner().counters.times
    }

    pub(crate) fn inner(&self) -> &Inner {
        &self.handle.inner
    }

    /// Reads at the requested revision, or otherwise at the latest one. Compactions wait for the read.
    pub(crate) fn read<T>(
        &self,
        request: &RangeRequest,
        mut read: impl FnMut(&View<'_>) -> Result<T, RangeError>,
    ) -> Result<T, RangeError> {
        let inner = self.inner();
        // Also for responses that come from the index alone.
        inner.storage.check_not_corrupt()?;
        stats::add(&inner.counters.ranges, 1);
        let is_one_key = matches!(Span::new(&request.key, &request.range_end), Span::Key(_));
        let mut attempts = 0;
        loop {
            // Reading a single key is fast. So it does not use a pin, but retries if a compaction has removed the row.
            let (view, _pin) = if is_one_key {
                (View::new(inner, inner.current(), &[]), None)
            } else {
                let (view, pin) = inner.pinned(request.revision);
                (view, Some(pin))
            };
            let result = read(&view);
            attempts += 1;
            if !matches!(result, Err(RangeError::Missing { .. })) || attempts == MAX_ATTEMPTS {
                return result;
            }
            if attempts > QUICK_ATTEMPTS {
                std::thread::sleep(ATTEMPT_PAUSE);
            }
        }
    }
}

impl Inner {
    pub(crate) fn current(&self) -> i64 {
        self.current.load(Ordering::SeqCst)
    }

    pub(crate) fn compacted(&self) -> i64 {
        self.compacted.load(Ordering::SeqCst)
    }

    /// Returns a view of the latest revision, and a pin for the revision to read.
    ///
    /// There is no race with compactions: a compaction publishes its revision before it checks the pins, and
    /// a view checks the compacted revision after it was pinned.
    pub(crate) fn pinned(&self, requested: i64) -> (View<'_>, Pin<'_>) {
        loop {
            let current = self.current();
            let revision = if requested > 0 { requested } else { current };
            let pin = self.pins.pin(revision);
            if requested > 0 || revision >= self.compacted() {
                return (View::new(self, current, &[]), pin);
            }
            drop(pin);
            std::thread::yield_now();
        }
    }

    pub(crate) fn trimmed(&self) -> i64 {
        self.trimmed.load(Ordering::SeqCst)
    }

    fn load(&self) -> Result<(), OpenError> {
        // Held until the end, so that no compaction of the old rows continues with the new ones.
        let jobs = self.queue.pause();
        let Restored { tree, current, finished, scheduled, leases } = restore::restore(&self.storage)?;
        // Readers load `current` before they read the index, and check `trimmed` afterwards. Because of this
        // order, they always detect an incomplete result.
        let compacted = scheduled.max(finished);
        self.trimmed.store(compacted, Ordering::SeqCst);
        self.compacted.store(compacted, Ordering::SeqCst);
        let old = self.index.replace(tree);
        self.current.store(current, Ordering::SeqCst);
        drop(old);
        *self.leases.lock() = leases;
        self.hashes.clear();
        jobs.restart(finished, (scheduled > finished).then_some(scheduled));
        Ok(())
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.inner.queue.stop();
        if let Some(thread) = self.thread.lock().take()
            // The last handle may be dropped in a callback on the compaction thread.
            && thread.thread().id() != std::thread::current().id()
        {
            // If the thread has panicked, the panic was already reported.
            let _ = thread.join();
        }
    }
}
