//! Statistics of a database file.

use std::collections::HashSet;
use std::path::Path;

use anyhow::{Context as _, Result};
use etcd_cli::Progress;
use etcd_convert::LockTimeout;
use etcd_mvcc::parse_row_key;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::prost::Message as _;
use etcd_snapshot::{Content, CopyError, Rows as _, STORAGE_VERSION, Sink, backup};
use etcd_storage::Bucket;
use serde::Serialize;

use crate::database;

/// The result of `snapshot status`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Status {
    /// The CRC-32C of all buckets and rows.
    pub(crate) hash: u32,
    /// The newest revision.
    pub(crate) revision: i64,
    /// The number of existing keys.
    pub(crate) total_key: usize,
    /// The size in bytes, including free pages.
    pub(crate) total_size: u64,
    /// The version of the data format. Only etcd 3.6 and later write it.
    pub(crate) version: String,
}

/// Checks a file and computes its statistics. For a database of this server, the hash is that of its backup.
///
/// # Source
/// etcd `etcdutl/snapshot/v3_snapshot.go` Status.
pub(crate) fn status(path: &Path, lock_timeout: LockTimeout) -> Result<Status> {
    let database = database::open(path, lock_timeout)?;
    let (content, total_size) = if let Some(file) = database.bolt() {
        let verified = Progress::during("checking all pages", || file.verify());
        verified.context("snapshot file integrity check failed")?;
        let size = file.bytes();
        (Content::new(database), size)
    } else {
        let index = database.applied()?;
        (backup(database, index)?, database::size(path)?)
    };
    let version = content.get(Bucket::META, STORAGE_VERSION)?.unwrap_or_default();
    let mut sum = Sum::default();
    content.copy_to(&mut sum)?;
    Ok(Status {
        hash: sum.hash,
        revision: sum.revision,
        total_key: sum.keys.len(),
        total_size,
        version: String::from_utf8_lossy(&version).into_owned(),
    })
}

/// Computes the statistics from all rows.
#[derive(Default)]
struct Sum {
    hash: u32,
    /// Whether the rows of the current bucket are revisions of keys.
    has_revisions: bool,
    revision: i64,
    /// The existing keys.
    keys: HashSet<Vec<u8>>,
}

impl Sink for Sum {
    fn bucket(&mut self, name: &str) -> Result<(), CopyError> {
        self.hash = crc32c::crc32c_append(self.hash, name.as_bytes());
        self.has_revisions = name == Bucket::KEY.name();
        Ok(())
    }

    fn row(&mut self, key: &[u8], value: &[u8]) -> Result<(), CopyError> {
        self.hash = crc32c::crc32c_append(self.hash, key);
        self.hash = crc32c::crc32c_append(self.hash, value);
        if self.has_revisions {
            let malformed = || CopyError::malformed(Bucket::KEY, key);
            let (revision, is_deleted) = parse_row_key(key).ok_or_else(malformed)?;
            let pair = KeyValue::decode(value).map_err(|_| malformed())?;
            self.revision = revision;
            if is_deleted {
                self.keys.remove(pair.key.as_ref());
            } else {
                self.keys.insert(pair.key.to_vec());
            }
        }
        Ok(())
    }
}
