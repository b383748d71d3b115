//! Changes that are not in the database yet.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;

use crate::Bucket;
use crate::batch::Op;
use crate::size::size_in_etcd;

/// Memory that is counted for each row in addition to its bytes.
const ROW_OVERHEAD: usize = 96;

/// Number of rows for which an empty buffer keeps its memory, for each bucket.
const MAX_KEPT: usize = 16 << 10;

/// The changes of all buckets since one commit.
#[derive(Debug, Default)]
pub(crate) struct Buffer {
    overlays: [Overlay; Bucket::ALL.len()],
    ops: usize,
    bytes: usize,
    etcd_bytes: u64,
}

/// The changes of one bucket: the value of each key, or `None` if it was deleted.
///
/// Most keys arrive in ascending order, like revisions, and are appended to `sorted`. Other keys go to
/// `rest`. If a key is in both, `rest` has the later value.
#[derive(Debug, Default)]
pub(crate) struct Overlay {
    sorted: Vec<(Bytes, Option<Bytes>)>,
    rest: BTreeMap<Bytes, Option<Bytes>>,
}

impl Buffer {
    /// Applies one change.
    pub(crate) fn apply(&mut self, op: Op) {
        self.ops += 1;
        self.bytes += op.key.len() + op.value.as_ref().map_or(0, Bytes::len) + ROW_OVERHEAD;
        self.etcd_bytes += op.value.as_ref().map_or(0, |value| size_in_etcd(op.key.len() + value.len()));
        self.overlays[op.bucket.index()].insert(op.key, op.value);
    }

    /// Empties the buffer for the next commit. It keeps a limited amount of memory, because allocating it
    /// again costs a page fault for every 4 KiB.
    pub(crate) fn clear(&mut self) {
        for overlay in &mut self.overlays {
            overlay.sorted.clear();
            overlay.sorted.shrink_to(MAX_KEPT);
            overlay.rest.clear();
        }
        self.ops = 0;
        self.bytes = 0;
        self.etcd_bytes = 0;
    }

    /// Returns the changes of one bucket.
    pub(crate) fn overlay(&self, bucket: Bucket) -> &Overlay {
        &self.overlays[bucket.index()]
    }

    /// Returns the number of changes.
    pub(crate) fn ops(&self) -> usize {
        self.ops
    }

    /// Returns the size of the keys and values, in bytes.
    pub(crate) fn row_bytes(&self) -> usize {
        self.bytes - self.ops * ROW_OVERHEAD
    }

    /// Returns the size of the rows in a file of Go's etcd, in bytes.
    pub(crate) fn etcd_bytes(&self) -> u64 {
        self.etcd_bytes
    }

    /// Returns the approximate memory of the changes, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Overlay {
    /// Returns the change of `key`, if there is one: its new value, or `None` if it was deleted.
    pub(crate) fn get(&self, key: &[u8]) -> Option<&Option<Bytes>> {
        if !self.rest.is_empty()
            && let Some(value) = self.rest.get(key)
        {
            return Some(value);
        }
        let (last, value) = self.sorted.last()?;
        match key.cmp(last) {
            Ordering::Greater => None,
            Ordering::Equal => Some(value),
            Ordering::Less => {
                let at = self.sorted.binary_search_by(|(other, _)| other.as_ref().cmp(key)).ok()?;
                Some(&self.sorted[at].1)
            }
        }
    }

    /// Returns the changes in a range of keys, in ascending order.
    pub(crate) fn range<'a>(
        &'a self,
        start: Bound<&'a [u8]>,
        end: Bound<&'a [u8]>,
    ) -> Merge<'a, impl Iterator<Item = Change<'a>>, impl Iterator<Item = Change<'a>>> {
        let from = self.sorted.partition_point(|(key, _)| match start {
            Bound::Included(start) => key.as_ref() < start,
            Bound::Excluded(start) => key.as_ref() <= start,
            Bound::Unbounded => false,
        });
        let sorted = self.sorted[from..].iter().map(|(key, value)| (key, value)).take_while(
            move |(key, _)| match end {
                Bound::Included(end) => key.as_ref() <= end,
                Bound::Excluded(end) => key.as_ref() < end,
                Bound::Unbounded => true,
            },
        );
        let rest = is_valid(start, end).then(|| self.rest.range::<[u8], _>((start, end)));
        Merge::new(rest.into_iter().flatten(), sorted)
    }

    /// Returns all changes, in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Change<'_>> {
        self.range(Bound::Unbounded, Bound::Unbounded)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.sorted.is_empty() && self.rest.is_empty()
    }

    fn insert(&mut self, key: Bytes, value: Option<Bytes>) {
        match self.sorted.last_mut() {
            Some((last, old)) if *last == key => *old = value,
            Some((last, _)) if *last > key => {
                self.rest.insert(key, value);
            }
            _ => self.sorted.push((key, value)),
        }
    }
}

/// A changed key and its value, if it has one.
pub(crate) type Change<'a> = (&'a Bytes, &'a Option<Bytes>);

/// Merges two ascending sequences. If both have a key, the entry of the first one is used.
pub(crate) struct Merge<'a, A: Iterator<Item = Change<'a>>, B: Iterator<Item = Change<'a>>> {
    first: std::iter::Peekable<A>,
    second: std::iter::Peekable<B>,
}

impl<'a, A: Iterator<Item = Change<'a>>, B: Iterator<Item = Change<'a>>> Merge<'a, A, B> {
    pub(crate) fn new(first: A, second: B) -> Self {
        Self { first: first.peekable(), second: second.peekable() }
    }
}

impl<'a, A: Iterator<Item = Change<'a>>, B: Iterator<Item = Change<'a>>> Iterator for Merge<'a, A, B> {
    type Item = Change<'a>;

    fn next(&mut self) -> Option<Change<'a>> {
        let (Some((first, _)), Some((second, _))) = (self.first.peek(), self.second.peek()) else {
            return self.first.next().or_else(|| self.second.next());
        };
        match first.cmp(second) {
            Ordering::Less => self.first.next(),
            Ordering::Greater => self.second.next(),
            Ordering::Equal => {
                self.second.next();
                self.first.next()
            }
        }
    }
}

/// Returns whether a range can contain keys. `BTreeMap::range` panics for other ranges.
pub(crate) fn is_valid(start: Bound<&[u8]>, end: Bound<&[u8]>) -> bool {
    match (start, end) {
        (Bound::Unbounded, _) | (_, Bound::Unbounded) => true,
        (Bound::Included(start), Bound::Included(end)) => start <= end,
        (Bound::Included(start) | Bound::Excluded(start), Bound::Included(end) | Bound::Excluded(end)) => {
            start < end
        }
    }
}
