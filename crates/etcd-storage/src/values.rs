//! Large values, in append-only segment files beside the database (key-value separation).
//!
//! ```text
//! segment  "etcd-rs segment\n"  dictionary length: u32  dictionary  crc32c of everything before: u32  values
//! ```
//!
//! Numbers are little-endian. The values follow each other without gaps; their rows have the positions, lengths and
//! checksums. A value is either as it was written, or one zstd frame that uses the dictionary of its segment.
//!
//! Invariants:
//! - A segment is synced before a commit points to its new values.
//! - A segment is removed after the commit that drops it. Older views keep the file open, and can still read it.
//! - A process never appends to a segment of an earlier one.
//!
//! # Source
//! Lu and others, "WiscKey: Separating Keys from Values in SSD-conscious Storage", FAST 2016.

mod appender;
mod compressor;
mod directory;
mod segment;

pub(crate) use appender::Appender;
pub use compressor::Compression;
pub(crate) use directory::{Directory, open_all};
pub use directory::{SEGMENT_SUFFIX, values_directory};
pub(crate) use segment::{Segment, Segments};

/// The place of a value in a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) segment: u32,
    /// The position in the file, in bytes.
    pub(crate) offset: u32,
    /// The length in the file, in bytes. The value is compressed if its own length is greater.
    pub(crate) stored_len: u32,
}
