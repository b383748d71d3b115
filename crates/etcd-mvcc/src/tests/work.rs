//! The work of a single transaction, measured in visited keys. All other writes have to wait for it.

use std::sync::atomic::Ordering;

use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{Compare, RequestOp, TxnRequest};
use proptest::prelude::*;

use super::{Fixture, bytes, delete, put};
use crate::Budget;
use crate::compare::holds;
use crate::compares::ComparedRanges;
use crate::view::View;

const KEYS: u64 = 500;
const TIMES: usize = 1000;

fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn with_keys() -> Fixture {
    let mut fixture = Fixture::new();
    let mut txn = fixture.begin();
    for number in 0..KEYS {
        txn.put(&put(&format!("k{number:03}"), "v")).unwrap();
    }
    txn.commit().unwrap();
    fixture
}

/// Runs a transaction. Returns the number of keys that it has visited in ranges, and the counts of its
/// deletes.
fn visited(fixture: &mut Fixture, request: &TxnRequest) -> (u64, Vec<i64>) {
    let visited = |fixture: &Fixture| fixture.store.inner().index.visited.load(Ordering::Relaxed);
    let before = visited(fixture);
    let mut txn = fixture.begin();
    let response = txn.txn(request, &|_| true).unwrap().read(&mut Budget::unlimited()).unwrap();
    txn.commit().unwrap();
    assert!(response.succeeded);
    let deleted = response.responses.iter().filter_map(|op| match &op.response {
        Some(Response::ResponseDeleteRange(delete)) => Some(delete.deleted),
        _ => None,
    });
    (visited(fixture) - before, deleted.collect())
}

#[test]
fn a_range_that_is_deleted_again_is_not_visited_again() {
    let mut fixture = with_keys();
    let delete_all = || op(Request::RequestDeleteRange(delete("k", "l")));
    let mut success: Vec<RequestOp> = (0..TIMES).map(|_| delete_all()).collect();
    success.extend([op(Request::RequestPut(put("k007", "again"))), delete_all()]);
    let (visited, deleted) = visited(&mut fixture, &TxnRequest { success, ..TxnRequest::default() });
    assert_eq!(visited, KEYS);
    assert_eq!((deleted[0], deleted[1], deleted[TIMES]), (KEYS as i64, 0, 1));
    assert!(fixture.get("k007").is_none());
}

#[test]
fn ranges_that_are_compared_often_are_visited_once() {
    let mut fixture = with_keys();
    let compare = (0..TIMES).map(|number| Compare {
        key: bytes(&format!("k{:03}", number % 100)),
        range_end: bytes("l"),
        target: CompareTarget::Mod as i32,
        result: CompareResult::NotEqual as i32,
        target_union: Some(TargetUnion::ModRevision(number as i64 + 10)),
    });
    let request = TxnRequest { compare: compare.collect(), ..TxnRequest::default() };
    assert_eq!(visited(&mut fixture, &request).0, KEYS);
}

fn key() -> impl Strategy<Value = String> {
    "[a-d]{0,2}"
}

fn compare() -> impl Strategy<Value = Compare> {
    let end = prop_oneof![1 => Just("\0".to_owned()), 4 => "[a-e]{1,2}"];
    let operand = prop_oneof![
        (0_i64..4).prop_map(TargetUnion::Version),
        (0_i64..14).prop_map(TargetUnion::CreateRevision),
        (0_i64..14).prop_map(TargetUnion::ModRevision),
        (0_i64..3).prop_map(TargetUnion::Lease),
        "[x-z]{0,2}".prop_map(|value| TargetUnion::Value(bytes(&value))),
    ];
    (key(), end, 0..6_i32, 0..5_i32, prop::option::of(operand)).prop_map(
        |(key, end, target, result, target_union)| Compare {
            key: bytes(&key),
            range_end: bytes(&end),
            target,
            result,
            target_union,
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn many_compares_have_the_same_results_as_single_ones(
        changes in prop::collection::vec((key(), "[x-z]{0,2}", 0_i64..3, prop::bool::weighted(0.2)), 0..12),
        compares in prop::collection::vec(compare(), 17..60),
    ) {
        let mut fixture = Fixture::new();
        for (key, value, lease, is_delete) in changes {
            let mut txn = fixture.begin();
            if is_delete {
                txn.delete_range(&delete(&key, ""));
            } else {
                let mut put = put(&key, &value);
                put.lease = lease;
                txn.put(&put).unwrap();
            }
            txn.commit().unwrap();
        }
        let request = TxnRequest { compare: compares, ..TxnRequest::default() };
        let view = View::new(fixture.store.inner(), fixture.store.revision(), &[]);
        let ranges = ComparedRanges::read(&view, &request).unwrap().expect("there are many");
        for compare in &request.compare {
            let expected = holds(&view, compare, &mut Budget::unlimited()).unwrap();
            prop_assert_eq!(ranges.holds(compare), expected, "{:?}", compare);
        }
    }
}
