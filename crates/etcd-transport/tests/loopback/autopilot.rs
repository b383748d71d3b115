//! The requests of the autopilot.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use axum::Router;
use etcd_autopilot::{JoinRequest, JoinResponse, Newcomer, Profile, Reply, Settings, draw_id};
use etcd_http::{Routes, Workers};
use etcd_membership::ClusterId;
use etcd_transport::{AutopilotClient, AutopilotNode, PeerClient, autopilot_routes, port_options};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

/// Admits all, and counts the requests to join.
#[derive(Default)]
struct Coordinator(AtomicUsize);

#[async_trait]
impl AutopilotNode for Coordinator {
    fn probe(&self) -> Profile {
        Newcomer::new(draw_id(1)).profile(&Settings::new("infra0", Vec::new(), "3".parse().unwrap()))
    }

    async fn join(&self, _: JoinRequest) -> JoinResponse {
        self.0.fetch_add(1, Ordering::Relaxed);
        JoinResponse::Admitted
    }
}

async fn serve(router: Router) -> Vec<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let drain = CancellationToken::new();
        etcd_http::serve(listener, Routes(router), port_options(), &Workers::default(), drain).await;
    });
    vec![url]
}

fn client(token: &str) -> AutopilotClient {
    AutopilotClient::new(&PeerClient::new(None).with_cluster(ClusterId::new(7)), token)
}

/// Probes until there is a response: a busy machine can miss the time limit of a probe.
async fn reply(client: &AutopilotClient, urls: &[String]) -> Reply {
    for _ in 0..60 {
        match client.probe(urls).await {
            Reply::Silent(_) => {}
            reply => return reply,
        }
    }
    panic!("{urls:?} are silent");
}

fn request(name: String) -> JoinRequest {
    let size = "3".parse().unwrap();
    JoinRequest { cluster_id: ClusterId::new(7), id: draw_id(2), name, peer_urls: Vec::new(), size }
}

#[tokio::test]
async fn only_small_requests_with_the_token_reach_the_member() {
    let node = Arc::new(Coordinator::default());
    let urls = serve(autopilot_routes("secret", node.clone())).await;
    for token in ["", "secre", "secrets"] {
        assert_eq!(reply(&client(token), &urls).await, Reply::WrongToken);
        let error = client(token).join(&urls, &request("a".to_owned())).await.unwrap_err();
        assert!(error.ends_with("another cluster token"), "{error}");
    }
    client("secret").join(&urls, &request("a".repeat(9000))).await.unwrap_err();
    assert_eq!(node.0.load(Ordering::Relaxed), 0);

    let urls = [vec!["no URL".to_owned()], urls].concat();
    assert_eq!(reply(&client("secret"), &urls).await, Reply::Profile(node.probe()));
    assert_eq!(client("secret").join(&urls, &request("a".to_owned())).await, Ok(JoinResponse::Admitted));
}

#[tokio::test]
async fn only_an_unknown_path_means_that_there_is_no_autopilot() {
    assert_eq!(reply(&client(""), &serve(Router::new()).await).await, Reply::NoAutopilot);
    let busy = serve(Router::new().fallback(async || http::StatusCode::SERVICE_UNAVAILABLE)).await;
    assert!(matches!(client("").probe(&busy).await, Reply::Silent(_)));
}
