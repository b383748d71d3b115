//! Reads and writes [bbolt](https://github.com/etcd-io/bbolt) database files. This is the format of Go etcd's
//! `member/snap/db` and of its snapshots.
//!
//! [`Database`] reads a file in key order. [`Layout`] writes a complete file sequentially and knows its size
//! in advance, so the file can be the body of a response. This crate cannot change an existing file.
//!
//! `bbolt-rs` is a whole database engine. It builds a file with transactions, and cannot write one to a socket.
//!
//! # Format
//! A file consists of pages. Page `n` begins at offset `n × page size`. All numbers are little-endian.
//! ```text
//! page 0, 1 | meta: page size, root page, freelist page, pages in use, transaction, checksum; the newer valid one is used
//! other     | branch, leaf or freelist, in any order
//!
//! page      | id u64 | flags u16 | count u16 | overflow u32 | elements | keys and values | unused
//! branch    | position u32 | key length u32 | child page u64
//! leaf      | flags u32 | position u32 | key length u32 | value length u32
//! ```
//! A page with large rows continues in the `overflow` pages that follow it. The root tree has one row for
//! each bucket. The key is the bucket's name. The value has the root page of the bucket's own tree; the value
//! of a small bucket contains the page itself.
//!
//! # Invariants
//! - A damaged or malicious file leads to an error with the page and the offset. Reading always terminates.
//!   It keeps one page for each level of the tree in memory: a few kilobytes and the largest rows, at most 1
//!   GiB.
//! - Writing keeps one unfinished page for each level of two trees in memory.
//! - The same rows always lead to the same bytes.
//!
//! # Limitations
//! Nested buckets are rejected, and sequence numbers of buckets are ignored. etcd uses neither.
//!
//! # Example
//! ```
//! use etcd_bolt::{Database, Layout, WriteError, Writer};
//!
//! fn fill(file: &mut Writer<'_>) -> Result<(), WriteError> {
//!     file.bucket(b"cluster")?;
//!     file.put(b"clusterVersion", b"3.5.0")?;
//!     file.bucket(b"key")
//! }
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let layout = Layout::measure(fill)?;
//! let mut file = Vec::new();
//! layout.write(&mut file, fill)?;
//! assert_eq!(file.len() as u64, layout.bytes());
//!
//! let database = Database::open(file.as_slice())?;
//! for bucket in database.buckets() {
//!     let bucket = bucket?;
//!     let mut rows = bucket.rows();
//!     while let Some((key, value)) = rows.next()? {
//!         assert_eq!((bucket.name(), key, value), (&b"cluster"[..], &b"clusterVersion"[..], &b"3.5.0"[..]));
//!     }
//! }
//! # Ok(())
//! # }
//! ```

mod error;
mod format;
mod meta;
mod read;
mod write;

pub use error::{OpenError, ReadError, WriteError};
pub use format::{MAX_KEY_BYTES, MAX_VALUE_BYTES};
pub use read::{Bucket, Buckets, Database, ReadAt, Row, Rows};
pub use write::{Layout, Writer};
