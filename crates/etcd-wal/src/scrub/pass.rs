//! Reads the segments of one pass, a window at a time.

use std::collections::VecDeque;
use std::io;
use std::path::Path;

use crate::decode::{Decoder, Step, frame_size};
use crate::disk::{Disk, DiskFile};
use crate::error::At as _;
use crate::inventory::Extent;
use crate::read::read_at;
use crate::segment::SegmentName;
use crate::verify::TypeCheck;
use crate::{Corruption, OpenError, Record};

/// The limits of a read, in bytes. The smallest one holds the header of a segment.
const MIN_WINDOW: u64 = 512;
const MAX_WINDOW: u64 = 1 << 20;

/// The position of a scrubber.
#[derive(Clone, Debug, Default)]
pub(super) struct Pass {
    /// The current segment, and the later ones.
    remaining: VecDeque<Extent>,
    /// The end of the checked records in the current segment.
    offset: u64,
    /// The checksum at `offset`, unless that is 0.
    crc: Option<u32>,
    /// The end of the segment before, until the current one has shown that it continues there.
    previous: Option<End>,
    types: TypeCheck,
}

#[derive(Clone, Copy, Debug)]
struct End {
    name: SegmentName,
    offset: u64,
    crc: u32,
}

/// An error, and the segment that has it.
pub(super) struct Finding {
    pub(super) name: SegmentName,
    pub(super) error: OpenError,
}

/// The records at the beginning of a window.
struct Window {
    /// Their size in bytes.
    length: u64,
    /// The checksum in the first record of the segment, if the window begins there.
    first_crc: Option<u32>,
}

impl Pass {
    pub(super) fn new(extents: Vec<Extent>) -> Self {
        Self { remaining: extents.into(), ..Self::default() }
    }

    pub(super) fn is_done(&self) -> bool {
        self.remaining.is_empty()
    }

    /// Continues at the beginning of the segment after this one.
    pub(super) fn skip_through(&mut self, name: SegmentName) {
        *self = Self::new(self.remaining.iter().copied().filter(|extent| extent.name > name).collect());
    }

    /// Checks about `wanted` bytes of the current segment. Returns their number.
    pub(super) fn advance(&mut self, disk: &dyn Disk, dir: &Path, wanted: u64) -> Result<u64, Finding> {
        let Some(&extent) = self.remaining.front() else { return Ok(0) };
        let name = extent.name;
        let found = |error| Finding { name, error };
        let file = open(disk, dir, extent).map_err(found)?;
        if self.offset == 0 {
            // The disk is checked, not the page cache.
            file.drop_cache();
        }
        let window = self.read(&*file, &name.path(dir), extent, wanted).map_err(found)?;
        // The header has confirmed its own checksum. So it is the earlier segment that has lost its end.
        if let Some(end) = self.previous.take().filter(|end| Some(end.crc) != window.first_crc) {
            let error = damaged(&end.name.path(dir), end.offset, Corruption::Incomplete);
            return Err(Finding { name: end.name, error });
        }
        self.offset += window.length;
        if window.length == 0 || self.offset >= extent.length {
            file.drop_cache();
            self.previous = self.crc.take().map(|crc| End { name, offset: self.offset, crc });
            self.offset = 0;
            self.remaining.pop_front();
        }
        Ok(window.length)
    }

    /// Reads and checks the next records. There are none if a closed segment continues with zeros.
    fn read(
        &mut self,
        file: &dyn DiskFile,
        path: &Path,
        extent: Extent,
        wanted: u64,
    ) -> Result<Window, OpenError> {
        let left = extent.length - self.offset;
        let mut size = wanted.clamp(MIN_WINDOW, MAX_WINDOW).min(left);
        loop {
            let mut bytes = vec![0; size as usize];
            read_at(file, path, &mut bytes, self.offset)?;
            let start = self.offset;
            let (window, stop) = self
                .decode(&bytes, extent.name)
                .map_err(|(offset, damage)| damaged(path, start + offset, damage))?;
            let may_end = stop == Step::End && self.remaining.len() > 1;
            if window.length > 0 || may_end {
                return Ok(window);
            }
            let larger = frame_size(&bytes).filter(|&frame| frame > size && frame <= left);
            size = larger.ok_or_else(|| damaged(path, start, Corruption::Hole))?;
        }
    }

    /// Checks the complete records at the beginning of `bytes`. Returns them, and what follows.
    fn decode(&mut self, bytes: &[u8], name: SegmentName) -> Result<(Window, Step), (u64, Corruption)> {
        let mut decoder = match self.crc {
            Some(crc) => Decoder::resume(bytes, crc),
            None => Decoder::new(bytes, name.first_crc()),
        };
        let mut first_crc = None;
        let stop = loop {
            let offset = decoder.offset();
            let record = match decoder.step().map_err(|damage| (offset, damage))? {
                Step::Record(located) => located.record,
                stop => break stop,
            };
            if !decoder.lost_words().is_empty() {
                return Err((offset, Corruption::Hole));
            }
            if let Record::Crc(crc) = record
                && self.offset + offset == 0
            {
                first_crc = Some(crc);
            }
            self.types.check(&record).map_err(|damage| (offset, damage))?;
        };
        if !decoder.past_header() {
            return Err((decoder.offset(), Corruption::Incomplete));
        }
        self.crc = decoder.crc();
        Ok((Window { length: decoder.offset(), first_crc }, stop))
    }
}

/// Opens a segment by its name, and checks its length.
pub(super) fn open(disk: &dyn Disk, dir: &Path, extent: Extent) -> Result<Box<dyn DiskFile>, OpenError> {
    let path = extent.name.path(dir);
    let file = match disk.open(&path, false) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(OpenError::Removed { path }),
        file => file.at(&path)?,
    };
    let length = file.len().at(&path)?;
    if length < extent.length { Err(damaged(&path, length, Corruption::Incomplete)) } else { Ok(file) }
}

fn damaged(path: &Path, offset: u64, damage: Corruption) -> OpenError {
    OpenError::Damaged { path: path.to_path_buf(), offset, damage }
}
