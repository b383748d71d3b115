//! Requests to the leader about leases, because only the leader knows their remaining times.
//!
//! If another member gets such a request from a client, it sends a request to the leader's peer port, as in
//! etcd: `/leases` with an `etcdserverpb.LeaseKeepAliveRequest`, or `/leases/internal` with a
//! `leasepb.LeaseInternalRequest`. Members of this server can also send many renewals to `/leases/batch`.
//!
//! # Source
//! etcd `server/lease/leasehttp/http.go`.

mod batch;
mod client;
mod outgoing;
mod serve;

use async_trait::async_trait;
use etcd_proto::etcdserverpb::LeaseTimeToLiveResponse;

pub use client::{LeaseClient, LeaseRequestError};
pub use serve::lease_routes;

const RENEW: &str = "/leases";
const INTERNAL: &str = "/leases/internal";
const BATCH: &str = "/leases/batch";
const BYTES: &str = "application/octet-stream";
const PROTOBUF: &str = "application/protobuf";
/// The maximum size of a request. It has only lease ids and a flag.
const QUESTION_LIMIT: usize = 64 << 10;
/// The maximum size of a response. Members of this server do not request the keys of a lease, because they know them.
const RESPONSE_LIMIT: usize = 64 << 10;

/// Handles the requests on the leader.
#[async_trait]
pub trait LeaseNode: Send + Sync + 'static {
    /// Renews a lease and returns its new remaining time in seconds. Must have its own time limit.
    ///
    /// # Errors
    /// If the lease was not renewed.
    async fn renew(&self, id: i64) -> Result<i64, LeaderLeaseError>;

    /// Like [`LeaseNode::renew`], but returns `None` if the renewal would fail or wait for other members.
    async fn try_renew(&self, id: i64) -> Option<i64>;

    /// Returns the remaining time of a lease, and its keys if `keys` is set. Members of Go's etcd request them. Must
    /// have its own time limit.
    ///
    /// # Errors
    /// If the time is not known.
    async fn time_to_live(&self, id: i64, keys: bool) -> Result<LeaseTimeToLiveResponse, LeaderLeaseError>;
}

/// The reason why the requested member cannot respond.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LeaderLeaseError {
    /// The lease does not exist.
    #[error("lease not found")]
    NotFound,
    /// The member is not the leader.
    #[error("not a primary lessor")]
    NotPrimary,
    /// The member has not applied all committed entries in time.
    #[error("waiting for node to catch up its applied index has timed out")]
    Behind,
}
