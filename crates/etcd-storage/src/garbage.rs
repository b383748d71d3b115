//! Garbage collection: finds the space that is worth a copy. [`crate::defragment`] makes the copy.
//!
//! A segment without live values needs no copy. The commit that deletes its last value removes it.

use std::collections::BTreeSet;

use crate::manifest::{Manifest, Usage};
use crate::values::Compression;

/// The share of free space from which the database file is worth a copy, in percent. New rows reuse less by themselves.
const FREE_PERCENT: u64 = 40;

/// The size of the segments that are merged by any collection, in bytes. Each restart can leave one.
const SMALL_SEGMENT: u64 = 512 << 10;

/// The size of the values that one collection in the background may move in any case, in bytes. They exist twice until
/// it ends.
const BACKGROUND_BYTES: u64 = 4 << 30;

/// The priority of a collection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    /// An operator has requested it, and is waiting.
    Requested,
    /// The member has started it. Writes come first.
    Background,
}

impl Urgency {
    /// Returns whether a segment has enough garbage.
    fn is_sparse(self, usage: &Usage) -> bool {
        let percent = if self == Self::Requested { 10 } else { 30 };
        usage.garbage() * 100 >= usage.values * percent
    }
}

/// Returns the size of a new file with the rows of `manifest`, in bytes.
pub(crate) fn compact_file(manifest: &Manifest) -> u64 {
    manifest.redb_bytes + manifest.redb_bytes / 8
}

/// Returns the free bytes of a database file of this size, if they are worth a copy.
pub(crate) fn in_file(file: u64, manifest: &Manifest) -> u64 {
    // Rows of some sizes fill pages badly. That space was never freed, and a copy would have it again.
    let free = file.saturating_sub(compact_file(manifest)).min(manifest.freed_bytes * 2);
    if free * 100 >= file * FREE_PERCENT { free } else { 0 }
}

/// Returns the bytes of garbage in the segments that are worth a copy.
pub(crate) fn in_segments(manifest: &Manifest, urgency: Urgency) -> u64 {
    manifest.segments.values().filter(|usage| urgency.is_sparse(usage)).map(Usage::garbage).sum()
}

/// Returns the segments whose live values should move, those with the most garbage first, as far as they fit in half of
/// `space` bytes.
pub(crate) fn victims(
    manifest: &Manifest,
    urgency: Urgency,
    compression: Compression,
    space: u64,
) -> BTreeSet<u32> {
    let must_decompress = |usage: &Usage| usage.is_compressed && compression == Compression::None;
    let is_wanted =
        |usage: &Usage| urgency.is_sparse(usage) || usage.len < SMALL_SEGMENT || must_decompress(usage);
    let mut wanted: Vec<_> = manifest.segments.iter().filter(|(_, usage)| is_wanted(usage)).collect();
    wanted.sort_by_key(|(_, usage)| usage.live * 1000 / usage.values.max(1));

    let live: u64 = manifest.segments.values().map(|usage| usage.live).sum();
    let ratio = manifest.bytes.saturating_sub(manifest.redb_bytes).div_ceil(live.max(1)).max(1);
    let mut budget = match urgency {
        Urgency::Requested => space / 2,
        // Each collection copies the database file, too, so it must move enough to be worth that.
        Urgency::Background => (space / 2).min(BACKGROUND_BYTES.max(4 * manifest.redb_bytes)),
    };
    let fitting = wanted.into_iter().map_while(|(id, usage)| {
        budget = budget.checked_sub(usage.live * if must_decompress(usage) { ratio } else { 1 })?;
        Some(*id)
    });
    fitting.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: u64 = 1 << 20;

    #[test]
    fn the_sparsest_segments_that_fit_are_collected() {
        let usage = |len, live| Usage { len, values: len, live, is_compressed: true };
        let usages = [
            usage(100 * MB, 100 * MB),
            usage(100 * MB, 80 * MB),
            usage(100 * MB, 10 * MB),
            usage(9000, 9000),
        ];
        let manifest =
            Manifest { segments: (0..).zip(usages).collect(), bytes: 500 * MB, ..Manifest::new(1) };
        let table = [
            (Urgency::Background, Compression::Zstd, 1000, vec![2, 3]),
            (Urgency::Requested, Compression::Zstd, 1000, vec![1, 2, 3]),
            (Urgency::Requested, Compression::Zstd, 100, vec![2]),
            (Urgency::Requested, Compression::Zstd, 10, vec![]),
            (Urgency::Background, Compression::None, 2000, vec![0, 1, 2, 3]),
            (Urgency::Background, Compression::None, 1000, vec![1, 2]),
        ];
        for (urgency, compression, space, want) in table {
            let found = Vec::from_iter(victims(&manifest, urgency, compression, space * MB));
            assert_eq!(found, want, "{urgency:?} {compression:?} {space}");
        }
        assert_eq!(in_segments(&manifest, Urgency::Background), 90 * MB);
    }

    #[test]
    fn a_file_is_copied_if_deletes_have_freed_much_of_it() {
        for (file, rows, freed, want) in
            [(100, 8, 80, 91), (100, 64, 80, 0), (100, 8, 0, 0), (100, 8, 25, 50)]
        {
            let manifest = Manifest { redb_bytes: rows * MB, freed_bytes: freed * MB, ..Manifest::new(1) };
            assert_eq!(in_file(file * MB, &manifest), want * MB, "{file} {rows} {freed}");
        }
    }
}
