//! The spans for the steps of a call: what the member does to answer it.

use etcd_apply::Request;
use etcd_proto::etcdserverpb::{RangeRequest, TxnRequest};
use etcd_telemetry::traces::Step;
use opentelemetry::KeyValue;

/// Bytes of a key in an attribute.
const KEY_SHOWN: usize = 128;

/// Begins the step of reading a range.
pub(crate) fn range(request: &RangeRequest) -> Step {
    Step::begin("range", || {
        vec![
            key("range_begin", &request.key),
            key("range_end", &request.range_end),
            KeyValue::new("rev", request.revision),
            KeyValue::new("limit", request.limit),
            KeyValue::new("count_only", request.count_only),
            KeyValue::new("keys_only", request.keys_only),
        ]
    })
}

/// Begins the step of a transaction.
pub(crate) fn txn(request: &TxnRequest, is_read_only: bool) -> Step {
    Step::begin("txn", || {
        vec![
            KeyValue::new("compare_len", request.compare.len() as i64),
            KeyValue::new("success_len", request.success.len() as i64),
            KeyValue::new("failure_len", request.failure.len() as i64),
            KeyValue::new("read_only", is_read_only),
        ]
    })
}

/// Begins the step of a proposal.
///
/// # Source
/// etcd `server/etcdserver/v3_server.go` for names and attributes.
pub(crate) fn proposal(request: &Request) -> Step {
    match request {
        Request::Put(put) => Step::begin("put", || vec![key("key", &put.key)]),
        Request::DeleteRange(delete) => Step::begin("delete_range", || {
            vec![key("range_begin", &delete.key), key("range_end", &delete.range_end)]
        }),
        Request::Txn(txn) => self::txn(txn, false),
        Request::Compaction(compaction) => Step::begin("compact", || {
            vec![KeyValue::new("is_physical", compaction.physical), KeyValue::new("rev", compaction.revision)]
        }),
        Request::LeaseGrant(grant) => Step::begin("lease_grant", || {
            vec![KeyValue::new("id", grant.id), KeyValue::new("ttl", grant.ttl)]
        }),
        Request::LeaseRevoke(revoke) => Step::begin("lease_revoke", || vec![KeyValue::new("id", revoke.id)]),
        other => Step::begin(other.kind(), Vec::new),
    }
}

fn key(name: &'static str, key: &[u8]) -> KeyValue {
    KeyValue::new(name, String::from_utf8_lossy(&key[..key.len().min(KEY_SHOWN)]).into_owned())
}
