//! Computes the hash of a key space without a [`Store`](crate::Store), for example of a backup.

use std::collections::HashMap;

use etcd_storage::Bucket;

use crate::hash::Hasher;
use crate::restore::{FINISHED, SCHEDULED, StoredPair};
use crate::revision::{Change, Revision};
use crate::{HashKv, RangeError};

/// Receives the key and the value of a row.
pub type VisitRow<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), RangeError> + 'a;

/// Computes the hash of all rows up to `revision`. Revision 0 means the latest one. The result is the same as
/// of [`Store::hash_kv`](crate::Store::hash_kv) after the same changes.
///
/// `read` must call its argument with all rows of a bucket, sorted by key. If the argument fails, `read` must
/// return the error. It is called twice for the bucket `key`. All keys that exist at `revision` are kept in
/// memory.
///
/// # Errors
/// If `read` fails, the revision is not available, or a row is damaged.
pub fn hash_rows<E: From<RangeError>>(
    revision: i64,
    read: impl Fn(Bucket, &mut VisitRow<'_>) -> Result<(), E>,
) -> Result<HashKv, E> {
    let mut compacted = -1;
    read(Bucket::META, &mut |key, value| {
        if [SCHEDULED, FINISHED].iter().any(|name| name.as_bytes() == key) {
            compacted = compacted.max(change(value)?.main);
        }
        Ok(())
    })?;
    let mut newest = compacted.max(1);
    read(Bucket::KEY, &mut |key, _| {
        newest = newest.max(change(key)?.main);
        Ok(())
    })?;
    if revision > newest {
        return Err(RangeError::FutureRevision.into());
    }
    if revision > 0 && revision < compacted {
        return Err(RangeError::Compacted.into());
    }
    let revision = if revision == 0 { newest } else { revision };
    let live = LiveKeys::read(revision, &read)?;
    let mut hasher = Hasher::new(compacted, revision);
    read(Bucket::KEY, &mut |key, value| {
        let change = change(key)?;
        let kept = change.main > compacted || live.needs(change, value)?;
        hasher.add(change, kept, |hash| [key, value].into_iter().fold(hash, crc32c::crc32c_append));
        Ok(())
    })?;
    Ok(hasher.finish())
}

/// The keys that exist at a revision, with their latest change.
struct LiveKeys(HashMap<Box<[u8]>, Revision>);

impl LiveKeys {
    fn read<E: From<RangeError>>(
        revision: i64,
        read: impl Fn(Bucket, &mut VisitRow<'_>) -> Result<(), E>,
    ) -> Result<Self, E> {
        let mut live = HashMap::new();
        read(Bucket::KEY, &mut |key, value| {
            let change = change(key)?;
            if change.main > revision {
                return Ok(());
            }
            let key = StoredPair::of(change, value)?.key;
            if change.tombstone {
                live.remove(key);
            } else if let Some(newest) = live.get_mut(key) {
                *newest = change.revision();
            } else {
                live.insert(key.into(), change.revision());
            }
            Ok(())
        })?;
        Ok(Self(live))
    }

    /// Returns whether a compaction at this revision keeps the row. If no key exists, etcd keeps all rows.
    fn needs(&self, change: Change, value: &[u8]) -> Result<bool, RangeError> {
        Ok(self.0.is_empty() || self.0.get(StoredPair::of(change, value)?.key) == Some(&change.revision()))
    }
}

fn change(key: &[u8]) -> Result<Change, RangeError> {
    Change::from_row_key(key).ok_or(RangeError::Damaged { main: 0, sub: 0 })
}
