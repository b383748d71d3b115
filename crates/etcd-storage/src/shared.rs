//! State that the handles and the committer share.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach};
use etcd_metrics::Histogram;
use parking_lot::{Condvar, Mutex, RwLock};

use crate::buffer::Buffer;
use crate::defragment::Journal;
use crate::disk::Disk;
use crate::files::sync_parent;
use crate::latch::Latch;
use crate::size::counted;
use crate::timing::{DEFRAGMENT_BOUNDS, SNAPSHOT_BOUNDS};
use crate::view::View;
use crate::{Batch, Failure, Options, ReplaceError, Size, WriteError};

/// Maximum number of buffered changes, as a multiple of `batch_limit`. Beyond it, writers wait for a commit.
const MAX_BATCHES_AHEAD: usize = 8;

/// Maximum size of the buffer, in bytes. Beyond it, writers wait for a commit.
const MAX_BYTES_AHEAD: usize = 64 << 20;

/// Size of the buffer at which a commit starts at once, in bytes.
const COMMIT_BYTES: usize = 8 << 20;

/// Interval at which a waiting writer checks the buffer again, in any case.
const STALL_POLL: Duration = Duration::from_secs(1);

/// Lock order: `disk`, then `control`, then `state`.
pub(crate) struct Shared {
    pub(crate) options: Options,
    pub(crate) latch: Arc<Latch>,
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
    /// The use of the disk, as of the last commit.
    pub(crate) size: Mutex<Size>,
    /// The size that [counts](counted) for a quota, with all rows, committed or not.
    pub(crate) counted: AtomicU64,
}

/// The state for readers: `active` over `frozen` over `view`.
pub(crate) struct State {
    pub(crate) active: Buffer,
    /// The changes that the current commit writes.
    pub(crate) frozen: Option<Arc<Buffer>>,
    /// The last commit. `None` after closing.
    pub(crate) view: Option<Arc<View>>,
    /// The highest index of a written batch.
    pub(crate) consistent_index: u64,
    /// Whether `active` or `consistent_index` have changes that no commit has taken.
    pub(crate) dirty: bool,
    latch: Arc<Latch>,
}

/// Requests to the committer.
#[derive(Default)]
pub(crate) struct Control {
    /// Time of the next commit, if there are changes.
    pub(crate) deadline: Option<Instant>,
    /// Number of requested commits, and number of the last served request.
    pub(crate) requested: u64,
    pub(crate) served: u64,
    pub(crate) stop: bool,
    /// Whether the committer thread has ended.
    pub(crate) stopped: bool,
}

impl Shared {
    pub(crate) fn new(options: Options, disk: Disk, view: Arc<View>) -> Self {
        let consistent_index = view.manifest.consistent_index;
        let latch = Latch::new(options.path.clone());
        disk.file.attach(&latch);
        let shared = Self {
            options,
            latch: Arc::clone(&latch),
            state: RwLock::new(State {
                active: Buffer::default(),
                frozen: None,
                view: Some(view),
                consistent_index,
                dirty: false,
                latch,
            }),
            control: Mutex::new(Control::default()),
            wake: Condvar::new(),
            done: Condvar::new(),
            durable: AtomicU64::new(consistent_index),
            times: Histogram::default(),
            defragment_times: Histogram::new(&DEFRAGMENT_BOUNDS),
            snapshot_times: Histogram::new(&SNAPSHOT_BOUNDS),
            defragmentation: Mutex::new(()),
            journal: Mutex::new(None),
            spare: Mutex::default(),
            size: Mutex::default(),
            counted: AtomicU64::new(0),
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
            self.count(&state);
            let is_due = self.is_due(&state.active);
            drop(state);
            reach(Failpoint::AfterWritebackBuf);
            if !was_dirty || (is_due && !was_due) {
                self.schedule(if is_due { Duration::ZERO } else { self.options.batch_interval });
            }
            return Ok(());
        }
    }

    /// Updates the sizes after a commit.
    pub(crate) fn measure(&self, disk: &Disk) {
        *self.size.lock() = Size::new(disk.file_bytes(), &disk.encoder.manifest, self.options.compression);
        self.count(&self.state.read());
    }

    /// Updates the size for the quota. The caller has locked `state`.
    fn count(&self, state: &State) {
        let Some(view) = &state.view else { return };
        let (mut rows, mut in_etcd) = (view.manifest.bytes, view.manifest.etcd_bytes);
        for buffer in state.frozen.as_deref().into_iter().chain([&state.active]) {
            rows += buffer.row_bytes() as u64;
            in_etcd += buffer.etcd_bytes();
        }
        self.counted.store(counted(rows, in_etcd), Ordering::Relaxed);
    }

    /// Renames the file of `new`, which is at `from`, to the path of the database, and lets all handles use it. `adjust`
    /// changes the state at the same moment. The caller has locked `disk`, so no commit is running.
    ///
    /// Returns the old view. The old files are closed when its last handle is dropped.
    pub(crate) fn switch_to(
        &self,
        disk: &mut Option<Disk>,
        new: Disk,
        from: &Path,
        adjust: impl FnOnce(&mut State),
    ) -> Result<Option<Arc<View>>, ReplaceError> {
        let (view, to) = (new.view()?, &self.options.path);
        let failed = |source| ReplaceError::Rename { from: from.to_owned(), to: to.clone(), source };
        new.file.file.sync_all().and_then(|()| fs::rename(from, to)).map_err(failed)?;
        // If this fails, a crash could bring back either file. So neither may get commits.
        sync_parent(to).inspect_err(|error| self.latch.mark_failed(Failure::of(error))).map_err(failed)?;
        new.file.attach(&self.latch);
        let mut state = self.state.write();
        adjust(&mut state);
        let old = state.view.replace(view);
        drop(state);
        self.measure(&new);
        if let Some(old) = disk.replace(new) {
            old.retire();
        }
        Ok(old)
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

    /// Lets the next commit start after `delay` at the latest.
    pub(crate) fn schedule(&self, delay: Duration) {
        let deadline = Instant::now() + delay;
        let mut control = self.control.lock();
        if control.deadline.is_none_or(|earlier| deadline < earlier) {
            control.deadline = Some(deadline);
            drop(control);
            self.wake.notify_one();
        }
    }

    fn wait_for_room(&self) {
        let mut control = self.control.lock();
        let is_full = self.is_full(&self.state.read().active);
        if is_full && !control.stopped {
            control.deadline = Some(Instant::now());
            self.wake.notify_one();
            self.done.wait_for(&mut control, STALL_POLL);
        }
    }
}

impl State {
    /// Checks that writes are accepted.
    pub(crate) fn check(&self) -> Result<(), WriteError> {
        match self.latch.failure() {
            Some(failure) => Err(WriteError::Failed(failure)),
            None if self.view.is_none() => Err(WriteError::Closed),
            None => Ok(()),
        }
    }
}
