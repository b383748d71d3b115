//! The hash of all keys, which is used to compare members.

use std::error::Error;
use std::path::Path;

use anyhow::{Result, anyhow};
use etcd_convert::LockTimeout;
use etcd_mvcc::{HashKv, VisitRow, hash_rows};
use etcd_snapshot::{CopyError, Rows as _};

use crate::database;

/// Returns the hash of all keys up to `revision`, like `etcdctl endpoint hashkv`. 0 means the newest
/// revision.
pub(crate) fn hash_kv(path: &Path, revision: i64, lock_timeout: LockTimeout) -> Result<HashKv> {
    let database = database::open(path, lock_timeout)?;
    let read = |bucket: etcd_storage::Bucket,
                visit: &mut VisitRow<'_>|
     -> Result<(), Box<dyn Error + Send + Sync>> {
        let visited = database.read(bucket.name(), &mut |key, value| {
            visit(key, value).map_err(|error| CopyError::Visit(error.into()))
        });
        Ok(visited?)
    };
    hash_rows(revision, read).map_err(|error| anyhow!(error))
}
