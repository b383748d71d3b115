//! The database after one commit.

use std::io;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use redb::{Database, ReadOnlyTable, ReadableDatabase as _, ReadableTable as _};

use crate::checked_file::CheckedFile;
use crate::database::{self, FIRST_FORMAT};
use crate::disk::Disk;
use crate::failure::proves_damage;
use crate::manifest::Manifest;
use crate::stored::Stored;
use crate::values::{Segment, Segments};
use crate::{Bucket, Corruption, ReadError, Row, buffer};

type Table = ReadOnlyTable<&'static [u8], &'static [u8]>;

/// The start and the end of a range of keys.
pub(crate) type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// The tables and segments of one commit. They are opened once, and all readers share them until the next commit.
pub(crate) struct View {
    tables: [Table; Bucket::ALL.len()],
    pub(crate) manifest: Manifest,
    pub(crate) segments: Segments,
    pub(crate) file: Arc<CheckedFile>,
    has_checksums: bool,
    _keeper: Arc<Keeper>,
}

/// Keeps a replaced database open while there are views of it, because redb refuses reads after closing.
#[derive(Default)]
pub(crate) struct Keeper(Mutex<Option<Database>>);

impl Keeper {
    /// Keeps the database open until its last view is dropped.
    pub(crate) fn keep(&self, database: Database) {
        *self.0.lock() = Some(database);
    }
}

impl View {
    /// Opens the tables of the last commit. All of them must exist.
    pub(crate) fn open(disk: &Disk) -> Result<Self, redb::Error> {
        let transaction = disk.database.begin_read()?;
        let mut tables = Vec::with_capacity(Bucket::ALL.len());
        for bucket in Bucket::ALL {
            tables.push(transaction.open_table(database::table(bucket))?);
        }
        Ok(Self {
            tables: tables.try_into().expect("one table was pushed for each bucket"),
            manifest: disk.encoder.manifest.clone(),
            segments: disk.encoder.segments.clone(),
            has_checksums: disk.format != FIRST_FORMAT,
            file: Arc::clone(&disk.file),
            _keeper: Arc::clone(&disk.keeper),
        })
    }

    /// Returns a copy of the value of one key.
    pub(crate) fn get(&self, bucket: Bucket, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.visit(bucket, key, |row| row.map(Row::to_bytes).transpose())
    }

    /// Calls `visit` with the row of one key.
    pub(crate) fn visit<T, E: From<ReadError>>(
        &self,
        bucket: Bucket,
        key: &[u8],
        visit: impl FnOnce(Option<&Row<'_>>) -> Result<T, E>,
    ) -> Result<T, E> {
        match self.table(bucket)?.get(key).map_err(|source| self.file.read_error(source))? {
            Some(encoded) => visit(Some(&self.decode(bucket, key, encoded.value())?)),
            None => visit(None),
        }
    }

    /// Calls `visit` with the rows in a range of keys in ascending order, until it breaks or fails.
    pub(crate) fn scan<E: From<ReadError>>(
        &self,
        bucket: Bucket,
        bounds: Bounds<'_>,
        mut visit: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>, E>,
    ) -> Result<ControlFlow<()>, E> {
        if !buffer::is_valid(bounds.0, bounds.1) {
            return Ok(ControlFlow::Continue(()));
        }
        let unreadable = |source| self.file.read_error(source);
        for row in self.table(bucket)?.range::<&[u8]>(bounds).map_err(unreadable)? {
            let (key, encoded) = row.map_err(unreadable)?;
            if visit(&self.decode(bucket, key.value(), encoded.value())?)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        // A copy must not become complete after another reader has found damage.
        self.check_not_corrupt()?;
        Ok(ControlFlow::Continue(()))
    }

    /// Returns the last key of a bucket, or `None` if it is empty.
    pub(crate) fn last(&self, bucket: Bucket) -> Result<Option<Bytes>, ReadError> {
        let last = self.table(bucket)?.last().map_err(|source| self.file.read_error(source))?;
        Ok(last.map(|(key, _)| Bytes::copy_from_slice(key.value())))
    }

    pub(crate) fn segment(&self, id: u32) -> Option<&Segment> {
        self.segments.get(&id).map(Arc::as_ref)
    }

    /// Reports a corrupt row in the database file.
    pub(crate) fn corrupt(&self, bucket: Bucket, key: &[u8]) -> ReadError {
        ReadError::Corrupt(self.file.report(Corruption::row(self.file.path(), bucket, key)))
    }

    /// Returns the error for a failed read of a segment. If it proves damage, this reports `corruption`.
    pub(crate) fn segment_error(
        &self,
        segment: &Segment,
        source: io::Error,
        corruption: impl FnOnce() -> Corruption,
    ) -> ReadError {
        if proves_damage(&source) {
            ReadError::Corrupt(self.file.report(corruption()))
        } else {
            ReadError::Database { path: segment.path().to_owned(), source: source.into() }
        }
    }

    fn decode<'a>(&'a self, bucket: Bucket, key: &'a [u8], encoded: &'a [u8]) -> Result<Row<'a>, ReadError> {
        let stored =
            if self.has_checksums { Stored::decode(key, encoded) } else { Some(Stored::inline(encoded)) };
        Ok(Row { view: self, bucket, key, stored: stored.ok_or_else(|| self.corrupt(bucket, key))? })
    }

    fn check_not_corrupt(&self) -> Result<(), ReadError> {
        self.file.corruption().map_or(Ok(()), |found| Err(ReadError::Corrupt(found.clone())))
    }

    fn table(&self, bucket: Bucket) -> Result<&Table, ReadError> {
        self.check_not_corrupt().map(|()| &self.tables[bucket.index()])
    }
}
