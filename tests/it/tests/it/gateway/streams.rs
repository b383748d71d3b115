//! Tests streams through the gateway with curl. The lines must be equal to those of a real etcd 3.4, except
//! for ids.

use std::process::{Command, Stdio};

use etcd_it::{Running, foreign, is_go_3_4};
use serde_json::Value;

use super::Curl;
use crate::single_member::SingleMember;

/// Starts curl with a complete request body and a streaming response.
fn stream(lone: &SingleMember, path: &str, body: &str) -> Option<Running> {
    let child = Command::new(foreign("curl")?)
        .args(["--silent", "--no-buffer", "-X", "POST", "--data-binary", body])
        .arg(format!("{}{path}", lone.spec.client_url()))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    Some(Running::new(child))
}

/// Parses a line as JSON, and removes values that are different in two clusters.
fn without_ids(line: &str) -> Value {
    let mut value: Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    if let Some(header) = value["result"]["header"].as_object_mut() {
        for name in ["cluster_id", "member_id", "raft_term"] {
            assert!(header.remove(name).is_some_and(|id| id.is_string()), "{name} is a string: {line}");
        }
    }
    value
}

#[test]
fn streams_are_equal_to_a_real_etcd() {
    if is_go_3_4() {
        return;
    }
    let Some(program) = foreign("etcd") else { return };
    let lones = [SingleMember::new(), SingleMember::new()];
    let _servers = [lones[0].start(), lones[1].start_program(&program)];
    let [Some(ours), Some(theirs)] = lones.each_ref().map(stream_lines) else { return };
    assert_eq!(ours, theirs);
}

/// Returns the lines of all streams.
fn stream_lines(lone: &SingleMember) -> Option<Vec<Value>> {
    let curl = Curl::new(lone.spec.client_url())?;
    for body in [r#"{"key":"Zm9v","value":"YQ=="}"#, r#"{"key":"Zm9v","value":"Yg=="}"#] {
        assert_eq!(curl.post("/v3/kv/put", body).0, 200);
    }
    assert_eq!(curl.post("/v3/lease/grant", r#"{"ID":"77","TTL":"600"}"#).0, 200);
    let mut stream_lines = Vec::new();
    let past = r#"{"create_request":{"key":"Zm9v","start_revision":"2","prev_kv":true}}"#;
    let mut watch = stream(lone, "/v3/watch", past)?;
    // The creation of the watcher, and two events.
    stream_lines.extend([watch.output_until("\n"), watch.output_until("\n")].map(|line| without_ids(&line)));
    assert_eq!(curl.post("/v3/kv/deleterange", r#"{"key":"Zm9v"}"#).0, 200);
    stream_lines.push(without_ids(&watch.output_until("\n")));
    for id in ["77", "78"] {
        let (status, body) = curl.post("/v3/lease/keepalive", &format!(r#"{{"ID":"{id}"}}"#));
        assert_eq!(status, 200);
        stream_lines.push(without_ids(body.trim_end()));
    }
    let (status, body) = curl.post("/v3/maintenance/snapshot", "{}");
    assert_eq!(status, 200);
    let last: Value = serde_json::from_str(body.lines().last()?).unwrap();
    // 32 bytes of digest in base64; there is no data left.
    assert_eq!(last["result"]["blob"].as_str().map(str::len), Some(44), "{last}");
    assert_eq!(last["result"]["remaining_bytes"], Value::Null, "{last}");
    Some(stream_lines)
}
