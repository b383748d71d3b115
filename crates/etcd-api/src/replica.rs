//! The traits that a member implements to serve the API, and the types of their methods.

mod access;
mod accounts;
mod caller;
mod credentials;
mod exclusive_permit;
mod maintenance;
mod members;
mod range;
mod reply;
mod timings;

use async_trait::async_trait;
use etcd_membership::{ClusterId, Member, MemberId};
use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{
    AlarmMember, CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
    LeaseGrantRequest, LeaseGrantResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse, PutRequest, PutResponse, RangeRequest, TxnRequest, TxnResponse,
};

use crate::Error;

pub use access::Access;
pub use accounts::{AccountChange, AuthService};
pub use caller::Caller;
pub use credentials::{CommonName, Credentials};
pub use exclusive_permit::ExclusivePermit;
pub use maintenance::{Maintenance, SnapshotSource};
pub use members::{MembersError, Membership};
pub use range::{RangeCursor, RangePosition, RangeTail};
pub(crate) use reply::complete;
pub use reply::{CancelCheck, Deferred, Reply};
pub use timings::{Delay, RequestTimings, Wait};

/// A member with a replicated key-value store.
///
/// The API validates requests (`validate`) before it passes them to the replica. Response headers only need the
/// revision; the API fills the ids and the term. Byte fields of a request share the buffer of the whole request. Copy
/// them if they are stored for a long time. Methods with a [`Caller`] must check its permissions.
///
/// Cancel safety: a future is dropped when the client disconnects or its deadline has passed. A proposal that was
/// already sent may still be applied.
///
/// All methods must have a timeout of their own. The API only adds the deadline of the client.
#[async_trait]
pub trait Replica: AuthService + Maintenance + Membership {
    /// Reads a range. The read is linearizable unless `serializable` is set.
    async fn range(&self, caller: &Caller, request: RangeRequest) -> Result<Reply<EncodedRange>, Error>;

    /// Waits until a range can be opened: until the replica is up to date, unless `serializable` is set, and until the
    /// client has read most of its previous responses. Then checks the permission. [`Replica::open_range`] is called
    /// after this, with `serializable` set.
    async fn authorize_range(&self, caller: &Caller, request: &RangeRequest) -> Result<(), Error>;

    /// Opens a range that is read in parts. The read is linearizable unless `serializable` is set. Returns `None` if
    /// the replica does not support this. Then [`Replica::range`] is called instead.
    async fn open_range(
        &self,
        _caller: &Caller,
        _request: RangeRequest,
    ) -> Result<Option<Box<dyn RangeCursor>>, Error> {
        Ok(None)
    }

    /// Writes one key.
    async fn put(&self, caller: &Caller, request: PutRequest) -> Result<PutResponse, Error>;

    /// Deletes a key or a range.
    async fn delete_range(
        &self,
        caller: &Caller,
        request: DeleteRangeRequest,
    ) -> Result<Reply<DeleteRangeResponse>, Error>;

    /// Executes a transaction. A transaction without writes is executed like a read.
    async fn txn(&self, caller: &Caller, request: TxnRequest) -> Result<Reply<TxnResponse>, Error>;

    /// Removes all revisions before a revision. If `physical` is set, waits until they are removed from the storage.
    async fn compact(&self, caller: &Caller, request: CompactionRequest)
    -> Result<CompactionResponse, Error>;

    /// Grants a lease. If the id is 0, the replica selects one.
    async fn lease_grant(
        &self,
        _caller: &Caller,
        _request: LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, Error> {
        Err(Error::NotAvailable("LeaseGrant"))
    }

    /// Revokes a lease and deletes its keys.
    async fn lease_revoke(
        &self,
        _caller: &Caller,
        _request: LeaseRevokeRequest,
    ) -> Result<LeaseRevokeResponse, Error> {
        Err(Error::NotAvailable("LeaseRevoke"))
    }

    /// Renews a lease, also if another member is the leader. Returns the new TTL in seconds.
    async fn lease_renew(&self, _caller: &Caller, _id: i64) -> Result<i64, Error> {
        Err(Error::NotAvailable("LeaseKeepAlive"))
    }

    /// Returns the remaining TTL of a lease, and its keys if they are requested. The header of the response is ignored.
    async fn lease_time_to_live(
        &self,
        _caller: &Caller,
        _request: LeaseTimeToLiveRequest,
    ) -> Result<Reply<LeaseTimeToLiveResponse>, Error> {
        Err(Error::NotAvailable("LeaseTimeToLive"))
    }

    /// Returns the ids of all leases.
    async fn leases(&self, _caller: &Caller) -> Result<Reply<Vec<i64>>, Error> {
        Err(Error::NotAvailable("LeaseLeases"))
    }

    /// Returns the hash of the key space up to `revision`. 0 means the current revision.
    async fn hash_kv(&self, revision: i64) -> Result<KeyspaceHash, Error>;

    /// Waits until this member has applied all entries that were committed before the call.
    async fn linearize(&self) -> Result<(), Error>;

    /// Returns the members of the cluster according to this member.
    fn members(&self) -> Vec<Member>;

    /// Returns the ids of this member and its view of the cluster. This is called twice per request, so it must not
    /// lock.
    fn member_view(&self) -> MemberView;

    /// Returns the data for `Maintenance.Status` and `/version`.
    fn status(&self) -> ReplicaStatus;

    /// Opens a new watch stream for the keys of this member.
    ///
    /// # Errors
    /// `NotAvailable` by default.
    fn watch(&self) -> Result<etcd_watch::Stream, Error> {
        Err(Error::NotAvailable("Watch"))
    }

    /// Returns the active alarms of all members.
    fn alarms(&self) -> Vec<AlarmMember> {
        Vec::new()
    }

    /// Returns one line for the operator, which is added to the response of a failed `/readyz` or `/livez`.
    fn diagnosis(&self) -> Option<String> {
        None
    }
}

/// The ids of a member, and its current view of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberView {
    /// The id of the cluster.
    pub cluster_id: ClusterId,
    /// The id of the member.
    pub member_id: MemberId,
    /// The id of the leader, or 0 if it is not known.
    pub leader: u64,
    /// The Raft term.
    pub term: u64,
    /// The last applied revision.
    pub revision: i64,
    /// Whether the member is a learner.
    pub is_learner: bool,
}

/// The status of a member, in addition to its [`MemberView`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The version of etcd whose API the server implements, such as `3.7.0`.
    pub version: String,
    /// The cluster version. `None` until it is decided.
    pub cluster_version: Option<String>,
    /// The version of the storage format. `None` if it is not known.
    pub storage_version: Option<String>,
    /// The committed index.
    pub index: u64,
    /// The applied index.
    pub applied_index: u64,
    /// The size of the database file, in bytes.
    pub db_size: i64,
    /// The part of the database that contains data, in bytes.
    pub db_in_use: i64,
    /// The maximum size of the database in bytes. It is negative if there is no quota.
    pub quota: i64,
    /// The target version of the current downgrade. `None` if there is no downgrade.
    pub downgrade_target: Option<String>,
}

/// A hash of the key space. It is the same on all members with the same data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyspaceHash {
    /// The CRC-32C of revisions and values.
    pub hash: u32,
    /// The compact revision from which the hash starts, or -1 if there was no compaction.
    pub compact_revision: i64,
    /// The last revision that the hash includes.
    pub hash_revision: i64,
    /// The revision of the member when the hash was calculated.
    pub revision: i64,
}
