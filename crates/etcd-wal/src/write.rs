//! Writes and syncs records, and begins new segments.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach, try_reach};
use tracing::{info, warn};

use crate::disk::DiskFile;
use crate::encode::Encoder;
use crate::error::{At as _, DiskError};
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
        self.encoder.reserve(bytes);
        encode(&mut self.encoder);
        if !self.encoder.bytes().is_empty() {
            written.bytes = self.encoder.bytes().len() as u64;
            written.write = self.with_tail(|file, wal| file.write_at(wal.encoder.bytes(), wal.offset))?;
            self.encoder.clear();
            self.offset += written.bytes;
            self.dirty = true;
        }
        if sync && self.dirty && !self.options.no_sync {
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
            written.sync = Some(took);
            self.dirty = false;
            self.synced = self.offset;
        }
        Ok(written)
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
            self.synced = self.offset;
        }
        let temporary = self.dir.join(TEMPORARY);
        let file = self.create_segment(&temporary).at(&temporary)?;
        self.encoder.header(self.metadata, &self.cursor.state);
        let offset = self.encoder.bytes().len() as u64;
        file.write_at(self.encoder.bytes(), 0).at(&temporary)?;
        self.encoder.clear();
        if durable {
            file.sync_data().at(&temporary)?;
        }
        let seq = self.tail().name.seq + 1;
        // After a received snapshot the log continues after its mark, wherever the last entry was.
        let name = SegmentName { seq, index: self.cursor.reach() + 1 };
        let path = name.path(&self.dir);
        self.disk.rename(&temporary, &path).at(&path)?;
        if durable {
            self.disk.sync_dir(&self.dir).at(&self.dir)?;
        }
        info!(path = %path.display(), "created a new WAL segment");
        self.segments.push(Segment { name, file });
        self.offset = offset;
        self.synced = offset;
        self.header_end = offset;
        self.fill.begin_segment();
        self.dirty = false;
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
