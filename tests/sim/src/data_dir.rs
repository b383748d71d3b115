//! The files of a member.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use etcd_consensus::{Bootstrap, bootstrap};
use etcd_membership::{Change, Cluster, Timeline};
use etcd_proto::{raftpb, walpb};
use etcd_recovery::Repairs;
use etcd_wal::sim::SimDisk;
use etcd_wal::{Disk as _, Metadata, OpenError, Options, Recovered, Wal};

use crate::database::Database;
use crate::floors::FloorsFile;
use crate::history::CLUSTER_ID;
use crate::setup::Databases;

pub(crate) const WAL_DIR: &str = "/wal";

/// Segments are small, so that short runs have many.
pub(crate) const WAL_OPTIONS: Options = Options { segment_bytes: 16 << 10, no_sync: false, max_wals: 2 };

/// A data directory. Small files are replaced atomically, so they are plain values.
pub(crate) struct DataDir {
    /// The id in the log.
    pub(crate) id: u64,
    /// The number of the history that the data really belongs to. Only the checks use it.
    pub(crate) lineage: usize,
    /// The disk with the log.
    pub(crate) disk: SimDisk,
    pub(crate) database: Database,
    pub(crate) timeline: Timeline,
    pub(crate) floors: FloorsFile,
    pub(crate) marker: Option<Marker>,
    pub(crate) repairs: Repairs,
}

/// A finding that outlives the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Marker {
    /// The database must be replaced.
    Corrupt,
    /// The id must never be used again.
    Retired,
    /// The directory is a copy, or its member was removed.
    Unwanted,
}

impl DataDir {
    pub(crate) fn empty(id: u64, lineage: usize, databases: Databases) -> Self {
        let (disk, timeline, floors, marker, repairs) = Default::default();
        Self { id, lineage, disk, database: Database::absent(databases), timeline, floors, marker, repairs }
    }

    /// Returns a copy, like a snapshot of the file system.
    pub(crate) fn copy(&self) -> Self {
        let disk = SimDisk::new();
        for path in self.segments() {
            self.disk.read(&path).and_then(|content| disk.put(&path, &content)).expect("a healthy disk");
        }
        let (floors, repairs) = (self.floors.clone(), self.repairs.clone());
        Self { disk, database: self.database.copy(), floors, repairs, ..*self }
    }

    /// Returns the segments of the log, oldest first.
    pub(crate) fn segments(&self) -> Vec<PathBuf> {
        let names = self.disk.list(Path::new(WAL_DIR)).unwrap_or_default();
        let segments = names.iter().filter(|name| name.ends_with(".wal"));
        let mut paths: Vec<_> = segments.map(|name| Path::new(WAL_DIR).join(name)).collect();
        paths.sort();
        paths
    }

    pub(crate) fn create_log(&self) -> Wal {
        let metadata = Metadata { node_id: self.id, cluster_id: CLUSTER_ID.get() };
        Wal::create(Arc::new(self.disk.clone()), Path::new(WAL_DIR), metadata, WAL_OPTIONS)
            .expect("a new log")
    }

    /// Creates the log of a founder. Returns it with its first entries.
    pub(crate) fn found_log(&self, founders: &Cluster) -> (Wal, Bootstrap) {
        let context = |member: &etcd_membership::Member| Change::Add(member.clone()).encode().1.into();
        let first = bootstrap(founders.members().map(|member| (member.id.get(), context(member))));
        let mut wal = self.create_log();
        wal.append(&first.entries, Some(&first.hard_state), true).expect("a healthy disk");
        (wal, first)
    }

    /// Opens the log, beginning at the applied index of the database.
    pub(crate) fn open_log(&self) -> Result<(Wal, Recovered), OpenError> {
        let applied = self.database.history.position.index;
        Wal::open(Arc::new(self.disk.clone()), Path::new(WAL_DIR), WAL_OPTIONS, applied)
    }
}

/// Returns the mark of a snapshot in the log.
pub(crate) fn mark_of(snapshot: &raftpb::SnapshotMetadata) -> walpb::Snapshot {
    walpb::Snapshot { index: snapshot.index, term: snapshot.term, conf_state: snapshot.conf_state.clone() }
}
