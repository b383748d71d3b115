//! Reads the rows of databases in both formats.

use std::ops::{Bound, ControlFlow};

use etcd_bolt::ReadAt;
use etcd_storage::{Bucket, Row, Snapshot};

use crate::CopyError;

/// Receives the key and the value of one row. An error stops the reading.
pub type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), CopyError> + 'a;

/// A consistent view of a database, which can be read one bucket at a time.
pub trait Rows: Send {
    /// Returns the names of the buckets. A file of Go's etcd may have buckets that this server does not know.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn buckets(&self) -> Result<Vec<String>, CopyError>;

    /// Calls `visit` for each row of a bucket in key order. A bucket that does not exist has no rows.
    ///
    /// # Errors
    /// If the database cannot be read, or `visit` returns an error.
    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError>;

    /// Like [`Self::read`], but a value may be replaced by zeros of the same length, if this is faster. That is enough to
    /// plan a file.
    ///
    /// # Errors
    /// If the database cannot be read, or `visit` returns an error.
    fn read_lengths(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        self.read(bucket, visit)
    }

    /// Returns the value of a row. This reads the whole bucket, so use it only for small ones.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn get(&self, bucket: Bucket, wanted: &[u8]) -> Result<Option<Vec<u8>>, CopyError> {
        let mut found = None;
        self.read(bucket.name(), &mut |key, value| {
            if key == wanted {
                found = Some(value.to_vec());
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// Returns the value of a row as a 64-bit number.
    ///
    /// # Errors
    /// If the database cannot be read, or the value does not have 8 bytes.
    fn get_number(&self, bucket: Bucket, key: &[u8]) -> Result<Option<u64>, CopyError> {
        let number = |value: Vec<u8>| value.try_into().map(u64::from_be_bytes);
        let found = self.get(bucket, key)?.map(number).transpose();
        found.map_err(|_| CopyError::malformed(bucket, key))
    }
}

impl Rows for Snapshot {
    /// Returns etcd's buckets, and the bucket of the v2 API if it has rows.
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        let mut has_v2_rows = false;
        self.range(Bucket::V2, Bound::Unbounded, Bound::Unbounded, |_, _| {
            has_v2_rows = true;
            ControlFlow::Break(())
        })?;
        let buckets = Bucket::ALL.into_iter().filter(|bucket| *bucket != Bucket::V2 || has_v2_rows);
        Ok(buckets.map(|bucket| bucket.name().to_owned()).collect())
    }

    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        let mut buffer = Vec::new();
        scan(self, bucket, |row| visit(row.key(), row.value(&mut buffer)?))
    }

    fn read_lengths(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        let mut zeros = Vec::new();
        scan(self, bucket, |row| {
            zeros.resize(zeros.len().max(row.value_len()), 0);
            visit(row.key(), &zeros[..row.value_len()])
        })
    }
}

fn scan(
    snapshot: &Snapshot,
    bucket: &str,
    mut visit: impl FnMut(&Row<'_>) -> Result<(), CopyError>,
) -> Result<(), CopyError> {
    let Some(bucket) = Bucket::ALL.into_iter().find(|known| known.name() == bucket) else { return Ok(()) };
    snapshot.scan(bucket, Bound::Unbounded, Bound::Unbounded, |row| visit(row).map(ControlFlow::Continue))
}

impl<S: ReadAt + Send> Rows for etcd_bolt::Database<S> {
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        let name = |bucket: Result<etcd_bolt::Bucket<'_, S>, _>| {
            let name = String::from_utf8(bucket?.name().to_vec());
            name.map_err(|error| CopyError::BucketName { name: error.into_bytes() })
        };
        self.buckets().map(name).collect()
    }

    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        let Some(bucket) = self.bucket(bucket.as_bytes())? else { return Ok(()) };
        let mut rows = bucket.rows();
        while let Some((key, value)) = rows.next()? {
            visit(key, value)?;
        }
        Ok(())
    }
}
