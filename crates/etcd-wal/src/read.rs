//! Reads segments.

use std::path::Path;

use crate::decode::{Decoder, LostWord, Step, is_zero};
use crate::disk::{Disk, DiskFile};
use crate::error::At as _;
use crate::marker::{self, Markers};
use crate::segment::SegmentName;
use crate::{Corruption, OpenError, Record};

/// Maximum length of a segment, in bytes. A segment is read into memory as a whole.
const MAX_SEGMENT: u64 = 2 << 30;

/// The number of bytes in one read.
const BLOCK: usize = 256 << 10;

/// Reads a whole segment.
///
/// The unused part of a segment holds zeros. They are not copied, so the kernel needs no memory for that part.
pub(crate) fn read(file: &dyn DiskFile, path: &Path) -> Result<Vec<u8>, OpenError> {
    let length = file.len().at(path)?;
    if length > MAX_SEGMENT {
        return Err(OpenError::TooLarge { path: path.to_path_buf(), length });
    }
    let mut bytes = vec![0; length as usize];
    let mut block = vec![0; BLOCK.min(bytes.len())];
    for (target, offset) in bytes.chunks_mut(BLOCK).zip((0..).step_by(BLOCK)) {
        let block = &mut block[..target.len()];
        read_at(file, path, block, offset)?;
        if !is_zero(block) {
            target.copy_from_slice(block);
        }
    }
    Ok(bytes)
}

/// Fills `buffer` from a segment. Data that the disk has lost is corruption, and never a torn tail: it may have been synced.
pub(crate) fn read_at(
    file: &dyn DiskFile,
    path: &Path,
    buffer: &mut [u8],
    offset: u64,
) -> Result<(), OpenError> {
    file.read_at(buffer, offset).at(path).map_err(|error| match error.source.raw_os_error() {
        Some(errno) if etcd_files::is_data_loss(&error.source) => {
            OpenError::Damaged { path: error.path, offset, damage: Corruption::Unreadable { errno } }
        }
        _ => error.into(),
    })
}

/// Opens a segment without a lock, and reads it.
pub(crate) fn read_segment(disk: &dyn Disk, dir: &Path, name: SegmentName) -> Result<Vec<u8>, OpenError> {
    let path = name.path(dir);
    read(&*disk.open(&path, false).at(&path)?, &path)
}

/// The result of reading one segment.
#[derive(Debug)]
pub(crate) struct Scan {
    /// End of the last complete record.
    pub(crate) end: u64,
    /// Checksum at that position.
    pub(crate) crc: u32,
    /// Whether a torn write follows.
    pub(crate) torn: bool,
    /// Words to write back before `end`.
    pub(crate) lost_words: Vec<LostWord>,
    pub(crate) markers: Markers,
}

/// Passes each record of a segment to `visit`. Only the last segment may be torn, and never in its header:
/// the header is synced before the segment gets its name. Nothing before a sync marker may be torn.
pub(crate) fn scan(
    bytes: &[u8],
    crc: Option<u32>,
    last: bool,
    mut visit: impl FnMut(u64, Record) -> Result<(), Corruption>,
) -> Result<Scan, (u64, Corruption)> {
    let mut decoder = Decoder::new(bytes, crc);
    loop {
        let offset = decoder.offset();
        let torn = match decoder.step().map_err(|damage| (offset, damage))? {
            Step::Record(located) => {
                visit(located.offset, located.record).map_err(|damage| (offset, damage))?;
                continue;
            }
            Step::End => false,
            Step::Torn => true,
        };
        let markers = decoder.markers();
        // A marker that begins the torn write says nothing about that write.
        let later = bytes.get(offset as usize + 8..).unwrap_or_default();
        if torn && markers.are_reliable() && marker::is_in(later) {
            return Err((offset, Corruption::Hole));
        }
        if let Some(word) = decoder.lost_words().first().filter(|_| !last) {
            return Err((word.offset, Corruption::Incomplete));
        }
        let incomplete = torn && !last || !decoder.past_header();
        return match (incomplete, decoder.crc()) {
            (false, Some(crc)) => {
                Ok(Scan { end: offset, crc, torn, lost_words: decoder.lost_words().to_vec(), markers })
            }
            _ => Err((offset, Corruption::Incomplete)),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FsDisk;

    #[test]
    fn bytes_after_empty_blocks_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("segment");
        let mut bytes = vec![0; 4 * BLOCK + 3];
        for position in [0, 3 * BLOCK - 1, 4 * BLOCK + 2] {
            bytes[position] = 1;
        }
        std::fs::write(&path, &bytes).unwrap();
        assert!(read(&*FsDisk.open(&path, false).unwrap(), &path).unwrap() == bytes);
    }
}
