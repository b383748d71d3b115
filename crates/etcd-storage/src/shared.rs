//! State that the handles and the committer share.

use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach};
use etcd_metrics::Histogram;
use parking_lot::{Condvar, Mutex, RwLock};
use redb::Database;

use crate::buffer::Buffer;
use crate::journal::Journal;
use crate::timing::{DEFRAGMENT_BOUNDS, SNAPSHOT_BOUNDS};
use crate::view::{Keeper, View};
use crate::{Batch, Options, Size, WriteError};

/// Maximum number of buffered changes, as a multiple of `batch_limit`. Beyond it, writers wait for a commit.
const MAX_BATCHES_AHEAD: usize = 8;

/// Maximum size of the buffer, in bytes. Beyond it, writers wait for a commit.
const MAX_BYTES_AHEAD: usize = 256 << 20;

/// Size of the buffer at which a commit starts at once, in bytes.
const COMMIT_BYTES: usize = 32 << 20;

/// Interval at which a waiting writer checks the buffer again, in any case.
const STALL_POLL: Duration = Duration::from_secs(1);

/// Approximate size of a row in the database, in addition to its bytes.
const ROW_BYTES: u64 = 8;

/// The counted size of an empty database. It is that of etcd's database, so that a small quota has the same effect.
const EMPTY_BYTES: u64 = 5 * 4096;

/// Returns the size that counts for a quota. `total` is the size of the file, `rows` that of the rows, and `in_etcd`
/// that of their pages in a file of Go's etcd.
///
/// Members of both types must reach the quota with the same data. So this is the size that Go's etcd would have, but
/// not more than the file has, and at least that of the rows, because some may not be in the file yet.
pub(crate) const fn counted(total: u64, rows: u64, in_etcd: u64) -> u64 {
    let pages = EMPTY_BYTES.saturating_add(in_etcd);
    let pages = if pages < total { pages } else { total };
    let least = EMPTY_BYTES.saturating_add(rows);
    if pages > least { pages } else { least }
}

/// Lock order: `disk`, then `control`, then `state`.
pub(crate) struct Shared {
    pub(crate) options: Options,
    /// Locked during a commit or a replacement. `None` after closing.
    pub(crate) disk: Mutex<Option<Disk>>,
    /// Locked only for short moments, by readers and writers.
    pub(crate) state: RwLock<State>,
    pub(crate) control: Mutex<Control>,
    /// Signals the committer that `control` has changed.
    pub(crate) wake: Condvar,
    /// Signals all other threads that a commit has ended.
    pub(crate) done: Condvar,
    pub(crate) durable: AtomicU64,
    pub(crate) times: Histogram,
    pub(crate) defragment_times: Histogram,
    pub(crate) snapshot_times: Histogram,
    /// Locked during a defragmentation.
    pub(crate) defragmentation: Mutex<()>,
    /// Records the changes of commits during a defragmentation. Lock it after `disk`, for short moments.
    pub(crate) journal: Mutex<Option<Journal>>,
    /// An empty buffer that still has the memory of an earlier one.
    pub(crate) spare: Mutex<Option<Buffer>>,
    total_bytes: AtomicU64,
    used_bytes: AtomicU64,
    /// Size of the rows in `active` and `frozen`, in bytes.
    pending_bytes: AtomicU64,
    /// The sizes that the rows would have in a file of Go's etcd: the peak, the size at the last commit, and the size
    /// of `active` and `frozen`.
    etcd_peak: AtomicU64,
    etcd_used_bytes: AtomicU64,
    etcd_pending_bytes: AtomicU64,
}

/// The open database file.
pub(crate) struct Disk {
    pub(crate) database: Database,
    pub(crate) file: File,
    /// Shared with every view of this database.
    pub(crate) keeper: Arc<Keeper>,
}

impl Disk {
    pub(crate) fn new(database: Database, file: File) -> Self {
        Self { database, file, keeper: Arc::default() }
    }

    /// Returns a view of the last commit.
    pub(crate) fn view(&self) -> Result<View, redb::Error> {
        View::open(&self.database, &self.keeper)
    }

    /// Keeps the database open until its last view is dropped.
    pub(crate) fn retire(self) {
        self.keeper.keep(self.database);
    }
}

/// The state for readers: `active` over `frozen` over `view`.
pub(crate) struct State {
    pub(crate) active: Buffer,
    /// The changes that the current commit writes.
    pub(crate) frozen: Option<Arc<Buffer>>,
    /// The last commit. `None` after closing.
    pub(crate) view: Option<Arc<View>>,
    /// The newest written mark.
    pub(crate) consistent_index: u64,
    /// Whether `active` or `consistent_index` have changes that no commit has taken.
    pub(crate) dirty: bool,
    /// The reason, after a commit has failed.
    pub(crate) failed: Option<Arc<str>>,
}

/// Requests to the committer.
#[derive(Default)]
pub(crate) struct Control {
    /// Time of the next commit, if there are changes.
    pub(crate) deadline: Option<Instant>,
    /// Whether the buffer is large enough for a commit at once.
    pub(crate) urgent: bool,
    /// Number of requested commits, and number of the last served request.
    pub(crate) requested: u64,
    pub(crate) served: u64,
    pub(crate) stop: bool,
    /// Whether the committer thread has ended.
    pub(crate) stopped: bool,
}

impl Shared {
    pub(crate) fn new(options: Options, disk: Disk, view: View) -> Self {
        let meta = view.meta();
        let shared = Self {
            options,
            state: RwLock::new(State {
                active: Buffer::default(),
                frozen: None,
                view: Some(Arc::new(view)),
                consistent_index: meta.consistent_index,
                dirty: false,
                failed: None,
            }),
            control: Mutex::new(Control::default()),
            wake: Condvar::new(),
            done: Condvar::new(),
            durable: AtomicU64::new(meta.consistent_index),
            times: Histogram::default(),
            defragment_times: Histogram::new(&DEFRAGMENT_BOUNDS),
            snapshot_times: Histogram::new(&SNAPSHOT_BOUNDS),
            defragmentation: Mutex::new(()),
            journal: Mutex::new(None),
            spare: Mutex::default(),
            total_bytes: AtomicU64::new(0),
            used_bytes: AtomicU64::new(0),
            pending_bytes: AtomicU64::new(0),
            etcd_peak: AtomicU64::new(0),
            etcd_used_bytes: AtomicU64::new(0),
            etcd_pending_bytes: AtomicU64::new(0),
            disk: Mutex::new(None),
        };
        shared.measure(&disk);
        *shared.disk.lock() = Some(disk);
        shared
    }

    /// Adds a batch to the buffer. Waits while the buffer is too full.
    pub(crate) fn write(&self, batch: Batch) -> Result<(), WriteError> {
        let consistent_index = batch.consistent_index();
        loop {
            let mut state = self.state.write();
            state.check()?;
            if self.is_full(&state.active) {
                drop(state);
                self.wait_for_room();
                continue;
            }
            let was_dirty = state.dirty;
            let was_due = self.is_due(&state.active);
            if batch.is_empty() && consistent_index <= state.consistent_index {
                return Ok(());
            }
            reach(Failpoint::BeforeWritebackBuf);
            for op in batch.into_ops() {
                state.active.apply(op);
            }
            state.consistent_index = state.consistent_index.max(consistent_index);
            state.dirty = true;
            self.note_pending(&state);
            let is_due = self.is_due(&state.active);
            drop(state);
            reach(Failpoint::AfterWritebackBuf);
            if !was_dirty || (is_due && !was_due) {
                self.schedule(is_due);
            }
            return Ok(());
        }
    }

    /// Updates the size of the file after a commit.
    pub(crate) fn measure(&self, disk: &Disk) {
        if let Ok(metadata) = disk.file.metadata() {
            // The file grows ahead of its content as a sparse file, so count the allocated blocks.
            let total = metadata.len().min(metadata.blocks().saturating_mul(512));
            self.total_bytes.store(total, Ordering::Relaxed);
        }
        let view = self.state.read().view.clone();
        if let Some(view) = view
            && let Ok(rows) = view.rows()
        {
            let used = view.meta().bytes.saturating_add(rows.saturating_mul(ROW_BYTES));
            self.used_bytes.store(used, Ordering::Relaxed);
            self.etcd_peak.store(view.meta().etcd_peak, Ordering::Relaxed);
            self.etcd_used_bytes.store(view.meta().etcd_bytes, Ordering::Relaxed);
        }
        // This comes last: for a moment, a committed row may count twice, but it is never missed.
        self.note_pending(&self.state.read());
    }

    /// Returns the sizes as of the last commit.
    pub(crate) fn size(&self) -> Size {
        let total = self.total_bytes.load(Ordering::Relaxed);
        let in_use = self.used_bytes.load(Ordering::Relaxed).min(total);
        let used_in_etcd = self.etcd_used_bytes.load(Ordering::Relaxed);
        Size { total, in_use, in_etcd: self.etcd_peak.load(Ordering::Relaxed), used_in_etcd }
    }

    /// Returns the size that [counts](counted) for a quota, with all rows, committed or not.
    pub(crate) fn counted(&self) -> u64 {
        let rows = self.used_bytes.load(Ordering::Relaxed) + self.pending_bytes.load(Ordering::Relaxed);
        let in_etcd =
            self.etcd_used_bytes.load(Ordering::Relaxed) + self.etcd_pending_bytes.load(Ordering::Relaxed);
        let in_etcd = in_etcd.max(self.etcd_peak.load(Ordering::Relaxed));
        counted(self.total_bytes.load(Ordering::Relaxed), rows, in_etcd)
    }

    /// Updates the size of the buffered rows. The caller has locked `state`.
    pub(crate) fn note_pending(&self, state: &State) {
        let (frozen, in_etcd) =
            state.frozen.as_ref().map_or((0, 0), |frozen| (frozen.row_bytes(), frozen.etcd_bytes()));
        self.pending_bytes.store((state.active.row_bytes() + frozen) as u64, Ordering::Relaxed);
        self.etcd_pending_bytes.store(state.active.etcd_bytes() + in_etcd, Ordering::Relaxed);
    }

    /// Sleeps for `time`, but returns at once if the committer stops.
    pub(crate) fn pause_defragmentation(&self, time: Duration) {
        let deadline = Instant::now() + time;
        let mut control = self.control.lock();
        while !control.stop && !control.stopped {
            if self.done.wait_until(&mut control, deadline).timed_out() {
                return;
            }
        }
    }

    fn is_due(&self, active: &Buffer) -> bool {
        active.ops() >= self.options.batch_limit || active.bytes() >= COMMIT_BYTES
    }

    fn is_full(&self, active: &Buffer) -> bool {
        active.ops() >= self.options.batch_limit.saturating_mul(MAX_BATCHES_AHEAD)
            || active.bytes() >= MAX_BYTES_AHEAD
    }

    fn schedule(&self, urgent: bool) {
        let mut control = self.control.lock();
        control.urgent |= urgent;
        control.deadline.get_or_insert_with(|| Instant::now() + self.options.batch_interval);
        drop(control);
        self.wake.notify_one();
    }

    fn wait_for_room(&self) {
        let mut control = self.control.lock();
        let is_full = self.is_full(&self.state.read().active);
        if is_full && !control.stopped {
            control.urgent = true;
            self.wake.notify_one();
            self.done.wait_for(&mut control, STALL_POLL);
        }
    }
}

impl State {
    /// Checks that writes are accepted.
    pub(crate) fn check(&self) -> Result<(), WriteError> {
        match &self.failed {
            Some(reason) => Err(WriteError::Failed { reason: Arc::clone(reason) }),
            None if self.view.is_none() => Err(WriteError::Closed),
            None => Ok(()),
        }
    }
}
