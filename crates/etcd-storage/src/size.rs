//! The sizes of a database: on the disk, and for a quota.

use crate::garbage::{self, Urgency};
use crate::manifest::Manifest;
use crate::values::Compression;

/// The counted size of an empty database. It is that of etcd's database, so that a small quota has the same effect.
const EMPTY_BYTES: u64 = 5 * 4096;

/// The size up to which the pages of Go's etcd can be half empty, in bytes.
const SMALL_DATABASE: u64 = 256 << 10;

/// The least number of bytes for which [`Size::is_worth_reclaiming`] is true.
const MIN_RECLAIMED: u64 = 4 << 20;

/// The use of the disk in bytes, as of the last commit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Size {
    /// The size of the database file and its segments.
    pub on_disk: u64,
    /// The approximate part of it that [`crate::Storage::reclaim`] returns to the file system.
    pub reclaimable: u64,
    /// The number of segments with compressed values, if compression is off.
    to_decompress: usize,
}

impl Size {
    /// `file` is the size of the database file.
    pub(crate) fn new(file: u64, manifest: &Manifest, compression: Compression) -> Self {
        let compressed = manifest.segments.values().filter(|usage| usage.is_compressed).count();
        Self {
            on_disk: file + manifest.segment_bytes(),
            reclaimable: garbage::in_file(file, manifest)
                + garbage::in_segments(manifest, Urgency::Background),
            to_decompress: if compression == Compression::None { compressed } else { 0 },
        }
    }

    /// Returns whether [`crate::Storage::reclaim`] is due: it frees a fifth of the used disk space, or it has to
    /// decompress values.
    pub fn is_worth_reclaiming(self) -> bool {
        self.to_decompress > 0 || self.reclaimable >= MIN_RECLAIMED.max(self.on_disk / 5)
    }

    /// Returns whether less is left to reclaim than `before`.
    pub fn has_improved_on(self, before: Self) -> bool {
        self.to_decompress < before.to_decompress || self.reclaimable < before.reclaimable
    }
}

/// Returns the size that counts for a quota. `rows` is the uncompressed size of all keys and values, and `in_etcd` the
/// sum of their [`size_in_etcd`].
///
/// Members of both types must reach the quota with the same data. So this is the size of a defragmented file of Go's
/// etcd, whose pages need a quarter more than their rows, unless there are only a few.
pub(crate) fn counted(rows: u64, in_etcd: u64) -> u64 {
    EMPTY_BYTES + in_etcd.min(rows + rows / 4 + SMALL_DATABASE)
}

/// Returns the size that a row with this length of key and value can need in a file of Go's etcd, in bytes.
///
/// Pages of small rows can be half empty, so these rows count twice, but not more than two pages. Two large rows
/// share as many whole pages as they need.
pub(crate) fn size_in_etcd(bytes: usize) -> u64 {
    const PAGE: u64 = 4096;
    const ROW_HEADER: u64 = 16;
    let twice = 2 * (bytes as u64 + ROW_HEADER);
    if twice <= 4 * PAGE { twice.min(2 * PAGE) } else { twice.next_multiple_of(PAGE) / 2 }
}
