//! The log and the database of a member at its start.

use std::path::PathBuf;

use etcd_apply::{ClusterState, Machine};
use etcd_consensus::RecoveredLog;
use etcd_membership::{Cluster, ClusterId, MemberId};
use etcd_storage::Storage;
use etcd_wal::Wal;

/// The opened WAL and database. No threads of Raft are running yet.
pub struct Stored {
    /// The ids of the member and its cluster.
    pub identity: Identity,
    /// The directory of the database. Databases from the leader are received there.
    pub snap_dir: PathBuf,
    /// The database.
    pub storage: Storage,
    /// The state machine on that database.
    pub machine: Machine,
    /// The members according to the state machine.
    pub cluster: ClusterState,
    /// The log.
    pub wal: Wal,
    /// Its content, from the applied index of the state machine on.
    pub recovered: RecoveredLog,
}

/// The id of a member, and its cluster before it has received messages of other members.
#[derive(Debug, Clone)]
pub struct Identity {
    /// The id of this member.
    pub member_id: MemberId,
    /// The id of the cluster, and the members to connect to at the start.
    pub initial: Cluster,
    /// Whether the member already had a leader before this start.
    pub has_worked: bool,
}

impl Identity {
    /// Returns the id of the cluster.
    pub fn cluster_id(&self) -> ClusterId {
        self.initial.id()
    }
}
