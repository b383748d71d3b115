//! The redb file: opening it, and writing a buffer to it.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Bound;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use etcd_failpoints::{Failpoint, reach, try_reach};
use redb::{
    Builder, Database, DatabaseError, ReadableTable, StorageError, Table, TableDefinition, WriteTransaction,
};

use crate::backend::Backend;
use crate::buffer::{Buffer, Overlay};
use crate::error::Cause;
use crate::storage::sync_parent;
use crate::{Bucket, Faults, OpenError, Options};

/// The version of the file format.
pub(crate) const FORMAT: u64 = 1;

/// Values that are stored beside the buckets: the format version, the mark, and sizes.
pub(crate) const META: TableDefinition<'static, &str, u64> = TableDefinition::new("etcd_storage");

type Rows<'a> = Table<'a, &'static [u8], &'static [u8]>;

/// The content of the table [`META`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Meta {
    /// Version of the file format; 0 if the file is new.
    pub(crate) format: u64,
    /// The newest mark whose batch is in the buckets.
    pub(crate) consistent_index: u64,
    /// Size of all keys and values, in bytes.
    pub(crate) bytes: u64,
    /// Size of all rows in a file of Go's etcd, in bytes: see [`size_in_etcd`].
    pub(crate) etcd_bytes: u64,
    /// The highest value of `etcd_bytes` since the last defragmentation. Go's etcd keeps free pages, too.
    pub(crate) etcd_peak: u64,
}

impl Meta {
    pub(crate) fn read(table: &impl ReadableTable<&'static str, u64>) -> Result<Self, redb::Error> {
        let find = |key| Ok::<_, StorageError>(table.get(key)?.map(|value| value.value()));
        let get = |key| Ok::<_, StorageError>(find(key)?.unwrap_or_default());
        let bytes = get("bytes")?;
        // Older files do not have these values. Estimate them as if all rows were small, which count twice.
        let etcd_bytes = find("etcd_bytes")?.unwrap_or_else(|| bytes.saturating_mul(2));
        let etcd_peak = find("etcd_peak")?.unwrap_or(etcd_bytes);
        Ok(Self { format: get("format")?, consistent_index: get("mark")?, bytes, etcd_bytes, etcd_peak })
    }

    pub(crate) fn write(&self, table: &mut Table<'_, &'static str, u64>) -> Result<(), redb::Error> {
        table.insert("format", self.format)?;
        table.insert("mark", self.consistent_index)?;
        table.insert("bytes", self.bytes)?;
        table.insert("etcd_bytes", self.etcd_bytes)?;
        table.insert("etcd_peak", self.etcd_peak)?;
        Ok(())
    }

    /// Returns the values for a file without free pages.
    pub(crate) fn defragmented(self) -> Self {
        Self { etcd_peak: self.etcd_bytes, ..self }
    }

    /// Counts a new row.
    pub(crate) fn add(&mut self, key: &[u8], value: &[u8]) {
        self.bytes += (key.len() + value.len()) as u64;
        self.etcd_bytes += size_in_etcd(key, value);
    }

    fn remove(&mut self, key: &[u8], value: &[u8]) {
        self.bytes = self.bytes.saturating_sub((key.len() + value.len()) as u64);
        self.etcd_bytes = self.etcd_bytes.saturating_sub(size_in_etcd(key, value));
    }
}

/// Returns the table of a bucket.
pub(crate) fn table(bucket: Bucket) -> TableDefinition<'static, &'static [u8], &'static [u8]> {
    TableDefinition::new(bucket.name())
}

/// Opens the file in `options`, or creates it, and creates missing tables.
///
/// A new file is renamed to its final name only when it is complete, so a crash leaves no incomplete database
/// at the path.
pub(crate) fn open(options: &Options) -> Result<(Database, File), OpenError> {
    let path = options.path.as_path();
    match open_at(path, options, false) {
        Err(OpenError::File { source, .. }) if source.kind() == io::ErrorKind::NotFound => create(options),
        opened => opened,
    }
}

fn create(options: &Options) -> Result<(Database, File), OpenError> {
    let path = options.path.as_path();
    let mut name = path.as_os_str().to_owned();
    name.push(".new");
    let temporary = PathBuf::from(name);
    let opened = match open_at(&temporary, options, true) {
        // An incomplete database, left by a crash in this function.
        Err(OpenError::NotADatabase { .. }) => {
            fs::remove_file(&temporary)
                .map_err(|source| OpenError::File { path: temporary.clone(), source })?;
            open_at(&temporary, options, true)?
        }
        opened => opened?,
    };
    fs::rename(&temporary, path)
        .and_then(|()| sync_parent(path))
        .map_err(|source| OpenError::File { path: path.to_owned(), source })?;
    Ok(opened)
}

fn open_at(path: &Path, options: &Options, create: bool) -> Result<(Database, File), OpenError> {
    let mut open = OpenOptions::new();
    open.read(true).write(true).create(create).truncate(false).mode(0o600);
    let file = open.open(path).map_err(|source| OpenError::File { path: path.to_owned(), source })?;
    let database = with_file(path, &file, options.cache_bytes, options.no_sync, options.faults.clone())?;
    let meta = prepare(&database).map_err(|source| OpenError::Prepare { path: path.to_owned(), source })?;
    if meta.format != FORMAT {
        return Err(OpenError::Format { path: path.to_owned(), found: meta.format, supported: FORMAT });
    }
    Ok((database, file))
}

/// Opens an already open file as a database.
pub(crate) fn with_file(
    path: &Path,
    file: &File,
    cache_bytes: usize,
    no_sync: bool,
    faults: Option<Arc<dyn Faults>>,
) -> Result<Database, OpenError> {
    let path = || path.to_owned();
    let copy = file.try_clone().map_err(|source| OpenError::File { path: path(), source })?;
    Backend::new(copy, no_sync, faults)
        .and_then(|backend| Builder::new().set_cache_size(cache_bytes).create_with_backend(backend))
        .map_err(|error| match error {
            DatabaseError::DatabaseAlreadyOpen => OpenError::Locked { path: path() },
            DatabaseError::Storage(StorageError::Io(source))
                if source.kind() != io::ErrorKind::InvalidData
                    && source.kind() != io::ErrorKind::UnexpectedEof =>
            {
                OpenError::File { path: path(), source }
            }
            error => OpenError::NotADatabase { path: path(), source: Box::new(error) },
        })
}

/// Creates missing tables in a new file, and reads the values beside the buckets.
fn prepare(database: &Database) -> Result<Meta, Cause> {
    let transaction = begin(database)?;
    let meta = {
        let mut table = transaction.open_table(META).map_err(redb::Error::from)?;
        let mut meta = Meta::read(&table)?;
        if meta.format == 0 && transaction.list_tables()?.count() == 1 {
            meta.format = FORMAT;
            meta.write(&mut table)?;
        }
        meta
    };
    if meta.format != FORMAT {
        transaction.abort()?;
        return Ok(meta);
    }
    for bucket in Bucket::ALL {
        transaction.open_table(table(bucket))?;
    }
    transaction.commit()?;
    Ok(meta)
}

/// Begins a transaction that is synced when it commits. After a crash, the file needs no long repair.
pub(crate) fn begin(database: &Database) -> Result<WriteTransaction, redb::Error> {
    reach(Failpoint::BeforeStartDBTxn);
    let mut transaction = database.begin_write()?;
    reach(Failpoint::AfterStartDBTxn);
    transaction.set_quick_repair(true);
    Ok(transaction)
}

/// Writes `buffer` and `consistent_index` in one transaction. `old` has the values of the previous commit.
pub(crate) fn commit(
    database: &Database,
    buffer: &Buffer,
    consistent_index: u64,
    old: Meta,
) -> Result<Meta, redb::Error> {
    let transaction = begin(database)?;
    let mut meta = Meta { format: FORMAT, consistent_index, ..old };
    for bucket in Bucket::ALL {
        let overlay = buffer.overlay(bucket);
        if !overlay.is_empty() {
            let mut rows = transaction.open_table(table(bucket))?;
            write_overlay(&mut rows, overlay, &mut meta)?;
        }
    }
    meta.etcd_peak = meta.etcd_peak.max(meta.etcd_bytes);
    reach(Failpoint::CommitBeforePreCommitHook);
    meta.write(&mut transaction.open_table(META)?)?;
    reach(Failpoint::CommitAfterPreCommitHook);
    try_reach(Failpoint::BeforeCommit)?;
    transaction.commit()?;
    reach(Failpoint::AfterCommit);
    Ok(meta)
}

/// Writes the changes of one bucket: keys up to the table's last key one by one, later keys as one sequence
/// of appends.
fn write_overlay(rows: &mut Rows<'_>, overlay: &Overlay, meta: &mut Meta) -> Result<(), redb::Error> {
    let last = rows.last()?.map(|(key, _)| key.value().to_vec());
    let mut changes = overlay.iter().peekable();
    if let Some(last) = last {
        while let Some((key, value)) = changes.next_if(|(key, _)| key.as_ref() <= last.as_slice()) {
            let old = match value {
                Some(value) => {
                    meta.add(key, value);
                    rows.insert(key.as_ref(), value.as_ref())?
                }
                None => rows.remove(key.as_ref())?,
            };
            if let Some(old) = old {
                meta.remove(key, old.value());
            }
        }
    }
    // The last row may have been removed, but the remaining keys are still higher than all others.
    let mut end = rows.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
    for (key, value) in changes {
        if let Some(value) = value {
            meta.add(key, value);
            end.insert_before(key.as_ref(), value.as_ref())?;
        }
    }
    end.close()?;
    Ok(())
}

/// Returns the approximate size of a row in a file of Go's etcd, in bytes.
///
/// Pages of small rows are about half full, so these rows count twice, but not more than two pages. Two large rows
/// share as many whole pages as they need. In the file of this server, a large row has its own pages, and their
/// number is a power of two. So for example a value of 9 KB needs 16 KB here, but 10 KB in Go's etcd.
pub(crate) fn size_in_etcd(key: &[u8], value: &[u8]) -> u64 {
    const PAGE: u64 = 4096;
    const ROW_HEADER: u64 = 16;
    let twice = 2 * ((key.len() + value.len()) as u64 + ROW_HEADER);
    if twice <= 4 * PAGE { twice.min(2 * PAGE) } else { twice.next_multiple_of(PAGE) / 2 }
}
