//! Appends values to segments.

use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use etcd_failpoints::{Failpoint, reach, try_reach};

use super::compressor::Compressor;
use super::segment::header;
use super::{Compression, Directory, Location, Segment, Segments};
use crate::Options;
use crate::backend::SYNC_STEP;
use crate::manifest::Manifest;

/// A new segment may grow to this share of all segments. So a small database returns space in small pieces, and a large
/// one has few open files: about 200 for 30 GB.
const SHARE: u64 = 32;

/// The upper limit for the size of a segment, in bytes. Its last value may exceed it.
const MAX_SEGMENT: u64 = 256 << 20;

/// The number of bytes that are collected for one write.
const WRITE_BYTES: usize = 256 << 10;

/// Writes one segment after the other.
pub(crate) struct Appender {
    pub(crate) directory: Arc<Directory>,
    options: Options,
    active: Option<Active>,
    /// Created with the first segment, unless compression is off.
    compressor: Option<Compressor>,
}

/// The segment that gets new values.
struct Active {
    segment: Arc<Segment>,
    limit: u64,
    /// The bytes that follow `written`.
    pending: Vec<u8>,
    written: u64,
    synced: u64,
}

impl Appender {
    pub(crate) fn new(directory: Arc<Directory>, options: &Options) -> Self {
        Self { directory, options: options.clone(), active: None, compressor: None }
    }

    /// Appends a value. It can be read after [`Self::sync`]. `manifest` and `segments` get the changes of the files.
    pub(crate) fn append(
        &mut self,
        value: &[u8],
        manifest: &mut Manifest,
        segments: &mut Segments,
    ) -> io::Result<Location> {
        let is_full = self.active.as_ref().is_some_and(|active| active.len() >= active.limit);
        if is_full || self.compressor.as_ref().is_some_and(Compressor::has_first_dictionary) {
            self.sync()?;
            self.seal();
        }
        let active = match self.active.take() {
            Some(active) => active,
            None => self.begin(manifest, segments)?,
        };
        let active = self.active.insert(active);
        let stored = self.compressor.as_mut().map_or(Ok(value), |compressor| compressor.compress(value))?;
        let (segment, offset) = (active.segment.id, active.len() as u32);
        active.pending.extend_from_slice(stored);
        let usage = manifest.segments.entry(segment).or_default();
        usage.len = active.len();
        usage.values += stored.len() as u64;
        usage.is_compressed |= stored.len() < value.len();
        if active.pending.len() >= WRITE_BYTES {
            active.write(&self.options)?;
        }
        // In steps, as for the database file: the Raft log usually waits for the same disk.
        if active.written - active.synced >= SYNC_STEP as u64 {
            active.sync(&self.options)?;
        }
        Ok(Location { segment, offset, stored_len: stored.len() as u32 })
    }

    /// Makes all appended values durable.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.active.as_mut().map_or(Ok(()), |active| active.sync(&self.options))
    }

    /// Ends the active segment, which must be synced. The next value begins a new one.
    pub(crate) fn seal(&mut self) {
        self.active = None;
    }

    pub(crate) fn active_id(&self) -> Option<u32> {
        self.active.as_ref().map(|active| active.segment.id)
    }

    fn begin(&mut self, manifest: &Manifest, segments: &mut Segments) -> io::Result<Active> {
        if self.compressor.is_none() && self.options.compression == Compression::Zstd {
            self.compressor = Some(Compressor::new()?);
        }
        let dictionary = self.compressor.as_mut().map(Compressor::begin_segment).transpose()?;
        let pending = header(dictionary.unwrap_or_default());
        let segment = Arc::new(self.directory.create(self.options.no_sync)?);
        segments.insert(segment.id, Arc::clone(&segment));
        let limit = (manifest.segment_bytes() / SHARE).max(self.options.segment_bytes).min(MAX_SEGMENT);
        Ok(Active { segment, limit, pending, written: 0, synced: 0 })
    }
}

impl Active {
    fn len(&self) -> u64 {
        self.written + self.pending.len() as u64
    }

    fn write(&mut self, options: &Options) -> io::Result<()> {
        if let Some(faults) = &options.faults {
            faults.write(self.written, self.pending.len())?;
        }
        self.segment.file.write_all_at(&self.pending, self.written)?;
        self.written = self.len();
        self.pending.clear();
        self.pending.shrink_to(2 * WRITE_BYTES);
        Ok(())
    }

    fn sync(&mut self, options: &Options) -> io::Result<()> {
        if self.synced == self.len() {
            return Ok(());
        }
        self.write(options)?;
        try_reach(Failpoint::SegmentBeforeSync)?;
        if let Some(faults) = &options.faults {
            faults.sync_segment(self.segment.path())?;
        }
        if !options.no_sync {
            self.segment.file.sync_data()?;
        }
        reach(Failpoint::SegmentAfterSync);
        self.synced = self.written;
        Ok(())
    }
}
