//! Asks a member which prefixes hold the keys, the bytes and the history.

use axum::http::StatusCode;
use bytes::Bytes;
use etcd_clientv3::{CallError, Client, Code, calls};
use etcd_proto::etcdserverpb::{PrefixUsage, UsageRequest};
use serde::Serialize;

use super::bytes64::Bytes64;
use super::http_error::HttpError;

/// The maximum number of prefixes on the page.
const MAX_PREFIXES: u32 = 100;

#[derive(Debug, Serialize)]
pub(super) struct Usage {
    revision: i64,
    /// Less than the requested depth if there are too many prefixes.
    depth: u32,
    /// The number of all prefixes.
    count: u64,
    total: Prefix,
    /// The largest ones first.
    prefixes: Vec<Prefix>,
}

#[derive(Debug, Serialize)]
struct Prefix {
    prefix: Bytes64,
    keys: u64,
    bytes: u64,
    history_revisions: u64,
    history_bytes: u64,
}

/// Counts the keys below `prefix`. There is no time limit, because the member reads all revisions.
pub(super) async fn read(client: &Client, prefix: Bytes, depth: u32) -> Result<Usage, HttpError> {
    let request = UsageRequest { prefix, depth, limit: MAX_PREFIXES };
    let response = client.call_without_limit(&calls::USAGE, request).await.map_err(|error| match error {
        CallError::Status(status) if status.code() == Code::Unimplemented => {
            let reason = "this member cannot count its keys; run etcdutl usage with a backup of it";
            HttpError::new(StatusCode::NOT_IMPLEMENTED, reason)
        }
        other => other.into(),
    })?;
    Ok(Usage {
        revision: response.header.unwrap_or_default().revision,
        depth: response.depth,
        count: response.count,
        total: response.total.unwrap_or_default().into(),
        prefixes: response.prefixes.into_iter().map(Prefix::from).collect(),
    })
}

impl From<PrefixUsage> for Prefix {
    fn from(PrefixUsage { prefix, keys, bytes, history_revisions, history_bytes }: PrefixUsage) -> Self {
        Self { prefix: Bytes64(prefix), keys, bytes, history_revisions, history_bytes }
    }
}
