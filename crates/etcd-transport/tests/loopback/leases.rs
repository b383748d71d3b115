//! Requests about leases: responses, errors, and unavailable members.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use axum::routing::post;
use etcd_http::{Routes, Workers, serve};
use etcd_proto::etcdserverpb::{
    LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use etcd_proto::leasepb::LeaseInternalRequest;
use etcd_proto::prost::Message as _;
use etcd_transport::{
    LeaderLeaseError, LeaseNode, LeaseRequestError, lease_routes, only_for_cluster, port_options,
};
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::raw::ask;
use crate::support::{CLUSTER, TestMember, silent};

const PATIENCE: Duration = Duration::from_secs(10);

/// Knows the lease 7, which needs a request of its own. Renews leases from 100 on only in batches, with the id as TTL.
struct Book;

fn rejection(id: i64) -> LeaderLeaseError {
    match id {
        8 => LeaderLeaseError::NotPrimary,
        9 => LeaderLeaseError::Behind,
        _ => LeaderLeaseError::NotFound,
    }
}

#[async_trait]
impl LeaseNode for Book {
    async fn renew(&self, id: i64) -> Result<i64, LeaderLeaseError> {
        if id == 7 { Ok(60) } else { Err(rejection(id)) }
    }

    async fn try_renew(&self, id: i64) -> Option<i64> {
        (id >= 100).then_some(id)
    }

    async fn time_to_live(&self, id: i64, keys: bool) -> Result<LeaseTimeToLiveResponse, LeaderLeaseError> {
        if id != 7 {
            return Err(rejection(id));
        }
        let keys = if keys { vec!["a".into(), vec![b'b'; 1 << 20].into()] } else { Vec::new() };
        Ok(LeaseTimeToLiveResponse { header: None, id, ttl: 30, granted_ttl: 60, keys })
    }
}

async fn leader(drain: &CancellationToken, port: etcd_http::Options) -> SocketAddr {
    listen(only_for_cluster(CLUSTER, lease_routes(Arc::new(Book))), drain, port).await
}

async fn listen(routes: Router, drain: &CancellationToken, port: etcd_http::Options) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (routes, end) = (Routes(routes), drain.clone());
    tokio::spawn(async move { serve(listener, routes, port, &Workers::default(), end).await });
    address
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_to_the_leader_are_reused() {
    let drain = CancellationToken::new();
    let url = format!("http://{}/", leader(&drain, port_options()).await);
    let member = TestMember::start(1).await;
    let client = member.transport.lease_client();
    for _ in 0..3 {
        assert_eq!(client.renew(&url, 7, PATIENCE).await.unwrap(), 60);
        let found = client.time_to_live(&url, 7, PATIENCE).await.unwrap();
        assert_eq!((found.id, found.ttl, found.granted_ttl, found.keys.len()), (7, 30, 60, 0));
    }
    for id in [1, 8, 9] {
        let renewed = client.renew(&url, id, PATIENCE).await;
        assert!(
            matches!(renewed, Err(LeaseRequestError::Refused(found)) if found == rejection(id)),
            "{renewed:?}"
        );
        let left = client.time_to_live(&url, id, PATIENCE).await;
        assert!(matches!(left, Err(LeaseRequestError::Refused(found)) if found == rejection(id)), "{left:?}");
    }
    drain.cancel();
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_idle_connection_is_replaced() {
    let drain = CancellationToken::new();
    let port = etcd_http::Options { header_timeout: Duration::from_secs(1), ..port_options() };
    let address = leader(&drain, port).await;
    let url = format!("http://{address}");
    let member = TestMember::start(1).await;
    let client = member.transport.lease_client();
    assert_eq!(client.renew(&url, 7, PATIENCE).await.unwrap(), 60);
    // The leader closes idle connections after one second. This second client detects it.
    let mut idle = crate::raw::Raw::open(address, b"").await;
    assert!(idle.write(b"").await.is_ok());
    idle.rest().await;
    assert_eq!(client.renew(&url, 7, PATIENCE).await.unwrap(), 60);
    drain.cancel();
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreachable_member_or_a_follower_is_an_error() {
    let member = TestMember::start(1).await;
    let client = member.transport.lease_client();
    let error = client.renew("http://127.0.0.1:1", 7, PATIENCE).await.unwrap_err();
    assert_eq!(error.to_string(), "connection refused");
    assert!(matches!(client.renew("127.0.0.1", 7, PATIENCE).await, Err(LeaseRequestError::Url(_))));
    let (_port, url) = silent().await;
    let error = client.renew(&url, 7, Duration::from_millis(100)).await.unwrap_err();
    assert_eq!(error.to_string(), "the peer did not respond in time");
    // A peer port without these routes.
    let error = client.renew(&member.url(), 7, PATIENCE).await.unwrap_err();
    assert_eq!(error.to_string(), "unexpected response 404 Not Found: 404 page not found");
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_are_those_of_etcd() {
    let drain = CancellationToken::new();
    let address = leader(&drain, port_options()).await;
    let renew = |id| LeaseKeepAliveRequest { id }.encode_to_vec();
    let lease_time_to_live_request = Some(LeaseTimeToLiveRequest { id: 7, keys: false });
    let time_to_live = LeaseInternalRequest { lease_time_to_live_request }.encode_to_vec();
    for (line, body, status, want) in [
        ("GET /leases", Vec::new(), 405, "Method Not Allowed\n"),
        ("POST /leases", vec![0xff], 400, "error unmarshalling request\n"),
        ("POST /leases/internal", vec![0xff], 400, "error unmarshalling request\n"),
        ("POST /leases", vec![0; 70 << 10], 413, "request body too large\n"),
        ("POST /leases/batch", vec![0; 9], 400, "error unmarshalling request\n"),
        ("POST /leases/batch", vec![0; 8 * 1025], 400, "error unmarshalling request\n"),
        ("POST /leases", renew(1), 404, "lease not found\n"),
        ("POST /leases", renew(8), 400, "not a primary lessor\n"),
        ("POST /leases", renew(9), 408, "waiting for node to catch up its applied index has timed out\n"),
        ("POST /leases/internal", Vec::new(), 404, "lease not found\n"),
        ("POST /leases", renew(7), 200, "\u{10}\u{7}\u{18}<"),
        // Field 1 of the inner message must be present: an empty header.
        ("POST /leases/internal", time_to_live, 200, "\n\u{8}\n\0\u{10}\u{7}\u{18}\u{1e} <"),
    ] {
        let (found, head, said) = ask(address, line, &[], &body).await;
        assert_eq!((found, said.as_str()), (status, want), "{line}: {head}");
        let kind = if status == 200 { "application/protobuf" } else { "text/plain; charset=utf-8" };
        assert!(head.contains(&format!("content-type: {kind}")), "{head}");
    }
    // Members of Go's etcd also request the keys.
    let lease_time_to_live_request = Some(LeaseTimeToLiveRequest { id: 7, keys: true });
    let with_keys = LeaseInternalRequest { lease_time_to_live_request }.encode_to_vec();
    let (status, _, said) = ask(address, "POST /leases/internal", &[], &with_keys).await;
    assert_eq!((status, said.matches('b').count()), (200, 1 << 20));
    drain.cancel();
}

/// The renewals of a stream are not polled while its client does not read the responses.
#[tokio::test]
async fn requests_that_are_not_polled_do_not_block_others() {
    let drain = CancellationToken::new();
    let url = format!("http://{}", leader(&drain, port_options()).await);
    let member = TestMember::start(1).await;
    let client = member.transport.lease_client();
    let mut stalled = Vec::new();
    for _ in 0..200 {
        for mut request in [
            client.renew(&url, 7, PATIENCE).map(drop).boxed(),
            client.time_to_live(&url, 7, PATIENCE).map(drop).boxed(),
        ] {
            let _started = (&mut request).now_or_never();
            stalled.push(request);
        }
    }
    assert_eq!(client.renew(&url, 7, PATIENCE).await.unwrap(), 60);
    drop(stalled);
    drain.cancel();
    member.stop().await;
}

#[tokio::test]
async fn renewals_that_arrive_together_share_a_request() {
    let drain = CancellationToken::new();
    let url = format!("http://{}", leader(&drain, port_options()).await);
    let member = TestMember::start(1).await;
    let client = member.transport.lease_client();
    let renewed = join_all([101, 7, 1, 102, 101].map(|id| client.renew(&url, id, PATIENCE))).await;
    let renewed: Vec<_> = renewed.into_iter().map(|ttl| ttl.map_err(|error| error.to_string())).collect();
    assert_eq!(renewed, [Ok(101), Ok(60), Err("lease not found".to_owned()), Ok(102), Ok(101)]);
    drain.cancel();
    member.stop().await;
}

#[tokio::test]
async fn a_leader_without_batches_gets_single_requests() {
    let drain = CancellationToken::new();
    let member = TestMember::start(1).await;
    // The response of Go's etcd, and a response with too few TTLs.
    for response in
        [(http::StatusCode::NOT_FOUND, "404 page not found\n"), (http::StatusCode::OK, "12345678")]
    {
        let batches = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&batches);
        let single = async || LeaseKeepAliveResponse { header: None, id: 7, ttl: 60 }.encode_to_vec();
        let routes = Router::new().route("/leases", post(single)).fallback(move || {
            counted.fetch_add(1, Ordering::Relaxed);
            std::future::ready(response)
        });
        let url = format!("http://{}", listen(routes, &drain, port_options()).await);
        let client = member.transport.lease_client();
        for _ in 0..2 {
            for ttl in join_all([7; 3].map(|id| client.renew(&url, id, PATIENCE))).await {
                assert_eq!(ttl.unwrap(), 60);
            }
        }
        assert_eq!(batches.load(Ordering::Relaxed), 1);
    }
    drain.cancel();
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_cluster_does_not_say_that_a_lease_has_expired() {
    let (drain, member) = (CancellationToken::new(), TestMember::start(1).await);
    let routes = only_for_cluster(etcd_membership::ClusterId::new(0x2000), lease_routes(Arc::new(Book)));
    let url = format!("http://{}", listen(routes, &drain, port_options()).await);
    let outcome = member.transport.lease_client().renew(&url, 1, PATIENCE).await;
    let is_refused =
        matches!(&outcome, Err(LeaseRequestError::Failed(text)) if text.ends_with("cluster ID mismatch"));
    assert!(is_refused, "{outcome:?}");
    member.stop().await;
}
