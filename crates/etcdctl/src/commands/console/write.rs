//! Writes and deletes keys for the page.

use axum::http::StatusCode;
use etcd_clientv3::{Client, calls};
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{Compare, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use serde::Deserialize;

use super::bytes64::Bytes64;
use super::http_error::HttpError;

/// A request to write or delete a key.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Write {
    key: Bytes64,
    /// The new value, or `None` to delete the key.
    value: Option<Bytes64>,
    /// The modification revision of the key on the page, or 0 for a new key.
    seen: i64,
}

/// Writes or deletes a key, if it has not changed since the page has read it. Returns the new revision.
pub(super) async fn write(client: &Client, write: Write) -> Result<i64, HttpError> {
    let Write { key: Bytes64(key), value, seen } = write;
    if key.is_empty() {
        return Err(HttpError::new(StatusCode::BAD_REQUEST, "the key must not be empty"));
    }
    let is_unchanged = Compare {
        key: key.clone(),
        result: CompareResult::Equal as i32,
        target: CompareTarget::Mod as i32,
        target_union: Some(TargetUnion::ModRevision(seen)),
        ..Compare::default()
    };
    let change = match value {
        // The key keeps its lease.
        Some(Bytes64(value)) => {
            Request::RequestPut(PutRequest { key, value, ignore_lease: seen != 0, ..PutRequest::default() })
        }
        None => Request::RequestDeleteRange(DeleteRangeRequest { key, ..DeleteRangeRequest::default() }),
    };
    let request = TxnRequest {
        compare: vec![is_unchanged],
        success: vec![RequestOp { request: Some(change) }],
        failure: Vec::new(),
    };
    let response = client.call(&calls::TXN, request).await?;
    if !response.succeeded {
        let reason =
            if seen == 0 { "this key already exists" } else { "this key was changed in the meantime" };
        return Err(HttpError::new(StatusCode::CONFLICT, reason));
    }
    Ok(response.header.map_or(0, |header| header.revision))
}
