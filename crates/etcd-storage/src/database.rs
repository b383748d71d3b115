//! The redb file: its tables, opening it, and its transactions.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::Arc;

use etcd_failpoints::{Failpoint, reach};
use prost::Message as _;
use redb::{
    Builder, Database, DatabaseError, ReadTransaction, ReadableDatabase as _, StorageError, Table,
    TableDefinition, TableError, TableHandle as _, WriteTransaction,
};

use crate::backend::Backend;
use crate::checked_file::CheckedFile;
use crate::files::{self, sync_parent};
use crate::manifest::Manifest;
use crate::stored::Stored;
use crate::{Bucket, Corruption, OpenError, Options};

/// The version of the file format.
pub(crate) const FORMAT: u64 = 2;

/// The format without checksums and segments. It can be read, and [`crate::upgrade`] converts it.
pub(crate) const FIRST_FORMAT: u64 = 1;

/// Has the row `format`, in all versions. In the first one, it also has what is now in the manifest.
pub(crate) const META: TableDefinition<'static, &str, u64> = TableDefinition::new("etcd_storage");

/// Has one row: the manifest, with the checksum of an inline row.
pub(crate) const MANIFEST: TableDefinition<'static, (), &[u8]> = TableDefinition::new("etcd_manifest");

/// The table of a bucket in a write transaction.
pub(crate) type Rows<'a> = Table<'a, &'static [u8], &'static [u8]>;

/// Returns the table of a bucket.
pub(crate) fn table(bucket: Bucket) -> TableDefinition<'static, &'static [u8], &'static [u8]> {
    TableDefinition::new(bucket.name())
}

/// Creates an empty database at the path in `options`.
///
/// The file is renamed to its final name only when it is complete, so a crash leaves no incomplete database
/// at the path.
pub(crate) fn create(options: &Options) -> Result<(Database, Arc<CheckedFile>), OpenError> {
    let (path, temporary) = (&options.path, &files::with_suffix(&options.path, ".new"));
    let mut file = CheckedFile::open(temporary, OpenOptions::new().create(true).mode(0o600))?;
    if file.len() > 0 {
        // An incomplete database, left by a crash in this function.
        fs::remove_file(temporary).map_err(OpenError::file(temporary))?;
        file = CheckedFile::open(temporary, OpenOptions::new().create_new(true).mode(0o600))?;
    }
    let database = with_file(&file, options)?;
    let write = || {
        let transaction = begin(&database)?;
        create_tables(&transaction)?;
        write_manifest(&transaction, &Manifest::new(rand::random()))?;
        Ok(transaction.commit()?)
    };
    write().map_err(OpenError::prepare(temporary))?;
    fs::rename(temporary, path).and_then(|()| sync_parent(path)).map_err(OpenError::file(path))?;
    Ok((database, file))
}

/// Opens a file as a database for writing. It must be empty, verified, or written by this process.
pub(crate) fn with_file(file: &Arc<CheckedFile>, options: &Options) -> Result<Database, OpenError> {
    let path = file.path();
    Backend::new(file, options.no_sync, options.faults.clone())
        .and_then(|backend| Builder::new().set_cache_size(options.cache_bytes).create_with_backend(backend))
        .map_err(|error| match (file.corruption(), error) {
            (Some(corruption), _) => OpenError::Corrupt(corruption.clone()),
            (None, DatabaseError::DatabaseAlreadyOpen) => OpenError::Locked { path: path.to_owned() },
            (None, DatabaseError::Storage(StorageError::Io(source))) => OpenError::file(path)(source),
            (None, error) => OpenError::prepare(path)(error.into()),
        })
}

/// Creates all tables of a new database.
pub(crate) fn create_tables(transaction: &WriteTransaction) -> Result<(), redb::Error> {
    transaction.open_table(META)?.insert("format", FORMAT)?;
    Bucket::ALL.into_iter().try_for_each(|bucket| transaction.open_table(table(bucket)).map(drop))?;
    Ok(())
}

/// Begins a transaction that is synced when it commits. After a crash, the file needs no long repair.
///
/// For this, each commit writes the state of redb's allocator: 200 KB and more. So commits should be rare.
pub(crate) fn begin(database: &Database) -> Result<WriteTransaction, redb::Error> {
    reach(Failpoint::BeforeStartDBTxn);
    let mut transaction = database.begin_write()?;
    reach(Failpoint::AfterStartDBTxn);
    transaction.set_quick_repair(true);
    Ok(transaction)
}

pub(crate) fn write_manifest(transaction: &WriteTransaction, manifest: &Manifest) -> Result<(), redb::Error> {
    let mut encoded = Vec::new();
    Stored::inline(&manifest.encode_to_vec()).encode(&[], &mut encoded);
    transaction.open_table(MANIFEST)?.insert((), encoded.as_slice())?;
    Ok(())
}

/// Returns the format and the manifest of the last commit. `path` is for errors.
pub(crate) fn read_manifest(database: &Database, path: &Path) -> Result<(u64, Manifest), OpenError> {
    let transaction = database.begin_read().map_err(redb::Error::from).map_err(OpenError::prepare(path))?;
    let number = |name| read_number(&transaction, name).map_err(OpenError::prepare(path));
    let corrupt = || OpenError::Corrupt(Corruption::part(path, "the manifest"));
    match number("format")? {
        FORMAT => {
            let read = || Ok(transaction.open_table(MANIFEST)?.get(())?);
            let row = read().map_err(OpenError::prepare(path))?;
            let manifest = row.and_then(|row| Manifest::from_row(row.value()));
            Ok((FORMAT, manifest.ok_or_else(corrupt)?))
        }
        FIRST_FORMAT => {
            let (consistent_index, bytes) = (number("mark")?, number("bytes")?);
            Ok((FIRST_FORMAT, Manifest { consistent_index, bytes, ..Manifest::default() }))
        }
        // A damaged header can lead to a commit from the time when the file was still being written.
        0 if has_only_buckets(&transaction).map_err(OpenError::prepare(path))? => Err(corrupt()),
        found => Err(OpenError::Format { path: path.to_owned(), found, supported: FORMAT }),
    }
}

fn has_only_buckets(transaction: &ReadTransaction) -> Result<bool, redb::Error> {
    Ok(transaction.list_tables()?.all(|table| Bucket::ALL.iter().any(|bucket| bucket.name() == table.name())))
}

/// Returns a row of [`META`], or 0 if there is none.
fn read_number(transaction: &ReadTransaction, name: &str) -> Result<u64, redb::Error> {
    match transaction.open_table(META) {
        Err(TableError::TableDoesNotExist(_)) => Ok(0),
        table => Ok(table?.get(name)?.map_or(0, |number| number.value())),
    }
}
