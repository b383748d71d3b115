//! The trait for the maintenance service.

use std::io;

use async_trait::async_trait;
use etcd_membership::MemberId;
use etcd_proto::etcdserverpb::downgrade_request::DowngradeAction;
use etcd_proto::etcdserverpb::{AlarmMember, AlarmRequest, UsageRequest, UsageResponse};

use crate::Error;

/// Maintenance of one member. The rules of [`crate::Replica`] apply. By default, all methods that can fail return
/// [`Error::NotAvailable`].
#[async_trait]
pub trait Maintenance: Send + Sync + 'static {
    /// Raises or clears an alarm through the log. Returns the alarms that the request has changed or selected.
    async fn alarm(&self, _request: AlarmRequest) -> Result<Vec<AlarmMember>, Error> {
        Err(Error::NotAvailable("raising and clearing alarms"))
    }

    /// Waits until the writes to the log that began before this call are durable. Health checks call this, with their
    /// own timeout. By default, it returns at once.
    async fn log_synced(&self) {}

    /// Returns the hash of all stored data, except the log position of this member.
    async fn hash(&self) -> Result<u32, Error> {
        Err(Error::NotAvailable("Hash"))
    }

    /// Counts which prefixes hold the keys, the bytes and the history of this member. The header only has the revision.
    async fn usage(&self, _request: UsageRequest) -> Result<UsageResponse, Error> {
        Err(Error::NotAvailable("Usage"))
    }

    /// Defragments the database of this member. Returns when this is complete, which can take minutes.
    async fn defragment(&self) -> Result<(), Error> {
        Err(Error::NotAvailable("Defragment"))
    }

    /// Returns a snapshot of the database of this member.
    async fn snapshot(&self) -> Result<Box<dyn SnapshotSource>, Error> {
        Err(Error::NotAvailable("Snapshot"))
    }

    /// Transfers the leadership from this member to another voter. Returns when that member is the leader.
    async fn move_leader(&self, _target: MemberId) -> Result<(), Error> {
        Err(Error::NotAvailable("MoveLeader"))
    }

    /// Validates, starts or cancels a downgrade of the cluster to `version`. Returns the current cluster version.
    async fn downgrade(&self, _action: DowngradeAction, _version: String) -> Result<String, Error> {
        Err(Error::NotAvailable("Downgrade"))
    }
}

/// A snapshot of the database. While it exists, the database cannot reuse free space.
pub trait SnapshotSource: Send + 'static {
    /// Returns the number of bytes that [`SnapshotSource::write_to`] writes.
    fn size(&self) -> u64;

    /// Returns the storage version, or an empty string if it is not known.
    fn version(&self) -> String;

    /// Writes the database. Blocks.
    ///
    /// # Errors
    /// If the database cannot be read, or if `out` returns an error. If it wraps an [`Error`], the client gets that.
    fn write_to(&self, out: &mut dyn io::Write) -> io::Result<()>;
}
