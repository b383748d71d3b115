//! The usage of prefixes.

use etcd_proto::etcdserverpb::{PrefixUsage, UsageRequest, UsageResponse};
use etcd_proto::prost::Message as _;

use super::Fixture;
use crate::UsageCounter;

/// Counts with the store and without it. The results must be equal.
fn usage(fixture: &Fixture, prefix: &'static str, limit: u32) -> UsageResponse {
    let request = UsageRequest { prefix: prefix.into(), depth: 1, limit };
    let response = fixture.store.usage(&request, || true).unwrap();
    let mut counter = UsageCounter::new(&request);
    counter.add_snapshot(&fixture.storage.snapshot().unwrap()).unwrap();
    assert_eq!(counter.finish(), response);
    response
}

/// Returns each prefix with its number of keys and of old revisions.
fn counts(response: &UsageResponse) -> Vec<(&str, u64, u64)> {
    let prefixes = response.prefixes.iter();
    prefixes.map(|one| (str::from_utf8(&one.prefix).unwrap(), one.keys, one.history_revisions)).collect()
}

#[test]
fn replaced_and_deleted_versions_are_history_until_a_compaction() {
    let mut fixture = Fixture::new();
    let mut put = |key, value: &str| {
        fixture.put(key, value);
        fixture.get(key).unwrap().encoded_len() as u64
    };
    let history_bytes = put("/pods/a/1", &"x".repeat(1000));
    let bytes = put("/pods/a/1", "new") + put("/pods/b/1", "other");
    put("/events/1", "short");
    fixture.delete("/events/1");
    fixture.put("plain", "");

    let all = usage(&fixture, "", 0);
    assert_eq!(counts(&all), [("/pods/", 2, 1), ("/events/", 0, 2), ("", 1, 0)]);
    let pods = PrefixUsage { prefix: "/pods/".into(), keys: 2, bytes, history_revisions: 1, history_bytes };
    assert_eq!(all.prefixes[0], pods);
    assert_eq!(all.header.unwrap().revision, 7);

    let below = usage(&fixture, "/pods/", 1);
    assert_eq!(counts(&below), [("/pods/a/", 1, 1)]);
    assert_eq!((below.count, below.total), (2, Some(pods)));

    fixture.compact(7);
    assert_eq!(counts(&usage(&fixture, "", 0)), [("/pods/", 2, 0), ("", 1, 0)]);
}
