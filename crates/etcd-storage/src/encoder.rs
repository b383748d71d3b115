//! Turns values into the rows of redb, and keeps the manifest up to date.

use std::io;
use std::ops::Bound;
use std::sync::Arc;

use redb::WriteTransaction;

use crate::database::{self, Rows};
use crate::manifest::Manifest;
use crate::stored::{Pointer, Stored, separable};
use crate::values::{Appender, Directory, Segments};
use crate::{Bucket, Options, checksum};

/// The writing side of a database. Each row that enters or leaves redb passes it.
///
/// After an error, it no longer matches the database, and must not be used again.
pub(crate) struct Encoder {
    pub(crate) manifest: Manifest,
    pub(crate) segments: Segments,
    pub(crate) appender: Appender,
    /// Buffers for the current row.
    head: Vec<u8>,
    encoded: Vec<u8>,
}

impl Encoder {
    pub(crate) fn new(
        manifest: Manifest,
        segments: Segments,
        directory: Arc<Directory>,
        options: &Options,
    ) -> Self {
        let appender = Appender::new(directory, options);
        Self { manifest, segments, appender, head: Vec::new(), encoded: Vec::new() }
    }

    /// Returns the bytes that redb must get for a new row. A large value is appended to a segment.
    pub(crate) fn encode(&mut self, bucket: Bucket, key: &[u8], value: &[u8]) -> io::Result<&[u8]> {
        let Some(part) = separable(bucket, value) else { return Ok(self.keep(key, &Stored::inline(value))) };
        let location = self.appender.append(&value[part.clone()], &mut self.manifest, &mut self.segments)?;
        let whole = checksum::extend(0, key, value);
        let pointer = Pointer { gap: part.start as u32, len: part.len() as u32, whole, location };
        self.head.clear();
        self.head.extend_from_slice(&value[..part.start]);
        self.head.extend_from_slice(&value[part.end..]);
        let row = Stored { head: &self.head, pointer: Some(pointer) };
        self.manifest.add(key, &row);
        row.encode(key, &mut self.encoded);
        Ok(&self.encoded)
    }

    /// Returns the bytes that redb must get for a row whose value stays where it is.
    pub(crate) fn keep(&mut self, key: &[u8], row: &Stored<'_>) -> &[u8] {
        self.manifest.add(key, row);
        row.encode(key, &mut self.encoded);
        &self.encoded
    }

    /// Notes that redb has dropped a row. A corrupt one counts on until the next defragmentation, which is safe.
    pub(crate) fn forget(&mut self, key: &[u8], encoded: &[u8]) {
        if let Some(row) = Stored::decode(key, encoded) {
            self.manifest.remove(key, &row);
        }
    }

    /// Appends rows whose keys are in ascending order, and above all keys of the table.
    pub(crate) fn append<'a>(
        &mut self,
        table: &mut Rows<'_>,
        bucket: Bucket,
        rows: impl Iterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<(), redb::Error> {
        let mut end = table.upper_bound_mut(Bound::<&[u8]>::Unbounded)?;
        for (key, value) in rows {
            end.insert_before(key, self.encode(bucket, key, value)?)?;
        }
        Ok(end.close()?)
    }

    /// Syncs the new values, and adds the manifest to `transaction`. Returns the segments that can be removed after
    /// its commit.
    pub(crate) fn finish(
        &mut self,
        transaction: &WriteTransaction,
        consistent_index: u64,
    ) -> Result<Vec<u32>, redb::Error> {
        self.appender.sync()?;
        let active = self.appender.active_id();
        let dead = self.manifest.segments.extract_if(.., |id, usage| usage.live == 0 && Some(*id) != active);
        let dead: Vec<u32> = dead.map(|(id, _)| id).collect();
        self.segments.retain(|id, _| self.manifest.segments.contains_key(id));
        self.manifest.consistent_index = consistent_index;
        database::write_manifest(transaction, &self.manifest)?;
        Ok(dead)
    }
}
