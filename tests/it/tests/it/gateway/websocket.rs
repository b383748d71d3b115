//! The streams of the gateway as WebSockets.

use etcd_it::{Ctl, DEADLINE, runtime};
use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::http::HeaderValue;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use crate::single_member::SingleMember;

struct Socket(WebSocketStream<MaybeTlsStream<TcpStream>>);

impl Socket {
    /// Opens a WebSocket with these headers.
    async fn open(lone: &SingleMember, path: &str, headers: &[(&'static str, &str)]) -> Result<Self, Error> {
        let url = format!("{}{path}", lone.spec.client_url().replace("http://", "ws://"));
        let mut request = url.into_client_request()?;
        for (name, value) in headers {
            request.headers_mut().insert(*name, HeaderValue::from_str(value).unwrap());
        }
        connect_async(request).await.map(|(socket, _response)| Self(socket))
    }

    async fn send(&mut self, value: Value) {
        self.0.send(Message::text(value.to_string())).await.unwrap();
    }

    /// Returns the next message; `None` if the server has closed the socket.
    async fn next(&mut self) -> Option<Value> {
        loop {
            let message = timeout(DEADLINE, self.0.next()).await.expect("a message in time")?;
            match message.unwrap() {
                Message::Text(text) => return Some(serde_json::from_str(&text).unwrap()),
                Message::Close(_) => return None,
                _ => {}
            }
        }
    }
}

#[test]
fn requests_can_follow_responses() {
    let lone = SingleMember::new();
    let server = lone.start();
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    runtime().block_on(async {
        let mut watch = Socket::open(&lone, "/v3/watch", &[]).await.unwrap();
        for (id, key) in [("0", "YQ=="), ("1", "Yg==")] {
            watch.send(json!({"create_request": {"key": key}})).await;
            let created = watch.next().await.unwrap();
            assert_eq!(created["result"]["created"], true, "{created}");
            let found = created["result"]["watch_id"].as_str().unwrap_or("0");
            assert_eq!(found, id, "{created}");
        }
        let _said = ctl.ok(&["put", "b", "c"]);
        let event = watch.next().await.unwrap();
        assert_eq!(event["result"]["events"][0]["kv"]["value"], "Yw==", "{event}");

        let mut lease = Socket::open(&lone, "/v3/lease/keepalive", &[]).await.unwrap();
        for _ in 0..2 {
            lease.send(json!({"ID": "7"})).await;
            let renewed = lease.next().await.unwrap();
            assert_eq!(renewed["result"]["ID"], "7", "{renewed}");
        }
    });
    // Open sockets must not delay a stop for long.
    server.signal(etcd_testkit::Signal::TERM);
    assert_eq!(server.wait().code.unwrap_or(0), 0);
}

#[test]
fn a_socket_can_belong_to_a_user() {
    let lone = SingleMember::new();
    let _server = lone.start();
    let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) else { return };
    for command in [
        &["user", "add", "root:secret"][..],
        &["role", "add", "root"],
        &["user", "grant-role", "root", "root"],
        &["auth", "enable"],
    ] {
        // The role `root` exists already in later versions.
        let _response = ctl.run(command);
    }
    let url = format!("{}/v3/auth/authenticate", lone.spec.client_url());
    let login = json!({"name": "root", "password": "secret"}).to_string();
    let response = ureq::post(&url).send(&login).unwrap().body_mut().read_to_string().unwrap();
    let response: Value = serde_json::from_str(&response).unwrap();
    let protocols = format!("Bearer, {}", response["token"].as_str().unwrap());
    runtime().block_on(async {
        let create = json!({"create_request": {"key": "YQ=="}});
        let mut watch =
            Socket::open(&lone, "/v3/watch", &[("sec-websocket-protocol", &protocols)]).await.unwrap();
        watch.send(create.clone()).await;
        let created = watch.next().await.unwrap();
        assert_eq!(created["result"]["canceled"], Value::Null, "{created}");

        let mut stranger = Socket::open(&lone, "/v3/watch", &[]).await.unwrap();
        stranger.send(create).await;
        let refused = stranger.next().await.unwrap();
        assert!(refused["result"]["canceled"] == true || refused["error"].is_object(), "{refused}");
    });
}
