//! Requests to members of Go's etcd with a leader of this server, and the other way round.

use std::fs::File;
use std::io::Read as _;

use etcd_it::{Ctl, peer_etcd, runtime, server};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest};
use serde_json::{Value, json};

use super::cluster::Mixed;
use super::led_by_ours;
use crate::v2::http::send;

fn txn(operations: Vec<Request>) -> TxnRequest {
    let success = operations.into_iter().map(|request| RequestOp { request: Some(request) }).collect();
    TxnRequest { success, ..TxnRequest::default() }
}

#[test]
fn members_of_go_etcd_support_all_requests_with_a_leader_of_this_server() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, mut cluster) = (runtime(), led_by_ours(&go));
    let ctl = cluster.ctl_of(0);
    let lease = ctl.ok(&["lease", "grant", "1000"]);
    let lease = lease.split(' ').nth(1).unwrap();
    assert_eq!(ctl.ok(&["put", "leased", "1", "--lease", lease]), "OK\n");
    assert!(ctl.ok(&["lease", "timetolive", lease, "--keys"]).contains("leased"));
    assert!(ctl.ok(&["lease", "keep-alive", "--once", lease]).contains("keepalived"));
    let learner = cluster.add_learner(&go);
    cluster.promote(learner, 0);
    for ctl in cluster.ctl_of_each() {
        assert!(ctl.ok(&["auth", "status"]).starts_with("Authentication Status: false\n"));
    }
    let reply = send("PUT", &format!("{}/v2/keys/a", cluster.spec(1).client_url()), Some("value=1"));
    assert_eq!(reply.status, 201, "{reply:?}");
    assert_eq!(ctl.ok(&["get", "leased"]), "leased\n1\n");
    let explained = Ctl::ours(&cluster.urls()).run(&["explain"]);
    let is_older = cluster.version() != "3.7.0";
    assert_eq!(explained.stdout.contains("the members run different versions: "), is_older, "{explained:?}");
    cluster.assert_equal_hashes(&runtime);
    cluster.assert_alive();
}

#[test]
fn a_follower_of_this_server_forwards_a_promotion_to_go_etcd() {
    let Some(go) = peer_etcd() else { return };
    // With the check, the members must be connected for five seconds first.
    let mut cluster = Mixed::bootstrap(&[&go, &server()], &["--strict-reconfig-check=false".to_owned()]);
    cluster.make_leader(0);
    let learner = cluster.add_learner(&server());
    cluster.promote(learner, 1);
    cluster.assert_equal_hashes(&runtime());
    cluster.assert_alive();
}

#[test]
fn a_transaction_whose_range_fails_does_not_get_into_the_log() {
    let Some(go) = peer_etcd() else { return };
    let (runtime, mut cluster) = (runtime(), led_by_ours(&go));
    assert_eq!(cluster.ctl().ok(&["put", "a", "1"]), "OK\n");
    let url = cluster.spec(1).client_url();
    runtime.block_on(async {
        let mut client = KvClient::connect(url).await.unwrap();
        // These transactions delete keys that do not exist, so they change nothing on any member.
        let request = |key: &'static str, revision| {
            let range = RangeRequest { key: "a".into(), revision, ..RangeRequest::default() };
            let delete = DeleteRangeRequest { key: key.into(), ..DeleteRangeRequest::default() };
            txn(vec![Request::RequestRange(range), Request::RequestDeleteRange(delete)])
        };
        let refused = client.txn(request("is refused", 99_999)).await.unwrap_err();
        assert_eq!(refused.message(), "etcdserver: mvcc: required revision is a future revision");
        client.txn(request("is proposed", 2)).await.unwrap();
    });
    let segment = cluster.spec(1).data_dir.join("member/wal/0000000000000000-0000000000000000.wal");
    let mut log = Vec::new();
    File::open(segment).unwrap().take(1 << 20).read_to_end(&mut log).unwrap();
    let log = String::from_utf8_lossy(&log);
    assert_eq!((log.contains("is refused"), log.contains("is proposed")), (false, true));
    assert_eq!(cluster.ctl_of(0).ok(&["get", "", "--from-key"]), "a\n1\n");
    cluster.assert_equal_hashes(&runtime);
    cluster.assert_alive();
}

#[test]
fn simple_tokens_are_valid_on_all_members() {
    let Some(go) = peer_etcd() else { return };
    let cluster = led_by_ours(&go);
    let ctl = cluster.ctl();
    let _added = ctl.ok(&["user", "add", "root:secret"]);
    let _granted = ctl.ok(&["user", "grant-role", "root", "root"]);
    let _enabled = ctl.ok(&["auth", "enable"]);
    let post = |url: &str, path: &str, token: Option<&str>, body: &Value| -> Value {
        let mut request = ureq::post(&format!("{url}/v3/{path}"));
        if let Some(token) = token {
            request = request.header("Authorization", token);
        }
        let mut response = request.send(body.to_string()).unwrap();
        serde_json::from_str(&response.body_mut().read_to_string().unwrap()).unwrap()
    };
    for from in cluster.urls() {
        let login = json!({"name": "root", "password": "secret"});
        let response = post(&from, "auth/authenticate", None, &login);
        let token = response["token"].as_str().unwrap();
        for to in cluster.urls() {
            // "a"
            let response = post(&to, "kv/range", Some(token), &json!({"key": "YQ=="}));
            assert!(response["header"].is_object(), "{from} {to}: {response}");
        }
    }
}
