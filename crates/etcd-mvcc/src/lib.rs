//! etcd's key space: all keys, with all versions since the last compaction.
//!
//! A [`Store`] can be read from any thread. The only [`Writer`] belongs to the thread that applies the
//! replicated log. Each log entry is a [`WriteTxn`]. All of its changes have the same revision and become
//! visible together on commit. The index of the keys is in memory. The values are rows in the storage, with
//! the revision as key.
//!
//! Invariants:
//! - A reader at the current revision always finds both the index entry and the row. The reason is the order:
//!   a transaction first updates the index, then the storage, and finally the current revision.
//! - A failed operation changes nothing, and neither does a dropped transaction.
//! - The same operations have the same revisions, responses and events on all members. No decision depends on
//!   the time.
//! - A read at a revision always sees the whole revision, even during a compaction: rows are removed after
//!   the readers have finished.
//! - The writer only reads what affects the result of an operation. The other rows of a response are read
//!   later by its caller ([`LazyResponse`]).
//! - The rows are identical to the rows of Go's etcd, and so is [`Store::hash_kv`].
//!
//! This crate does not manage leases, permissions or members. A lease is only a number in a key's pair, and
//! response headers only contain the revision. The caller must validate requests.
//!
//! ```
//! use etcd_mvcc::{Options, Store};
//! use etcd_proto::etcdserverpb::{PutRequest, RangeRequest};
//! use etcd_storage::Storage;
//!
//! let dir = tempfile::tempdir()?;
//! let storage = Storage::open(etcd_storage::Options::new(dir.path().join("db")))?;
//! let (store, mut writer) = Store::open(storage, Options::default())?;
//!
//! let mut txn = writer.begin(1);
//! txn.put(&PutRequest { key: "foo".into(), value: "bar".into(), ..PutRequest::default() })?;
//! let committed = txn.commit()?;
//! assert_eq!((committed.revision, committed.events.len()), (2, 1));
//!
//! let (response, revision) = store.range(&RangeRequest { key: "foo".into(), ..RangeRequest::default() })?;
//! assert_eq!((response.count, revision), (1, 2));
//! assert_eq!(response.kvs[0].value, "bar");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod budget;
mod bump;
mod compaction;
mod compactor;
mod compare;
mod compares;
mod deleted_ranges;
mod error;
mod hash;
mod hash_rows;
mod history;
mod index;
mod key_index;
mod lazy_response;
mod listener;
mod pins;
mod queue;
mod range;
mod reader;
mod restore;
mod revision;
mod selection;
mod stats;
mod store;
mod txn;
mod usage;
mod view;
mod write;

#[cfg(test)]
mod tests;

pub use budget::Budget;
pub use bump::{Row, bump_rows, parse_row_key};
pub use compaction::Compaction;
pub use error::{CommitError, CompactError, OpenError, RangeError, UsageError, WriteError};
pub use hash::HashKv;
pub use hash_rows::{VisitRow, hash_rows};
pub use history::{History, HistoryLimit};
pub use lazy_response::LazyResponse;
pub use listener::Listener;
pub use reader::{Progress, RangeEnd, RangeReader};
pub use stats::{CompactionTimes, Stats};
pub use store::{Options, Store};
pub use txn::is_read_only;
pub use usage::UsageCounter;
pub use write::{Committed, WriteTxn, Writer};
