//! Sends requests to the gateway, and compares the responses with those that etcd 3.7.1 gave.

use etcd_it::is_go_3_4;
use serde_json::Value;

use super::differential::without_ids;
use crate::single_member::SingleMember;
use crate::v2::http::send_as;

/// One request to a new member per line: method, path, body, and then the status and the body of the response. Requests
/// see the effects of earlier ones.
const RECORDED: &str = include_str!("etcd-3.7.1.jsonl");

/// Parses the lines of a response, without the fields that are kept for clients of older versions.
fn lines(body: &str) -> Vec<Value> {
    let parse = |line: &str| {
        let mut value = serde_json::from_str(line).unwrap_or_else(|_| Value::from(line));
        if let Some(error) = value.get_mut("error").and_then(Value::as_object_mut) {
            error.retain(|name, _| !matches!(name.as_str(), "grpc_code" | "http_code" | "http_status"));
        } else if let Some(fields) = value.as_object_mut() {
            fields.remove("error");
        }
        value
    };
    without_ids(body).lines().map(parse).collect()
}

#[test]
fn responses_are_those_of_etcd_3_7() {
    if is_go_3_4() {
        return;
    }
    let lone = SingleMember::new();
    let _server = lone.start();
    let mut different = Vec::new();
    for line in RECORDED.lines() {
        let (method, path, body, status, expected): (String, String, String, u16, String) =
            serde_json::from_str(line).unwrap();
        let found = send_as(&method, &format!("{}{path}", lone.spec.client_url()), "application/json", &body);
        if (found.status, lines(&found.body)) != (status, lines(&expected)) {
            different.push(format!("{line}\n  found {} {}", found.status, found.body));
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
}
