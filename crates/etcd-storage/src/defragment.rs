//! Defragmentation: writes the database to a new file, which then replaces the old one.
//!
//! Reads and writes continue in the meantime. The copy is made from a pinned view in small steps, while
//! commits go to the old file. The changed rows are recorded and copied in further rounds, each shorter than
//! the one before. Only during the last round, which has few rows, commits have to wait; readers and writers
//! use the buffer and are not affected.
//!
//! After a crash, there is a complete file at the database's path, either the old or the new one. A temporary
//! file may be left, and is removed when the database is opened. If the disk is almost full, the
//! defragmentation stops early enough to leave space for the commits of the old file.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Bound;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_failpoints::{Failpoint, reach, try_reach};
use etcd_metrics::Histogram;
use parking_lot::MutexGuard;
use redb::Database;
use tracing::info;

use crate::database::{self, META};
use crate::journal::Journal;
use crate::shared::{Disk, Shared};
use crate::storage::{Size, Storage, move_over, open_view};
use crate::view::View;
use crate::{Bucket, DefragmentError, Options, ReadError};

/// Size of one copying step, in bytes.
const BATCH_BYTES: usize = 4 << 20;

/// Page cache of the new database during the copy, in bytes.
const CACHE_BYTES: usize = 16 << 20;

/// Maximum number of rows in the last round, during which commits wait.
const LAST_ROUND_ROWS: usize = 5_000;

/// Maximum number of rounds. After that, the next one is the last, whatever its size.
const MAX_ROUNDS: usize = 20;

/// Maximum pause after a step. The pause is as long as the step was, because the log needs the disk more.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// Disk space that must stay free for everything else, in bytes.
const RESERVE_BYTES: u64 = 64 << 20;

/// The result of a defragmentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Defragmented {
    /// The size before it.
    pub before: Size,
    /// The size after it.
    pub after: Size,
}

impl Storage {
    /// Copies the database to a new, compact file during reads and writes, and then uses that file.
    ///
    /// Blocks the caller for about twice the time of a simple copy. Only one defragmentation can run at a
    /// time.
    ///
    /// # Errors
    /// See [`DefragmentError`]. The database stays unchanged.
    pub fn defragment(&self) -> Result<Defragmented, DefragmentError> {
        let shared = self.shared();
        let _running = shared.defragmentation.try_lock().ok_or(DefragmentError::Running)?;
        self.commit()?;
        let before = self.size();
        let started = Instant::now();
        let path = leftover(&shared.options.path);
        info!(path = %shared.options.path.display(), size = before.total, in_use = before.in_use, "defragmenting");
        let made = require_space(&path, before.in_use + before.in_use / 4)
            .and_then(|()| copy_database(shared, &path));
        *shared.journal.lock() = None;
        if let Err(error) = made {
            // The defragmentation has already failed. If this fails too, the file is removed when the
            // database is opened.
            let _ = fs::remove_file(&path);
            return Err(error);
        }
        shared.defragment_times.observe(started.elapsed());
        let after = self.size();
        info!(
            before = before.total,
            after = after.total,
            took_ms = started.elapsed().as_millis(),
            "finished defragmenting directory"
        );
        Ok(Defragmented { before, after })
    }

    /// Returns whether a defragmentation is running.
    pub fn is_defragmenting(&self) -> bool {
        self.shared().defragmentation.is_locked()
    }

    /// Returns the durations of defragmentations.
    pub fn defragment_times(&self) -> &Histogram {
        &self.shared().defragment_times
    }
}

/// Returns the name of the new file before it replaces the old one.
pub(crate) fn leftover(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".defragmenting");
    PathBuf::from(name)
}

/// Removes the file of an interrupted defragmentation.
pub(crate) fn remove_leftover(path: &Path) -> io::Result<()> {
    match fs::remove_file(leftover(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn copy_database(shared: &Shared, path: &Path) -> Result<(), DefragmentError> {
    let copy = Copy::create(shared, path)?;
    reach(Failpoint::DefragBeforeCopy);
    try_reach(Failpoint::DefragdbFail).map_err(|error| failed(path, error.into()))?;
    let mut round = Round::begin(shared, None)?;
    let mut rounds = 1;
    loop {
        let rows = copy.copy_round(shared, &round)?;
        if rows <= LAST_ROUND_ROWS || rounds == MAX_ROUNDS {
            break;
        }
        round = Round::begin(shared, Some(&copy))?;
        rounds += 1;
    }
    let (database, file) = copy.close(&shared.options)?;
    let mut disk = shared.disk.lock();
    let last = Round::begin_locked(shared, disk.as_ref(), true)?;
    write_changes(&database, &last).map_err(|source| failed(path, source))?;
    replace_database(shared, &mut disk, Disk::new(database, file), path)
}

/// One pass over the changed rows.
struct Round {
    view: Arc<View>,
    /// The rows that changed during the previous pass. `None` for the first pass, which copies everything.
    changes: Option<Journal>,
}

impl Round {
    /// Pins the database, and starts to record changes. `previous` only tells whether there was an earlier
    /// round.
    fn begin(shared: &Shared, previous: Option<&Copy>) -> Result<Self, DefragmentError> {
        let disk = shared.disk.lock();
        Self::begin_locked(shared, disk.as_ref(), previous.is_some())
    }

    fn begin_locked(
        shared: &Shared,
        disk: Option<&Disk>,
        has_previous: bool,
    ) -> Result<Self, DefragmentError> {
        let state = shared.state.read();
        state.check()?;
        let view = state.view.clone().filter(|_| disk.is_some()).ok_or(ReadError::Closed)?;
        drop(state);
        let next = Journal::new(&view)?;
        let changes = shared.journal.lock().replace(next);
        if has_previous && changes.is_none() {
            return Err(DefragmentError::Replaced);
        }
        Ok(Self { view, changes: changes.filter(|_| has_previous) })
    }

    /// Returns the start of the rows of a bucket that have to be appended.
    fn rest(&self, bucket: Bucket) -> Bound<&[u8]> {
        self.changes.as_ref().map_or(Bound::Unbounded, |changes| changes.rest(bucket))
    }

    fn changed(&self) -> Result<Vec<&(Bucket, Bytes)>, redb::Error> {
        let Some(changes) = &self.changes else { return Ok(Vec::new()) };
        let changed = changes.changed().ok_or_else(|| io::Error::other(OVERRUN))?;
        Ok(changed.collect())
    }
}

const OVERRUN: &str = "too many rows changed during the copy";

/// The new database during the copy. It is synced manually after each step.
struct Copy {
    database: Database,
    file: File,
    path: PathBuf,
}

impl Copy {
    fn create(shared: &Shared, path: &Path) -> Result<Self, DefragmentError> {
        let file_error = |source| DefragmentError::File { path: path.to_owned(), source };
        remove_leftover(&shared.options.path).map_err(file_error)?;
        let mut open = OpenOptions::new();
        open.read(true).write(true).create_new(true).mode(0o600);
        let opened = try_reach(Failpoint::DefragOpenFileError).and_then(|()| open.open(path));
        let file = opened.map_err(file_error)?;
        let database = database::with_file(path, &file, CACHE_BYTES, true, shared.options.faults.clone())?;
        Ok(Self { database, file, path: path.to_owned() })
    }

    /// Copies one round, and returns its number of rows.
    fn copy_round(&self, shared: &Shared, round: &Round) -> Result<usize, DefragmentError> {
        let failed = |source| failed(&self.path, source);
        let changed = round.changed().map_err(failed)?;
        let mut rows = changed.len();
        self.database_step(shared, |database| change(database, &round.view, &changed))?;
        for bucket in Bucket::ALL {
            let mut from = owned(round.rest(bucket));
            loop {
                let mut copied = 0;
                let next = self.database_step(shared, |database| {
                    append(database, &round.view, bucket, &from, BATCH_BYTES, &mut copied)
                })?;
                rows += copied;
                match next {
                    Some(last) => from = Bound::Excluded(last),
                    None => break,
                }
            }
        }
        self.database_step(shared, |database| finish(database, &round.view))?;
        Ok(rows)
    }

    /// Executes one step, makes it durable, and pauses. Fails if the disk is almost full or the storage has
    /// stopped.
    fn database_step<T>(
        &self,
        shared: &Shared,
        step: impl FnOnce(&Database) -> Result<T, redb::Error>,
    ) -> Result<T, DefragmentError> {
        require_space(&self.path, 0)?;
        shared.state.read().check()?;
        let started = Instant::now();
        let done = step(&self.database).map_err(|source| failed(&self.path, source))?;
        if !shared.options.no_sync {
            self.file
                .sync_data()
                .map_err(|source| DefragmentError::File { path: self.path.clone(), source })?;
        }
        shared.pause_defragmentation(started.elapsed().min(MAX_PAUSE));
        Ok(done)
    }

    /// Closes the copy, and opens it like any other database.
    fn close(self, options: &Options) -> Result<(Database, File), DefragmentError> {
        let Self { database, file, path } = self;
        drop(database);
        drop(file);
        let options = Options { path, ..options.clone() };
        Ok(database::open(&options)?)
    }
}

/// Writes all changes of a round in one durable transaction.
fn write_changes(database: &Database, round: &Round) -> Result<(), redb::Error> {
    let transaction = database::begin(database)?;
    write_changed(&transaction, &round.view, &round.changed()?)?;
    for bucket in Bucket::ALL {
        let mut copied = 0;
        let from = owned(round.rest(bucket));
        write_appended(&transaction, &round.view, bucket, &from, usize::MAX, &mut copied)?;
    }
    round.view.meta().defragmented().write(&mut transaction.open_table(META)?)?;
    transaction.commit()?;
    Ok(())
}

fn change(database: &Database, view: &View, changed: &[&(Bucket, Bytes)]) -> Result<(), redb::Error> {
    if changed.is_empty() {
        return Ok(());
    }
    let transaction = database::begin(database)?;
    write_changed(&transaction, view, changed)?;
    transaction.commit()?;
    Ok(())
}

fn append(
    database: &Database,
    view: &View,
    bucket: Bucket,
    from: &Bound<Vec<u8>>,
    limit: usize,
    copied: &mut usize,
) -> Result<Option<Vec<u8>>, redb::Error> {
    let transaction = database::begin(database)?;
    let next = write_appended(&transaction, view, bucket, from, limit, copied)?;
    transaction.commit()?;
    Ok(next)
}

fn finish(database: &Database, view: &View) -> Result<(), redb::Error> {
    let transaction = database::begin(database)?;
    view.meta().defragmented().write(&mut transaction.open_table(META)?)?;
    transaction.commit()?;
    Ok(())
}

/// Copies the current values of rows that the copy may already have.
fn write_changed(
    transaction: &redb::WriteTransaction,
    view: &View,
    changed: &[&(Bucket, Bytes)],
) -> Result<(), redb::Error> {
    for bucket in Bucket::ALL {
        let mut keys = changed.iter().filter(|row| row.0 == bucket).peekable();
        if keys.peek().is_none() {
            continue;
        }
        let mut rows = transaction.open_table(database::table(bucket))?;
        for (_, key) in keys {
            match view.get(bucket, key).map_err(io::Error::other)? {
                Some(value) => drop(rows.insert(key.as_ref(), value.as_ref())?),
                None => drop(rows.remove(key.as_ref())?),
            }
        }
    }
    Ok(())
}

/// Appends rows from `from` on, up to about `limit` bytes. Returns the last key if there may be more rows.
fn write_appended(
    transaction: &redb::WriteTransaction,
    view: &View,
    bucket: Bucket,
    from: &Bound<Vec<u8>>,
    limit: usize,
    copied: &mut usize,
) -> Result<Option<Vec<u8>>, redb::Error> {
    let mut table = transaction.open_table(database::table(bucket))?;
    let mut end = table.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
    let mut bytes = 0;
    let mut last = None;
    let from = from.as_ref().map(Vec::as_slice);
    for row in view.range(bucket, from, Bound::Unbounded).map_err(io::Error::other)? {
        let (key, value) = row?;
        let (key, value) = (key.value(), value.value());
        end.insert_before(key, value)?;
        *copied += 1;
        bytes += key.len() + value.len();
        if bytes >= limit {
            last = Some(key.to_vec());
            break;
        }
    }
    end.close()?;
    Ok(last)
}

/// Replaces the old file by the new one, also for all handles. The caller has locked `disk`, so no commit is
/// running.
fn replace_database(
    shared: &Shared,
    disk: &mut MutexGuard<'_, Option<Disk>>,
    new: Disk,
    path: &Path,
) -> Result<(), DefragmentError> {
    let view = Arc::new(open_view(&new, path)?);
    reach(Failpoint::DefragBeforeRename);
    move_over(&new.file, path, &shared.options.path)
        .map_err(|error| DefragmentError::Failpoint(Box::new(error)))?;
    let old = shared.state.write().view.replace(view);
    shared.measure(&new);
    if let Some(old) = disk.replace(new) {
        old.retire();
    }
    drop(old);
    Ok(())
}

/// # Errors
/// If the file system of `path` has less free space than `bytes` and the reserve.
fn require_space(path: &Path, bytes: u64) -> Result<(), DefragmentError> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let stats = rustix::fs::statvfs(parent.unwrap_or_else(|| Path::new(".")))
        .map_err(|error| DefragmentError::File { path: path.to_owned(), source: error.into() })?;
    let free = stats.f_bavail.saturating_mul(stats.f_frsize);
    let need = bytes.saturating_add(RESERVE_BYTES);
    if free < need {
        return Err(DefragmentError::NoSpace { path: path.to_owned(), need, free });
    }
    Ok(())
}

fn failed(path: &Path, source: redb::Error) -> DefragmentError {
    DefragmentError::Store { path: path.to_owned(), source: Box::new(source) }
}

fn owned(bound: Bound<&[u8]>) -> Bound<Vec<u8>> {
    bound.map(<[u8]>::to_vec)
}
