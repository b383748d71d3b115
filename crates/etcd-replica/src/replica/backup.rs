//! Backups of the database for clients.

use std::io;
use std::time::Instant;

use etcd_api::SnapshotSource;
use etcd_snapshot::{BoltFile, CopyError};
use etcd_storage::Snapshot;

use crate::errors::storage_error;

/// A backup in the format of Go's etcd.
pub(crate) struct Backup {
    snapshot: Snapshot,
    planned: BoltFile,
    storage_version: Option<String>,
}

impl Backup {
    pub(crate) fn plan(snapshot: Snapshot, storage_version: Option<String>) -> Result<Self, CopyError> {
        let planned = BoltFile::plan(etcd_snapshot::backup(snapshot.clone(), snapshot.consistent_index())?)?;
        Ok(Self { snapshot, planned, storage_version })
    }
}

impl SnapshotSource for Backup {
    fn size(&self) -> u64 {
        self.planned.bytes()
    }

    /// Returns the storage version of the cluster. The file does not contain it, because older versions of etcd would
    /// not start from it then.
    fn version(&self) -> String {
        self.storage_version.clone().unwrap_or_default()
    }

    fn write_to(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let started = Instant::now();
        self.planned.write_to(out).map_err(|error| io::Error::other(storage_error(error)))?;
        self.snapshot.note_sent(started.elapsed());
        Ok(())
    }
}
