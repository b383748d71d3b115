//! Stores databases that other members send.

use std::fs::File;
use std::io::{self, Read, Write as _};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use etcd_apply::records;
use etcd_bolt::Database;
use etcd_proto::raftpb::SnapshotMetadata;
use etcd_storage::{Bucket, Compression};

use crate::{CONSISTENT_INDEX, CopyError, Rows as _, check_members, cluster, from_go};

/// The end of the name of a received database, as in etcd.
pub const RECEIVED_SUFFIX: &str = ".snap.db";

/// Returns the path in `directory` for a database with this applied index. The file later replaces the current database.
pub fn received_path(directory: &Path, index: u64) -> PathBuf {
    directory.join(format!("{index:016x}{RECEIVED_SUFFIX}"))
}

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
    compression: Compression,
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
        etcd_storage::receive(path, compression, &mut whole)?.sync
    } else {
        import(path, metadata, compression, &mut whole)?
    };
    Ok(Received { bytes: reader.bytes, sync })
}

/// Converts the database of a member of Go's etcd. Returns the duration of the sync.
fn import(
    path: &Path,
    metadata: &SnapshotMetadata,
    compression: Compression,
    reader: &mut dyn Read,
) -> Result<Duration, CopyError> {
    let directory = path.parent().unwrap_or_else(|| Path::new("."));
    let mut spool = Spool(tempfile::tempfile_in(directory).map_err(CopyError::Spool)?);
    let database = Database::open(spool.fill(reader).map_err(CopyError::Spool)?)?;
    let applied = database.get_number(Bucket::META, CONSISTENT_INDEX)?.unwrap_or_default();
    if applied > metadata.index {
        return Err(CopyError::Ahead { applied, index: metadata.index });
    }
    let conf_state = metadata.conf_state.clone().unwrap_or_default();
    check_members(&cluster(&database)?, &conf_state)?;
    let mut content = from_go(database);
    content.put(records::term(metadata.term));
    content.put(records::conf_state(&conf_state));
    content.write_database(path, metadata.index, compression)
}

/// A file without a name.
///
/// It need not be durable. It is synced and freed in steps, because everything else on the disk would wait while the
/// kernel does all of it at once.
struct Spool(File);

impl Spool {
    /// Copies all bytes to the file, and returns a handle to read them.
    fn fill(&mut self, reader: &mut dyn Read) -> io::Result<File> {
        const STEP: u64 = 256 << 10;
        let mut step = Vec::new();
        while reader.take(STEP).read_to_end(&mut step)? > 0 {
            self.0.write_all(&step)?;
            self.0.sync_data()?;
            step.clear();
        }
        self.0.try_clone()
    }

    fn free(&self) -> io::Result<()> {
        const STEP: u64 = 2 << 20;
        for steps in (1..self.0.metadata()?.len() / STEP).rev() {
            let started = Instant::now();
            self.0.set_len(steps * STEP)?;
            self.0.sync_data()?;
            thread::sleep(started.elapsed());
        }
        Ok(())
    }
}

impl Drop for Spool {
    fn drop(&mut self) {
        // Closing the file frees the rest.
        let _ = self.free();
    }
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
