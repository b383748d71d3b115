//! Too large responses, and clients that do not read their responses.

use bytes::Bytes;
use etcd_it::{TestCluster, cluster, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    Compare, PutRequest, RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse,
};
use tokio::task::JoinSet;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::load::put_many;

fn put(key: &'static str) -> Request {
    Request::RequestPut(PutRequest {
        key: key.into(),
        value: Bytes::from(vec![b'x'; 1 << 20]),
        ..PutRequest::default()
    })
}

fn get(key: &'static str) -> Request {
    Request::RequestRange(RangeRequest { key: key.into(), ..RangeRequest::default() })
}

fn txn(operations: impl IntoIterator<Item = Request>) -> TxnRequest {
    let success = operations.into_iter().map(|request| RequestOp { request: Some(request) }).collect();
    TxnRequest { success, ..TxnRequest::default() }
}

/// Reads `key` 400 times in nested transactions. A request of a few kilobytes has a response of 400 times the
/// value.
fn many(key: &'static str) -> impl Iterator<Item = Request> {
    (0..20).map(move |_| Request::RequestTxn(txn((0..20).map(|_| get(key)))))
}

struct Client(KvClient<Channel>);

impl Client {
    async fn connect(cluster: &TestCluster) -> Self {
        let client = KvClient::connect(cluster.client_urls()[0].clone()).await.unwrap();
        Self(client.max_decoding_message_size(usize::MAX))
    }

    async fn txn(&mut self, request: TxnRequest) -> Result<TxnResponse, Status> {
        self.0.txn(request).await.map(tonic::Response::into_inner)
    }

    async fn has(&mut self, key: &'static str) -> bool {
        let request = RangeRequest { key: key.into(), count_only: true, ..RangeRequest::default() };
        self.0.range(request).await.unwrap().into_inner().count == 1
    }
}

/// Returns the maximum memory usage of all members in bytes.
fn peak_memory(cluster: &TestCluster) -> u64 {
    let pid = cluster.member(0).pid().unwrap();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
}

#[test]
fn transactions_with_too_large_responses_are_rejected() {
    if is_go_3_4() {
        return;
    }
    let mut cluster = start(cluster(1));
    let runtime = runtime();
    runtime.block_on(async {
        let mut client = Client::connect(&cluster).await;
        client.txn(txn([put("own")])).await.unwrap();
        // A read-only transaction, and one that also writes. Nothing is written.
        let flat = txn((0..100).map(|_| get("own")));
        for request in [flat, txn(many("own").chain([put("never")]))] {
            let refused = client.txn(request).await.unwrap_err();
            assert_eq!(refused.code(), Code::ResourceExhausted);
            assert_eq!(
                refused.message(),
                "etcdserver: the response is larger than 64 MiB, read less at once"
            );
        }
        assert!(!client.has("never").await);
        // A smaller transaction succeeds.
        let response = client.txn(txn((0..50).map(|_| get("own")).chain([put("small")]))).await.unwrap();
        assert_eq!(response.responses.len(), 51);
        // This response is only too large because of the transaction's own writes, so the transaction is proposed.
        let applied = client.txn(txn([put("new")].into_iter().chain(many("new")))).await.unwrap_err();
        assert_eq!(applied.code(), Code::ResourceExhausted);
        assert_eq!(
            applied.message(),
            "etcdserver: the request was applied, but there is no response: the response is larger than \
             64 MiB, read less at once"
        );
        assert!(client.has("new").await);
    });
    let peak = peak_memory(&cluster);
    assert!(peak < 400 << 20, "{peak} bytes");
    cluster.kill(0).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_for_health(0).unwrap();
    let peak = peak_memory(&cluster);
    assert!(peak < 200 << 20, "{peak} bytes after a restart");
    runtime.block_on(async { assert!(Client::connect(&cluster).await.has("new").await) });
}

#[test]
fn transactions_that_compare_too_much_are_rejected() {
    if is_go_3_4() {
        return;
    }
    let cluster = start(cluster(1));
    runtime().block_on(async {
        let mut client = Client::connect(&cluster).await;
        client.txn(txn([put("own")])).await.unwrap();
        // Each compare reads a value of 1 MiB.
        let compare = Compare {
            key: "own".into(),
            range_end: "own0".into(),
            target: CompareTarget::Value as i32,
            result: CompareResult::NotEqual as i32,
            target_union: Some(TargetUnion::Value("other".into())),
        };
        let request =
            |compares, key| TxnRequest { compare: vec![compare.clone(); compares], ..txn([put(key)]) };
        assert!(client.txn(request(60, "small")).await.unwrap().succeeded);
        let refused = client.txn(request(65, "never")).await.unwrap_err();
        let text = "etcdserver: the transaction compares more than 1000000 keys or 64 MiB";
        assert_eq!((refused.code(), refused.message()), (Code::ResourceExhausted, text));
        assert!(client.has("small").await && !client.has("never").await);
    });
}

#[test]
fn unread_ranges_do_not_block_other_clients() {
    if is_go_3_4() {
        return;
    }
    let cluster = start(cluster(1));
    let runtime = runtime();
    put_many(&runtime, &cluster.client_urls(), "k", 100, 256 << 10);
    runtime.block_on(async {
        let all = || RangeRequest { key: "\0".into(), range_end: "\0".into(), ..RangeRequest::default() };
        let mut idle = Client::connect(&cluster).await.0;
        let mut unread = Vec::new();
        for _ in 0..64 {
            unread.push(idle.range_stream(all()).await.unwrap().into_inner());
        }
        let mut client = Client::connect(&cluster).await.0;
        // If the streams kept their slots, the member would refuse this range after some seconds.
        assert_eq!(client.range(all()).await.unwrap().into_inner().count, 100);
        drop(unread);
    });
}

#[test]
fn hundreds_of_short_parallel_ranges_succeed() {
    let cluster = start(cluster(1));
    let runtime = runtime();
    put_many(&runtime, &cluster.client_urls(), "k", 20, 100);
    runtime.block_on(async {
        let client = Client::connect(&cluster).await.0;
        let list = || {
            let mut client = client.clone();
            let all = RangeRequest { key: "\0".into(), range_end: "\0".into(), ..RangeRequest::default() };
            async move { client.range(all).await.map(|response| response.into_inner().kvs.len()) }
        };
        let mut lists: JoinSet<_> = (0..500).map(|_| list()).collect();
        while let Some(listed) = lists.join_next().await {
            assert_eq!(listed.unwrap().unwrap(), 20);
        }
    });
}

#[test]
fn range_streams_are_sorted_by_their_target() {
    if is_go_3_4() {
        return;
    }
    let cluster = start(cluster(1));
    runtime().block_on(async {
        let mut client = Client::connect(&cluster).await.0;
        for key in ["b", "c", "a"] {
            let value = Bytes::from(format!("{}", 9 - key.as_bytes()[0] % 8));
            client.put(PutRequest { key: key.into(), value, ..PutRequest::default() }).await.unwrap();
        }
        for (sort_target, expected) in [(0, "abc"), (3, "bca"), (4, "cba")] {
            let request = RangeRequest {
                key: "a".into(),
                range_end: "z".into(),
                sort_target,
                ..RangeRequest::default()
            };
            let mut stream = client.range_stream(request).await.unwrap().into_inner();
            let mut keys = Vec::new();
            while let Some(message) = stream.message().await.unwrap() {
                keys.extend(message.range_response.unwrap().kvs.into_iter().flat_map(|kv| kv.key));
            }
            assert_eq!(String::from_utf8(keys).unwrap(), expected, "by target {sort_target}");
        }
    });
}

/// Reads a key with a value of 1 MiB, but does not read the response.
async fn get_unread(channel: Channel) -> Result<Streaming<RangeResponse>, Status> {
    let mut grpc = Grpc::new(channel).max_decoding_message_size(usize::MAX);
    grpc.ready().await.unwrap();
    let request = RangeRequest { key: "large".into(), ..RangeRequest::default() };
    let path = PathAndQuery::from_static("/etcdserverpb.KV/Range");
    let codec = ProstCodec::<RangeRequest, RangeResponse>::default();
    grpc.server_streaming(tonic::Request::new(request), path, codec).await.map(tonic::Response::into_inner)
}

#[test]
fn responses_wait_until_the_client_has_read_others() {
    if is_go_3_4() {
        return;
    }
    const CALLS: usize = 60;
    let cluster = start(cluster(1));
    let handled = || {
        let name = r#"grpc_server_handled_total{grpc_code="OK",grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"}"#;
        let metrics = cluster.member(0).probe().metrics().unwrap();
        metrics
            .text()
            .lines()
            .find_map(|line| line.strip_prefix(name))
            .map_or(0, |count| count.trim().parse().unwrap())
    };
    runtime().block_on(async {
        let endpoint = Endpoint::from_shared(cluster.client_urls()[0].clone()).unwrap();
        let channel = endpoint.initial_stream_window_size(100_000).connect().await.unwrap();
        Client(KvClient::new(channel.clone())).txn(txn([put("large")])).await.unwrap();
        let before: usize = handled();
        let mut calls: JoinSet<_> = (0..CALLS).map(|_| get_unread(channel.clone())).collect();
        let mut unread = Vec::new();
        while unread.len() < 31 {
            unread.push(calls.join_next().await.unwrap().unwrap().unwrap());
        }
        // A write on the same connection, after the reads.
        Client(KvClient::new(channel.clone())).txn(txn([put("other")])).await.unwrap();
        let made = handled() - before;
        assert!((31..=33).contains(&made), "{made} responses of 1 MiB for 32 MiB");
        for _ in 0..CALLS {
            let mut response = match unread.pop() {
                Some(response) => response,
                None => calls.join_next().await.unwrap().unwrap().unwrap(),
            };
            assert_eq!(response.message().await.unwrap().unwrap().kvs[0].value.len(), 1 << 20);
        }
    });
}
