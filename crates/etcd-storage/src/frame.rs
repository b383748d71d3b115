//! The format of the snapshot stream.
//!
//! ```text
//! header   "etcd-rs snapshot"  version: u32  consistent_index: u64
//! row      bucket: u8 (1..)  key length: u32  value length: u32  key  value
//! ...      buckets ascending, keys ascending within a bucket
//! end      0: u8  rows: u64
//! trailer  crc32c of everything before: u32
//! ```
//!
//! Numbers are little-endian.

/// The first bytes of the stream of a [`crate::Snapshot`].
pub const MAGIC: &[u8; 16] = b"etcd-rs snapshot";

/// The version of the stream format.
pub(crate) const VERSION: u32 = 1;

/// Size of magic, version and consistent index, in bytes.
pub(crate) const HEADER_BYTES: usize = MAGIC.len() + 4 + 8;

/// Maximum length of a key.
pub(crate) const MAX_KEY_BYTES: usize = 1 << 20;

/// Maximum length of a value.
pub(crate) const MAX_VALUE_BYTES: usize = 1 << 30;
