//! Clients that request much data and do not read it.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use etcd_http::Options;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Empty};
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::client::{DEADLINE, connect_from};
use crate::port::{LARGE, Port};

/// Opens an HTTP/2 connection. Without reading the body, the client only receives the beginning of a
/// response.
async fn handshake(stream: TcpStream) -> SendRequest<Empty<Bytes>> {
    // Otherwise the window updates would wait for acknowledgements.
    stream.set_nodelay(true).unwrap();
    let mut client = hyper::client::conn::http2::Builder::new(TokioExecutor::new());
    client.initial_stream_window_size(100_000).initial_connection_window_size(16 << 20);
    let (sender, connection) = client.handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    sender
}

async fn get(sender: &SendRequest<Empty<Bytes>>, path: &str) -> hyper::Result<Response<Incoming>> {
    let request = Request::get(format!("http://a{path}")).body(Empty::new()).unwrap();
    timeout(DEADLINE, sender.clone().send_request(request)).await.expect("a response in time")
}

#[tokio::test]
async fn responses_wait_until_others_are_read() {
    let port = Port::open(Options::default()).await;
    let sender = handshake(TcpStream::connect(port.address).await.unwrap()).await;
    let mut calls = Vec::new();
    for _ in 0..100 {
        let sender = sender.clone();
        calls.push(tokio::spawn(async move { get(&sender, "/large").await.unwrap() }));
    }
    let mut unread = Vec::new();
    for call in calls.drain(..32) {
        unread.push(call.await.unwrap());
    }
    // The other requests were sent before this one.
    get(&sender, "/").await.unwrap();
    assert_eq!(port.large.load(Ordering::Relaxed), 32, "responses of 1 MiB");

    let mut sizes = Vec::new();
    for response in unread {
        sizes.push(response.into_body().collect().await.unwrap().to_bytes().len());
    }
    for call in calls {
        sizes.push(call.await.unwrap().into_body().collect().await.unwrap().to_bytes().len());
    }
    assert_eq!(sizes, [LARGE; 100]);
}

#[tokio::test]
async fn a_client_that_does_not_read_loses_its_connection_to_others() {
    let port = Port::open(Options { max_unread_bytes: 4 * LARGE, ..Options::default() }).await;
    let greedy = handshake(connect_from("127.0.0.2", port.address).await).await;
    let mut unread = Vec::new();
    for _ in 0..4 {
        unread.push(get(&greedy, "/large").await.unwrap());
    }
    let modest = handshake(connect_from("127.0.0.1", port.address).await).await;
    let response = get(&modest, "/large").await.unwrap().into_body().collect().await.unwrap();
    assert_eq!(response.to_bytes().len(), LARGE);
    for response in unread {
        assert!(response.into_body().collect().await.is_err(), "the connection is closed");
    }
}
