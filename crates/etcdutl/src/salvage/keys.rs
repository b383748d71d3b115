//! Selects the rows of keys for a salvaged backup.

use std::collections::{HashMap, HashSet};
use std::ops::{Bound, ControlFlow};

use anyhow::Result;
use etcd_apply::records::Record;
use etcd_cli::go;
use etcd_mvcc::{bump_rows, parse_row_key};
use etcd_snapshot::{Content, CopyError, Rows, Visit, backup};
use etcd_storage::{Bucket, ReadError, Snapshot};

use super::loss::Loss;
use super::rows::Holes;
use crate::lost_row::key_in;

/// The key of the newest row of each key. That row may be a deletion.
type Newest = HashMap<Vec<u8>, Vec<u8>>;

/// Returns the content of the backup, and its number of keys. `revision` and `index` are those of `snapshot`.
///
/// A history with holes would give wrong answers to watchers and to reads of the past. So the backup then only has the
/// newest row of each key, and is compacted.
pub(super) fn select(
    snapshot: Snapshot,
    revision: i64,
    index: u64,
    holes: &Holes,
    losses: &mut Vec<Loss>,
) -> Result<(Content, usize)> {
    let mut newest = newest_rows(&snapshot)?;
    leave_out_lost_keys(&mut newest, holes, losses);
    let rows: HashSet<Vec<u8>> = newest.into_values().filter(|row| !is_deletion(row)).collect();
    let count = rows.len();
    // The bucket `meta` says which part of the history is compacted.
    if !holes.is_in(Bucket::KEY) && !holes.is_in(Bucket::META) {
        return Ok((backup(snapshot, index)?, count));
    }
    losses.extend(holes.unidentified_after.as_deref().map(|last_row| unknown_keys(&rows, last_row)));
    losses.push(Loss::new("history", format!("the history before revision {revision}")));
    let mut content = backup(Selected { snapshot, rows }, index)?;
    let compaction =
        bump_rows(revision, 0).into_iter().flatten().filter(|(bucket, ..)| *bucket == Bucket::META);
    compaction.for_each(|(bucket, key, value)| content.put(Record { bucket, key, value }));
    Ok((content, count))
}

fn newest_rows(snapshot: &Snapshot) -> Result<Newest, ReadError> {
    let mut newest = Newest::new();
    snapshot.scan(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, |row| {
        newest.extend(key_in(row.head()).map(|key| (key, row.key().to_vec())));
        Ok::<_, ReadError>(ControlFlow::Continue(()))
    })?;
    Ok(newest)
}

fn leave_out_lost_keys(newest: &mut Newest, holes: &Holes, losses: &mut Vec<Loss>) {
    for (key, change) in &holes.keys {
        // If the copy had the row and lacks it now, the key was deleted and compacted.
        if newest.get(key).map_or(!change.is_identified, |row| *row <= change.last_row) {
            newest.remove(key);
            let doubt = if change.is_identified { "" } else { "probably " };
            let text = format!(
                "key {}; it is left out, because its newest change is {doubt}corrupt",
                go::quote(key)
            );
            losses.push(Loss::new("key", text).of_keys([key.as_slice()]));
        }
    }
}

/// Describes the keys that an unidentified row after `last_row` may have changed.
fn unknown_keys(rows: &HashSet<Vec<u8>>, last_row: &[u8]) -> Loss {
    let count = rows.iter().filter(|row| row.as_slice() <= last_row).count();
    let revision = parse_row_key(last_row).map_or(0, |(revision, _)| revision);
    let text = format!(
        "changes whose keys are not known for sure: keys may be missing, and each of the {count} keys with a \
         mod_revision up to {revision} may have an older value, or may have been deleted"
    );
    Loss::new("unknownKeys", text)
}

fn is_deletion(row: &[u8]) -> bool {
    parse_row_key(row).is_some_and(|(_, is_deletion)| is_deletion)
}

/// A database with only some rows of keys.
struct Selected {
    snapshot: Snapshot,
    rows: HashSet<Vec<u8>>,
}

impl Rows for Selected {
    fn buckets(&self) -> Result<Vec<String>, CopyError> {
        self.snapshot.buckets()
    }

    fn read(&self, bucket: &str, visit: &mut Visit<'_>) -> Result<(), CopyError> {
        let has_all = bucket != Bucket::KEY.name();
        self.snapshot.read(bucket, &mut |key, value| {
            if has_all || self.rows.contains(key) { visit(key, value) } else { Ok(()) }
        })
    }
}
