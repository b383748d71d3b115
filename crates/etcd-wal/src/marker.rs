//! Sync markers, which prove that the bytes before them were synced.
//!
//! The sectors of an unsynced write can reach the disk in any order. So records after a hole prove nothing by
//! themselves. A write that follows a sync therefore begins with a *sync marker*: a checksum record, like the first record
//! of a segment. Go's etcd accepts these records anywhere, but writes no markers. A hole before a marker is corruption.
//!
//! ```text
//! marker | length: 4 to 8 | 08 04 10 | checksum (varint) | zeros to 16 bytes |
//! ```
//!
//! After a hole, the beginnings of the records are unknown, and the value of a client can look like a marker. The
//! writer looks for such bytes. Before it writes them, it syncs two markers in a row, which *suspend* the search until the
//! next single marker. So no value can make a torn write look like corruption.

use crate::encode::{kind, length_word};

/// The state of a segment's markers, which applies to the bytes after its last record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Markers {
    /// The number of markers in the newest run.
    run: u8,
    /// Whether the last record is a marker.
    at_end: bool,
}

impl Markers {
    /// Notes the next record.
    pub(crate) fn note(&mut self, is_marker: bool) {
        if is_marker {
            self.run = if self.at_end { self.run.saturating_add(1) } else { 1 };
        }
        self.at_end = is_marker;
    }

    /// Returns whether there was a marker. Go's etcd and earlier versions of this crate write none.
    pub(crate) fn exist(self) -> bool {
        self.run > 0
    }

    /// Returns whether bytes that look like a marker, in the write that follows, are one.
    pub(crate) fn are_reliable(self) -> bool {
        self.run == 1
    }

    /// Returns whether the next write must begin with a marker, once all records are synced.
    ///
    /// The first write to a log without markers has none. The storage may still be ahead of such a log, and this write
    /// ends that.
    pub(crate) fn is_next_due(self) -> bool {
        self.exist() && !self.at_end
    }
}

/// Returns whether `bytes`, which begin at a multiple of 8, contain a marker or something that looks like one.
pub(crate) fn is_in(bytes: &[u8]) -> bool {
    let (words, _) = bytes.as_chunks::<8>();
    let is_length = |word: [u8; 8]| (4..=8).any(|length| length_word(length).0 == u64::from_le_bytes(word));
    words.windows(2).any(|pair| pair[1].starts_with(&[0x08, kind::CRC, 0x10]) && is_length(pair[0]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encode::Encoder;

    #[test]
    fn a_marker_is_found_with_each_length_of_its_checksum() {
        for crc in [0, 1 << 7, 1 << 14, 1 << 21, u32::MAX] {
            let mut encoder = Encoder::new(crc);
            encoder.sync_marker();
            assert!(is_in(&[&[7; 24], encoder.bytes()].concat()), "{crc}");
            assert!(!is_in(&[&[7; 4], encoder.bytes(), &[7; 4]].concat()), "it is not aligned");
        }
    }

    #[test]
    fn two_markers_in_a_row_suspend_the_search_until_a_single_one() {
        let mut markers = Markers::default();
        let steps =
            [(false, false), (true, true), (false, true), (true, true), (true, false), (false, false)];
        for (is_marker, are_reliable) in steps.into_iter().chain([(true, true)]) {
            markers.note(is_marker);
            assert_eq!(markers.are_reliable(), are_reliable);
        }
    }
}
