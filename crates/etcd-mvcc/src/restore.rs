//! Loads the index from the rows.

use std::collections::HashMap;
use std::ops::{Bound, ControlFlow};

use bytes::Bytes;
use etcd_proto::prost::encoding::DecodeContext;
use etcd_proto::prost::encoding::{WireType, decode_key, decode_varint, skip_field};
use etcd_storage::{Bucket, Storage};
use tracing::info;

use crate::index::{Loader, Tree};
use crate::revision::{Change, Revision};
use crate::{OpenError, RangeError};

/// The key of the latest requested compaction.
pub(crate) const SCHEDULED: &str = "scheduledCompactRev";

/// The key of the latest finished compaction.
pub(crate) const FINISHED: &str = "finishedCompactRev";

/// The maximum valid revision. A row with a higher one is damaged, and later revisions could overflow.
pub(crate) const MAX_REVISION: i64 = i64::MAX >> 1;

/// The state in the storage.
pub(crate) struct Restored {
    pub(crate) tree: Tree,
    pub(crate) current: i64,
    /// The latest finished compaction, or -1.
    pub(crate) finished: i64,
    /// The latest requested compaction, or -1.
    pub(crate) scheduled: i64,
    /// The existing keys with a lease, and the ids of their leases.
    pub(crate) leases: Vec<(Bytes, i64)>,
}

/// Reads all rows, without their large values.
///
/// # Source
/// etcd `server/storage/mvcc/kvstore.go` restore.
pub(crate) fn restore(storage: &Storage) -> Result<Restored, OpenError> {
    let finished = read_compaction(storage, FINISHED)?;
    let scheduled = read_compaction(storage, SCHEDULED)?;
    let mut loader = Loader::default();
    let mut leases = HashMap::new();
    let mut newest = 1;
    storage.scan(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, |row| {
        match Change::from_row_key(row.key()).zip(StoredPair::read(row.head())) {
            Some((change, head)) if change.main <= MAX_REVISION && head.is_valid() => {
                newest = newest.max(change.main);
                track_lease(&mut leases, change, &head);
                loader.add(head.key, change, head.created, head.version);
                Ok(ControlFlow::Continue(()))
            }
            _ => Err(OpenError::Storage(row.mark_corrupt())),
        }
    })?;
    // The latest row may have been a tombstone that was removed by a compaction.
    let current = newest.max(finished).max(scheduled);
    let tree = loader.finish();
    info!(revision = current, compact_revision = finished, keys = tree.live(), "kvstore restored");
    Ok(Restored { tree, current, finished, scheduled, leases: leases.into_iter().collect() })
}

/// Returns the value for a compaction revision.
pub(crate) fn compaction_row(revision: i64) -> Vec<u8> {
    Revision { main: revision, sub: 0 }.row_key().to_vec()
}

fn read_compaction(storage: &Storage, name: &str) -> Result<i64, OpenError> {
    let Some(row) = storage.get(Bucket::META, name.as_bytes())? else { return Ok(-1) };
    let change = Change::from_row_key(&row)
        .filter(|change| change.main <= MAX_REVISION)
        .ok_or_else(|| storage.mark_row_corrupt(Bucket::META, name.as_bytes()))?;
    Ok(change.main)
}

/// Updates the lease of a key. The rows are ordered by revision, so the last row of a key is the latest.
fn track_lease(leases: &mut HashMap<Bytes, i64>, change: Change, head: &StoredPair<'_>) {
    if head.lease != 0 && !change.tombstone {
        leases.insert(Bytes::copy_from_slice(head.key), head.lease);
    } else if !leases.is_empty() {
        leases.remove(head.key);
    }
}

/// A stored `KeyValue`. It borrows its bytes from the row.
pub(crate) struct StoredPair<'a> {
    pub(crate) key: &'a [u8],
    pub(crate) created: i64,
    pub(crate) version: i64,
    pub(crate) value: &'a [u8],
    pub(crate) lease: i64,
}

impl<'a> StoredPair<'a> {
    fn is_valid(&self) -> bool {
        let counts = 0..=MAX_REVISION;
        counts.contains(&self.created) && counts.contains(&self.version)
    }

    /// Decodes the row of a change, or its head.
    pub(crate) fn of(change: Change, row: &'a [u8]) -> Result<Self, RangeError> {
        Self::read(row).ok_or(RangeError::Damaged { main: change.main, sub: change.revision().sub })
    }

    /// Decodes an `mvccpb.KeyValue`. Returns `None` if it is not valid.
    pub(crate) fn read(mut row: &'a [u8]) -> Option<Self> {
        const KEY: u32 = 1;
        const CREATE_REVISION: u32 = 2;
        const VERSION: u32 = 4;
        const VALUE: u32 = 5;
        const LEASE: u32 = 6;
        let mut head = Self { key: &[], created: 0, version: 0, value: &[], lease: 0 };
        while !row.is_empty() {
            let (tag, wire_type) = decode_key(&mut row).ok()?;
            match (tag, wire_type) {
                (KEY, WireType::LengthDelimited) => head.key = read_bytes(&mut row)?,
                (VALUE, WireType::LengthDelimited) => head.value = read_bytes(&mut row)?,
                (CREATE_REVISION, WireType::Varint) => head.created = read_i64(&mut row)?,
                (VERSION, WireType::Varint) => head.version = read_i64(&mut row)?,
                (LEASE, WireType::Varint) => head.lease = read_i64(&mut row)?,
                _ => skip_field(wire_type, tag, &mut row, DecodeContext::default()).ok()?,
            }
        }
        Some(head)
    }
}

fn read_bytes<'a>(row: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = usize::try_from(decode_varint(row).ok()?).ok()?;
    let (bytes, rest) = row.split_at_checked(len)?;
    *row = rest;
    Some(bytes)
}

fn read_i64(row: &mut &[u8]) -> Option<i64> {
    Some(decode_varint(row).ok()?.cast_signed())
}
