use std::collections::BTreeSet;
use std::ops::Bound;

use etcd_proto::etcdserverpb::ResponseHeader;
use etcd_proto::mvccpb::KeyValue;

use super::*;

/// Returns the response of a server with these keys.
fn respond(keys: &BTreeSet<Vec<u8>>, request: &RangeRequest) -> RangeResponse {
    let end = if request.range_end == OPEN_END {
        Bound::Unbounded
    } else {
        Bound::Excluded(&request.range_end[..])
    };
    let start = Bound::Included(&request.key[..]);
    let is_empty = matches!(end, Bound::Excluded(end) if end <= &request.key[..]);
    let found: Vec<_> = if is_empty { Vec::new() } else { keys.range::<[u8], _>((start, end)).collect() };
    let limit = usize::try_from(request.limit).unwrap();
    assert!(limit > 0, "0 would mean no limit");
    let pair = |key: &&Vec<u8>| KeyValue { key: (*key).clone().into(), ..KeyValue::default() };
    RangeResponse {
        header: Some(ResponseHeader { revision: 7, ..ResponseHeader::default() }),
        kvs: found.iter().take(limit).map(pair).collect(),
        more: found.len() > limit,
        count: found.len() as i64,
    }
}

/// The cost of reading a level.
#[derive(Debug, Default)]
struct Cost {
    requests: usize,
    counted: i64,
}

/// Reads a whole level. Returns the entries, and the cost of all requests after the first one.
fn list(keys: &BTreeSet<Vec<u8>>, prefix: &str) -> (Vec<String>, Cost) {
    let (mut names, mut cost, mut from) = (Vec::new(), Cost::default(), Bytes::new());
    loop {
        let mut level = Level::new(prefix.to_owned().into(), from);
        while let Some(request) = level.request() {
            let response = respond(keys, &request);
            if request.revision != 0 {
                cost.requests += 1;
                cost.counted += response.count;
            }
            level.take(&response);
        }
        let (found, next) = level.page();
        assert!(found.len() <= MAX_ENTRIES);
        names.extend(found.into_iter().map(|found| String::from_utf8(found.key.to_vec()).unwrap()));
        match next {
            Some(next) => from = next,
            None => return (names, cost),
        }
    }
}

fn keys(names: impl IntoIterator<Item = impl Into<String>>) -> BTreeSet<Vec<u8>> {
    names.into_iter().map(|name| name.into().into_bytes()).collect()
}

#[test]
fn keys_are_grouped_by_their_next_part() {
    let keys = keys(["/r/a", "/r/b/1", "/r/b/2", "a", "a-b", "a/", "a//x", "a/b", "a/b/c", "z"]);
    for (prefix, expected) in [
        ("", &["/r/", "a", "a-b", "a/", "z"][..]),
        ("/r/", &["/r/a", "/r/b/"]),
        ("a/", &["a/", "a//x", "a/b", "a/b/"]),
        // A prefix within a part of the key.
        ("a", &["a", "a-b", "a/"]),
        ("/r/b/", &["/r/b/1", "/r/b/2"]),
        ("nothing", &[]),
    ] {
        assert_eq!(list(&keys, prefix).0, expected, "{prefix}");
    }
}

/// Compares the entries of random keys with a simple implementation.
#[test]
fn no_entry_is_left_out_or_doubled() {
    let letters = ['/', 'a', 'b', '\u{7f}', '0'];
    let word = |number: usize| -> String {
        (0..number % 7).map(|at| letters[number / 5_usize.pow(at as u32) * 31 % 5]).collect()
    };
    let keys = keys((0..40_000).map(word).filter(|word| !word.is_empty()));
    for prefix in ["", "a", "a/", "/", "b0"] {
        let mut expected: Vec<String> = Vec::new();
        for key in keys.iter().filter(|key| key.starts_with(prefix.as_bytes())) {
            let key = std::str::from_utf8(key).unwrap();
            let from = prefix.len() + usize::from(prefix.is_empty() || prefix.ends_with('/'));
            let rest = key.get(from..).unwrap_or_default();
            let name = rest.find('/').map_or(key, |at| &key[..=from + at]);
            if expected.last().is_none_or(|last| last != name) {
                expected.push(name.to_owned());
            }
        }
        assert_eq!(list(&keys, prefix).0, expected, "{prefix}");
    }
}

#[test]
fn a_level_costs_little_whatever_lies_below_it() {
    let folders = keys((0..250).flat_map(|folder| (0..40).map(move |key| format!("/{folder:03}/{key}"))));
    let (names, cost) = list(&folders, "/");
    assert_eq!(names.len(), 250);
    assert!(cost.requests < 600 && cost.counted < 10_000 * 20, "{cost:?}");

    let flat = keys((0..2000).map(|number| format!("k{number:04}")));
    let (names, cost) = list(&flat, "");
    assert_eq!(names.len(), 2000);
    assert!(cost.requests < 200, "{cost:?}");

    // Hashes: long names without common prefixes.
    let hash = |number: u64| format!("{:016x}{number:048x}/x", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let (names, cost) = list(&keys((1..=300).map(hash)), "");
    assert!(names.len() == 300 && cost.requests < 1200, "{cost:?}");
}
