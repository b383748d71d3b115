//! A pinned view of the whole database, and sending it.

use std::io::{self, Write};
use std::ops::{Bound, ControlFlow};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_metrics::Histogram;

use crate::checked_file::CheckedFile;
use crate::disk::Disk;
use crate::frame::{MAGIC, MAX_KEY_BYTES, MAX_VALUE_BYTES, VERSION};
use crate::read::with_values;
use crate::view::View;
use crate::{Bucket, Compression, OpenError, Options, ReadError, Row, SnapshotError};

/// Size of the chunks that are given to the writer, in bytes.
const CHUNK_BYTES: usize = 256 << 10;

/// The database at the moment when the snapshot was taken.
///
/// While a snapshot exists, its pages and segments are not freed, so the use of the disk grows with every write.
#[derive(Clone)]
pub struct Snapshot {
    view: Arc<View>,
    times: Histogram,
}

impl Snapshot {
    pub(crate) fn new(view: Arc<View>, times: Histogram) -> Self {
        Self { view, times }
    }

    /// Opens the database of a stopped program for reading, in the current format or an older one. The file is locked
    /// until all clones are dropped. All its pages are verified, and no byte of any file is changed.
    ///
    /// # Errors
    /// [`OpenError::Locked`] if the file is in use, [`OpenError::Corrupt`] if it is damaged or was copied without its
    /// segments; see [`OpenError`] for others.
    pub fn open(path: &Path) -> Result<Self, OpenError> {
        let disk = Disk::open_read_only(CheckedFile::open_to_read(path)?, &Options::new(path))?;
        let view = disk.view()?;
        disk.retire();
        Ok(Self::new(view, Histogram::default()))
    }

    /// Returns the index of the newest batch in the snapshot.
    pub fn consistent_index(&self) -> u64 {
        self.view.manifest.consistent_index
    }

    /// Returns the size of all keys and values in bytes, uncompressed.
    pub fn bytes(&self) -> u64 {
        self.view.manifest.bytes
    }

    /// Returns the compression for a copy: none if there are large values, and none of them is compressed.
    pub fn compression(&self) -> Compression {
        let segments = &self.view.manifest.segments;
        let is_plain = !segments.is_empty() && segments.values().all(|usage| !usage.is_compressed);
        if is_plain { Compression::None } else { Compression::Zstd }
    }

    /// Returns the value of `key`.
    ///
    /// # Errors
    /// If the database could not be read.
    pub fn get(&self, bucket: Bucket, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.view.get(bucket, key)
    }

    /// Calls `visit` with the rows in a range of keys in ascending order, until it breaks.
    ///
    /// # Errors
    /// If the database could not be read.
    pub fn range(
        &self,
        bucket: Bucket,
        start: Bound<&[u8]>,
        end: Bound<&[u8]>,
        visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()>,
    ) -> Result<(), ReadError> {
        self.scan(bucket, start, end, with_values(visit))
    }

    /// Like [`Self::range`], but large values are only read if `visit` asks for them.
    ///
    /// # Errors
    /// If the database could not be read, or the error of `visit`.
    pub fn scan<E: From<ReadError>>(
        &self,
        bucket: Bucket,
        start: Bound<&[u8]>,
        end: Bound<&[u8]>,
        visit: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>, E>,
    ) -> Result<(), E> {
        self.view.scan(bucket, (start, end), visit).map(drop)
    }

    /// Reads all rows and values, and compares them with their checksums.
    ///
    /// # Errors
    /// The first damage, or if the database could not be read.
    pub fn verify(&self) -> Result<(), ReadError> {
        let read =
            |bucket| self.range(bucket, Bound::Unbounded, Bound::Unbounded, |_, _| ControlFlow::Continue(()));
        Bucket::ALL.into_iter().try_for_each(read)
    }

    /// Sends the whole database to `writer`, in the format of [`crate::receive`]. Returns the number of
    /// bytes.
    ///
    /// The stream does not depend on the format of the database: its values are not compressed.
    ///
    /// # Errors
    /// If the database could not be read, or the writer failed.
    pub fn write_to(&self, writer: &mut dyn Write) -> Result<u64, SnapshotError> {
        let started = Instant::now();
        let mut sink = Sink { writer, chunk: Vec::with_capacity(CHUNK_BYTES), sent: 0, checksum: 0 };
        sink.chunk.extend_from_slice(MAGIC);
        sink.chunk.extend_from_slice(&VERSION.to_le_bytes());
        sink.chunk.extend_from_slice(&self.consistent_index().to_le_bytes());
        let (mut rows, mut buffer) = (0u64, Vec::new());
        for bucket in Bucket::ALL {
            self.scan(bucket, Bound::Unbounded, Bound::Unbounded, |row| {
                rows += 1;
                sink.row(bucket, row.key(), row.value(&mut buffer)?).map(ControlFlow::Continue)
            })?;
        }
        sink.chunk.push(0);
        sink.chunk.extend_from_slice(&rows.to_le_bytes());
        let sent = sink.finish().map_err(|source| SnapshotError::Send { source })?;
        self.times.observe(started.elapsed());
        Ok(sent)
    }

    /// Adds a transfer in another format to the times of [`crate::Storage::snapshot_times`].
    pub fn note_sent(&self, took: Duration) {
        self.times.observe(took);
    }

    /// Returns the CRC-32C of all buckets, sorted by name: the name of each bucket, followed by its keys and
    /// values. Rows for which `is_ignored` returns true are left out. All values are read, and so compared
    /// with their checksums.
    ///
    /// # Errors
    /// If the database could not be read.
    ///
    /// # Source
    /// etcd `server/storage/backend/backend.go` Hash.
    pub fn hash(&self, is_ignored: impl Fn(Bucket, &[u8]) -> bool) -> Result<u32, ReadError> {
        let mut buckets = Bucket::ALL;
        buckets.sort_unstable_by_key(|bucket| bucket.name());
        let mut hash = 0;
        for bucket in buckets {
            hash = crc32c::crc32c_append(hash, bucket.name().as_bytes());
            self.range(bucket, Bound::Unbounded, Bound::Unbounded, |key, value| {
                if !is_ignored(bucket, key) {
                    hash = crate::checksum::extend(hash, key, value);
                }
                ControlFlow::Continue(())
            })?;
        }
        Ok(hash)
    }
}

/// Collects rows into chunks, computes the checksum, and sends them.
struct Sink<'a> {
    writer: &'a mut dyn Write,
    chunk: Vec<u8>,
    sent: u64,
    checksum: u32,
}

impl Sink<'_> {
    fn row(&mut self, bucket: Bucket, key: &[u8], value: &[u8]) -> Result<(), SnapshotError> {
        let too_large =
            || SnapshotError::RowTooLarge { bucket: bucket.name(), bytes: key.len() + value.len() };
        let key_len = length(key, MAX_KEY_BYTES).ok_or_else(too_large)?;
        let value_len = length(value, MAX_VALUE_BYTES).ok_or_else(too_large)?;
        self.chunk.push(bucket.wire());
        self.chunk.extend_from_slice(&key_len.to_le_bytes());
        self.chunk.extend_from_slice(&value_len.to_le_bytes());
        self.chunk.extend_from_slice(key);
        self.chunk.extend_from_slice(value);
        if self.chunk.len() >= CHUNK_BYTES {
            self.send().map_err(|source| SnapshotError::Send { source })?;
        }
        Ok(())
    }

    fn send(&mut self) -> io::Result<()> {
        self.checksum = crc32c::crc32c_append(self.checksum, &self.chunk);
        self.writer.write_all(&self.chunk)?;
        self.sent += self.chunk.len() as u64;
        self.chunk.clear();
        Ok(())
    }

    fn finish(mut self) -> io::Result<u64> {
        self.send()?;
        let trailer = self.checksum.to_le_bytes();
        self.writer.write_all(&trailer)?;
        self.writer.flush()?;
        Ok(self.sent + trailer.len() as u64)
    }
}

fn length(bytes: &[u8], max: usize) -> Option<u32> {
    if bytes.len() > max { None } else { u32::try_from(bytes.len()).ok() }
}
