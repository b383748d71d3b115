//! Decodes records, and distinguishes torn writes from damage.
//!
//! After a crash, each 512-byte sector that was not synced holds either the new bytes or the old ones. The
//! old ones are zeros, as in the whole unused part of a segment. So there are two signs of a torn write: a *whole
//! sector of zeros* inside a record, or a file that ends inside a record. Everything else is damage: a length
//! word with unexpected bits, a record that contradicts its length, a wrong checksum although no sector is
//! missing. A length word itself cannot be torn: it has eight bytes and is aligned to eight bytes. A later sync marker
//! proves that what looks torn is damage; the caller looks for one.
//!
//! Two words of a record can be restored if they were alone in a lost sector. The first word is the length,
//! which follows from the rest of the record. The last word can be restored if only one of its bits was set,
//! because the checksum tells which one. A flipped bit in a synced record can leave the same bytes, but the
//! restored record is the same in both cases.

use std::ops::Range;

use crc32c::crc32c_append;
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{Entry, EntryType, HardState};
use etcd_proto::walpb;

use crate::encode::{kind, length_word};
use crate::header::{Header, Parsed, varint};
use crate::marker::Markers;
use crate::syndrome::{self, Flip};
use crate::{Corruption, Metadata};

/// The unit in which disks write, in bytes.
///
/// Source: etcd `server/storage/wal/decoder.go` minSectorSize.
pub(crate) const SECTOR: usize = 512;
const WORD: usize = 8;
/// The maximum size of a record's type, checksum and data length together, in bytes.
const MAX_HEADER: usize = 2 + 6 + 10;

/// One record of the log.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Record {
    /// Member and cluster that the log belongs to; the second record of each segment.
    Metadata(Metadata),
    /// A Raft entry.
    Entry(Entry),
    /// Term, vote and commit index.
    HardState(HardState),
    /// Checksum of all records before this one: the first record of a segment, or a sync marker.
    Crc(u32),
    /// A snapshot mark: the storage held all entries up to this index, with this Raft configuration.
    Mark(walpb::Snapshot),
}

/// A record and its position.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Located {
    /// Byte offset of its length word in the segment.
    pub offset: u64,
    /// The record.
    pub record: Record,
}

/// The result of one decoding step.
#[derive(Debug, PartialEq)]
pub(crate) enum Step {
    Record(Located),
    /// The end of the log: only zeros follow, or nothing.
    End,
    /// A write that a crash cut short, provided that this is the last segment.
    Torn,
}

/// Reads the records of one segment.
#[derive(Debug)]
pub(crate) struct Decoder<'a> {
    bytes: &'a [u8],
    offset: usize,
    records: usize,
    /// Checksum of all records so far. `None` if earlier segments were not read; the first record sets it
    /// then.
    crc: Option<u32>,
    lost_words: Vec<LostWord>,
    markers: Markers,
}

/// A word that was alone in a lost sector, and could be restored from the rest of its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LostWord {
    pub(crate) offset: u64,
    /// The bytes to write back.
    pub(crate) bytes: [u8; WORD],
}

impl<'a> Decoder<'a> {
    pub(crate) fn new(bytes: &'a [u8], crc: Option<u32>) -> Self {
        Self { bytes, offset: 0, records: 0, crc, lost_words: Vec::new(), markers: Markers::default() }
    }

    /// Continues a segment after its header. `bytes` begin with a record, and `crc` is the checksum before it.
    pub(crate) fn resume(bytes: &'a [u8], crc: u32) -> Self {
        Self { records: 2, ..Self::new(bytes, Some(crc)) }
    }

    pub(crate) fn markers(&self) -> Markers {
        self.markers
    }

    pub(crate) fn offset(&self) -> u64 {
        self.offset as u64
    }

    pub(crate) fn crc(&self) -> Option<u32> {
        self.crc
    }

    /// Returns the words to write back, so that the file holds the records that were returned.
    pub(crate) fn lost_words(&self) -> &[LostWord] {
        &self.lost_words
    }

    /// Returns whether the segment's first two records were read.
    pub(crate) fn past_header(&self) -> bool {
        self.records >= 2
    }

    /// Decodes the next record. The position changes only if a record is returned.
    pub(crate) fn step(&mut self) -> Result<Step, Corruption> {
        let rest = &self.bytes[self.offset..];
        let Some((word, _)) = rest.split_first_chunk::<WORD>() else {
            return Ok(if is_zero(rest) { Step::End } else { Step::Torn });
        };
        match u64::from_le_bytes(*word) {
            0 => self.step_at_zero(),
            word => self.step_frame(word),
        }
    }

    fn step_frame(&mut self, word: u64) -> Result<Step, Corruption> {
        let (length, padding) = lengths(word).ok_or(Corruption::Length)?;
        let start = self.offset + WORD;
        let end =
            start.checked_add(length).and_then(|end| end.checked_add(padding)).ok_or(Corruption::Length)?;
        let body = &self.bytes[start..end.min(self.bytes.len())];
        let header = match Header::parse(body, length) {
            Parsed::Header(header) => header,
            // The bytes contradict the length because a sector was lost, or they are damaged.
            Parsed::Bad if self.contains_lost_sector(start..end.min(start + MAX_HEADER)) => {
                return Ok(Step::Torn);
            }
            Parsed::Bad => return Err(Corruption::Length),
            Parsed::Short => return Ok(Step::Torn),
        };
        if end > self.bytes.len() {
            return Ok(Step::Torn);
        }
        let data = &body[header.data.clone()];
        let crc = self.crc_after(&header, data);
        if crc != header.crc {
            if self.records == 0 {
                return Err(Corruption::Chain);
            }
            return self.step_mismatch(&header, crc ^ header.crc, start..end);
        }
        if !is_zero(&body[length..]) {
            return Err(Corruption::Padding);
        }
        self.accept(&header, data, end)
    }

    /// Handles a record in `range` with a wrong checksum: torn, damaged, or with a last word that can be
    /// restored.
    fn step_mismatch(
        &mut self,
        header: &Header,
        difference: u32,
        range: Range<usize>,
    ) -> Result<Step, Corruption> {
        if !self.contains_lost_sector(range.clone()) {
            return Err(Corruption::Checksum);
        }
        let mut data = self.bytes[range.clone()][header.data.clone()].to_vec();
        let last_word = range.end - WORD;
        match syndrome::one_bit(difference, data.len()) {
            None => Ok(Step::Torn),
            Some(Flip::Data { byte, mask })
                if range.start + header.data.start + byte >= last_word
                    && self.begins_lost_sector(last_word) =>
            {
                data[byte] ^= mask;
                let mut bytes = [0; WORD];
                bytes[range.start + header.data.start + byte - last_word] = mask;
                self.lost_words.push(LostWord { offset: last_word as u64, bytes });
                self.accept(header, &data, range.end)
            }
            // Lost sectors can change the checksum like one bit: by chance in 1 of 500 records of 1 MB. Markers tell
            // without such errors whether the record was synced.
            Some(_) if self.markers.exist() => Ok(Step::Torn),
            Some(_) => Err(Corruption::Checksum),
        }
    }

    /// Handles a length word of zero: the end of the log, a lost sector, or damage.
    fn step_at_zero(&mut self) -> Result<Step, Corruption> {
        let sector_end = (self.offset / SECTOR + 1) * SECTOR;
        let (sector, beyond) =
            self.bytes[self.offset..].split_at((sector_end.min(self.bytes.len())) - self.offset);
        if !is_zero(sector) {
            return Err(Corruption::Length);
        }
        if is_zero(beyond) {
            return Ok(Step::End);
        }
        if sector.len() > WORD {
            return Ok(Step::Torn);
        }
        // The length word is the last word of its sector. The record itself begins in the next sector and may
        // have survived; its header gives the length.
        let Some(header) = Header::parse_unbounded(beyond) else { return Ok(Step::Torn) };
        let (word, padding) = length_word(header.data.end);
        let data = &beyond[header.data.clone()];
        let end = self.offset + WORD + header.data.end + padding;
        if end > self.bytes.len() || self.crc_after(&header, data) != header.crc {
            return Ok(Step::Torn);
        }
        self.lost_words.push(LostWord { offset: self.offset as u64, bytes: word.to_le_bytes() });
        self.accept(&header, data, end)
    }

    fn crc_after(&self, header: &Header, data: &[u8]) -> u32 {
        match self.crc {
            Some(crc) => crc32c_append(crc, data),
            // The first record that is read starts the checksum chain.
            None => header.crc,
        }
    }

    fn accept(&mut self, header: &Header, data: &[u8], end: usize) -> Result<Step, Corruption> {
        let expected_kind = match self.records {
            0 => header.kind == kind::CRC,
            1 => header.kind == kind::METADATA,
            _ => header.kind != kind::METADATA,
        };
        if !expected_kind || (header.kind == kind::CRC) == header.has_data {
            return Err(Corruption::Kind);
        }
        let record = decode_record(header, data)?;
        let offset = self.offset();
        self.markers.note(header.kind == kind::CRC && self.records > 0);
        self.crc = Some(header.crc);
        self.offset = end;
        self.records += 1;
        Ok(Step::Record(Located { offset, record }))
    }

    /// Returns whether `range` contains a whole sector of zeros, not counting the sector of the length word.
    fn contains_lost_sector(&self, range: Range<usize>) -> bool {
        let end = range.end.min(self.bytes.len());
        ((self.offset / SECTOR + 1) * SECTOR..end)
            .step_by(SECTOR)
            .any(|sector| self.begins_lost_sector(sector))
    }

    /// Returns whether a sector begins at `at` and holds only zeros.
    fn begins_lost_sector(&self, at: usize) -> bool {
        at.is_multiple_of(SECTOR) && is_zero(&self.bytes[at..(at + SECTOR).min(self.bytes.len())])
    }
}

/// Returns the length of the record and of the padding that a length word announces, if the word is valid.
fn lengths(word: u64) -> Option<(usize, usize)> {
    let length = usize::try_from(word & !(0xff << 56)).ok()?;
    let (expected, padding) = length_word(length);
    (word == expected).then_some((length, padding))
}

/// Returns the size of the frame that begins with `bytes`, according to its length word.
pub(crate) fn frame_size(bytes: &[u8]) -> Option<u64> {
    let (length, padding) = lengths(u64::from_le_bytes(*bytes.first_chunk()?))?;
    Some(length as u64 + (WORD + padding) as u64)
}

fn decode_record(header: &Header, data: &[u8]) -> Result<Record, Corruption> {
    match header.kind {
        kind::METADATA => {
            let [node_id, cluster_id] = numbers(data)?;
            Ok(Record::Metadata(Metadata { node_id, cluster_id }))
        }
        kind::ENTRY => {
            let entry = Entry::decode(data).map_err(|_| Corruption::Content)?;
            let known = EntryType::try_from(entry.r#type).map_err(|_| Corruption::Content)?;
            // A configuration change always has data. Without data, this is a hard state with a damaged type.
            let empty_change = known != EntryType::EntryNormal && entry.data.is_empty();
            if empty_change { Err(Corruption::Content) } else { Ok(Record::Entry(entry)) }
        }
        kind::STATE => {
            let [term, vote, commit] = numbers(data)?;
            Ok(Record::HardState(HardState { term, vote, commit }))
        }
        kind::CRC => Ok(Record::Crc(header.crc)),
        kind::SNAPSHOT => walpb::Snapshot::decode(data).map(Record::Mark).map_err(|_| Corruption::Content),
        _ => Err(Corruption::Kind),
    }
}

/// Decodes fields 1 to N of a message that contains only numbers. Any other content means that the record's
/// type is wrong; no checksum covers the type.
fn numbers<const N: usize>(mut data: &[u8]) -> Result<[u64; N], Corruption> {
    let mut values = [0; N];
    let mut last = 0;
    while let Some((&tag, rest)) = data.split_first() {
        let number = usize::from(tag >> 3);
        if tag & 7 != 0 || number <= last || number > N {
            return Err(Corruption::Content);
        }
        let (value, length) = varint(rest).ok_or(Corruption::Content)?;
        values[number - 1] = value;
        last = number;
        data = &rest[length..];
    }
    Ok(values)
}

/// Returns whether `bytes` are all zero.
pub(crate) fn is_zero(bytes: &[u8]) -> bool {
    // Compares each byte with the one before it. This is one call of memcmp, which is fast in unoptimised
    // builds too.
    bytes.split_first().is_none_or(|(&first, rest)| first == 0 && *rest == bytes[..rest.len()])
}

#[cfg(test)]
mod tests;
