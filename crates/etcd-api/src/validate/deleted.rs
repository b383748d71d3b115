//! Finds transactions that need a key which they have deleted. They can only fail.

use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{RequestOp, TxnRequest};

/// The range end that means the end of the key space.
const TO_THE_END: &[u8] = b"\0";

/// The meaning of one operation for this rule.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Effect<'a> {
    /// It deletes this key and all later ones.
    DeletesFrom(&'a [u8]),
    /// It fails if this key does not exist.
    Needs(&'a [u8]),
}

/// Returns the effect of an operation. It is a parameter of the rule, so that tests can use harmless operations.
pub(super) type Classify = fn(&Request) -> Option<Effect<'_>>;

/// The [`Classify`] for requests of clients.
pub(super) fn effect(operation: &Request) -> Option<Effect<'_>> {
    match operation {
        Request::RequestDeleteRange(delete) if delete.range_end == TO_THE_END => {
            Some(Effect::DeletesFrom(&delete.key))
        }
        Request::RequestPut(put) if put.ignore_value || put.ignore_lease => Some(Effect::Needs(&put.key)),
        _ => None,
    }
}

/// Returns whether a transaction must stay out of the log, because one of its branches can only fail.
pub fn needs_a_deleted_key(txn: &TxnRequest) -> bool {
    is_found(txn, effect)
}

pub(super) fn is_found(txn: &TxnRequest, classify: Classify) -> bool {
    [&txn.success, &txn.failure].into_iter().any(|branch| visit(branch, None, classify).is_err())
}

struct Found;

/// Visits the operations in order. All keys from `from` on are already deleted. Returns the new value of `from`.
fn visit<'a>(
    branch: &'a [RequestOp],
    mut from: Option<&'a [u8]>,
    classify: Classify,
) -> Result<Option<&'a [u8]>, Found> {
    for operation in branch.iter().filter_map(|op| op.request.as_ref()) {
        match (operation, classify(operation)) {
            (Request::RequestTxn(txn), _) => {
                from = lowest([visit(&txn.success, from, classify)?, visit(&txn.failure, from, classify)?]);
            }
            (_, Some(Effect::DeletesFrom(key))) => from = lowest([from, Some(key)]),
            (_, Some(Effect::Needs(key))) if from.is_some_and(|from| key >= from) => return Err(Found),
            _ => {}
        }
    }
    Ok(from)
}

fn lowest(keys: [Option<&[u8]>; 2]) -> Option<&[u8]> {
    keys.into_iter().flatten().min()
}
