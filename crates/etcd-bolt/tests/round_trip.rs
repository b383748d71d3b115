//! Written rows can be read again, and the file has the structure that bbolt needs.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

mod common;

use std::collections::BTreeMap;

use common::{Buckets, numbered, read, write};
use etcd_bolt::Database;
use proptest::collection::btree_map;
use proptest::prelude::*;

const PAGE_BYTES: usize = 4096;
const BRANCH: u8 = 1;

/// Returns the type and the number of elements of each page, without overflow pages.
fn pages(file: &[u8]) -> Vec<(u8, usize)> {
    let mut pages = Vec::new();
    let mut at = 0;
    while at < file.len() {
        let number = |start, end| {
            file[at + start..at + end].iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte))
        };
        pages.push((file[at + 8], number(10, 12)));
        at += (number(12, 16) + 1) * PAGE_BYTES;
    }
    pages
}

fn check(buckets: &Buckets) {
    let file = write(buckets);
    let database = Database::open(file.as_slice()).unwrap();
    database.verify().unwrap();
    assert_eq!(&read(&database).unwrap(), buckets);
    // bbolt requires two children in each branch.
    assert!(pages(&file).iter().all(|(kind, count)| *kind != BRANCH || *count >= 2), "{:?}", pages(&file));
}

/// Returns `length` bytes that depend on `seed`.
fn bytes(seed: u8, length: usize) -> Vec<u8> {
    (0..length).map(|index| seed.wrapping_add(index as u8)).collect()
}

fn key() -> impl Strategy<Value = Vec<u8>> {
    // Long keys lead to deep trees with few rows.
    let length = prop_oneof![8 => 1..20_usize, 4 => 20..2000_usize, 1 => Just(etcd_bolt::MAX_KEY_BYTES)];
    (any::<u8>(), any::<u8>(), length).prop_map(|(first, seed, length)| {
        let mut key = bytes(seed, length);
        key[0] = first;
        key
    })
}

fn value() -> impl Strategy<Value = Vec<u8>> {
    let length = prop_oneof![2 => Just(0), 8 => 0..100_usize, 4 => 100..9000_usize, 1 => 9000..100_000_usize];
    (any::<u8>(), length).prop_map(|(seed, length)| bytes(seed, length))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn written_rows_can_be_read(buckets in btree_map(key(), btree_map(key(), value(), 0..60), 0..5)) {
        check(&buckets);
    }
}

#[test]
fn trees_are_valid_for_any_number_of_leaves() {
    // A leaf has four rows, and a branch has four leaves.
    (0..150).for_each(|rows| check(&numbered(rows, 900, b"")));
}

#[test]
fn a_file_can_have_many_buckets() {
    check(&(0..1000).map(|number: u32| (number.to_be_bytes().repeat(20), BTreeMap::new())).collect());
}
