//! Responses that take long: they are sent in parts, created later, or not read by the client.

use std::time::Duration;

use bytes::{BufMut as _, Bytes, BytesMut};
use etcd_api::Options;
use etcd_http::{Options as ServeOptions, Workers};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, RangeRequest};
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::prost::Message;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::Code;
use tonic_health::pb::HealthCheckRequest;

use crate::raw::{Reply, TIMEOUT, exchange};
use crate::server::Server;

fn all() -> RangeRequest {
    RangeRequest { key: "\0".into(), range_end: "\0".into(), ..RangeRequest::default() }
}

/// Adds `count` keys with values of `size` bytes.
fn fill(server: &Server, count: usize, size: usize) {
    let pair = |number: usize| KeyValue {
        key: format!("{number:04}").into(),
        value: vec![b'x'; size].into(),
        create_revision: 2,
        mod_revision: 2,
        version: 1,
        lease: 0,
    };
    server.memory.state().keys.extend((0..count).map(pair).map(|pair| (pair.key.clone(), pair)));
}

/// Waits until the server is working on exactly this number of calls.
pub(crate) async fn is_busy_with(server: &Server, calls: usize) {
    let done = async {
        while server.memory.state().busy != calls {
            tokio::time::sleep(Duration::from_millis(1)).await; // between two looks
        }
    };
    timeout(TIMEOUT, done).await.expect("the server gives up");
}

/// Makes a gRPC call over a new connection. Returns the response without reading its body.
async fn call(
    server: &Server,
    path: &str,
    message: &impl Message,
    deadline: &'static str,
) -> (http2::SendRequest<Full<Bytes>>, http::Response<hyper::body::Incoming>) {
    let socket = TcpStream::connect(server.address).await.expect("the server listens");
    let (mut client, connection) =
        http2::handshake(TokioExecutor::new(), TokioIo::new(socket)).await.expect("it speaks HTTP/2");
    tokio::spawn(connection);
    let mut frame = BytesMut::new();
    frame.put_u8(0);
    frame.put_u32(message.encoded_len() as u32);
    message.encode(&mut frame).expect("the buffer grows");
    let request = Request::post(format!("http://{}{path}", server.address))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .header("grpc-timeout", deadline)
        .body(Full::new(frame.freeze()))
        .expect("a valid request");
    let response = client.send_request(request).await.expect("the server answers");
    (client, response)
}

#[tokio::test]
async fn a_deadline_inside_a_message_resets_the_stream() {
    let server = Server::start().await;
    fill(&server, 40, 1 << 20);
    server.memory.state().has_cursors = true;
    server.memory.state().is_late = true;
    let (_client, response) = call(&server, "/etcdserverpb.KV/Range", &all(), "3S").await;
    is_busy_with(&server, 0).await;
    let error = response.into_body().collect().await.expect_err("the response is not complete");
    // gRPC clients convert this to `DeadlineExceeded`.
    assert!(format!("{error:?}").contains("CANCEL"), "{error:?}");
}

#[tokio::test]
async fn clients_that_do_not_read_make_room_for_others() {
    let server = Server::start().await;
    fill(&server, 30, 1 << 20);
    server.memory.state().has_cursors = true;
    server.memory.state().is_late = true;
    let mut idle = KvClient::new(server.channel().await);
    let mut unread = Vec::new();
    for _ in 0..64 {
        unread.push(idle.range_stream(all()).await.unwrap().into_inner());
    }
    let mut client = KvClient::new(server.channel().await).max_decoding_message_size(usize::MAX);
    let listed = timeout(TIMEOUT, client.range(all())).await.expect("it waits a few seconds at most");
    assert_eq!(listed.unwrap().into_inner().kvs.len(), 30);
    // One of them has lost its slot.
    is_busy_with(&server, 63).await;
    drop(unread);
}

#[tokio::test]
async fn a_range_that_may_not_be_read_yet_has_no_slot() {
    let server = Server::start().await;
    fill(&server, 3, 10);
    server.memory.state().has_cursors = true;
    server.memory.state().stuck_key = Some("stuck".into());
    let client = KvClient::new(server.channel().await);
    let stuck = RangeRequest { key: "stuck".into(), ..RangeRequest::default() };
    let waiting: Vec<_> = (0..64)
        .map(|_| {
            let (mut client, stuck) = (client.clone(), stuck.clone());
            tokio::spawn(async move { client.range_stream(stuck).await.map(drop) })
        })
        .collect();
    is_busy_with(&server, 64).await;
    let mut client = client;
    let listed = timeout(TIMEOUT, client.range_stream(all())).await.expect("all slots are free");
    let first = listed.unwrap().into_inner().message().await.unwrap().expect("a part");
    assert_eq!(first.range_response.unwrap().kvs.len(), 3);
    assert!(waiting.iter().all(|call| !call.is_finished()));
}

#[tokio::test]
async fn calls_that_wait_for_their_turn_have_no_slot() {
    let server = Server::start().await;
    let delete = DeleteRangeRequest { key: "a".into(), ..DeleteRangeRequest::default() };
    server.memory.state().is_late = true;
    server.memory.state().takes_turns = true;
    server.memory.state().stuck_key = Some("any".into());
    let client = KvClient::new(server.channel().await);
    let waiting: Vec<_> = (0..20)
        .map(|_| {
            let (mut client, delete) = (client.clone(), delete.clone());
            tokio::spawn(async move { client.delete_range(delete).await })
        })
        .collect();
    // A late response waits for the key, so these are all in the server when 20 calls were answered by the replica.
    let received = async {
        while server.memory.state().late != waiting.len() {
            tokio::time::sleep(Duration::from_millis(1)).await; // between two looks
        }
    };
    timeout(TIMEOUT, received).await.expect("the server receives the calls");
    is_busy_with(&server, 1).await;
    server.memory.state().takes_turns = false;
    let mut client = client;
    let other = tokio::spawn(async move { client.delete_range(delete).await });
    is_busy_with(&server, 2).await;
    server.memory.state().stuck_key = None;
    for call in waiting.into_iter().chain([other]) {
        timeout(TIMEOUT, call).await.expect("all get their turn").unwrap().unwrap();
    }
}

#[tokio::test]
async fn the_memory_of_open_streams_is_limited() {
    let mut options = Options::default();
    // Enough for two streams.
    options.max_stream_bytes = 20 << 10;
    let server = Server::start_with(options, ServeOptions::default(), &Workers::default()).await;
    let request = HealthCheckRequest::default();
    let open = || call(&server, "/grpc.health.v1.Health/Watch", &request, "1H");
    let status = |response: &http::Response<_>| {
        response.headers().get("grpc-status").map(|status| status.as_bytes().to_vec())
    };
    let ((_first, first), (second, response)) = (open().await, open().await);
    assert_eq!((status(&first), status(&response)), (None, None));
    let (_client, refused) = open().await;
    assert_eq!(status(&refused), Some(b"8".to_vec()), "too many requests");
    drop((second, response));
    let next = async { while status(&open().await.1).is_some() {} };
    timeout(TIMEOUT, next).await.expect("the memory of a closed stream is free again");
}

#[tokio::test]
async fn late_answers_are_as_good_as_others() {
    let server = Server::start().await;
    fill(&server, 3, 300 << 10);
    server.memory.state().is_late = true;
    let mut client = KvClient::new(server.channel().await);
    let found = client.range(RangeRequest { limit: 2, ..all() }).await.unwrap().into_inner();
    assert_eq!((found.kvs.len(), found.more), (2, true));
    assert_eq!(found.header.unwrap().raft_term, crate::memory::TERM);
    // The same response in JSON, which is converted while it arrives.
    let body = r#"{"key":"AA==","range_end":"AA=="}"#;
    let request =
        format!("POST /v3/kv/range HTTP/1.0\r\nHost: etcd\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let response = Reply::parse(&exchange(server.address, request.as_bytes()).await);
    assert_eq!((response.status, response.body.matches("\"mod_revision\"").count()), (200, 3));
    assert!(response.body.contains(r#""count":"3"}"#), "it is complete");
}

#[tokio::test]
async fn no_response_is_created_for_a_disconnected_client() {
    let server = Server::start().await;
    server.memory.state().is_late = true;
    server.memory.state().stuck_key = Some("never".into());
    let request = DeleteRangeRequest { key: "a".into(), ..DeleteRangeRequest::default() };
    let (client, response) = call(&server, "/etcdserverpb.KV/DeleteRange", &request, "1H").await;
    drop((client, response));
    is_busy_with(&server, 0).await;
    // If the deadline has passed, the client learns that its request was applied.
    let mut client = KvClient::new(server.channel().await);
    let mut request = tonic::Request::new(request);
    request.metadata_mut().insert("grpc-timeout", "200m".parse().unwrap());
    let status = client.delete_range(request).await.unwrap_err();
    assert!([Code::ResourceExhausted, Code::Cancelled].contains(&status.code()), "{status:?}");
}
