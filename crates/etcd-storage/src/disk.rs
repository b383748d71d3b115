//! An open database with its segments, and writing a buffer to it.

use std::fs::OpenOptions;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use etcd_failpoints::{Failpoint, reach, try_reach};
use etcd_metrics::Histogram;
use redb::{Database, ReadableTable as _};

use crate::buffer::{Buffer, Overlay};
use crate::checked_file::CheckedFile;
use crate::database::{self, Rows};
use crate::encoder::Encoder;
use crate::values::Directory;
use crate::view::{Keeper, View};
use crate::{Bucket, OpenError, Options, integrity};

/// The open files of a database. Between commits, `encoder` has the manifest of the last one.
pub(crate) struct Disk {
    pub(crate) database: Database,
    pub(crate) file: Arc<CheckedFile>,
    pub(crate) encoder: Encoder,
    pub(crate) format: u64,
    /// Shared with every view of this database.
    pub(crate) keeper: Arc<Keeper>,
}

impl Disk {
    /// Opens the existing database at `path` for writing, after all checks of [`Self::open_read_only`].
    pub(crate) fn open(path: &Path, options: &Options) -> Result<Self, OpenError> {
        let file = CheckedFile::open(path, &mut OpenOptions::new())?;
        // Closing it is a trial commit in memory.
        integrity::contain(&file, || Self::open_read_only(Arc::clone(&file), options).map(drop))?;
        Self::new(database::with_file(&file, options)?, file, options)
    }

    /// Verifies all pages, and opens the database and its segments. Changes no file, also later.
    pub(crate) fn open_read_only(file: Arc<CheckedFile>, options: &Options) -> Result<Self, OpenError> {
        integrity::verify(&file)?;
        Self::new(integrity::open_read_only(&file, options.cache_bytes)?, file, options)
    }

    /// Reads the manifest of an open database, and opens its segments.
    pub(crate) fn new(
        database: Database,
        file: Arc<CheckedFile>,
        options: &Options,
    ) -> Result<Self, OpenError> {
        let (format, manifest) = database::read_manifest(&database, file.path())?;
        let directory = Directory::new(&options.path, &manifest);
        let segments = directory.open(&manifest)?;
        let encoder = Encoder::new(manifest, segments, directory, options);
        Ok(Self { database, file, encoder, format, keeper: Arc::default() })
    }

    pub(crate) fn directory(&self) -> &Arc<Directory> {
        &self.encoder.appender.directory
    }

    /// Returns a view of the last commit.
    pub(crate) fn view(&self) -> Result<Arc<View>, OpenError> {
        View::open(self).map(Arc::new).map_err(OpenError::prepare(self.file.path()))
    }

    /// Returns the size of the database file in bytes. It grows ahead of its content as a sparse file, so this counts
    /// the allocated blocks.
    pub(crate) fn file_bytes(&self) -> u64 {
        self.file.file.metadata().map_or(0, |file| file.len().min(file.blocks().saturating_mul(512)))
    }

    /// Keeps the database open until its last view is dropped.
    pub(crate) fn retire(self) {
        self.keeper.keep(self.database);
    }

    /// Writes `buffer` and `consistent_index` in one transaction, and removes the segments that are dead after it.
    ///
    /// As in etcd, `times` gets the time after the rows are inserted. So it measures the disk, and not the compression.
    pub(crate) fn commit(
        &mut self,
        buffer: &Buffer,
        consistent_index: u64,
        times: &Histogram,
    ) -> Result<View, redb::Error> {
        let transaction = database::begin(&self.database)?;
        for bucket in Bucket::ALL {
            let overlay = buffer.overlay(bucket);
            if !overlay.is_empty() {
                let mut rows = transaction.open_table(database::table(bucket))?;
                write_overlay(&mut rows, bucket, overlay, &mut self.encoder)?;
            }
        }
        let started = Instant::now();
        reach(Failpoint::CommitBeforePreCommitHook);
        let dead = self.encoder.finish(&transaction, consistent_index)?;
        reach(Failpoint::CommitAfterPreCommitHook);
        try_reach(Failpoint::BeforeCommit)?;
        transaction.commit()?;
        times.observe(started.elapsed());
        reach(Failpoint::AfterCommit);
        dead.into_iter().for_each(|id| self.directory().remove(id));
        View::open(self)
    }
}

/// Writes the changes of one bucket: keys up to the table's last key one by one, later keys as one sequence
/// of appends.
fn write_overlay(
    rows: &mut Rows<'_>,
    bucket: Bucket,
    overlay: &Overlay,
    encoder: &mut Encoder,
) -> Result<(), redb::Error> {
    let last = rows.last()?.map(|(key, _)| key.value().to_vec());
    let mut changes = overlay.iter().map(|(key, value)| (key.as_ref(), value.as_deref())).peekable();
    while let Some((key, value)) = changes.next_if(|(key, _)| Some(*key) <= last.as_deref()) {
        let old = match value {
            Some(value) => rows.insert(key, encoder.encode(bucket, key, value)?)?,
            None => rows.remove(key)?,
        };
        if let Some(old) = old {
            encoder.forget(key, old.value());
        }
    }
    // The last row may have been removed, but the remaining keys are still higher than all others.
    encoder.append(rows, bucket, changes.filter_map(|(key, value)| Some((key, value?))))
}
