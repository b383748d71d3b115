//! Damaged rows.

use std::error::Error;
use std::fs;

use etcd_proto::prost::Message as _;
use etcd_storage::{Batch, Bucket, Corruption, Failure};
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::TestRunner;

use super::*;
use crate::restore::{FINISHED, SCHEDULED, compaction_row};
use crate::{HashKv, History, HistoryLimit, OpenError, Progress};

fn open_with(bucket: Bucket, key: Vec<u8>, value: Vec<u8>) -> Result<i64, OpenError> {
    let dir = tempfile::tempdir().unwrap();
    let storage = storage(&dir.path().join("db"));
    let mut batch = Batch::new(1);
    batch.put(bucket, key, value);
    storage.write(batch).unwrap();
    Store::open(storage, options()).map(|(store, _)| store.revision())
}

fn pair(create_revision: i64, version: i64) -> Vec<u8> {
    KeyValue { key: bytes("a"), create_revision, version, ..KeyValue::default() }.encode_to_vec()
}

#[test]
fn rows_with_too_high_revisions_are_refused() {
    for (main, created, version, is_valid) in [
        (7, 7, 1, true),
        (7, 0, 0, true),
        (i64::MAX, 7, 1, false),
        (7, i64::MAX, 1, false),
        (7, 7, i64::MAX, false),
        (7, -1, 1, false),
        (7, 7, -1, false),
    ] {
        let opened = open_with(Bucket::KEY, compaction_row(main), pair(created, version));
        match opened {
            Ok(revision) => assert!(is_valid && revision == 7, "{main} {created} {version}"),
            Err(error) => {
                assert!(!is_valid && Failure::of(&error).is_corruption(), "{main} {created} {version}")
            }
        }
    }
    for name in [SCHEDULED, FINISHED] {
        let opened = open_with(Bucket::META, name.into(), compaction_row(i64::MAX));
        assert!(Failure::of(&opened.unwrap_err()).is_corruption(), "{name}");
    }
}

#[test]
fn after_a_corruption_not_even_the_index_is_served() {
    let mut fixture = Fixture::new();
    fixture.put("a", "1");
    fixture.compact(2);
    let keys = RangeRequest { keys_only: true, ..range("a", "z") };
    let begun = fixture.store.range_reader(keys.clone()).unwrap().unwrap();
    fixture.storage.mark_corrupt(Corruption::new("db", "damage"));
    let errors = [
        fixture.store.range(&range("missing", "")).err(),
        fixture.store.range(&keys).err(),
        fixture.store.hash_kv(2).err(),
        begun.read(&Progress::default(), |_| unreachable!()).err(),
    ];
    assert!(errors.iter().all(|error| error.as_ref().is_some_and(RangeError::is_unreadable)), "{errors:?}");
    assert!(Failure::of(&fixture.begin().commit().unwrap_err()).is_corruption());
}

#[test]
fn a_row_that_cannot_be_decoded_stops_the_storage() {
    type Read = fn(&Store) -> Box<dyn Error>;
    const LIMIT: HistoryLimit = HistoryLimit { rows: 9, bytes: 999 };
    let reads: [Read; 6] = [
        |store| store.range(&range("a", "")).unwrap_err().into(),
        |store| store.range(&range("a", "z")).unwrap_err().into(),
        |store| store.history(1, LIMIT, |_| true).unwrap_err().into(),
        |store| store.hash_kv(0).unwrap_err().into(),
        |store| store.usage(&<_>::default(), || true).unwrap_err().into(),
        |store| store.reload().unwrap_err().into(),
    ];
    for (number, read) in reads.into_iter().enumerate() {
        let mut fixture = Fixture::new();
        fixture.put("a", "1");
        let mut batch = Batch::new(100);
        batch.put(Bucket::KEY, compaction_row(2), vec![0xff]);
        batch.put(Bucket::KEY, "no revision", pair(2, 1));
        fixture.storage.write(batch).unwrap();
        let failure = Failure::of(&*read(&fixture.store));
        assert!(failure.is_corruption(), "{number}: {failure}");
        assert_eq!(fixture.storage.failure(), Some(failure), "{number}");
    }
}

/// Returns the current keys, the keys at an earlier revision, the history and the hash.
fn read_all(store: &Store) -> Result<(RangeResponse, RangeResponse, History, HashKv), RangeError> {
    let earlier = RangeRequest { revision: 150, ..range("", "\0") };
    let history = store.history(100, HistoryLimit { rows: usize::MAX, bytes: usize::MAX }, |_| true)?;
    Ok((store.range(&range("", "\0"))?.0, store.range(&earlier)?.0, history, store.hash_kv(0)?))
}

#[test]
fn after_any_page_has_changed_each_read_is_right_or_reports_corruption() {
    const PAGE: usize = 4096;
    let mut fixture = Fixture::new();
    for number in 0..300 {
        fixture.put(&format!("key {}", number % 70), &format!("{number:0200}"));
        if number % 9 == 0 {
            fixture.delete(&format!("key {}", number % 50));
        }
    }
    fixture.compact(100);
    let expected = read_all(&fixture.store).unwrap();
    fixture.storage.close().unwrap();
    let path = fixture.dir.path().join("db");
    let healthy = fs::read(&path).unwrap();
    let pages: Vec<_> = (PAGE..healthy.len()).step_by(PAGE).filter(|start| healthy[*start] != 0).collect();

    let mut runner = TestRunner::deterministic();
    let mut noticed = 0;
    for _ in 0..24 {
        let choices = any::<(Index, Option<Index>, Index, bool)>().new_tree(&mut runner).unwrap();
        let (page, misplaced, byte, is_running) = proptest::strategy::ValueTree::current(&choices);
        let damage = || {
            let mut bytes = fs::read(&path).unwrap();
            match misplaced.map(|other| *other.get(&pages)) {
                Some(other) => bytes.copy_within(other..other + PAGE, *page.get(&pages)),
                None => bytes[page.get(&pages) + byte.index(200)] ^= 1,
            }
            fs::write(&path, bytes).unwrap();
        };
        let run = || -> Result<_, Box<dyn Error>> {
            fs::write(&path, &healthy)?;
            let mut uncached = etcd_storage::Options::new(&path);
            (uncached.cache_bytes, uncached.no_sync) = (0, true);
            if !is_running {
                damage();
            }
            let (store, _) = Store::open(Storage::open(uncached)?, options())?;
            if is_running {
                damage();
            }
            Ok(read_all(&store)?)
        };
        match run() {
            Ok(found) => assert!(found == expected),
            Err(error) => {
                assert!(Failure::of(&*error).is_corruption(), "{error:?}");
                noticed += 1;
            }
        }
    }
    assert!(noticed > 4, "{noticed}");
}
