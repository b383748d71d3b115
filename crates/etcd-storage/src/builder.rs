//! Writes a new database from rows that arrive in order.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use redb::{Database, WriteTransaction};

use crate::checked_file::CheckedFile;
use crate::encoder::Encoder;
use crate::files::sync_parent;
use crate::manifest::Manifest;
use crate::values::{Directory, Segments};
use crate::{Bucket, BuildError, Compression, Options, database};

/// The number of bytes of encoded rows that are collected for one transaction.
const BATCH_BYTES: usize = 2 << 20;

/// The memory that is counted for each collected row in addition to its bytes.
const ROW_OVERHEAD: usize = 64;

/// A database that is being written. Without [`Builder::finish`] its files are removed.
///
/// Memory does not depend on the number of rows. The files are synced in small steps, so that a Raft log can use the
/// same disk meanwhile.
pub struct Builder {
    database: Database,
    file: Arc<CheckedFile>,
    encoder: Encoder,
    /// The keys and encoded values for the next transaction.
    rows: Vec<(Bucket, Vec<u8>, Vec<u8>)>,
    /// The memory of `rows` in bytes.
    collected: usize,
    files: NewFiles,
}

/// Removes the files when it is dropped, unless they are complete.
struct NewFiles {
    path: PathBuf,
    directory: Arc<Directory>,
    is_complete: bool,
}

impl Builder {
    /// Creates the database file, for its owner only. Large values go to its [`crate::values_directory`].
    ///
    /// # Errors
    /// A file that exists already is refused and not changed.
    pub fn create(path: &Path, compression: Compression) -> Result<Self, BuildError> {
        Self::with_options(&Options { compression, ..Options::new(path) })
    }

    pub(crate) fn with_options(options: &Options) -> Result<Self, BuildError> {
        let path = options.path.clone();
        let opened = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path);
        let file = opened.map_err(|source| BuildError::File { path: path.clone(), source })?;
        let manifest = Manifest::new(rand::random());
        let directory = Directory::new(&path, &manifest);
        let files = NewFiles { path, directory: Arc::clone(&directory), is_complete: false };
        let file = CheckedFile::new(file, &files.path).map_err(|source| files.store_error(source))?;
        let database = database::with_file(&file, options).map_err(|source| files.store_error(source))?;
        let encoder = Encoder::new(manifest, Segments::new(), directory, options);
        Ok(Self { database, file, encoder, rows: Vec::new(), collected: 0, files })
    }

    /// Adds a row. Within a bucket, keys must ascend.
    ///
    /// # Errors
    /// If the database could not be written, or a key is not above the one before it.
    pub fn push(&mut self, bucket: Bucket, key: &[u8], value: &[u8]) -> Result<(), BuildError> {
        let encoded =
            self.encoder.encode(bucket, key, value).map_err(|source| self.files.store_error(source))?;
        self.collected += key.len() + encoded.len() + ROW_OVERHEAD;
        self.rows.push((bucket, key.to_vec(), encoded.to_vec()));
        if self.collected < BATCH_BYTES {
            return Ok(());
        }
        let mut write = || {
            // An unfinished file is never repaired, so this needs no quick repair.
            let transaction = self.database.begin_write()?;
            self.write_rows(&transaction)?;
            Ok::<_, redb::Error>(transaction.commit()?)
        };
        write().map_err(|source| self.files.store_error(source))
    }

    /// Completes the database with its consistent index, and syncs it. [`crate::Storage::open`] and
    /// [`crate::Storage::replace_with`] take the file. Returns the duration of the last syncs.
    ///
    /// # Errors
    /// If the files could not be written.
    pub fn finish(mut self, consistent_index: u64) -> Result<Duration, BuildError> {
        let started = Instant::now();
        let mut write = || {
            let transaction = database::begin(&self.database)?;
            database::create_tables(&transaction)?;
            self.write_rows(&transaction)?;
            self.encoder.finish(&transaction, consistent_index)?;
            Ok::<_, redb::Error>(transaction.commit()?)
        };
        write().map_err(|source| self.files.store_error(source))?;
        let Self { database, file, mut files, .. } = self;
        database.close().map_err(|source| files.store_error(source))?;
        let synced = file.file.sync_all().and_then(|()| sync_parent(&files.path));
        synced.map_err(|source| BuildError::File { path: files.path.clone(), source })?;
        files.is_complete = true;
        Ok(started.elapsed())
    }

    fn write_rows(&mut self, transaction: &WriteTransaction) -> Result<(), redb::Error> {
        for rows in self.rows.chunk_by(|one, next| one.0 == next.0) {
            let mut table = transaction.open_table(database::table(rows[0].0))?;
            let mut end = table.upper_bound_mut(std::ops::Bound::<&[u8]>::Unbounded)?;
            for (_, key, encoded) in rows {
                end.insert_before(key.as_slice(), encoded.as_slice())?;
            }
            end.close()?;
        }
        self.rows.clear();
        self.collected = 0;
        Ok(())
    }
}

impl NewFiles {
    fn store_error(&self, source: impl std::error::Error + Send + Sync + 'static) -> BuildError {
        BuildError::Store { path: self.path.clone(), source: Box::new(source) }
    }
}

impl Drop for NewFiles {
    fn drop(&mut self) {
        if !self.is_complete {
            // Something has failed already. The next attempt reports a file that could not be removed, and the next
            // start removes segments.
            let _ = fs::remove_file(&self.path);
            let _ = self.directory.remove_unused(&Manifest::default());
        }
    }
}
