//! The Raft log of one member on disk, in etcd's file format: Go etcd can read logs of this crate, and the
//! reverse.
//!
//! It appends entries and hard states durably, reads them back after a crash, and removes segments that are
//! no longer needed. It does not interpret entries, and it is not a database: the entries are read once, when the
//! log is opened. A [`Scrubber`] checks the files of an open log; [`verify()`] and [`inspect()`] read a closed one.
//!
//! # Files
//! A directory holds segments named `<seq>-<index>.wal`: `seq` counts the segments, and `index` is the index
//! of the first entry in the segment. Each segment is a sequence of frames, followed by zeros:
//! ```text
//! segment | crc | metadata | hard state | (entry | hard state | mark | sync marker)* | zeros to its full length |
//! frame   | length: u64, little-endian | record | zeros to a multiple of 8 |
//! record  | type | CRC-32C of the data of all records so far | data |
//! ```
//! The space of a segment is reserved when it begins, and reads as zeros. While syncs are small, zeros are also
//! written a step ahead of the records, so that most syncs have to write data only. Under load, each byte is written
//! once. When a batch does not fit, the current segment is cut after its last record, and the next one is renamed into
//! place once its header is durable.
//!
//! # Invariants
//! - Records written with `sync` are found again after a crash, or opening fails: acknowledged data is
//!   never dropped silently.
//! - One call makes one write and at most one sync, however many rounds it appends. A step of zeros adds a
//!   write. Beginning a new segment adds writes and syncs, and so does an entry that contains the bytes of a sync marker.
//! - A failed write or sync poisons the log: the content of the disk is unknown, so nothing is retried.
//! - Data that could not be synced are never relied on. The next process either does not find them, or can sync them.
//! - The log refuses records that it would report as damage when reading: entries are contiguous, committed
//!   entries are not replaced, and neither the term nor the commit index decreases.
//! - Every length read from disk is checked against the available bytes before it is used.
//!
//! # Torn or corrupt
//! After a crash, each 512-byte sector that was not synced holds either the new bytes or the old ones, which
//! are zeros. So the last segment looks *torn* if a record contains a whole sector of zeros, or the file ends inside
//! a record. It is repaired, unless one of these proves that the record was synced:
//!
//! - A later *sync marker*. Each write that follows a sync begins with one; see `marker.rs`.
//! - The storage, which holds only synced entries and snapshots with a synced mark. It also proves that the log was
//!   truncated between two records, or that its last segments are missing.
//!
//! A repair keeps the original segment as `<segment>.broken`, and zeroes everything after the last complete record. The
//! four newest copies are kept. Sometimes a lost word can be restored instead; `decode.rs` explains when.
//!
//! Everything else is *corruption*: opening fails with an [error](OpenError::is_corruption) that names the place, and
//! changes nothing. This includes single flipped bits where there is no checksum (in lengths, types and padding), and
//! sectors that the disk cannot read.
//!
//! So a log cannot show that it has lost its last write, or its end after the index of the storage. Only other
//! members can. Go's etcd writes no markers, so a sector of zeros in its last segment always counts as torn. So does a
//! hole in a write with a value that contains the bytes of a sync marker: no marker after such a hole can be trusted.
//!
//! # Use
//! ```
//! use std::{path::Path, sync::Arc};
//! use etcd_proto::raftpb::{Entry, HardState};
//! use etcd_wal::{Metadata, Options, Wal, sim::SimDisk};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let (disk, dir) = (SimDisk::new(), Path::new("/wal"));
//! let options = Options { segment_bytes: 1 << 14, ..Options::default() };
//! let mut wal = Wal::create(Arc::new(disk.clone()), dir, Metadata { node_id: 1, cluster_id: 2 }, options)?;
//! let entry = Entry { term: 1, index: 1, data: "put".into(), ..Entry::default() };
//! wal.append(&[entry.clone()], Some(&HardState { term: 1, vote: 1, commit: 0 }), true)?;
//!
//! disk.crash(7);
//! let (_, recovered) = Wal::open(Arc::new(disk), dir, options, 0)?;
//! assert_eq!(recovered.entries, [entry]);
//! # Ok(())
//! # }
//! ```

mod announce;
mod create;
mod cursor;
mod decode;
pub mod disk;
mod dump;
mod encode;
mod error;
mod fill;
mod header;
mod inspect;
mod inventory;
mod marker;
mod open;
mod options;
mod read;
mod release;
mod repair;
mod replay;
mod scrub;
mod segment;
pub mod sim;
mod syndrome;
mod verify;
mod wal;
mod write;

use std::io;
use std::path::Path;

pub use announce::announce;
pub use decode::{Located, Record};
pub use disk::{Disk, DiskFile, FsDisk};
pub use dump::{Decoded, Dump, decode_all};
pub use error::{AnnounceError, AppendError, Corruption, CreateError, OpenError, ReleaseError};
pub use inspect::{Summary, inspect};
pub use open::read_only;
pub use options::{Metadata, Options, Recovered, Repair};
pub use scrub::{Scrubbed, Scrubber};
pub use verify::{Verified, verify};
pub use wal::{Round, Wal, Written};

/// Returns whether `dir` contains a log: at least one file with a segment's name.
///
/// # Errors
/// Any I/O error, except that a missing directory is not an error.
pub fn exists(disk: &dyn Disk, dir: &Path) -> io::Result<bool> {
    match segment::list(disk, dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        names => Ok(!names?.is_empty()),
    }
}
