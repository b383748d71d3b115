//! Properties of requests that are known before the requests are executed.

use etcd_proto::etcdserverpb::compare::CompareTarget;
use etcd_proto::etcdserverpb::range_request::SortTarget;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};

/// Returns whether all ranges of a read-only transaction are serializable, so that local data is sufficient.
pub(crate) fn is_serializable(txn: &TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).all(|op| match &op.request {
        Some(Request::RequestRange(range)) => range.serializable,
        _ => false,
    })
}

/// Returns the maximum number of rows that a transaction reads, for any result of its compares. Returns `None` if the
/// number depends on the existing keys.
pub(crate) fn most_rows(txn: &TxnRequest) -> Option<usize> {
    let branch = |ops: &[RequestOp]| sum(ops.iter().map(|op| op.request.as_ref().map_or(Some(0), rows_of)));
    let compares = sum(txn.compare.iter().map(rows_of_compare))?;
    compares.checked_add(branch(&txn.success)?.max(branch(&txn.failure)?))
}

fn sum(mut rows: impl Iterator<Item = Option<usize>>) -> Option<usize> {
    rows.try_fold(0_usize, |sum, rows| sum.checked_add(rows?))
}

fn rows_of(operation: &Request) -> Option<usize> {
    match operation {
        Request::RequestRange(range) => rows_of_range(range),
        Request::RequestPut(PutRequest { prev_kv, ignore_value, .. }) => {
            Some(usize::from(*prev_kv || *ignore_value))
        }
        Request::RequestDeleteRange(DeleteRangeRequest { prev_kv: false, .. }) => Some(0),
        Request::RequestDeleteRange(delete) => delete.range_end.is_empty().then_some(1),
        Request::RequestTxn(txn) => most_rows(txn),
    }
}

fn rows_of_range(range: &RangeRequest) -> Option<usize> {
    if range.count_only {
        return Some(0);
    }
    let limit = usize::try_from(range.limit).ok().filter(|limit| *limit > 0);
    match range.range_end.is_empty() {
        true => Some(1),
        // To sort them, all rows must be read.
        false => limit.filter(|_| range.sort_target != SortTarget::Value as i32),
    }
}

fn rows_of_compare(compare: &Compare) -> Option<usize> {
    let needs_row = [CompareTarget::Value as i32, CompareTarget::Lease as i32].contains(&compare.target);
    compare.range_end.is_empty().then_some(usize::from(needs_row))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unlimited_ranges_have_an_unknown_number_of_rows() {
        let range = |end: &'static str, limit| RangeRequest {
            key: "a".into(),
            range_end: end.into(),
            limit,
            ..RangeRequest::default()
        };
        let put = |prev_kv| Request::RequestPut(PutRequest { prev_kv, ..PutRequest::default() });
        let delete = |end: &'static str, prev_kv| {
            Request::RequestDeleteRange(DeleteRangeRequest {
                key: "a".into(),
                range_end: end.into(),
                prev_kv,
            })
        };
        let txn = |success: Vec<Request>, failure: Vec<Request>| {
            let ops = |requests: Vec<Request>| {
                requests.into_iter().map(|request| RequestOp { request: Some(request) }).collect()
            };
            TxnRequest { compare: Vec::new(), success: ops(success), failure: ops(failure) }
        };
        let get = |end, limit| Request::RequestRange(range(end, limit));
        let by_value = RangeRequest { sort_target: SortTarget::Value as i32, ..range("b", 1) };
        let count = RangeRequest { count_only: true, ..range("b", 0) };
        let nested = txn(vec![get("", 0), put(true)], vec![]);
        for (request, expected) in [
            // Kubernetes sends this.
            (txn(vec![put(false)], vec![get("", 0)]), Some(1)),
            (txn(vec![get("", 0), get("b", 5)], vec![get("b", 7)]), Some(7)),
            (txn(vec![delete("b", false)], vec![]), Some(0)),
            (txn(vec![delete("b", true)], vec![]), None),
            (txn(vec![delete("", true)], vec![]), Some(1)),
            (txn(vec![], vec![get("b", 0)]), None),
            (txn(vec![Request::RequestRange(by_value)], vec![]), None),
            (txn(vec![Request::RequestRange(count)], vec![]), Some(0)),
            (txn(vec![Request::RequestTxn(nested), put(true)], vec![]), Some(3)),
        ] {
            assert_eq!(most_rows(&request), expected, "{request:?}");
        }
        let compare = |end: &'static str, target: CompareTarget| TxnRequest {
            compare: vec![Compare { range_end: end.into(), target: target as i32, ..Compare::default() }],
            ..TxnRequest::default()
        };
        assert_eq!(most_rows(&compare("", CompareTarget::Mod)), Some(0));
        assert_eq!(most_rows(&compare("", CompareTarget::Value)), Some(1));
        assert_eq!(most_rows(&compare("b", CompareTarget::Mod)), None);
    }
}
