//! Reads earlier versions of a key.

use bytes::Bytes;
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::RangeRequest;
use serde::Serialize;

use super::key::Version;

/// The maximum number of versions in a response. Each version costs a request.
const MAX_VERSIONS: usize = 20;

/// The number of bytes of a value that are sent.
const PREVIEW: usize = 120;

/// The versions of a key, latest first.
#[derive(Debug, Serialize)]
pub(super) struct History {
    versions: Vec<Version>,
    end: End,
}

/// The reason why a list of versions ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum End {
    /// There are older versions.
    More,
    /// The last version in the list is the first one of the key.
    Created,
    /// The older revisions are compacted.
    Compacted,
    /// The key did not exist before.
    Absent,
}

/// Reads the versions of a key at and before `revision`.
pub(super) async fn read(client: &Client, key: Bytes, revision: i64) -> Result<History, CallError> {
    let mut versions = Vec::new();
    let mut revision = revision;
    while versions.len() < MAX_VERSIONS {
        let request = RangeRequest { key: key.clone(), revision, ..RangeRequest::default() };
        let response = match client.call(&calls::RANGE, request).await {
            Err(error) if error.says("mvcc: required revision has been compacted") => {
                return Ok(History { versions, end: End::Compacted });
            }
            response => response?,
        };
        let Some(pair) = response.kvs.first() else { return Ok(History { versions, end: End::Absent }) };
        versions.push(Version::new(pair, PREVIEW));
        if pair.version == 1 {
            return Ok(History { versions, end: End::Created });
        }
        revision = pair.mod_revision - 1;
    }
    Ok(History { versions, end: End::More })
}
