//! Hashes of the key space. Members compare them to detect different data.

use std::ops::{Bound, ControlFlow};

use etcd_storage::Bucket;
use parking_lot::Mutex;

use crate::RangeError;

use crate::restore::StoredPair;
use crate::revision::{Change, Revision};
use crate::store::Inner;

/// The maximum number of stored hashes of compactions.
const MAX_REMEMBERED: usize = 10;

/// The hash of all rows up to a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HashKv {
    /// CRC-32C.
    pub hash: u32,
    /// Rows at or below this revision are only included if they exist at `hash_revision`. -1 if there was no
    /// compaction.
    pub compact_revision: i64,
    /// The latest revision that is included.
    pub hash_revision: i64,
}

/// The stored hashes of compactions, sorted by revision.
#[derive(Debug, Default)]
pub(crate) struct Hashes {
    hashes: Mutex<Vec<HashKv>>,
}

/// Computes the hash of rows.
///
/// # Source
/// etcd `server/storage/mvcc/hash.go` kvHasher.
pub(crate) struct Hasher {
    hash: u32,
    compacted: i64,
    revision: i64,
}

impl Hashes {
    pub(crate) fn store(&self, hash: HashKv) {
        let mut hashes = self.hashes.lock();
        hashes.push(hash);
        hashes.sort_unstable_by_key(|hash| hash.hash_revision);
        if hashes.len() > MAX_REMEMBERED {
            hashes.remove(0);
        }
    }

    pub(crate) fn clear(&self) {
        self.hashes.lock().clear();
    }

    pub(crate) fn all(&self) -> Vec<HashKv> {
        self.hashes.lock().clone()
    }

    fn get(&self, revision: i64) -> Option<HashKv> {
        self.hashes.lock().iter().find(|hash| hash.hash_revision == revision).copied()
    }
}

impl Hasher {
    pub(crate) fn new(compacted: i64, revision: i64) -> Self {
        Self { hash: crc32c::crc32c(Bucket::KEY.name().as_bytes()), compacted, revision }
    }

    /// Adds a row. `extend` continues a CRC-32C with its key and value. Rows below the compacted revision only count if `kept` is set.
    ///
    /// A tombstone at the compacted revision never counts, because some versions of etcd remove it and others
    /// do not.
    pub(crate) fn add(&mut self, change: Change, kept: bool, extend: impl FnOnce(u32) -> u32) {
        let is_old = change.main <= self.compacted;
        let is_last_tombstone = change.tombstone && change.main == self.compacted;
        if change.main > self.revision || (is_old && !kept) || is_last_tombstone {
            return;
        }
        self.hash = extend(self.hash);
    }

    pub(crate) fn finish(self) -> HashKv {
        HashKv { hash: self.hash, compact_revision: self.compacted, hash_revision: self.revision }
    }
}

/// Computes the hash of all rows up to `revision`. Revision 0 means the latest one. Large values are not read: their
/// stored checksums give the same result.
///
/// # Source
/// etcd `server/storage/mvcc/kvstore.go` hashByRev.
pub(crate) fn hash_kv(inner: &Inner, revision: i64) -> Result<HashKv, RangeError> {
    inner.storage.check_not_corrupt()?;
    if revision > 0
        && let Some(hash) = inner.hashes.get(revision)
    {
        return Ok(hash);
    }
    let (view, _pin) = inner.pinned(revision);
    let compacted = inner.compacted();
    if revision > 0 && revision < compacted {
        return Err(RangeError::Compacted);
    }
    if revision > view.revision {
        return Err(RangeError::FutureRevision);
    }
    let revision = if revision == 0 { view.revision } else { revision };
    let any_live = inner.index.any_at(revision);
    let mut hasher = Hasher::new(compacted, revision);
    inner.storage.scan(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, |row| {
        let change = Change::from_row_key(row.key()).ok_or_else(|| row.mark_corrupt())?;
        if change.main > revision {
            return Ok(ControlFlow::Break(()));
        }
        let kept = change.main > compacted || !any_live || {
            let key = StoredPair::read(row.head()).ok_or_else(|| row.mark_corrupt())?.key;
            inner.index.modified_at(key, Revision::end_of(revision)) == Some(change.revision())
        };
        hasher.add(change, kept, |hash| row.extend_checksum(hash));
        Ok::<_, RangeError>(ControlFlow::Continue(()))
    })?;
    if revision > 0 {
        view.check_complete(Revision::end_of(revision)).map_err(|_| RangeError::Compacted)?;
    }
    Ok(hasher.finish())
}
