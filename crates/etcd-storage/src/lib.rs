//! Ordered buckets of bytes on redb, with a write buffer.
//!
//! A [`Batch`] is applied atomically, and readers see it when [`Storage::write`] returns. A committer thread
//! makes it durable a little later, together with its *consistent index*: the caller's position in its own log.
//! Large values of [`Bucket::KEY`] are compressed, and stored in segment files beside the database.
//!
//! Invariants:
//! - After a crash the buckets have exactly the content after one batch.
//!   [`Storage::durable_index`] returns its index when the file is opened again, and the caller replays the
//!   later part of its log.
//! - Each page, row and large value has a checksum. A row that is changed, missing, out of place or too old is an error, and
//!   is never returned or copied. After the first one, the storage refuses all reads and writes.
//! - Opening verifies all pages before it changes any file. It reads no large value; [`Storage::scrub`] does.
//! - Readers never wait for a commit, and a commit never waits for readers.
//! - After a failed commit, nothing is written any more: writes are refused, and [`Storage::failure`]
//!   returns the reason.
//! - The buffer is limited: if a writer is far ahead of the disk, [`Storage::write`] waits.
//!
//! This is not a log: a crash loses the writes since the last commit, by design.
//!
//! The first open wraps the panic hook of the process, so that a panic of redb that becomes an error is not printed.
//!
//! ```
//! use etcd_storage::{Batch, Bucket, Options, Storage};
//!
//! let dir = tempfile::tempdir()?;
//! let storage = Storage::open(Options::new(dir.path().join("db")))?;
//! let mut batch = Batch::new(7);
//! batch.put(Bucket::META, "term", "3");
//! storage.write(batch)?;
//! assert_eq!(storage.get(Bucket::META, b"term")?.as_deref(), Some(b"3".as_slice()));
//! assert_eq!(storage.commit()?, 7);
//! storage.close()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod backend;
mod batch;
mod bucket;
mod buffer;
mod builder;
mod checked_file;
mod checksum;
mod committer;
mod database;
mod defragment;
mod dirty_pages;
mod disk;
mod encoder;
mod error;
mod failure;
mod files;
mod frame;
mod garbage;
mod integrity;
mod latch;
mod manifest;
mod options;
mod read;
mod read_only;
mod receive;
mod row;
mod salvage;
mod scrub;
mod shared;
mod size;
mod snapshot;
mod storage;
mod stored;
mod timing;
mod upgrade;
mod values;
mod view;

#[cfg(test)]
mod tests;

pub use batch::Batch;
pub use bucket::Bucket;
pub use builder::Builder;
pub use defragment::Defragmented;
pub use error::{
    BuildError, DefragmentError, NoSpace, OpenError, ReadError, ReceiveError, ReplaceError, SnapshotError,
    WriteError,
};
pub use failure::{Corruption, Failure};
pub use frame::MAGIC as SNAPSHOT_MAGIC;
pub use options::{Faults, Options};
pub use receive::{Received, receive};
pub use row::Row;
pub use salvage::{Found, Salvage};
pub use scrub::{ScrubPosition, Scrubbed};
pub use size::Size;
pub use snapshot::Snapshot;
pub use storage::Storage;
pub use values::{Compression, SEGMENT_SUFFIX, values_directory};
