//! The cost of a page of a list, measured in visited keys and nodes of the index.

use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeRequest;

use super::Fixture;
use crate::index::Loader;
use crate::revision::{Change, Revision};
use crate::{Budget, Progress};

const PAGE: u32 = 500;

fn key(number: u32) -> Bytes {
    Bytes::copy_from_slice(&number.to_be_bytes())
}

/// Returns a store whose index has `count` keys at revision 1. It has no rows, so only keys can be read.
fn with_keys(count: u32) -> Fixture {
    let fixture = Fixture::new();
    let mut loader = Loader::default();
    for sub in 0..count {
        loader.add(&sub.to_be_bytes(), Change::new(Revision { main: 1, sub }, false), 1, 1);
    }
    fixture.store.inner().index.replace(loader.finish());
    fixture
}

/// Puts or deletes keys in the index, at the next revision.
fn change(fixture: &Fixture, numbers: impl Iterator<Item = u32>, deletes: bool) {
    let inner = fixture.store.inner();
    let main = inner.current() + 1;
    for (sub, number) in (0..).zip(numbers) {
        if deletes {
            assert!(inner.index.tombstone(&key(number), Revision { main, sub }));
        } else {
            inner.index.put(&key(number), Revision { main, sub });
        }
    }
    inner.current.store(main, Ordering::SeqCst);
}

/// Reads the page that begins at key 100, at once and in parts. Returns its count and the higher cost.
fn page(fixture: &Fixture, revision: i64) -> (i64, u64) {
    let request = RangeRequest {
        key: key(100),
        range_end: key(u32::MAX),
        limit: PAGE.into(),
        keys_only: true,
        revision,
        ..RangeRequest::default()
    };
    let index = &fixture.store.inner().index;
    let cost = || index.visited.swap(0, Ordering::Relaxed) + index.visited_nodes.swap(0, Ordering::Relaxed);
    let (response, _) = fixture.store.range(&request).unwrap();
    assert_eq!((response.kvs.len(), response.more), (PAGE as usize, true));
    let at_once = cost();
    let reader = fixture.store.range_reader(request).unwrap().unwrap();
    let end = reader.read(&Progress::default(), |_| ControlFlow::Continue(())).unwrap().unwrap();
    assert_eq!((end.count, end.more), (response.count, true));
    (response.count, at_once.max(cost()))
}

#[test]
fn a_page_of_a_million_keys_costs_at_most_twice_a_page_of_a_thousand() {
    let (few, many) = (page(&with_keys(1000), 0), page(&with_keys(1_000_000), 0));
    assert_eq!((few.0, many.0), (900, 999_900));
    assert!(few.1 >= PAGE.into() && many.1 <= 2 * few.1, "{few:?} and {many:?}");
}

#[test]
fn a_page_at_a_past_revision_also_costs_the_keys_that_were_created_or_deleted() {
    let fixture = with_keys(50_000);
    let before = page(&fixture, 1);
    change(&fixture, (0..50_000).step_by(10), false);
    assert_eq!(page(&fixture, 1), before, "an update changes no count");

    change(&fixture, (5000..50_000).step_by(5000), true);
    change(&fixture, 50_000..50_001, false);
    let (count, cost) = page(&fixture, 1);
    assert_eq!(count, before.0);
    // Each change costs a leaf and a branch.
    assert!(cost <= before.1 + 10 * 128, "{cost} after {before:?}");
    let (count, cost) = page(&fixture, 0);
    assert_eq!(count, before.0 - 8);
    assert!(cost <= before.1 + 64, "{cost} after {before:?}");
}

#[test]
fn deleted_keys_before_a_page_are_skipped() {
    let fixture = with_keys(50_000);
    change(&fixture, 0..40_000, true);
    let (count, cost) = page(&fixture, 0);
    assert_eq!(count, 10_000);
    assert!(cost < u64::from(2 * PAGE), "{cost}");
}

#[test]
fn a_count_of_many_keys_needs_a_small_budget() {
    let fixture = with_keys(50_000);
    let request =
        RangeRequest { key: key(7), range_end: key(49_000), count_only: true, ..RangeRequest::default() };
    let response = fixture.store.range_within(&request, &mut Budget::new(128, 0, &|| true)).unwrap();
    assert_eq!((response.count, response.more), (48_993, false));
}
