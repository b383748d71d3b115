//! Transactions in a cluster with members of etcd 3.5 or 3.6.
//!
//! Those members skip the ranges of a transaction if none of their clients waits for the response. All members must have
//! the same data, so this server writes what they write. The result of a range only matters for the response.

use etcd_membership::ClusterVersion;
use etcd_proto::etcdserverpb::{RequestOp, TxnRequest, request_op};

use crate::envelope::{Envelope, Request};

/// Since this version, a failed range prevents the writes on all members.
const FIRST_STRICT: ClusterVersion = ClusterVersion::new(3, 7);

/// Returns whether members skip the ranges of transactions in a cluster of this version.
pub fn leaves_out_ranges(cluster: Option<ClusterVersion>) -> bool {
    cluster.is_some_and(|version| version < FIRST_STRICT)
}

/// Returns whether a transaction has ranges that are skipped. Ranges in nested transactions are never
/// skipped.
pub fn has_ranges(txn: &TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).any(is_range)
}

/// Returns the transaction that other members run instead of this entry, if there is a difference.
pub(super) fn without_ranges(envelope: &Envelope, cluster: Option<ClusterVersion>) -> Option<Envelope> {
    let Request::Txn(txn) = &envelope.request else { return None };
    if !leaves_out_ranges(cluster) || !has_ranges(txn) {
        return None;
    }
    let mut txn = txn.clone();
    txn.success.retain(|op| !is_range(op));
    txn.failure.retain(|op| !is_range(op));
    Some(Envelope { id: envelope.id, who: envelope.who.clone(), request: Request::Txn(txn) })
}

fn is_range(op: &RequestOp) -> bool {
    matches!(op.request, Some(request_op::Request::RequestRange(_)))
}
