//! Builds the index from the stored rows.

use std::ops::Range;

use super::tree::{Key, Tree};
use crate::key_index::KeyIndex;
use crate::revision::Change;

/// The minimum number of rows that are sorted together.
const MIN_BATCH: usize = 1 << 14;

/// The number of bytes of a key that one pass of the sort compares.
const DIGIT_BYTES: usize = 7;

/// Collects rows in the order of their revisions, and sorts them by key in batches. That is faster than a search for each
/// row, which waits for memory at each step.
#[derive(Debug, Default)]
pub(crate) struct Loader {
    /// The keys of earlier batches, in order.
    keys: Vec<(Key, KeyIndex)>,
    batch: Vec<Row>,
    /// The keys of the batch, one after another.
    bytes: Vec<u8>,
}

#[derive(Debug)]
struct Row {
    key: Range<usize>,
    change: Change,
    created: i64,
    version: i64,
}

impl Loader {
    /// Adds a row of `key`. Its revision must be higher than all earlier ones.
    pub(crate) fn add(&mut self, key: &[u8], change: Change, created: i64, version: i64) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(key);
        self.batch.push(Row { key: start..self.bytes.len(), change, created, version });
        // Batches grow with the index: all merges together take linear time, and a long history needs little memory.
        if self.batch.len() >= MIN_BATCH.max(self.keys.len() / 2) {
            self.merge();
        }
    }

    pub(crate) fn finish(mut self) -> Tree {
        self.merge();
        drop((self.batch, self.bytes));
        Tree::from_sorted(self.keys)
    }

    /// Moves the batch into `keys`.
    fn merge(&mut self) {
        let key_at = |position: usize| &self.bytes[self.batch[position].key.clone()];
        let mut merged = Vec::with_capacity(self.keys.len() + self.batch.len());
        let mut earlier = std::mem::take(&mut self.keys).into_iter().peekable();
        for position in radix_sort(self.batch.len(), key_at) {
            let (key, row) = (key_at(position), &self.batch[position]);
            merged.extend(std::iter::from_fn(|| earlier.next_if(|(other, _)| **other <= *key)));
            match merged.last_mut() {
                Some((last, index)) if **last == *key => index.add(row.change),
                _ => merged.push((key.into(), KeyIndex::new(row.change, row.created, row.version))),
            }
        }
        merged.extend(earlier);
        self.keys = merged;
        self.batch.clear();
        self.bytes.clear();
    }
}

/// Returns the positions `0..count` in the order of their keys. Equal keys keep their order.
///
/// It sorts by the first bytes, and then each group of equal ones by the next bytes. So it compares numbers that are next
/// to each other in memory, and reads a common prefix only once.
fn radix_sort<'a>(count: usize, key_at: impl Fn(usize) -> &'a [u8]) -> impl Iterator<Item = usize> {
    let mut order: Vec<(u64, usize)> = (0..count).map(|position| (0, position)).collect();
    let mut groups = vec![(order.as_mut_slice(), 0)];
    while let Some((group, depth)) = groups.pop() {
        for (number, position) in &mut *group {
            *number = digit(&key_at(*position)[depth..]);
        }
        group.sort_unstable();
        let ties = group.chunk_by_mut(|a, b| a.0 == b.0).filter(|tie| tie.len() > 1 && continues(tie[0].0));
        groups.extend(ties.map(|tie| (tie, depth + DIGIT_BYTES)));
    }
    order.into_iter().map(|(_, position)| position)
}

/// Returns the first bytes of `rest` as a number with the same order. Its last byte is the length, so that a key comes
/// before a longer one that continues with zeros.
fn digit(rest: &[u8]) -> u64 {
    let mut bytes = rest.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; DIGIT_BYTES + 1];
        padded[..rest.len()].copy_from_slice(rest);
        padded
    });
    bytes[DIGIT_BYTES] = rest.len().min(DIGIT_BYTES + 1) as u8;
    u64::from_be_bytes(bytes)
}

/// Returns whether the key has more bytes after this digit.
fn continues(digit: u64) -> bool {
    usize::from(digit.to_be_bytes()[DIGIT_BYTES]) > DIGIT_BYTES
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::radix_sort;

    proptest! {
        #[test]
        fn radix_sort_matches_a_stable_sort(
            // Keys with long common prefixes, which end at all positions of a digit.
            keys in prop::collection::vec(prop::collection::vec(prop_oneof![20 => Just(0_u8), 1 => any::<u8>()], 0..24), 0..60),
        ) {
            let mut expected: Vec<usize> = (0..keys.len()).collect();
            expected.sort_by_key(|position| &keys[*position]);
            prop_assert_eq!(radix_sort(keys.len(), |position| &keys[position]).collect::<Vec<_>>(), expected);
        }
    }
}
