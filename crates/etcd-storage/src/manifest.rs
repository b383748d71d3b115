//! The manifest: what a commit stores beside the buckets.

use std::collections::BTreeMap;

use prost::Message;

use crate::size::size_in_etcd;
use crate::stored::Stored;

/// The approximate size of a row in redb besides its key and head, in bytes: lengths, kind and checksum.
const ROW_OVERHEAD: u64 = 13;

/// The size of a pointer in a row, in bytes.
const POINTER_BYTES: u64 = 24;

/// The position, the sizes and the segments of a database. Sizes are in bytes.
#[derive(Clone, PartialEq, Eq, Message)]
pub(crate) struct Manifest {
    /// A random number in the names of the segments. Other databases in the same directory have other numbers.
    #[prost(fixed64, tag = "1")]
    pub(crate) database_id: u64,
    /// The highest index whose batch is in the buckets.
    #[prost(uint64, tag = "2")]
    pub(crate) consistent_index: u64,
    /// The size of all keys and values, uncompressed.
    #[prost(uint64, tag = "3")]
    pub(crate) bytes: u64,
    /// The size of all rows in a file of Go's etcd: see [`size_in_etcd`].
    #[prost(uint64, tag = "4")]
    pub(crate) etcd_bytes: u64,
    /// The size of all rows in redb.
    #[prost(uint64, tag = "5")]
    pub(crate) redb_bytes: u64,
    /// The size of the rows that were removed from redb since its file was created.
    #[prost(uint64, tag = "6")]
    pub(crate) freed_bytes: u64,
    /// The segments by their ids.
    #[prost(btree_map = "uint32, message", tag = "7")]
    pub(crate) segments: BTreeMap<u32, Usage>,
}

/// The content of a segment. Sizes are in bytes, as stored.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Usage {
    /// The length of the file. Anything beyond it is left from a commit that did not finish.
    #[prost(uint64, tag = "1")]
    pub(crate) len: u64,
    /// The size of all values.
    #[prost(uint64, tag = "2")]
    pub(crate) values: u64,
    /// The size of the values that rows point to.
    #[prost(uint64, tag = "3")]
    pub(crate) live: u64,
    /// Whether any value is compressed.
    #[prost(bool, tag = "4")]
    pub(crate) is_compressed: bool,
}

impl Manifest {
    /// Returns the manifest of an empty database.
    pub(crate) fn new(database_id: u64) -> Self {
        Self { database_id, ..Self::default() }
    }

    /// Decodes the row in which a commit has stored it. Returns `None` if it is corrupt.
    pub(crate) fn from_row(row: &[u8]) -> Option<Self> {
        Self::decode(Stored::decode(&[], row)?.head).ok()
    }

    /// Counts a new row.
    pub(crate) fn add(&mut self, key: &[u8], row: &Stored<'_>) {
        let bytes = key.len() + row.len();
        self.bytes += bytes as u64;
        self.etcd_bytes += size_in_etcd(bytes);
        self.redb_bytes += size_in_redb(key, row);
        if let Some(pointer) = row.pointer {
            let usage = self.segments.entry(pointer.location.segment).or_default();
            usage.live += u64::from(pointer.location.stored_len);
        }
    }

    /// Stops counting a row that was replaced or deleted.
    pub(crate) fn remove(&mut self, key: &[u8], row: &Stored<'_>) {
        let bytes = key.len() + row.len();
        self.bytes = self.bytes.saturating_sub(bytes as u64);
        self.etcd_bytes = self.etcd_bytes.saturating_sub(size_in_etcd(bytes));
        self.redb_bytes = self.redb_bytes.saturating_sub(size_in_redb(key, row));
        self.freed_bytes += size_in_redb(key, row);
        if let Some(pointer) = row.pointer
            && let Some(usage) = self.segments.get_mut(&pointer.location.segment)
        {
            usage.live = usage.live.saturating_sub(pointer.location.stored_len.into());
        }
    }

    /// Returns the size of all segments.
    pub(crate) fn segment_bytes(&self) -> u64 {
        self.segments.values().map(|usage| usage.len).sum()
    }
}

impl Usage {
    /// Returns the size of the values that no row points to.
    pub(crate) fn garbage(&self) -> u64 {
        self.values.saturating_sub(self.live)
    }
}

fn size_in_redb(key: &[u8], row: &Stored<'_>) -> u64 {
    (key.len() + row.head.len()) as u64 + ROW_OVERHEAD + row.pointer.map_or(0, |_| POINTER_BYTES)
}
