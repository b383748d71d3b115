//! Finds keys that a branch of a transaction writes more than once.

use std::collections::{BTreeMap, HashSet};

use etcd_proto::etcdserverpb::RequestOp;
use etcd_proto::etcdserverpb::request_op::Request;

/// Returns whether `branch` puts a key twice, or puts a key that it also deletes. Nested transactions are included.
///
/// Clients depend on the accepted requests, so the rule is exactly that of etcd:
/// - The two branches of a nested transaction exclude each other, so both may write the same key.
/// - A put conflicts with the deletes of its own list, and with those of all nested transactions in this list.
/// - A put in a nested transaction also conflicts with the deletes of the outer list, and with those of *earlier*
///   nested transactions.
/// - Deletes do not conflict with each other.
/// - A delete whose range end is not greater than its key is ignored. This includes the range end `\0`, which means
///   all keys from this one on.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/key.go`, `checkIntervals`.
pub fn writes_overlap(branch: &[RequestOp]) -> bool {
    collect(branch).is_none()
}

/// The keys that a branch writes.
#[derive(Default)]
struct Writes<'a> {
    puts: HashSet<&'a [u8]>,
    deletes: Deletes<'a>,
}

fn collect(branch: &[RequestOp]) -> Option<Writes<'_>> {
    let mut all = Writes::default();
    for op in branch {
        if let Some(Request::RequestDeleteRange(delete)) = &op.request {
            all.deletes.insert(&delete.key, &delete.range_end);
        }
    }
    for op in branch {
        if let Some(Request::RequestTxn(txn)) = &op.request {
            let then = collect(&txn.success)?;
            let otherwise = collect(&txn.failure)?;
            all.absorb(then, otherwise)?;
        }
    }
    all.puts.reserve(branch.iter().filter(|op| matches!(op.request, Some(Request::RequestPut(_)))).count());
    for op in branch {
        if let Some(Request::RequestPut(put)) = &op.request {
            let key = put.key.as_ref();
            if all.deletes.contains(key) || !all.puts.insert(key) {
                return None;
            }
        }
    }
    Some(all)
}

impl<'a> Writes<'a> {
    /// Adds the two branches of a nested transaction. Returns `None` if one of them conflicts with the existing
    /// writes.
    fn absorb(&mut self, then: Self, otherwise: Self) -> Option<()> {
        let collides = |writes: &Self| {
            !self.puts.is_disjoint(&writes.puts) || writes.puts.iter().any(|key| self.deletes.contains(key))
        };
        if collides(&then) || collides(&otherwise) {
            return None;
        }
        for writes in [then, otherwise] {
            merge(&mut self.puts, writes.puts);
            self.deletes.merge(writes.deletes);
        }
        Some(())
    }
}

fn merge<'a>(into: &mut HashSet<&'a [u8]>, mut other: HashSet<&'a [u8]>) {
    // The smaller set is moved, so that deeply nested transactions are cheap.
    if into.len() < other.len() {
        std::mem::swap(into, &mut other);
    }
    into.extend(other);
}

/// The deleted ranges. Overlapping ranges are merged, because only their keys are relevant.
#[derive(Default)]
struct Deletes<'a> {
    /// The first key and the end of each range. They do not overlap.
    intervals: BTreeMap<&'a [u8], End<'a>>,
}

/// The end of a range.
#[derive(Clone, Copy)]
enum End<'a> {
    /// The range only contains its first key.
    Point,
    /// The range ends before this key.
    Before(&'a [u8]),
}

impl<'a> Deletes<'a> {
    fn insert(&mut self, key: &'a [u8], range_end: &'a [u8]) {
        if range_end.is_empty() {
            if !self.contains(key) {
                self.intervals.insert(key, End::Point);
            }
        } else if key < range_end {
            self.insert_interval(key, range_end);
        }
    }

    fn insert_interval(&mut self, mut key: &'a [u8], mut end: &'a [u8]) {
        if let Some((&first, &End::Before(before))) = self.intervals.range(..=key).next_back()
            && key <= before
        {
            key = first;
            end = end.max(before);
        }
        let swallowed: Vec<&[u8]> = self.intervals.range(key..end).map(|(&first, _)| first).collect();
        for first in swallowed {
            if let Some(End::Before(before)) = self.intervals.remove(first) {
                end = end.max(before);
            }
        }
        self.intervals.insert(key, End::Before(end));
    }

    fn contains(&self, key: &[u8]) -> bool {
        match self.intervals.range(..=key).next_back() {
            Some((&first, End::Point)) => first == key,
            Some((_, End::Before(end))) => key < *end,
            None => false,
        }
    }

    fn merge(&mut self, mut other: Self) {
        if self.intervals.len() < other.intervals.len() {
            std::mem::swap(self, &mut other);
        }
        for (key, end) in other.intervals {
            match end {
                End::Point => self.insert(key, &[]),
                End::Before(end) => self.insert_interval(key, end),
            }
        }
    }
}
