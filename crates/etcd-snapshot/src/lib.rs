//! Copies databases between the format of this server and that of Go's etcd, which is a bbolt file.
//!
//! Both have the same buckets with almost the same rows. One difference is the applied index: Go's etcd has a
//! row for it, and this server stores it outside of the buckets. [`Rows`] reads a database in either format.
//! [`Content`] applies changes to the rows and writes the result in either format.
//!
//! - [`backup`] creates the data for `Maintenance.Snapshot`, and [`restored`] reads it.
//! - [`for_go`] and [`from_go`] convert the database of a member. [`members_json`] creates the message that
//!   is sent with a database to a member of Go's etcd. [`receive`] stores the database that another member
//!   sends.
//! - [`cluster`] and [`conf_state`] read the members from a database.
//! - [`read_timeline`] and [`write_timeline`] keep the timeline of a database in a file beside it.
//!
//! # Invariants
//! - The memory usage does not depend on the size of the database. Nothing is written to a temporary file
//!   before it is sent.
//! - When a function returns, the new file is complete and synced, or it does not exist.
//!
//! ```
//! use etcd_snapshot::{BoltFile, Rows as _};
//! use etcd_storage::{Batch, Bucket, Options, Storage};
//!
//! # let dir = tempfile::tempdir()?;
//! let storage = Storage::open(Options::new(dir.path().join("db")))?;
//! let mut batch = Batch::new(7);
//! batch.put(Bucket::LEASE, "id", "lease");
//! storage.write(batch)?;
//!
//! let planned = BoltFile::plan(etcd_snapshot::backup(storage.snapshot()?, 7)?)?;
//! let mut file = Vec::new();
//! planned.write_to(&mut file)?;
//! assert_eq!(file.len() as u64, planned.bytes());
//!
//! let read = etcd_bolt::Database::open(file.as_slice())?;
//! assert_eq!(read.get(Bucket::LEASE, b"id")?.as_deref(), Some(&b"lease"[..]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod backup;
mod bolt_file;
mod cluster;
mod content;
mod error;
mod go;
mod members_json;
mod receive;
mod rows;
mod timeline;

pub use backup::{backup, restored};
pub use bolt_file::BoltFile;
pub use cluster::{check_members, cluster, conf_state};
pub use content::{Content, Sink};
pub use error::CopyError;
pub use go::{for_go, from_go};
pub use members_json::{has_client_keys, members_json};
pub use receive::{RECEIVED_SUFFIX, Received, receive, received_path};
pub use rows::{Rows, Visit};
pub use timeline::{read_timeline, restored_origin, write_timeline};

/// The row in the bucket `meta` with the applied index of Go's etcd.
pub const CONSISTENT_INDEX: &[u8] = b"consistent_index";

/// The row in the bucket `meta` with the version of the data format. Go's etcd writes it since 3.6.
pub const STORAGE_VERSION: &[u8] = b"storageVersion";
