//! Stores databases that other members send.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::Duration;

use etcd_apply::records;
use etcd_bolt::Database;
use etcd_proto::raftpb::SnapshotMetadata;
use etcd_storage::{Bucket, Syncs};

use crate::{CONSISTENT_INDEX, CopyError, Rows as _, from_go};

/// A database that was received and stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Received {
    /// The number of received bytes.
    pub bytes: u64,
    /// The duration of the sync of the stored file.
    pub sync: Duration,
}

/// Stores a received database at `path` in the format of this server.
///
/// The first bytes determine the format of the sender. A file of Go's etcd can only be read when it is
/// complete, so it is first stored in a temporary file in the same directory. That file has no name, so a
/// crash leaves nothing behind.
///
/// # Errors
/// If the database cannot be read or stored. Then there is no file at `path`. An existing file is not
/// changed.
pub fn receive(
    path: &Path,
    metadata: &SnapshotMetadata,
    reader: &mut dyn Read,
) -> Result<Received, CopyError> {
    let mut reader = Counted { reader, bytes: 0 };
    let mut start = Vec::new();
    (&mut reader)
        .take(etcd_storage::SNAPSHOT_MAGIC.len() as u64)
        .read_to_end(&mut start)
        .map_err(CopyError::Spool)?;
    let is_own = start == etcd_storage::SNAPSHOT_MAGIC;
    let mut whole = start.as_slice().chain(&mut reader);
    let sync = if is_own {
        etcd_storage::receive(path, &mut whole)?.sync
    } else {
        import(path, metadata, &mut whole)?
    };
    Ok(Received { bytes: reader.bytes, sync })
}

/// Converts the database of a member of Go's etcd. Returns the duration of the sync.
fn import(path: &Path, metadata: &SnapshotMetadata, reader: &mut dyn Read) -> Result<Duration, CopyError> {
    let directory = path.parent().unwrap_or_else(|| Path::new("."));
    let database = Database::open(spool(directory, reader).map_err(CopyError::Spool)?)?;
    let applied = database.get_number(Bucket::META, CONSISTENT_INDEX)?.unwrap_or_default();
    if applied > metadata.index {
        return Err(CopyError::Ahead { applied, index: metadata.index });
    }
    let mut content = from_go(database);
    content.put(records::term(metadata.term));
    content.put(records::conf_state(&metadata.conf_state.clone().unwrap_or_default()));
    content.write_database(path, metadata.index, Syncs::InSteps)
}

/// Copies all bytes to a file without a name.
///
/// The file need not be durable. It is synced in steps because the kernel would otherwise write all of it at once, and
/// everything else on the disk would wait.
fn spool(directory: &Path, reader: &mut dyn Read) -> io::Result<File> {
    const STEP: u64 = 256 << 10;
    let mut file = tempfile::tempfile_in(directory)?;
    while io::copy(&mut reader.take(STEP), &mut file)? == STEP {
        file.sync_data()?;
    }
    Ok(file)
}

/// Counts the bytes that are read.
struct Counted<'a> {
    reader: &'a mut dyn Read,
    bytes: u64,
}

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.reader.read(buffer)?;
        self.bytes += read as u64;
        Ok(read)
    }
}
