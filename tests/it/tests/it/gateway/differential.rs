//! Sends the same JSON requests to this server and to a real etcd 3.4. Status codes and bodies must be equal,
//! except for ids and the changes of later versions. `recorded` has the responses of etcd 3.7.1.

use etcd_it::{Server, foreign, is_go_3_4};
use serde_json::Value;

use super::Curl;
use crate::single_member::SingleMember;

/// Path and body. The requests are sent in this order, and see the effects of earlier ones.
const REQUESTS: &[(&str, &str)] = &[
    ("/v3/kv/put", r#"{"key":"Zm9v","value":"YmFy"}"#),
    ("/v3/kv/put", r#"{"key":"Zm9v","value":"PDw+Pg==","prev_kv":true}"#),
    ("/v3/kv/put", r#"{"key":"ZW1wdHk="}"#),
    ("/v3/kv/put", r#"{"key":"Zm9v","ignoreValue":true,"value":"YQ=="}"#),
    ("/v3/kv/put", r#"{"key":"bm9uZQ==","ignore_value":true}"#),
    ("/v3/kv/put", r#"{"key":"Zm9v","lease":"7"}"#),
    ("/v3/kv/put", r#"{"value":"YQ=="}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v"}"#),
    ("/v3beta/kv/range", r#"{"key":"Zm9v"}"#),
    ("/v3/kv/range", r#"{"key":"AA==","range_end":"AA=="}"#),
    ("/v3/kv/range", r#"{"key":"AA==","rangeEnd":"AA==","limit":"1"}"#),
    (
        "/v3/kv/range",
        r#"{"key":"AA==","rangeEnd":"AA==","limit":1,"sort_order":"DESCEND","sortTarget":"MOD"}"#,
    ),
    ("/v3/kv/range", r#"{"key":"AA==","rangeEnd":"AA==","keys_only":true}"#),
    ("/v3/kv/range", r#"{"key":"AA==","rangeEnd":"AA==","countOnly":true}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","revision":"2"}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","revision":"99"}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","serializable":true,"min_mod_revision":"3"}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","sort_order":1}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","unknown":{"a":[1,{"b":null}]}}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","Key":"YQ=="}"#),
    ("/v3/kv/range", "{"),
    ("/v3/kv/range", r#"{"key":"Zm9v","limit":1.5}"#),
    (
        "/v3/kv/txn",
        r#"{"compare":[{"result":"EQUAL","target":"MOD","key":"Zm9v","mod_revision":"3"}],
            "success":[{"request_range":{"key":"Zm9v"}},{"requestPut":{"key":"YQ==","value":"PA==","prev_kv":true}}]}"#,
    ),
    (
        "/v3/kv/txn",
        r#"{"compare":[{"key":"Zm9v","value":""}],"success":[],
            "failure":[{"request_txn":{"success":[{"request_delete_range":{"key":"YQ==","prevKv":true}}]}}]}"#,
    ),
    ("/v3/kv/txn", "{}"),
    ("/v3/kv/txn", r#"{"success":[{}]}"#),
    ("/v3/kv/txn", r#"{"success":null}"#),
    ("/v3/kv/txn", r#"{"success":{}}"#),
    ("/v3/kv/txn", r#"{"success":[1]}"#),
    ("/v3/kv/txn", r#"{"success":[{"request_range":1}]}"#),
    ("/v3/kv/txn", r#"{"compare":"x"}"#),
    ("/v3/kv/txn", r#"{"compare":[{"key":"Zm9v","version":"0","target":"VERSION"}]}"#),
    ("/v3/kv/txn", r#"{"success":[{"request_put":{"key":"YQ=="}},{"request_put":{"key":"YQ=="}}]}"#),
    ("/v3/kv/deleterange", r#"{"key":"ZW1wdHk=","prev_kv":true}"#),
    ("/v3/kv/deleterange", r#"{"key":"ZW1wdHk="}"#),
    ("/v3/kv/deleterange", "{}"),
    ("/v3/kv/compaction", r#"{"revision":"3"}"#),
    ("/v3/kv/compaction", r#"{"revision":"3"}"#),
    ("/v3/kv/compaction", r#"{"revision":"99"}"#),
    ("/v3/kv/range", r#"{"key":"Zm9v","revision":"2"}"#),
    ("/v3alpha/kv/range", "{}"),
];

#[test]
fn responses_are_equal_to_a_real_etcd() {
    if is_go_3_4() {
        return;
    }
    let Some(both) = Both::start() else { return };
    both.assert_alike(REQUESTS);
}

/// This server and a real etcd 3.4, both used with curl.
pub(crate) struct Both {
    curls: [Curl; 2],
    _servers: [Server; 2],
    _lones: [SingleMember; 2],
}

impl Both {
    /// Returns `None` if there is nothing to compare with.
    pub(crate) fn start() -> Option<Self> {
        let program = foreign("etcd")?;
        let lones = [SingleMember::new(), SingleMember::new()];
        let curl = |lone: &SingleMember| Curl::new(lone.spec.client_url());
        let curls = [curl(&lones[0])?, curl(&lones[1])?];
        let servers = [lones[0].start(), lones[1].start_program(&program)];
        Some(Self { curls, _servers: servers, _lones: lones })
    }

    /// Returns the result of `ask` for this server and for etcd 3.4.
    pub(crate) fn each<T>(&self, ask: impl Fn(&Curl) -> T) -> [T; 2] {
        self.curls.each_ref().map(ask)
    }

    /// Sends each request (path and body) to both servers, and checks that the responses are equal except for
    /// ids.
    pub(crate) fn assert_alike(&self, requests: &[(&str, &str)]) {
        let mut different = Vec::new();
        for (path, body) in requests {
            let [found, expected] = self.each(|curl| comparable(curl.post(path, body)));
            if found != expected {
                different.push(format!("{path} {body}\n  ours   {found:?}\n  theirs {expected:?}"));
            }
        }
        assert!(different.is_empty(), "{}", different.join("\n"));
    }
}

/// Removes from a response what differs between this server and etcd 3.4: ids, the order of fields, the status 412,
/// and the texts for values that do not match their field.
pub(crate) fn comparable((status, body): (u16, String)) -> (u16, Value) {
    let mut body = serde_json::from_str(&without_ids(&body)).unwrap_or(Value::String(body));
    if body["message"].as_str().is_some_and(|text| text.starts_with("proto: ") || text.starts_with("json: "))
    {
        body = body["code"].take();
    }
    (if status == 412 { 400 } else { status }, body)
}

/// Removes values that are different in two clusters.
pub(super) fn without_ids(body: &str) -> String {
    let mut text = body.to_owned();
    for name in ["cluster_id", "member_id", "raft_term"] {
        let from = format!("\"{name}\":\"");
        let mut parts = text.split(&from);
        let mut rest = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            rest.push_str(&from);
            rest.push_str(part.trim_start_matches(|letter: char| letter.is_ascii_digit()));
        }
        text = rest;
    }
    text
}
