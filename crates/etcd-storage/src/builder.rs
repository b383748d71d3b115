//! Writes a new database file from rows that arrive in order.

use std::fs::{self, File, OpenOptions};
use std::ops::Bound;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use redb::Database;

use crate::database::{self, FORMAT, META, Meta};
use crate::storage::sync_parent;
use crate::{Bucket, BuildError};

/// Number of bytes that are collected before they are written to the database.
const BATCH_BYTES: usize = 1 << 20;

/// Number of rows that are collected before they are written to the database.
const BATCH_ROWS: usize = 50_000;

/// Maximum pause after such a batch. The pause is as long as the batch took, because the log needs the disk more.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// Page cache of the new database, in bytes. Rows are only appended, so few pages are read again.
const CACHE_BYTES: usize = 4 << 20;

/// When a new database file is synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syncs {
    /// Once, when it is complete. This is the fastest way.
    AtEnd,
    /// In small steps with pauses. Meanwhile, the Raft log can use the same disk.
    InSteps,
}

/// A database file that is being written. Without [`Builder::finish`] the file is removed.
///
/// Memory does not depend on the number of rows.
pub struct Builder {
    file: NewFile,
    database: Database,
    syncs: Syncs,
    rows: Vec<(Bucket, Vec<u8>, Vec<u8>)>,
    /// Bytes of the collected rows.
    collected: usize,
    /// The sizes of all rows.
    sizes: Meta,
}

/// Removes the file when it is dropped, unless it is complete.
struct NewFile {
    path: PathBuf,
    file: File,
    is_complete: bool,
}

impl Builder {
    /// Creates the file, for its owner only.
    ///
    /// # Errors
    /// A file that exists already is refused and not changed.
    pub fn create(path: &Path, syncs: Syncs) -> Result<Self, BuildError> {
        let mut open = OpenOptions::new();
        open.read(true).write(true).create_new(true).mode(0o600);
        let file = open.open(path).map_err(|source| BuildError::File { path: path.to_owned(), source })?;
        let file = NewFile { path: path.to_owned(), file, is_complete: false };
        let at_end = syncs == Syncs::AtEnd;
        let database = database::with_file(path, &file.file, CACHE_BYTES, at_end, None)
            .map_err(|source| file.store_error(source))?;
        Ok(Self { file, database, syncs, rows: Vec::new(), collected: 0, sizes: Meta::default() })
    }

    /// Adds a row. Within a bucket, keys must ascend.
    ///
    /// # Errors
    /// If the database could not be written, or a key is not above the one before it.
    pub fn push(&mut self, bucket: Bucket, key: Vec<u8>, value: Vec<u8>) -> Result<(), BuildError> {
        self.collected += key.len() + value.len();
        self.sizes.add(&key, &value);
        self.rows.push((bucket, key, value));
        if self.collected >= BATCH_BYTES || self.rows.len() >= BATCH_ROWS { self.write(None) } else { Ok(()) }
    }

    /// Completes the database with its mark, and syncs it. [`crate::Storage::open`] and
    /// [`crate::Storage::replace_with`] take the file. Returns the duration of the sync.
    ///
    /// # Errors
    /// If the file could not be written.
    pub fn finish(mut self, consistent_index: u64) -> Result<Duration, BuildError> {
        self.write(Some(Meta { format: FORMAT, consistent_index, ..self.sizes }.defragmented()))?;
        let Self { mut file, database, .. } = self;
        database.close().map_err(|source| file.store_error(source))?;
        let started = Instant::now();
        file.file
            .sync_all()
            .and_then(|()| sync_parent(&file.path))
            .map_err(|source| BuildError::File { path: file.path.clone(), source })?;
        file.is_complete = true;
        Ok(started.elapsed())
    }

    fn write(&mut self, meta: Option<Meta>) -> Result<(), BuildError> {
        let started = Instant::now();
        append(&self.database, &self.rows, meta).map_err(|source| self.file.store_error(source))?;
        if self.syncs == Syncs::InSteps {
            thread::sleep(started.elapsed().min(MAX_PAUSE));
        }
        self.rows.clear();
        self.collected = 0;
        Ok(())
    }
}

/// Appends rows to their tables. With `meta`, this completes the database.
fn append(
    database: &Database,
    rows: &[(Bucket, Vec<u8>, Vec<u8>)],
    meta: Option<Meta>,
) -> Result<(), redb::Error> {
    let transaction = database::begin(database)?;
    for bucket in Bucket::ALL {
        let mut table = transaction.open_table(database::table(bucket))?;
        let mut end = table.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
        for (_, key, value) in rows.iter().filter(|row| row.0 == bucket) {
            end.insert_before(key.as_slice(), value.as_slice())?;
        }
        end.close()?;
    }
    if let Some(meta) = meta {
        meta.write(&mut transaction.open_table(META)?)?;
    }
    transaction.commit()?;
    Ok(())
}

impl NewFile {
    fn store_error(&self, source: impl std::error::Error + Send + Sync + 'static) -> BuildError {
        BuildError::Store { path: self.path.clone(), source: Box::new(source) }
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if !self.is_complete {
            // Something has failed already. The next attempt reports a file that could not be removed.
            let _ = fs::remove_file(&self.path);
        }
    }
}
