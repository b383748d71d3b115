//! A place in a database that cannot be read.

use std::fmt;

use etcd_cli::go;
use etcd_mvcc::parse_row_key;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::prost::Message as _;
use etcd_storage::{Bucket, Corruption, Found};

/// A corrupt row, or a corrupt page with an unknown number of rows.
#[derive(Debug, Clone)]
pub(crate) struct LostRow {
    pub(crate) bucket: Bucket,
    /// The revision of a row in [`Bucket::KEY`].
    pub(crate) revision: Option<i64>,
    /// The key that the row has changed. In other buckets: the key of the row, such as the name of a user.
    pub(crate) key: Option<Vec<u8>>,
    /// Whether `revision` and `key` match a checksum. Otherwise they may be what is damaged.
    pub(crate) is_identified: bool,
    pub(crate) corruption: Corruption,
}

impl LostRow {
    /// Returns `None` if the row is readable.
    pub(crate) fn of(bucket: Bucket, found: &Found<'_>) -> Option<Self> {
        let (row_key, bytes, corruption, is_identified) = match found {
            Found::Row { .. } => return None,
            Found::LostValue { key, head, error } => (Some(*key), *head, error.clone(), true),
            Found::Lost { key, unverified, error } => (*key, *unverified, error.clone(), false),
        };
        let (revision, key) = if bucket == Bucket::KEY {
            (row_key.and_then(parse_row_key).map(|(revision, _)| revision), key_in(bytes))
        } else {
            (None, row_key.map(<[u8]>::to_vec))
        };
        Some(Self { bucket, revision, key, is_identified, corruption })
    }
}

/// Returns the key of an encoded pair. It is the first field, so damage or other bytes after it do not matter.
pub(crate) fn key_in(pair: &[u8]) -> Option<Vec<u8>> {
    let mut decoded = KeyValue::default();
    let _rest_is_valid = decoded.merge(pair);
    (!decoded.key.is_empty()).then(|| decoded.key.to_vec())
}

impl fmt::Display for LostRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(key) = &self.key else {
            return write!(f, "{}: rows of bucket {}", self.corruption, self.bucket);
        };
        let doubt = if self.is_identified { "" } else { "probably " };
        write!(f, "{}: {doubt}key {}", self.corruption, go::quote(key))?;
        self.revision.map_or(Ok(()), |revision| write!(f, " at revision {revision}"))
    }
}
