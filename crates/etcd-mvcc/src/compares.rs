//! Evaluates the compares of a transaction with many ranges.
//!
//! A small request can compare the same million keys thousands of times. All members and all other writes
//! would have to wait for it. So the keys of all ranges are read only once: The boundaries of the ranges
//! divide the key space into parts. For each part, the lowest and highest values are stored, relative to the
//! operands. This is enough to evaluate each compare.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{Compare, TxnRequest};

use crate::RangeError;
use crate::compare::{Condition, Subject};
use crate::index::Span;
use crate::restore::StoredPair;
use crate::selection::FoundKey;
use crate::view::View;

/// Up to this number, ranges are compared separately. This can stop at the first key that does not match.
const MAX_SEPARATE: usize = 16;

/// All targets. The index of each one is its number.
const ALL_TARGETS: [CompareTarget; TARGETS] = [
    CompareTarget::Version,
    CompareTarget::Create,
    CompareTarget::Mod,
    CompareTarget::Value,
    CompareTarget::Lease,
];
const TARGETS: usize = 5;

/// The rank of a value among the sorted operands of its target. It is odd if the value is equal to an
/// operand.
type Rank = usize;

/// The lowest and the highest rank for each target.
type Extent = [(Rank, Rank); TARGETS];

/// The ranges that a transaction compares.
pub(crate) struct ComparedRanges<'a> {
    /// The keys at which ranges begin or end, sorted. A part begins at each.
    boundaries: Vec<&'a [u8]>,
    /// The sorted numeric operands of each target.
    numbers: [Vec<i64>; TARGETS],
    values: Vec<&'a [u8]>,
    /// A segment tree. Its second half contains the extents of the parts, and the first half contains the
    /// combined extents. `None` means that there are no keys.
    extents: Vec<Option<Extent>>,
    /// The target, rank and part of all values that are equal to an operand.
    equal: BTreeSet<(usize, Rank, usize)>,
}

impl<'a> ComparedRanges<'a> {
    /// Reads the keys of all ranges that `request` may compare. Returns `None` if there are only a few.
    ///
    /// # Errors
    /// If the storage could not be read.
    pub(crate) fn read(view: &View<'_>, request: &'a TxnRequest) -> Result<Option<Self>, RangeError> {
        let mut compares = Vec::new();
        collect(request, &mut compares);
        if compares.len() <= MAX_SEPARATE {
            return Ok(None);
        }
        let mut ranges = Self::between(&compares);
        let needs_rows = compares.iter().any(|compare| Condition::of(compare).needs_row());
        let parts = ranges.boundaries.len();
        // The number of ranges that begin at each part, minus those that end there.
        let mut begin = vec![0_isize; parts + 1];
        for compare in &compares {
            let Range { start, end } = ranges.parts(compare);
            if start < end {
                begin[start] += 1;
                begin[end] -= 1;
            }
        }
        let mut open = 0;
        for (part, more) in begin.into_iter().take(parts).enumerate() {
            open += more;
            if open > 0 {
                ranges.read_part(view, part, needs_rows)?;
            }
        }
        for node in (1..parts).rev() {
            ranges.extents[node] = join(ranges.extents[2 * node], ranges.extents[2 * node + 1]);
        }
        Ok(Some(ranges))
    }

    fn between(compares: &[&'a Compare]) -> Self {
        let mut boundaries = Vec::new();
        let (mut numbers, mut values) = (<[Vec<i64>; TARGETS]>::default(), Vec::new());
        for compare in compares {
            boundaries.push(compare.key.as_ref());
            if compare.range_end.as_ref() != b"\0" {
                boundaries.push(compare.range_end.as_ref());
            }
            let condition = Condition::of(compare);
            if let Some(target) = condition.target {
                numbers[target as usize].push(condition.number());
            }
            values.push(condition.value());
        }
        sort(&mut boundaries);
        sort(&mut values);
        numbers.iter_mut().for_each(sort);
        let extents = vec![None; 2 * boundaries.len()];
        Self { boundaries, numbers, values, extents, equal: BTreeSet::new() }
    }

    /// Returns whether all keys in the range of `compare` satisfy it. The result is the same as of
    /// [`crate::compare::holds`].
    pub(crate) fn holds(&self, compare: &Compare) -> bool {
        let condition = Condition::of(compare);
        let Some(target) = condition.target else { return condition.holds_without_key() };
        let parts = self.parts(compare);
        let Some(extent) = self.extent(parts.clone()) else { return condition.holds_without_key() };
        let (low, high) = extent[target as usize];
        let own = self.rank(target, condition.number(), condition.value());
        match condition.result {
            Some(CompareResult::Equal) => low == own && high == own,
            Some(CompareResult::NotEqual) => {
                let target = target as usize;
                let mut equal = self.equal.range((target, own, parts.start)..(target, own, parts.end));
                equal.next().is_none()
            }
            Some(CompareResult::Greater) => low > own,
            Some(CompareResult::Less) => high < own,
            None => true,
        }
    }

    /// Returns the parts that the range of `compare` contains.
    fn parts(&self, compare: &Compare) -> Range<usize> {
        let part = |key: &[u8]| self.boundaries.partition_point(|boundary| *boundary < key);
        let end = if compare.range_end.as_ref() == b"\0" {
            self.boundaries.len()
        } else {
            part(&compare.range_end)
        };
        let start = part(&compare.key);
        start..end.max(start)
    }

    fn read_part(&mut self, view: &View<'_>, part: usize, needs_rows: bool) -> Result<(), RangeError> {
        let span = Span::Range(self.boundaries[part], self.boundaries.get(part + 1).copied());
        let parts = self.boundaries.len();
        // Filled while the index is locked. The rows are read without the lock.
        let state = RefCell::new((self, Vec::new()));
        view.inner.index.walk(
            span,
            |_, index| {
                let Some(version) = index.at(view.now()) else { return };
                let (ranges, found) = &mut *state.borrow_mut();
                if needs_rows {
                    found.push(FoundKey::new(version, Box::default()));
                } else {
                    ranges.note(parts + part, &Subject::of(&version));
                }
            },
            || {
                let (ranges, found) = &mut *state.borrow_mut();
                let _all = view.rows(found, |found, row| {
                    let head =
                        StoredPair::read(row).ok_or_else(|| view.mark_corrupt(found.version.modified))?;
                    ranges.note(parts + part, &Subject::with_row(&found.version, &head));
                    Ok(ControlFlow::Continue(()))
                })?;
                found.clear();
                Ok(true)
            },
        )
    }

    /// Adds a version to the part with this leaf of the tree.
    fn note(&mut self, leaf: usize, subject: &Subject<'_>) {
        let part = leaf - self.boundaries.len();
        let extent = ALL_TARGETS.map(|target| {
            let rank = self.rank(target, subject.number(target), subject.value);
            if rank % 2 == 1 {
                self.equal.insert((target as usize, rank, part));
            }
            (rank, rank)
        });
        self.extents[leaf] = join(self.extents[leaf], Some(extent));
    }

    fn rank(&self, target: CompareTarget, number: i64, value: &[u8]) -> Rank {
        let found = match target {
            CompareTarget::Value => self.values.binary_search(&value),
            _ => self.numbers[target as usize].binary_search(&number),
        };
        found.map_or_else(|above| 2 * above, |at| 2 * at + 1)
    }

    fn extent(&self, parts: Range<usize>) -> Option<Extent> {
        let (mut from, mut to) = (parts.start + self.boundaries.len(), parts.end + self.boundaries.len());
        let mut extent = None;
        while from < to {
            if from % 2 == 1 {
                extent = join(extent, self.extents[from]);
                from += 1;
            }
            if to % 2 == 1 {
                to -= 1;
                extent = join(extent, self.extents[to]);
            }
            (from, to) = (from / 2, to / 2);
        }
        extent
    }
}

/// Collects the compares of ranges, including those in branches that may not run.
fn collect<'a>(request: &'a TxnRequest, compares: &mut Vec<&'a Compare>) {
    compares.extend(request.compare.iter().filter(|compare| !compare.range_end.is_empty()));
    for op in request.success.iter().chain(&request.failure) {
        if let Some(Request::RequestTxn(nested)) = &op.request {
            collect(nested, compares);
        }
    }
}

fn join(one: Option<Extent>, other: Option<Extent>) -> Option<Extent> {
    let (Some(one), Some(other)) = (one, other) else { return one.or(other) };
    Some(std::array::from_fn(|target| {
        let ((low, high), (other_low, other_high)) = (one[target], other[target]);
        (low.min(other_low), high.max(other_high))
    }))
}

fn sort<T: Ord>(items: &mut Vec<T>) {
    items.sort_unstable();
    items.dedup();
}
