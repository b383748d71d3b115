//! Watches end when the user loses the permission for their keys.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;

use etcd_client::{Client, WatchOptions, WatchResponse, WatchStream};
use etcd_it::{cluster, is_go_3_4, runtime, start};

use super::{ANN_PASSWORD, ROOT_PASSWORD, connect_as, set_up};
use crate::load::connect;
use crate::v2::http::send;

const DENIED: &str = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
const NO_NAME: &str = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";

/// Watches all keys with a prefix.
async fn watch(client: &mut Client, prefix: &str) -> WatchStream {
    let mut stream = client.watch(prefix, Some(WatchOptions::new().with_prefix())).await.unwrap();
    let created = next(&mut stream).await;
    assert!(created.created() && !created.canceled(), "{created:?}");
    stream
}

async fn next(stream: &mut WatchStream) -> WatchResponse {
    let response = tokio::time::timeout(etcd_it::DEADLINE, stream.message()).await;
    response.expect("a response in time").unwrap().expect("the stream has not ended")
}

async fn assert_ended(stream: &mut WatchStream, reason: &str) {
    let ended = next(stream).await;
    assert!(ended.canceled() && ended.events().is_empty(), "{ended:?}");
    assert_eq!(ended.cancel_reason(), reason);
}

async fn assert_sees(stream: &mut WatchStream, key: &str) {
    let response = next(stream).await;
    let keys: Vec<_> = response.events().iter().map(|event| event.kv().unwrap().key_str().unwrap()).collect();
    assert_eq!(keys, [key], "{response:?}");
}

#[test]
fn a_watch_ends_when_its_user_loses_the_permission() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: Go's etcd does not end these watches");
        return;
    }
    let cluster = start(cluster(3));
    let urls = cluster.client_urls();
    runtime().block_on(async {
        let mut early = watch(&mut connect(&urls[1]).await, "").await;
        set_up(&urls[0]).await;
        let keys = ["ann/1", "all/1", "root/1"];
        for key in keys {
            assert_sees(&mut early, key).await;
        }
        // This watch has no user.
        assert_ended(&mut early, NO_NAME).await;

        let mut root = connect_as(&urls[0], "root", ROOT_PASSWORD).await.unwrap();
        let mut ann = connect_as(&urls[1], "ann", ANN_PASSWORD).await.unwrap();
        let mut everything = watch(&mut root, "").await;
        let (mut all, mut own) = (watch(&mut ann, "all/").await, watch(&mut ann, "ann/").await);
        // This change removes no permission.
        root.role_add("new").await.unwrap();
        root.put("all/1", "y", None).await.unwrap();
        assert_sees(&mut all, "all/1").await;

        let options = etcd_client::RoleRevokePermissionOptions::new().with_prefix();
        root.role_revoke_permission("letters", "all/", Some(options)).await.unwrap();
        for key in ["all/1", "ann/1"] {
            root.put(key, "z", None).await.unwrap();
        }
        assert_ended(&mut all, DENIED).await;
        assert_sees(&mut own, "ann/1").await;

        // The watch also ends if there is no new event.
        root.user_delete("ann").await.unwrap();
        assert_ended(&mut own, DENIED).await;
        for key in ["all/1", "all/1", "ann/1"] {
            assert_sees(&mut everything, key).await;
        }
    });
}

#[test]
fn a_v2_wait_ends_when_authentication_is_enabled() {
    let cluster = start(cluster(1).argument("--enable-v2"));
    let url = cluster.client_urls().remove(0);
    send("PUT", &format!("{url}/v2/keys/k"), Some("value=1"));
    let mut socket = TcpStream::connect(url.strip_prefix("http://").unwrap()).unwrap();
    socket.set_read_timeout(Some(etcd_it::DEADLINE)).unwrap();
    let wait = "GET /v2/keys/k?wait=true&stream=true&waitIndex=1 HTTP/1.1\r\nHost: etcd\r\n\r\n";
    socket.write_all(wait.as_bytes()).unwrap();
    let mut response = BufReader::new(socket);
    let mut line = String::new();
    while !line.contains("\"action\":\"set\"") {
        line.clear();
        assert!(response.read_line(&mut line).unwrap() > 0, "past events must come first");
    }
    runtime().block_on(set_up(&url));
    let mut rest = String::new();
    response.read_to_string(&mut rest).unwrap();
    assert!(!rest.contains("0\r\n\r\n"), "the response is cut off, not complete: {rest:?}");
}
