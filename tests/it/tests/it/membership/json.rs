//! Membership changes through the JSON gateway.

use etcd_it::DEADLINE;
use etcd_testkit::wait_until;
use serde_json::{Value, json};

use super::join;
use crate::discovery::Hosts;
use crate::v2::http::send_as;

#[test]
fn a_member_is_added_updated_promoted_and_removed() {
    let hosts = Hosts::new(2);
    let initial = format!("--initial-cluster=infra0={}", hosts.specs[0].peer_url());
    let mut first = hosts.start(0, &[&initial, "--strict-reconfig-check=false"]);
    hosts.wait_for_health(0, &mut first);
    let post = |call: &str, body: &Value| {
        let url = format!("{}/v3/cluster/member/{call}", hosts.specs[0].client_url());
        send_as("POST", &url, "application/json", &body.to_string())
    };
    // Repeats a call, because the learner may be behind.
    let ok = |call: &str, body: &Value| {
        let reply = wait_until(call, DEADLINE, || {
            let reply = post(call, body);
            if reply.status == 200 { Ok(reply.json()) } else { Err(reply.body) }
        });
        reply.unwrap()
    };
    let added = ok("add", &json!({"peerURLs": ["http://127.0.0.1:1"], "isLearner": true}));
    let id = added["member"]["ID"].as_str().unwrap();
    let find = |reply: Value| reply["members"].as_array().unwrap().iter().find(|m| m["ID"] == id).cloned();
    let urls = [hosts.specs[1].peer_url()];
    let learner = Some(json!({"ID": id, "peerURLs": urls, "isLearner": true}));
    assert_eq!(find(ok("update", &json!({"ID": id, "peerURLs": urls}))), learner);
    assert_eq!(find(ok("list", &json!({}))), learner);

    let _second = join(&hosts, 1, &[0]);
    hosts.members(0);
    let member = json!({"ID": id});
    assert_eq!(find(ok("promote", &member)).unwrap().get("isLearner"), None);
    assert_eq!(find(ok("remove", &member)), None);
    let again = post("remove", &member);
    assert_eq!((again.status, &again.json()["message"]), (404, &json!("etcdserver: member not found")));
}
