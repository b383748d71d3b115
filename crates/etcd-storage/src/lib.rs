//! Ordered buckets of bytes on redb, with a write buffer.
//!
//! A [`Batch`] is applied atomically, and readers see it when [`Storage::write`] returns. A committer thread
//! makes it durable a little later, together with the batch's *mark*: the caller's position in its own log.
//!
//! Invariants:
//! - After a crash the buckets have exactly the content after the batch of one mark.
//!   [`Storage::durable_index`] returns this mark when the file is opened again, and the caller replays the
//!   later part of its log.
//! - Readers never wait for a commit, and a commit never waits for readers.
//! - After a failed commit, nothing is written any more: writes are refused, and [`Storage::failed`]
//!   returns the reason.
//! - The buffer is limited: if a writer is far ahead of the disk, [`Storage::write`] waits.
//!
//! This is not a log: a crash loses the writes since the last commit, by design.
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
mod committer;
mod database;
mod defragment;
mod dirty_pages;
mod error;
mod frame;
mod journal;
mod options;
mod read;
mod receive;
mod shared;
mod snapshot;
mod storage;
mod timing;
mod view;

#[cfg(test)]
mod tests;

pub use batch::Batch;
pub use bucket::Bucket;
pub use builder::{Builder, Syncs};
pub use defragment::Defragmented;
pub use error::{
    BuildError, DefragmentError, OpenError, ReadError, ReceiveError, ReplaceError, SnapshotError, WriteError,
};
pub use frame::MAGIC as SNAPSHOT_MAGIC;
pub use options::{Faults, Options};
pub use receive::{Received, receive};
pub use snapshot::Snapshot;
pub use storage::{Size, Storage};
