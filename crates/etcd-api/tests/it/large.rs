//! Large requests: only users may send them, and they must not block other clients.

use std::convert::Infallible;

use bytes::Bytes;
use etcd_api::Options;
use etcd_http::{Options as ServeOptions, Workers};
use etcd_proto::etcdserverpb::PutRequest;
use etcd_proto::etcdserverpb::kv_client::KvClient;
use futures_util::StreamExt as _;
use futures_util::stream::{self, FuturesUnordered};
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::client::conn::http2::SendRequest;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Status};

use crate::raw::{Reply, TIMEOUT, exchange, http};
use crate::server::Server;

type Body = http_body_util::combinators::UnsyncBoxBody<Bytes, Infallible>;

const PUT: &str = "/etcdserverpb.KV/Put";
const TOO_MANY: (Code, &str) = (Code::ResourceExhausted, "etcdserver: too many requests");

/// Opens an HTTP/2 connection.
async fn connect(server: &Server) -> SendRequest<Body> {
    let stream = TcpStream::connect(server.address).await.expect("the server listens");
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream));
    let (sender, connection) = handshake.await.expect("HTTP/2 is spoken");
    tokio::spawn(connection);
    sender
}

/// Calls a method with an incomplete message: it announces 1 MiB and sends `arrives` bytes. Returns the status.
async fn stall(mut sender: SendRequest<Body>, path: &'static str, arrives: usize) -> Status {
    let mut begun = b"\0\0\x10\0\0".to_vec();
    begun.resize(5 + arrives, 0);
    let pieces: Vec<_> = begun.chunks(10_000).map(Bytes::copy_from_slice).collect();
    let pieces = stream::iter(pieces).chain(stream::pending()).map(|piece| Ok(Frame::data(piece)));
    let request =
        http::Request::post(format!("http://etcd{path}")).header("content-type", "application/grpc");
    let request = request.body(StreamBody::new(pieces).boxed_unsync()).expect("a valid request");
    let response = sender.send_request(request).await.expect("a response");
    Status::from_header_map(response.headers()).expect("it is refused")
}

fn put(size: usize, token: Option<&'static str>) -> Request<PutRequest> {
    let value = vec![b'v'; size].into();
    let mut request = Request::new(PutRequest { key: "k".into(), value, ..PutRequest::default() });
    if let Some(token) = token {
        request.metadata_mut().insert("token", MetadataValue::from_static(token));
    }
    request
}

/// Waits until the server has received this number of puts.
async fn await_puts(server: &Server, count: usize) {
    let labels = r#"grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary""#;
    let line = format!("grpc_server_started_total{{{labels}}} {count}\n");
    let begun = async { while !http(server.address, "GET", "/metrics").await.body.contains(&line) {} };
    tokio::time::timeout(TIMEOUT, begun).await.expect("the server answers in time");
}

#[tokio::test]
async fn what_is_only_announced_takes_no_room() {
    let mut options = Options::default();
    options.max_inflight_bytes = 4 << 20;
    let server = Server::start_with(options, ServeOptions::default(), &Workers::default()).await;
    let sender = connect(&server).await;
    let stalled: Vec<_> = (0..50).map(|_| tokio::spawn(stall(sender.clone(), PUT, 10))).collect();
    await_puts(&server, stalled.len()).await;
    let begun = format!(
        "POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\nContent-Length: 1000000\r\n\r\n{{\"key\":\"{}",
        "A".repeat(70_000)
    );
    let mut sockets = Vec::new();
    for _ in 0..3 {
        let mut socket = TcpStream::connect(server.address).await.expect("the server listens");
        socket.write_all(begun.as_bytes()).await.expect("the server reads");
        sockets.push(socket);
    }
    let mut kv = KvClient::new(server.channel().await);
    kv.put(put(100 << 10, None)).await.expect("there is room for a large request");
    assert!(stalled.iter().all(|call| !call.is_finished()));
    drop(sockets);
}

#[tokio::test]
async fn unfinished_requests_of_one_connection_are_bounded() {
    const CALLS: usize = 200;
    const ARRIVES: usize = 30_000;
    let mut options = Options::default();
    options.max_unfinished_bytes = 1 << 20;
    let most = options.max_unfinished_bytes / ARRIVES;
    let server = Server::start_with(options, ServeOptions::default(), &Workers::default()).await;
    let sender = connect(&server).await;
    let calls: FuturesUnordered<_> =
        (0..CALLS).map(|_| tokio::spawn(stall(sender.clone(), PUT, ARRIVES))).collect();
    let refused = tokio::time::timeout(TIMEOUT, calls.take(CALLS - most).collect::<Vec<_>>());
    for status in refused.await.expect("all that find no room are refused") {
        let status = status.expect("no call panics");
        assert_eq!((status.code(), status.message()), TOO_MANY);
    }

    let mut kv = KvClient::new(server.channel().await);
    kv.put(put(1000, None)).await.expect("a request in one piece needs no room");
    drop(sender);
    let put_again = async { while kv.put(put(50_000, None)).await.is_err() {} };
    tokio::time::timeout(TIMEOUT, put_again).await.expect("there is room when the connection is gone");
}

#[tokio::test]
async fn unfinished_json_requests_count_too() {
    let mut options = Options::default();
    options.max_unfinished_bytes = 1 << 10;
    let server = Server::start_with(options, ServeOptions::default(), &Workers::default()).await;
    let begun = b"POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\nContent-Length: 9\r\n\r\n";
    let response = Reply::parse(&exchange(server.address, begun).await);
    assert!(response.status == 429 && response.body.contains(TOO_MANY.1), "{response:?}");
}

#[tokio::test]
async fn only_a_user_may_send_a_large_request() {
    let server = Server::start().await;
    server.memory.state().checks_users = true;
    let refused = tokio::time::timeout(TIMEOUT, stall(connect(&server).await, PUT, 100_000));
    let refused = refused.await.expect("it is refused before it is here");
    assert_eq!(
        (refused.code(), refused.message()),
        (Code::InvalidArgument, "etcdserver: user name is empty")
    );
    let refused = tokio::time::timeout(
        TIMEOUT,
        stall(connect(&server).await, "/etcdserverpb.Auth/Authenticate", 100_000),
    );
    let refused = refused.await.expect("it is refused before it is here");
    let text = "grpc: received message larger than max (1048576 vs. 65536)";
    assert_eq!((refused.code(), refused.message()), (Code::ResourceExhausted, text));

    let mut kv = KvClient::new(server.channel().await);
    kv.put(put(1 << 20, Some("any"))).await.expect("a user may");

    let json = |headers: &str| {
        format!(
            "POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\nContent-Length: 1000000\r\n{headers}\r\n{{\"key\":\"{}",
            "A".repeat(100_000)
        )
    };
    let response = Reply::parse(&exchange(server.address, json("").as_bytes()).await);
    assert!(
        response.status == 400 && response.body.contains("etcdserver: user name is empty"),
        "{response:?}"
    );
}
