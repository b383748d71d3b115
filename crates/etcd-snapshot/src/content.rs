//! The rows of a new database.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use etcd_apply::records::Record;
use etcd_storage::{Bucket, Builder, Compression};

use crate::{CopyError, Rows, Visit};

/// The rows of a database with changes.
pub struct Content {
    rows: Box<dyn Rows>,
    /// Buckets whose old rows are omitted.
    cleared: BTreeSet<&'static str>,
    /// New rows, and deleted rows, whose value is `None`.
    changes: BTreeMap<&'static str, BTreeMap<Vec<u8>, Option<Vec<u8>>>>,
}

/// A consumer of all rows of all buckets in order, for example a new file.
pub trait Sink {
    /// Starts a bucket.
    ///
    /// # Errors
    /// If the copy must stop.
    fn bucket(&mut self, name: &str) -> Result<(), CopyError>;

    /// Receives the next row of the bucket.
    ///
    /// # Errors
    /// If the copy must stop.
    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<(), CopyError>;
}

impl Content {
    /// Creates a content with all rows of a database.
    pub fn new(rows: impl Rows + 'static) -> Self {
        Self { rows: Box::new(rows), cleared: BTreeSet::new(), changes: BTreeMap::new() }
    }

    /// Adds or replaces a row.
    pub fn put(&mut self, record: Record) {
        let Record { bucket, key, value } = record;
        self.changes.entry(bucket.name()).or_default().insert(key.to_vec(), Some(value.to_vec()));
    }

    /// Adds or replaces a row with a number in the bucket `meta`.
    pub fn put_number(&mut self, key: &'static [u8], number: u64) {
        let value = number.to_be_bytes().to_vec();
        self.changes.entry(Bucket::META.name()).or_default().insert(key.to_vec(), Some(value));
    }

    /// Deletes a row if it exists.
    pub fn delete(&mut self, bucket: Bucket, key: &[u8]) {
        self.changes.entry(bucket.name()).or_default().insert(key.to_vec(), None);
    }

    /// Deletes all original rows of a bucket. Added rows are kept. A bucket without rows is omitted.
    pub fn clear(&mut self, bucket: Bucket) {
        self.cleared.insert(bucket.name());
    }

    /// Passes all buckets, in the order of their names, and their rows to `sink`.
    ///
    /// # Errors
    /// If the rows cannot be read, or `sink` returns an error.
    pub fn copy_to(&self, sink: &mut dyn Sink) -> Result<(), CopyError> {
        for bucket in self.buckets()? {
            sink.bucket(&bucket)?;
            self.read(&bucket, &mut |key, value| sink.row(key, value))?;
        }
        Ok(())
    }

    /// Like [`Self::copy_to`], but only the lengths of values are right: see [`Rows::read_lengths`].
    pub(crate) fn measure(&self, sink: &mut dyn Sink) -> Result<(), CopyError> {
        for bucket in self.buckets()? {
            sink.bucket(&bucket)?;
            self.merge(&bucket, &mut |key, value| sink.row(key, value), Rows::read_lengths)?;
        }
        Ok(())
    }

    /// Writes a database in the format of this server. `consistent_index` is the applied index. Buckets that this server
    /// does not know are omitted. Returns the duration of the sync.
    ///
    /// # Errors
    /// If the rows cannot be read, or the file cannot be written. Then the file is removed. An existing file
    /// is not changed.
    pub fn write_database(
        &self,
        path: &Path,
        consistent_index: u64,
        compression: Compression,
    ) -> Result<Duration, CopyError> {
        let mut database = Builder::create(path, compression)?;
        for bucket in Bucket::ALL {
            self.read(bucket.name(), &mut |key, value| Ok(database.push(bucket, key, value)?))?;
        }
        Ok(database.finish(consistent_index)?)
    }

    /// Visits the rows that `read` finds in a bucket, with the changes.
    fn merge(
        &self,
        bucket: &str,
        visit: &mut Visit<'_>,
        read: impl Fn(&(dyn Rows + 'static), &str, &mut Visit<'_>) -> Result<(), CopyError>,
    ) -> Result<(), CopyError> {
        let mut changes = self.changes.get(bucket).into_iter().flatten().peekable();
        if !self.cleared.contains(bucket) {
            read(self.rows.as_ref(), bucket, &mut |key, value| {
                while let Some((new, changed)) = changes.next_if(|(new, _)| new.as_slice() < key) {
                    changed.as_ref().map_or(Ok(()), |changed| visit(new, changed))?;
                }
                match changes.next_if(|(new, _)| *new == key) {
                    Some((_, changed)) => changed.as_ref().map_or(Ok(()), |changed| visit(key, changed)),
                    None => visit(key, value),
                }
            })?;
        }
        changes.try_for_each(|(new, changed)| changed.as_ref().map_or(Ok(()), |changed| visit(new, changed)))
    }
}

impl Rows for Content {
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        let mut buckets = self.rows.buckets()?;
        buckets.retain(|bucket| !self.cleared.contains(bucket.as_str()));
        let changed = self.changes.iter().filter(|(_, rows)| rows.values().any(Option::is_some));
        buckets.extend(changed.map(|(bucket, _)| (*bucket).to_owned()));
        buckets.sort_unstable();
        buckets.dedup();
        Ok(buckets)
    }

    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        self.merge(bucket, visit, Rows::read)
    }
}

#[cfg(test)]
mod tests;
