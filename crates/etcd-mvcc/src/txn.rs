//! Runs transactions: evaluates the compares, checks the operations, and runs them.

use bytes::Bytes;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    Compare, PutRequest, RangeRequest, RangeResponse, RequestOp, ResponseHeader, ResponseOp, TxnRequest,
    TxnResponse,
};

use crate::compare::holds;
use crate::lazy_response::{PendingReads, fill_txn, range_to_read};
use crate::pins::Pin;
use crate::range::header;
use crate::revision::Revision;
use crate::view::View;
use crate::{Budget, LazyResponse, RangeError, Store, WriteError};

/// Returns whether a transaction is read-only, so that [`crate::Store::read_txn`] can run it without a log
/// entry.
///
/// This is the case if all operations in both branches are ranges. As in etcd, a nested transaction counts as
/// a write.
///
/// # Source
/// etcd `server/etcdserver/txn/txn.go` IsTxnReadonly.
pub fn is_read_only(request: &TxnRequest) -> bool {
    let mut ops = request.success.iter().chain(&request.failure);
    ops.all(|op| matches!(op.request, Some(Request::RequestRange(_))))
}

impl Store {
    /// Evaluates a read-only transaction. `budget` is for its compares. The response shows the current state,
    /// even if it is read later.
    ///
    /// # Errors
    /// If a requested revision is compacted or does not exist yet, or the storage could not be read.
    ///
    /// # Panics
    /// If the selected branch has a put or a delete. Call [`crate::is_read_only`] first.
    pub fn read_txn(
        &self,
        request: &TxnRequest,
        budget: &mut Budget<'_>,
    ) -> Result<LazyResponse<TxnResponse>, RangeError> {
        self.read(&all_keys(), |view| {
            // Later compactions wait for these revisions.
            let _pins: Vec<Pin<'_>> =
                requested_revisions(request).map(|at| view.inner.pins.pin(at)).collect();
            let mut path = Path::new();
            decide(request, &mut path, &mut |compare| holds(view, compare, budget))?;
            check(view, request, &path, &|_| true).map_err(|error| match error {
                WriteError::Range(error) => error,
                WriteError::KeyNotFound | WriteError::LeaseNotFound => panic!("{NO_CHANGES}"),
            })?;
            let mut pending_reads = PendingReads::default();
            let mut response = run(request, &mut path.into_iter(), &mut |operation| match operation {
                Request::RequestRange(range) => {
                    pending_reads.next_operation();
                    pending_reads.read(range.clone(), Revision::end_of(view.check(range.revision)?));
                    let header = Some(header(view.revision));
                    Ok::<_, RangeError>(Response::ResponseRange(RangeResponse {
                        header,
                        ..Default::default()
                    }))
                }
                _ => panic!("{NO_CHANGES}"),
            })?;
            response.header = Some(header(view.revision));
            Ok(pending_reads.finish(response, fill_txn, self))
        })
    }

    /// Checks the requested revisions of all ranges that a transaction would run now. `budget` is for its
    /// compares.
    ///
    /// # Errors
    /// If a revision is compacted or does not exist yet, or the storage could not be read.
    pub fn check_ranges(&self, request: &TxnRequest, budget: &mut Budget<'_>) -> Result<(), RangeError> {
        self.read(&all_keys(), |view| {
            let mut path = Path::new();
            decide(request, &mut path, &mut |compare| holds(view, compare, budget))?;
            visit(request, &mut path.into_iter(), &mut |operation| match operation {
                Request::RequestRange(range) => check_revision(view, range.revision),
                _ => Ok(()),
            })
        })
    }

    /// Checks whether a transaction would stay within its limits if it ran now. `compares` is the limit for
    /// its compares, and `response` for the rows that it returns or rewrites. This does not consider the
    /// transaction's own changes.
    ///
    /// # Errors
    /// [`RangeError::OverBudget`] and [`RangeError::Abandoned`], or an error if the storage could not be
    /// read.
    pub fn check_txn_budget(
        &self,
        request: &TxnRequest,
        compares: &mut Budget<'_>,
        response: &mut Budget<'_>,
    ) -> Result<(), RangeError> {
        self.read(&all_keys(), |view| {
            let mut path = Path::new();
            decide(request, &mut path, &mut |compare| holds(view, compare, compares))?;
            visit(request, &mut path.into_iter(), &mut |operation| {
                let Some(range) = range_to_read(operation) else { return Ok(()) };
                match view.range(&range, response) {
                    // The transaction will fail with this error.
                    Err(error) if error.is_deterministic() => Ok(()),
                    read => read.map(drop),
                }
            })
        })
    }
}

/// The message of the panic.
const NO_CHANGES: &str = "a read-only transaction has a change";

/// Returns a request for all keys, because the transaction can read any of them.
fn all_keys() -> RangeRequest {
    RangeRequest { range_end: Bytes::from_static(b"\0"), ..RangeRequest::default() }
}

/// Returns the revisions that the ranges of a read-only transaction request.
fn requested_revisions(request: &TxnRequest) -> impl Iterator<Item = i64> {
    let ops = request.success.iter().chain(&request.failure);
    ops.filter_map(|op| match &op.request {
        Some(Request::RequestRange(range)) if range.revision > 0 => Some(range.revision),
        _ => None,
    })
}

/// The selected branch of each transaction, in the order in which they run, outermost first. All branches are
/// selected before the first operation runs.
pub(crate) type Path = Vec<bool>;

/// Selects the branches of `request` and of its nested transactions. `holds` evaluates a compare.
pub(crate) fn decide(
    request: &TxnRequest,
    path: &mut Path,
    holds: &mut impl FnMut(&Compare) -> Result<bool, RangeError>,
) -> Result<(), RangeError> {
    let mut succeeded = true;
    for compare in &request.compare {
        if !holds(compare)? {
            succeeded = false;
            break;
        }
    }
    path.push(succeeded);
    for op in branch(request, succeeded) {
        if let Some(Request::RequestTxn(nested)) = &op.request {
            decide(nested, path, holds)?;
        }
    }
    Ok(())
}

/// Checks all operations that will run, before the first one runs.
pub(crate) fn check(
    view: &View<'_>,
    request: &TxnRequest,
    path: &Path,
    has_lease: &dyn Fn(i64) -> bool,
) -> Result<(), WriteError> {
    visit(request, &mut path.iter().copied(), &mut |operation| match operation {
        Request::RequestRange(range) => Ok(check_revision(view, range.revision)?),
        Request::RequestPut(put) if put.lease != 0 && !has_lease(put.lease) => Err(WriteError::LeaseNotFound),
        Request::RequestPut(put) => check_put(view, put),
        Request::RequestDeleteRange(_) | Request::RequestTxn(_) => Ok(()),
    })
}

/// Checks that the key exists if a put keeps the old value or lease.
pub(crate) fn check_put(view: &View<'_>, put: &PutRequest) -> Result<(), WriteError> {
    let needs_old = put.ignore_value || put.ignore_lease;
    if needs_old && view.inner.index.modified_at(&put.key, view.now()).is_none() {
        return Err(WriteError::KeyNotFound);
    }
    Ok(())
}

/// Calls `visitor` with the operations in the selected branches, in the order in which they run. A nested
/// transaction is visited before its operations.
pub(crate) fn visit<E>(
    request: &TxnRequest,
    path: &mut impl Iterator<Item = bool>,
    visitor: &mut impl FnMut(&Request) -> Result<(), E>,
) -> Result<(), E> {
    for operation in branch(request, path.next().unwrap_or(false)).iter().filter_map(|op| op.request.as_ref())
    {
        visitor(operation)?;
        if let Request::RequestTxn(nested) = operation {
            visit(nested, path, visitor)?;
        }
    }
    Ok(())
}

/// Runs the operations in the selected branches. `run_one` runs an operation that is not a transaction.
pub(crate) fn run<E>(
    request: &TxnRequest,
    path: &mut impl Iterator<Item = bool>,
    run_one: &mut impl FnMut(&Request) -> Result<Response, E>,
) -> Result<TxnResponse, E> {
    let succeeded = path.next().unwrap_or(false);
    let ops = branch(request, succeeded);
    let mut responses = Vec::with_capacity(ops.len());
    for op in ops {
        let response = match &op.request {
            Some(Request::RequestTxn(nested)) => Some(Response::ResponseTxn(run(nested, path, run_one)?)),
            Some(operation) => Some(run_one(operation)?),
            None => None,
        };
        responses.push(ResponseOp { response });
    }
    Ok(TxnResponse { header: Some(ResponseHeader::default()), succeeded, responses })
}

fn branch(request: &TxnRequest, succeeded: bool) -> &[RequestOp] {
    if succeeded { &request.success } else { &request.failure }
}

/// # Source
/// etcd `server/etcdserver/txn/range.go` checkRange.
fn check_revision(view: &View<'_>, requested: i64) -> Result<(), RangeError> {
    if requested == 0 {
        Ok(())
    } else if requested > view.revision {
        Err(RangeError::FutureRevision)
    } else if requested < view.inner.compacted() {
        Err(RangeError::Compacted)
    } else {
        Ok(())
    }
}
