//! Converts the data directory of a stopped member from Go's etcd to this server, or back.
//!
//! Both servers have the same log, so only the database is rewritten. The member keeps its id, its vote and the
//! entries that are not applied yet. Start with [`Conversion`]. [`Database`] opens the file of either server.
//!
//! # Steps
//! 1. Lock the member, read it, and check that it can be converted. This changes nothing.
//! 2. Keep the original in `member.<kind>.unfinished`, with a [seal](SEAL) in its log.
//! 3. Write the new database to `member/snap/db.unfinished`.
//! 4. Only for Go's etcd: add a snapshot mark to the log, and write the `.snap` file for it.
//! 5. Rename the new database to `db`. This is the only step that changes which server can start.
//! 6. Rename the original to `member.<kind>-<time>`.
//!
//! # Invariants
//! - After a crash at any time, one of the two servers can start, with all data. The next conversion removes or
//!   completes the files of the interrupted one.
//! - No directory of the member is renamed. Each one can be a mount point or a symbolic link.
//! - A kept original never exists under its final name without the seal.

mod conversion;
mod database;
mod error;
mod for_go;
mod history;
mod kept;
mod location;
mod lock;
mod owner;
mod space;
mod state;
mod v2_keys;

use etcd_membership::ClusterVersion;

pub use conversion::{Conversion, Findings, Prepared};
pub use database::{Database, Kind, Reporter};
pub use error::ConvertError;
pub use history::{is_blank, known_timeline, stored_floors};
pub use kept::{SEAL, is_kept};
pub use location::Location;
pub use lock::{DirectoryLock, LockTimeout};
pub use owner::Owner;

/// The oldest version of Go's etcd that works with this server. Its databases have no row for their format.
pub const FIRST: ClusterVersion = ClusterVersion::new(3, 5);

/// The newest version of Go's etcd whose files are known.
pub const LAST: ClusterVersion = ClusterVersion::new(3, 7);

#[cfg(test)]
mod tests;
