//! The rules for valid key-value requests. These are pure functions, which are called before a request is read or
//! proposed.
//!
//! Source of the rules: etcd `server/etcdserver/api/v3rpc/key.go`.

mod deleted;
mod overlap;

use etcd_proto::etcdserverpb::range_request::{SortOrder, SortTarget};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest};

pub use deleted::needs_a_deleted_key;
pub use overlap::writes_overlap;

use crate::Error;

/// Checks a read.
///
/// # Errors
/// `EmptyKey`, `InvalidSortOption`.
pub fn range(request: &RangeRequest) -> Result<(), Error> {
    if request.key.is_empty() {
        return Err(Error::EmptyKey);
    }
    let known =
        SortOrder::try_from(request.sort_order).is_ok() && SortTarget::try_from(request.sort_target).is_ok();
    if known { Ok(()) } else { Err(Error::InvalidSortOption) }
}

/// Checks a write of one key.
///
/// # Errors
/// `EmptyKey`, `ValueProvided`, `LeaseProvided`.
pub fn put(request: &PutRequest) -> Result<(), Error> {
    if request.key.is_empty() {
        return Err(Error::EmptyKey);
    }
    if request.ignore_value && !request.value.is_empty() {
        return Err(Error::ValueProvided);
    }
    if request.ignore_lease && request.lease != 0 {
        return Err(Error::LeaseProvided);
    }
    Ok(())
}

/// Checks a deletion.
///
/// # Errors
/// `EmptyKey`.
pub fn delete_range(request: &DeleteRangeRequest) -> Result<(), Error> {
    if request.key.is_empty() { Err(Error::EmptyKey) } else { Ok(()) }
}

/// Checks a transaction: the number of operations, each operation, and that no branch writes a key twice.
///
/// `max_ops` is the limit for all levels of nested transactions together. On each level, the longest of the three
/// lists counts.
///
/// # Errors
/// `TooManyOps`, `EmptyKey`, `DuplicateKey`, and the errors of the operations. `KeyNotFound` if an operation is
/// empty, or if the transaction [needs a deleted key](needs_a_deleted_key).
pub fn txn(request: &TxnRequest, max_ops: usize) -> Result<(), Error> {
    txn_with(request, max_ops, deleted::effect)
}

fn txn_with(request: &TxnRequest, max_ops: usize, classify: deleted::Classify) -> Result<(), Error> {
    operations(request, max_ops)?;
    // Checked after the number of operations, because comparing ranges takes long.
    if writes_overlap(&request.success) || writes_overlap(&request.failure) {
        return Err(Error::DuplicateKey);
    }
    if deleted::is_found(request, classify) {
        return Err(Error::KeyNotFound);
    }
    Ok(())
}

fn operations(request: &TxnRequest, max_ops: usize) -> Result<(), Error> {
    let count = request.compare.len().max(request.success.len()).max(request.failure.len());
    let Some(left) = max_ops.checked_sub(count) else { return Err(Error::TooManyOps) };
    if request.compare.iter().any(|compare| compare.key.is_empty()) {
        return Err(Error::EmptyKey);
    }
    request.success.iter().chain(&request.failure).try_for_each(|op| operation(op, left))
}

fn operation(op: &RequestOp, left: usize) -> Result<(), Error> {
    match &op.request {
        Some(Request::RequestRange(request)) => range(request),
        Some(Request::RequestPut(request)) => put(request),
        Some(Request::RequestDeleteRange(request)) => delete_range(request),
        Some(Request::RequestTxn(request)) => operations(request, left),
        None => Err(Error::KeyNotFound),
    }
}

#[cfg(test)]
mod tests;
