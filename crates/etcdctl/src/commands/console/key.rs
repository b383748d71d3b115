//! Reads a key with its value.

use bytes::Bytes;
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{LeaseTimeToLiveRequest, RangeRequest};
use etcd_proto::mvccpb::KeyValue;
use serde::Serialize;

use super::bytes64::Bytes64;

/// The maximum size of a value that is sent completely. By default, servers reject requests above 1.5 MiB.
const MAX_VALUE_SIZE: usize = 8 << 20;

/// A version of a key.
#[derive(Debug, Serialize)]
pub(super) struct Version {
    value: Bytes64,
    /// The size of the whole value. `value` may only be its beginning.
    size: usize,
    created: i64,
    modified: i64,
    version: i64,
    /// The lease id in hexadecimal, if there is one.
    lease: Option<String>,
}

impl Version {
    /// Creates a version with at most the first `longest` bytes of the value.
    pub(super) fn new(pair: &KeyValue, longest: usize) -> Self {
        Self {
            value: Bytes64(pair.value.slice(..pair.value.len().min(longest))),
            size: pair.value.len(),
            created: pair.create_revision,
            modified: pair.mod_revision,
            version: pair.version,
            lease: (pair.lease != 0).then(|| format!("{:x}", pair.lease)),
        }
    }
}

/// A key at some revision.
#[derive(Debug, Serialize)]
pub(super) struct Found {
    /// `None` if the key does not exist at this revision.
    version: Option<Version>,
    /// The time until the lease expires and the key is deleted.
    seconds_left: Option<i64>,
}

/// Reads a key at `revision`. Revision 0 means the latest one.
pub(super) async fn read(client: &Client, key: Bytes, revision: i64) -> Result<Found, CallError> {
    let request = RangeRequest { key, revision, ..RangeRequest::default() };
    let response = client.call(&calls::RANGE, request).await?;
    let pair = response.kvs.first();
    let lease = pair.map(|pair| pair.lease).filter(|lease| *lease != 0 && revision == 0);
    let seconds_left = match lease {
        // An error is ignored: the lease may have just expired, or the user may have no permission to read it.
        Some(id) => {
            let request = LeaseTimeToLiveRequest { id, keys: false };
            client.call(&calls::LEASE_TIME_TO_LIVE, request).await.ok().map(|response| response.ttl)
        }
        None => None,
    };
    Ok(Found { version: pair.map(|pair| Version::new(pair, MAX_VALUE_SIZE)), seconds_left })
}
