//! Responses that are read after the transaction, with a budget.

use std::time::Duration;

use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest, TxnResponse,
};
use etcd_storage::Bucket;

use super::{Fixture, bytes, delete, put, range};
use crate::revision::Revision;
use crate::{Budget, LazyResponse, RangeError};

fn txn(operations: Vec<Request>) -> TxnRequest {
    let success = operations.into_iter().map(|request| RequestOp { request: Some(request) }).collect();
    TxnRequest { success, ..TxnRequest::default() }
}

fn run(fixture: &mut Fixture, request: &TxnRequest) -> LazyResponse<TxnResponse> {
    let mut txn = fixture.begin();
    let response = txn.txn(request, &|_| true).unwrap();
    txn.commit().unwrap();
    response
}

/// Returns the values in the response of each operation.
fn values(reply: TxnResponse) -> Vec<Vec<String>> {
    let text = |kv: etcd_proto::mvccpb::KeyValue| String::from_utf8_lossy(&kv.value).into_owned();
    let of = |response| match response {
        Some(Response::ResponseRange(range)) => range.kvs.into_iter().map(text).collect(),
        Some(Response::ResponsePut(put)) => put.prev_kv.into_iter().map(text).collect(),
        Some(Response::ResponseDeleteRange(delete)) => delete.prev_kvs.into_iter().map(text).collect(),
        Some(Response::ResponseTxn(txn)) => values(txn).concat(),
        None => Vec::new(),
    };
    reply.responses.into_iter().map(|op| of(op.response)).collect()
}

#[test]
fn the_writer_does_not_read_the_rows_of_responses() {
    let mut fixture = Fixture::new();
    fixture.put("a", "1");
    // From now on, reading this row fails.
    let mut gone = fixture.begin();
    gone.batch().delete(Bucket::KEY, Revision { main: 2, sub: 0 }.row_key().to_vec());
    gone.commit().unwrap();
    let request = txn(vec![
        Request::RequestRange(range("a", "z")),
        Request::RequestPut(PutRequest { prev_kv: true, ..put("a", "2") }),
        Request::RequestDeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("a", "") }),
    ]);
    let mut response = run(&mut fixture, &request);
    assert_eq!(fixture.store.revision(), 3, "the changes were committed");
    let read = response.read(&mut Budget::unlimited());
    assert!(matches!(read, Err(RangeError::Missing { main: 2, sub: 0 })), "{read:?}");
}

#[test]
fn later_changes_do_not_affect_a_response() {
    let mut fixture = Fixture::new();
    fixture.put("a", "1");
    fixture.put("b", "1");
    let all = || Request::RequestRange(range("a", "z"));
    let nested = txn(vec![Request::RequestPut(PutRequest { prev_kv: true, ..put("a", "3") }), all()]);
    let mut response = run(
        &mut fixture,
        &txn(vec![
            all(),
            Request::RequestPut(PutRequest { prev_kv: true, ..put("a", "2") }),
            Request::RequestRange(RangeRequest { revision: 2, ..range("a", "z") }),
            Request::RequestTxn(nested),
            Request::RequestDeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("a", "z") }),
            all(),
        ]),
    );
    fixture.put("a", "later");
    let mut txn = fixture.begin();
    let compaction = txn.compact(5).unwrap();
    txn.commit().unwrap();
    assert!(!compaction.wait(Duration::from_millis(100)), "it waits for the response");
    let seen = values(response.read(&mut Budget::unlimited()).unwrap());
    let expected: [&[&str]; 6] = [&["1", "1"], &["1"], &["1"], &["2", "3", "1"], &["3", "1"], &[]];
    assert_eq!(seen, expected);
    drop(response);
    assert!(compaction.wait(Duration::from_secs(30)));
}

#[test]
fn reading_stops_at_the_budget_and_continues_with_a_new_one() {
    let mut fixture = Fixture::new();
    for key in ["a", "b", "c"] {
        fixture.put(key, &"x".repeat(1000));
    }
    let one = |key| Request::RequestRange(range(key, ""));
    let request = txn(vec![one("a"), one("b"), one("c")]);
    let wanted = || true;
    let mut response = run(&mut fixture, &request);
    for bytes in [0, 1500, 1200] {
        let read = response.read(&mut Budget::new(100, bytes, &wanted));
        assert!(matches!(read, Err(RangeError::OverBudget)), "{bytes} bytes: {read:?}");
    }
    // Two ranges were already read.
    let read = response.read(&mut Budget::new(100, 1500, &wanted)).unwrap();
    assert_eq!(values(read).concat().concat().len(), 3000);

    let mut response = run(&mut fixture, &request);
    let abandoned = response.read(&mut Budget::new(100, 1 << 20, &|| false));
    assert!(matches!(abandoned, Err(RangeError::Abandoned)));

    let check = |keys, bytes| {
        fixture.store.check_txn_budget(
            &request,
            &mut Budget::new(0, 0, &wanted),
            &mut Budget::new(keys, bytes, &wanted),
        )
    };
    assert!(matches!(check(10, 3000), Err(RangeError::OverBudget)));
    check(10, 4000).unwrap();
}

#[test]
fn counts_and_compares_need_a_budget_of_keys() {
    let mut fixture = Fixture::new();
    let mut filling = fixture.begin();
    for number in 0..2500 {
        filling.put(&put(&format!("{number:04}"), "x")).unwrap();
    }
    filling.commit().unwrap();
    let wanted = || true;
    // A count visits the keys that were created after its revision.
    let count = RangeRequest { count_only: true, revision: 1, ..range("", "\0") };
    let counted = |keys| fixture.store.range_within(&count, &mut Budget::new(keys, 0, &wanted));
    assert!(matches!(counted(2499), Err(RangeError::OverBudget)));
    assert_eq!(counted(2500).unwrap().count, 0);

    let decide = |target: CompareTarget, union, keys, most_bytes| {
        let compare = Compare {
            key: bytes("0000"),
            range_end: bytes("\0"),
            target: target as i32,
            result: CompareResult::Equal as i32,
            target_union: Some(union),
        };
        let request = TxnRequest { compare: vec![compare], ..TxnRequest::default() };
        let decided = fixture.store.read_txn(&request, &mut Budget::new(keys, most_bytes, &wanted));
        decided
            .and_then(|mut response| response.read(&mut Budget::unlimited()))
            .map(|response| response.succeeded)
    };
    let version = |version| TargetUnion::Version(version);
    let value = |value: &str| TargetUnion::Value(bytes(value));
    assert!(matches!(decide(CompareTarget::Version, version(1), 2499, 0), Err(RangeError::OverBudget)));
    assert!(decide(CompareTarget::Version, version(1), 2500, 0).unwrap());
    assert!(matches!(decide(CompareTarget::Value, value("x"), 2500, 1000), Err(RangeError::OverBudget)));
    assert!(decide(CompareTarget::Value, value("x"), 2500, 1 << 20).unwrap());
    // It stops at the first key that does not match.
    assert!(!decide(CompareTarget::Version, version(2), 1000, 0).unwrap());
    assert!(!decide(CompareTarget::Value, value("y"), 1000, 200).unwrap());
}
