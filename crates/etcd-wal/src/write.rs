//! Writes and syncs records, and begins new segments.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach, try_reach};
use tracing::{info, warn};

use crate::disk::DiskFile;
use crate::encode::Encoder;
use crate::error::{At as _, DiskError};
use crate::inventory::Extent;
use crate::marker;
use crate::segment::{Segment, SegmentName, TEMPORARY};
use crate::wal::{Wal, Written};

/// Slower syncs are logged as a warning.
///
/// Source: etcd `server/storage/wal/wal.go` warnSyncDuration.
const SLOW_SYNC: Duration = Duration::from_secs(1);

impl Wal {
    /// Writes the records that `encode` adds, at most about `bytes`, and syncs if `sync` is set. Begins a new
    /// segment first if they do not fit.
    pub(crate) fn write(
        &mut self,
        bytes: usize,
        sync: bool,
        encode: impl FnOnce(&mut Encoder),
    ) -> Result<Written, DiskError> {
        let mut written = Written::default();
        // An empty segment accepts a batch of any size, and grows.
        if bytes > 0
            && self.offset + bytes as u64 > self.options.segment_bytes
            && self.offset > self.header_end
        {
            self.cut()?;
            written.cut = true;
        }
        if bytes > 0 {
            self.write_records(bytes, encode, &mut written)?;
        }
        if sync {
            self.sync_records(&mut written)?;
        }
        Ok(written)
    }

    fn write_records(
        &mut self,
        bytes: usize,
        encode: impl FnOnce(&mut Encoder),
        written: &mut Written,
    ) -> Result<(), DiskError> {
        let crc = self.encoder.crc();
        self.encoder.reserve(bytes);
        if self.needs_marker {
            self.encoder.sync_marker();
        }
        let start = self.encoder.bytes().len();
        encode(&mut self.encoder);
        if !self.options.no_sync && marker::is_in(&self.encoder.bytes()[start..]) {
            self.suspend_markers(crc, written)?;
        }
        written.write += self.with_tail(|file, wal| file.write_at(wal.encoder.bytes(), wal.offset))?;
        self.note_write(self.encoder.bytes().len(), written);
        self.encoder.clear();
        Ok(())
    }

    /// Writes two markers with the checksum `crc`. Each must follow a sync, as all markers do.
    fn suspend_markers(&mut self, crc: u32, written: &mut Written) -> Result<(), DiskError> {
        let mut marker = Encoder::new(crc);
        marker.sync_marker();
        for _ in 0..2 {
            self.sync_records(written)?;
            written.write += self.with_tail(|file, wal| file.write_at(marker.bytes(), wal.offset))?;
            self.note_write(marker.bytes().len(), written);
        }
        self.sync_records(written)
    }

    fn note_write(&mut self, bytes: usize, written: &mut Written) {
        written.bytes += bytes as u64;
        self.offset += bytes as u64;
        self.dirty = true;
        self.needs_marker = false;
        if self.options.no_sync {
            self.inventory.extend_to(self.offset);
        }
    }

    fn sync_records(&mut self, written: &mut Written) -> Result<(), DiskError> {
        if !self.dirty || self.options.no_sync {
            return Ok(());
        }
        if let Some(zeros) = self.fill.before_sync(self.synced..self.offset, self.options.segment_bytes) {
            written.write += self.with_tail(|file, _| file.write_zeros(zeros))?;
        }
        let took = self.with_tail(|file, _| {
            // A sleep at the failpoint stands for a slow disk, so it is part of the duration.
            let begun = Instant::now();
            try_reach(Failpoint::WalBeforeSync)?;
            Ok(begun.elapsed() + file.sync_data()?)
        })?;
        reach(Failpoint::WalAfterSync);
        if took > SLOW_SYNC {
            warn!(took_ms = took.as_millis() as u64, "slow fdatasync");
        }
        written.sync = Some(written.sync.unwrap_or_default() + took);
        self.note_sync();
        self.needs_marker = true;
        Ok(())
    }

    /// Notes that all records are synced. The scrubber reads no others, because a failure cuts them off.
    fn note_sync(&mut self) {
        self.dirty = false;
        self.synced = self.offset;
        self.inventory.extend_to(self.offset);
    }

    /// Ends the current segment and begins the next one, which is renamed into place once its header is
    /// durable.
    ///
    /// Source: etcd `server/storage/wal/wal.go` cut.
    fn cut(&mut self) -> Result<(), DiskError> {
        self.with_tail(|file, wal| file.set_len(wal.offset))?;
        let durable = !self.options.no_sync;
        if durable {
            self.with_tail(|file, _| file.sync_data())?;
            self.note_sync();
        }
        let temporary = self.dir.join(TEMPORARY);
        let file = self.create_segment(&temporary).at(&temporary)?;
        self.encoder.header(self.metadata, &self.cursor.state);
        // The file gets its name only after a sync.
        self.encoder.sync_marker();
        let offset = self.encoder.bytes().len() as u64;
        file.write_at(self.encoder.bytes(), 0).at(&temporary)?;
        self.encoder.clear();
        if durable {
            file.sync_data().at(&temporary)?;
        }
        let seq = self.tail().name.seq.saturating_add(1);
        // After a received snapshot the log continues after its mark, wherever the last entry was.
        let name = SegmentName { seq, index: self.cursor.reach().saturating_add(1) };
        let path = name.path(&self.dir);
        self.disk.rename(&temporary, &path).at(&path)?;
        if durable {
            self.disk.sync_dir(&self.dir).at(&self.dir)?;
        }
        info!(path = %path.display(), "created a new WAL segment");
        self.segments.push(Segment { name, file });
        self.inventory.push(Extent { name, length: offset });
        self.offset = offset;
        self.header_end = offset;
        self.note_sync();
        self.needs_marker = false;
        self.fill.begin_segment();
        Ok(())
    }

    /// Creates a locked file with the space for a segment.
    fn create_segment(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = self.disk.create(path)?;
        if !file.try_lock()? {
            return Err(io::Error::new(io::ErrorKind::WouldBlock, "locked by another process"));
        }
        // A failed attempt keeps the blocks that it got, which were the last ones of the disk.
        file.allocate(self.options.segment_bytes).inspect_err(|_| drop(self.disk.remove_file(path)))?;
        Ok(file)
    }

    fn tail(&self) -> &Segment {
        self.segments.last().expect("a log always has at least one segment")
    }

    pub(crate) fn with_tail<T>(
        &self,
        act: impl FnOnce(&dyn DiskFile, &Self) -> io::Result<T>,
    ) -> Result<T, DiskError> {
        let tail = self.tail();
        act(&*tail.file, self).map_err(|source| DiskError { path: tail.name.path(&self.dir), source })
    }
}
