//! Reads leases and their keys.

use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{LeaseLeasesRequest, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse};
use futures_util::{StreamExt as _, stream};
use serde::Serialize;

use super::bytes64::Bytes64;

/// The maximum number of leases in the list. Each lease costs a request.
const MAX_LEASES: usize = 200;

/// The maximum number of parallel requests.
const MAX_PARALLEL: usize = 8;

/// The maximum number of keys of a lease that are sent.
const MAX_KEYS: usize = 100;

#[derive(Debug, Serialize)]
pub(super) struct Leases {
    /// The number of all leases.
    total: usize,
    leases: Vec<Lease>,
}

#[derive(Debug, Serialize)]
pub(super) struct Lease {
    /// The id in hexadecimal, as in `etcdctl lease`.
    id: String,
    granted_seconds: i64,
    /// The remaining time, or -1 if the lease has expired.
    seconds_left: i64,
    /// The first keys, if they were requested.
    keys: Vec<Bytes64>,
    key_count: usize,
}

/// Reads the first leases, ordered by id.
pub(super) async fn list(client: &Client) -> Result<Leases, CallError> {
    let response = client.call(&calls::LEASES, LeaseLeasesRequest {}).await?;
    let mut ids: Vec<i64> = response.leases.iter().map(|lease| lease.id).collect();
    ids.sort_unstable();
    let total = ids.len();
    ids.truncate(MAX_LEASES);
    let read = stream::iter(ids).map(|id| read(client, id, false)).buffered(MAX_PARALLEL);
    let read: Vec<Result<Lease, CallError>> = read.collect().await;
    let mut leases = read.into_iter().collect::<Result<Vec<_>, _>>()?;
    // Some may have expired in the meantime.
    leases.retain(|lease| lease.seconds_left >= 0);
    Ok(Leases { total, leases })
}

/// Reads a lease. If `keys` is set, also reads its keys.
pub(super) async fn read(client: &Client, id: i64, keys: bool) -> Result<Lease, CallError> {
    let response = client.call(&calls::LEASE_TIME_TO_LIVE, LeaseTimeToLiveRequest { id, keys }).await?;
    let LeaseTimeToLiveResponse { id, ttl, granted_ttl, keys, .. } = response;
    Ok(Lease {
        id: format!("{id:x}"),
        granted_seconds: granted_ttl,
        seconds_left: ttl,
        key_count: keys.len(),
        keys: keys.into_iter().take(MAX_KEYS).map(Bytes64).collect(),
    })
}
