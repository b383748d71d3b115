//! Counts which prefixes hold the keys, the bytes and the history.

mod prefixes;

use std::collections::HashMap;
use std::ops::{Bound, ControlFlow};

use etcd_proto::etcdserverpb::{UsageRequest, UsageResponse};
use etcd_storage::{Bucket, Snapshot};

use self::prefixes::Prefixes;
use crate::restore::StoredPair;
use crate::revision::Change;
use crate::{RangeError, Store, UsageError};

/// Counts the usage of a key space without a [`Store`], for example of a backup.
///
/// Rows must be added in their order. All existing keys below the requested prefix are kept in memory.
#[derive(Debug)]
pub struct UsageCounter {
    prefixes: Prefixes,
    /// The size of the latest row of each existing key.
    latest: HashMap<Box<[u8]>, u64>,
    revision: i64,
}

/// The parts of a row that are counted. Its value is not needed.
struct Head<'a> {
    change: Change,
    key: &'a [u8],
    /// The length of the uncompressed row.
    bytes: u64,
}

impl Store {
    /// Returns the prefixes with the most bytes, at the latest revision.
    ///
    /// Blocks while it reads all rows, but does not delay writes. Its memory does not grow with the number of keys.
    ///
    /// # Errors
    /// If the storage could not be read, a compaction could not wait until the end, or `is_wanted` returns `false`.
    pub fn usage(
        &self,
        request: &UsageRequest,
        is_wanted: impl Fn() -> bool,
    ) -> Result<UsageResponse, UsageError> {
        let inner = self.inner();
        let (view, _pin) = inner.pinned(0);
        let mut prefixes = Prefixes::new(request);
        read_heads(&inner.storage.snapshot()?, |Head { change, key, bytes }| {
            view.check_complete(view.now()).map_err(|_| RangeError::Compacted)?;
            if !is_wanted() {
                return Err(RangeError::Abandoned);
            }
            if change.main > view.revision || !prefixes.selects(key) {
                return Ok(());
            }
            if inner.index.modified_at(key, view.now()) == Some(change.revision()) {
                prefixes.add_latest(key, bytes);
            } else {
                prefixes.add_history(key, bytes);
            }
            Ok(())
        })?;
        view.check_complete(view.now()).map_err(|_| RangeError::Compacted)?;
        Ok(prefixes.into_response(view.revision))
    }
}

impl UsageCounter {
    /// Begins with no rows.
    pub fn new(request: &UsageRequest) -> Self {
        Self { prefixes: Prefixes::new(request), latest: HashMap::new(), revision: 1 }
    }

    /// Adds a row of the bucket `key`.
    ///
    /// # Errors
    /// If the row is damaged.
    pub fn add_row(&mut self, row_key: &[u8], row: &[u8]) -> Result<(), RangeError> {
        Head::new(row_key, row, row.len()).map(|head| self.add(head))
    }

    /// Adds all rows of a database.
    ///
    /// # Errors
    /// If the database could not be read, or a row is damaged.
    pub fn add_snapshot(&mut self, snapshot: &Snapshot) -> Result<(), RangeError> {
        read_heads(snapshot, |head| {
            self.add(head);
            Ok(())
        })
    }

    /// Returns the same counts as [`Store::usage`]. The revision is that of the latest row.
    pub fn finish(mut self) -> UsageResponse {
        for (key, bytes) in self.latest {
            self.prefixes.add_latest(&key, bytes);
        }
        self.prefixes.into_response(self.revision)
    }

    fn add(&mut self, Head { change, key, bytes }: Head<'_>) {
        self.revision = change.main;
        if !self.prefixes.selects(key) {
            return;
        }
        let replaced = if change.tombstone {
            self.prefixes.add_history(key, bytes);
            self.latest.remove(key)
        } else {
            self.latest.insert(key.into(), bytes)
        };
        if let Some(bytes) = replaced {
            self.prefixes.add_history(key, bytes);
        }
    }
}

impl<'a> Head<'a> {
    /// `pair` may lack its value; `len` is its length with it.
    fn new(row_key: &[u8], pair: &'a [u8], len: usize) -> Result<Self, RangeError> {
        let change = Change::from_row_key(row_key).ok_or(RangeError::Damaged { main: 0, sub: 0 })?;
        Ok(Self { change, key: StoredPair::of(change, pair)?.key, bytes: len as u64 })
    }
}

/// Visits all revisions in ascending order, without reading large values.
fn read_heads(
    snapshot: &Snapshot,
    mut visit: impl FnMut(Head<'_>) -> Result<(), RangeError>,
) -> Result<(), RangeError> {
    snapshot.scan(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, |row| {
        let head = Head::new(row.key(), row.head(), row.value_len()).map_err(|_| row.mark_corrupt())?;
        visit(head).map(ControlFlow::Continue)
    })
}
