//! Requests that must be refused, with exact texts and codes, through every member.

use etcd_it::{cluster, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    CompactionRequest, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use tonic::transport::Channel;
use tonic::{Code, Status};

const KEY_EMPTY: (Code, &str) = (Code::InvalidArgument, "etcdserver: key is not provided");
const NO_KEY: (Code, &str) = (Code::InvalidArgument, "etcdserver: key not found");
const VALUE: (Code, &str) = (Code::InvalidArgument, "etcdserver: value is provided");
const LEASE: (Code, &str) = (Code::InvalidArgument, "etcdserver: lease is provided");
const NO_LEASE: (Code, &str) = (Code::NotFound, "etcdserver: requested lease not found");
const SORT: (Code, &str) = (Code::InvalidArgument, "etcdserver: invalid sort option");
const FUTURE: (Code, &str) = (Code::OutOfRange, "etcdserver: mvcc: required revision is a future revision");
const COMPACTED: (Code, &str) = (Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted");
const TWICE: (Code, &str) = (Code::InvalidArgument, "etcdserver: duplicate key given in txn request");
const TOO_MANY: (Code, &str) = (Code::InvalidArgument, "etcdserver: too many operations in txn request");
const TOO_LARGE: (Code, &str) = (Code::InvalidArgument, "etcdserver: request is too large");

enum Call {
    Range(RangeRequest),
    Put(PutRequest),
    Delete(DeleteRangeRequest),
    Txn(TxnRequest),
    Compact(CompactionRequest),
}

impl Call {
    async fn send(self, client: &mut KvClient<Channel>) -> Result<(), Status> {
        match self {
            Self::Range(request) => client.range(request).await.map(drop),
            Self::Put(request) => client.put(request).await.map(drop),
            Self::Delete(request) => client.delete_range(request).await.map(drop),
            Self::Txn(request) => client.txn(request).await.map(drop),
            Self::Compact(request) => client.compact(request).await.map(drop),
        }
    }
}

fn range(key: &'static str) -> RangeRequest {
    RangeRequest { key: key.into(), ..RangeRequest::default() }
}

fn put(key: &'static str) -> PutRequest {
    PutRequest { key: key.into(), ..PutRequest::default() }
}

fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn put_op(key: &'static str) -> RequestOp {
    op(Request::RequestPut(put(key)))
}

fn delete_op(key: &'static str, range_end: &'static str) -> RequestOp {
    let request = DeleteRangeRequest { key: key.into(), range_end: range_end.into(), prev_kv: false };
    op(Request::RequestDeleteRange(request))
}

fn txn(success: Vec<RequestOp>) -> TxnRequest {
    TxnRequest { compare: Vec::new(), success, failure: Vec::new() }
}

fn refused() -> Vec<(&'static str, Call, (Code, &'static str))> {
    let nested = |inner: TxnRequest| op(Request::RequestTxn(inner));
    vec![
        ("range without key", Call::Range(range("")), KEY_EMPTY),
        ("sort order 9", Call::Range(RangeRequest { sort_order: 9, ..range("k") }), SORT),
        ("sort order -1", Call::Range(RangeRequest { sort_order: -1, ..range("k") }), SORT),
        (
            "sort target 77",
            Call::Range(RangeRequest { sort_target: 77, revision: 1 << 40, ..range("k") }),
            SORT,
        ),
        ("future", Call::Range(RangeRequest { revision: 1 << 40, ..range("k") }), FUTURE),
        ("compacted", Call::Range(RangeRequest { revision: 1, ..range("k") }), COMPACTED),
        (
            "local and future",
            Call::Range(RangeRequest { revision: i64::MAX, serializable: true, ..range("k") }),
            FUTURE,
        ),
        ("put without key", Call::Put(put("")), KEY_EMPTY),
        ("an unknown lease", Call::Put(PutRequest { lease: 7, ..put("k") }), NO_LEASE),
        ("two values", Call::Put(PutRequest { value: "v".into(), ignore_value: true, ..put("k") }), VALUE),
        ("two leases", Call::Put(PutRequest { lease: 7, ignore_lease: true, ..put("k") }), LEASE),
        ("no value to keep", Call::Put(PutRequest { ignore_value: true, ..put("missing") }), NO_KEY),
        ("no lease to keep", Call::Put(PutRequest { ignore_lease: true, ..put("missing") }), NO_KEY),
        (
            "1.5 MiB and more",
            Call::Put(PutRequest { value: vec![b'x'; 1_600_000].into(), ..put("k") }),
            TOO_LARGE,
        ),
        ("delete without key", Call::Delete(DeleteRangeRequest::default()), KEY_EMPTY),
        ("compact again", Call::Compact(CompactionRequest { revision: 1, physical: false }), COMPACTED),
        ("compact 0", Call::Compact(CompactionRequest::default()), COMPACTED),
        ("compact -5", Call::Compact(CompactionRequest { revision: -5, physical: true }), COMPACTED),
        (
            "compact the future",
            Call::Compact(CompactionRequest { revision: i64::MAX, physical: false }),
            FUTURE,
        ),
        ("an empty operation", Call::Txn(txn(vec![RequestOp { request: None }])), NO_KEY),
        ("two puts", Call::Txn(txn(vec![put_op("a"), put_op("a")])), TWICE),
        ("put and delete", Call::Txn(txn(vec![put_op("b"), delete_op("a", "c")])), TWICE),
        ("put and nested put", Call::Txn(txn(vec![put_op("b"), nested(txn(vec![put_op("b")]))])), TWICE),
        ("129 puts", Call::Txn(txn(vec![delete_op("a", ""); 129])), TOO_MANY),
        ("129 compares", Call::Txn(TxnRequest { compare: vec![compare("a"); 129], ..txn(vec![]) }), TOO_MANY),
        (
            "a compare without key",
            Call::Txn(TxnRequest { compare: vec![compare("")], ..txn(vec![]) }),
            KEY_EMPTY,
        ),
        ("an empty key within", Call::Txn(txn(vec![nested(txn(vec![put_op("")]))])), KEY_EMPTY),
        (
            "a sort within",
            Call::Txn(txn(vec![op(Request::RequestRange(RangeRequest { sort_order: 9, ..range("k") }))])),
            SORT,
        ),
        (
            "the future within",
            Call::Txn(txn(vec![op(Request::RequestRange(RangeRequest { revision: 1 << 40, ..range("k") }))])),
            FUTURE,
        ),
    ]
}

fn compare(key: &'static str) -> Compare {
    Compare { key: key.into(), ..Compare::default() }
}

#[test]
fn refused_requests_change_nothing() {
    let mut cluster = start(cluster(3));
    let runtime = runtime();
    let prepared = runtime.block_on(async {
        let mut client = KvClient::connect(cluster.client_urls().remove(0)).await.unwrap();
        client.put(put("k")).await.unwrap();
        client.compact(CompactionRequest { revision: 2, physical: true }).await.unwrap();
        client.range(range("k")).await.unwrap().into_inner().header.unwrap().revision
    });
    let before = cluster.equal_hashes(&runtime);
    assert_eq!(before.0, prepared);
    for url in cluster.client_urls() {
        runtime.block_on(async {
            let mut client = KvClient::connect(url).await.unwrap();
            for (what, call, (code, text)) in refused() {
                if (code, text) == SORT && is_go_3_4() {
                    eprintln!("NOT TESTED: {what}: 3.4 accepts any sort option");
                    continue;
                }
                let status = call.send(&mut client).await.expect_err(what);
                assert_eq!((status.code(), status.message()), (code, text), "{what}");
            }
        });
    }
    assert_eq!(cluster.equal_hashes(&runtime), before);
}
