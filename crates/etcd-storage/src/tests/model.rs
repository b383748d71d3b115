//! Compares the storage with a map, for random batches, commits, collections, restarts and replacements, and with
//! concurrent readers.

use std::ops::{Bound, ControlFlow};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use proptest::prelude::*;

use super::{Content, check_files, content, content_of, manual, noise, open_manual, pair, text};
use crate::{Batch, Bucket, Compression, Options, Storage, receive};

#[derive(Debug, Clone)]
enum Step {
    Write(Vec<(u8, u8, Option<u8>)>),
    Commit,
    Reopen(Compression),
    Defragment,
    Reclaim,
    Pin,
    Crash,
    Replace,
}

fn step() -> impl Strategy<Value = Step> {
    let change = (prop_oneof![Just(0), 0u8..3], 0u8..40, prop::option::of(any::<u8>()));
    prop_oneof![
        6 => prop::collection::vec(change, 0..12).prop_map(Step::Write),
        2 => Just(Step::Commit),
        1 => prop::sample::select(&[Compression::Zstd, Compression::None][..]).prop_map(Step::Reopen),
        1 => Just(Step::Defragment),
        1 => Just(Step::Reclaim),
        1 => Just(Step::Pin),
        1 => Just(Step::Crash),
        1 => Just(Step::Replace),
    ]
}

/// Returns a small value, or a large one that compresses or not.
fn value(seed: u8) -> Vec<u8> {
    match seed % 4 {
        0 => vec![seed; seed.into()],
        1 => pair(&noise(seed.into(), 400 + usize::from(seed))),
        _ => pair(&text(seed.into(), 40 * usize::from(seed))),
    }
}

fn check_reads(storage: &Storage, model: &Content) {
    assert_eq!(&content(storage), model);
    for bucket in [Bucket::KEY, Bucket::META, Bucket::LEASE] {
        let keys: Vec<[u8; 1]> = (0..40).map(|key| [key]).collect();
        let mut many = Vec::new();
        let visit = |row: Option<&crate::Row<'_>>| {
            many.push(row.map(crate::Row::to_bytes).transpose()?.map(Vec::from));
            Ok::<_, crate::ReadError>(ControlFlow::Continue(()))
        };
        assert!(storage.visit_many(bucket, &keys, visit).unwrap().is_continue());
        assert_eq!(many.len(), keys.len());
        for (key, found) in keys.iter().zip(many) {
            let want = model.get(&(bucket, key.to_vec())).map(Vec::as_slice);
            assert_eq!(found.as_deref(), want);
            assert_eq!(storage.get(bucket, key).unwrap().as_deref(), want);
        }
        let (low, high) = ([7u8], [23u8]);
        let mut seen = Vec::new();
        let visit = |key: &[u8], _: &[u8]| {
            seen.push(key.to_vec());
            if seen.len() == 5 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        storage.range(bucket, Bound::Excluded(&low), Bound::Included(&high), visit).unwrap();
        let inside = |key: &[u8]| key > low.as_slice() && key <= high.as_slice();
        let want = model.keys().filter(|(b, key)| *b == bucket && inside(key)).map(|(_, key)| key.clone());
        assert_eq!(seen, want.take(5).collect::<Vec<_>>());
    }
}

fn run(steps: Vec<Step>) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let mut storage = open_manual(&path);
    let (mut model, mut durable) = (Content::new(), Content::new());
    let (mut consistent_index, mut durable_index) = (0, 0);
    let mut pinned = Vec::new();
    for (number, step) in steps.into_iter().enumerate() {
        match step {
            Step::Write(changes) => {
                consistent_index += 1;
                let mut batch = Batch::new(consistent_index);
                for (bucket, key, seed) in changes {
                    let bucket = Bucket::ALL[usize::from(bucket)];
                    match seed {
                        Some(seed) => {
                            batch.put(bucket, vec![key], value(seed));
                            model.insert((bucket, vec![key]), value(seed));
                        }
                        None => {
                            batch.delete(bucket, vec![key]);
                            model.remove(&(bucket, vec![key]));
                        }
                    }
                }
                storage.write(batch).unwrap();
            }
            Step::Commit => {
                assert_eq!(storage.commit().unwrap(), consistent_index);
                (durable, durable_index) = (model.clone(), consistent_index);
            }
            Step::Defragment | Step::Reclaim | Step::Pin => {
                match step {
                    Step::Defragment => _ = storage.defragment().unwrap(),
                    Step::Reclaim => _ = storage.reclaim().unwrap(),
                    _ => pinned.push((storage.snapshot().unwrap(), model.clone())),
                }
                (durable, durable_index) = (model.clone(), consistent_index);
            }
            Step::Reopen(compression) => {
                pinned.clear();
                storage.close().unwrap();
                storage = Storage::open(Options { compression, ..manual(&path) }).unwrap();
                (durable, durable_index) = (model.clone(), consistent_index);
            }
            Step::Crash => {
                pinned.clear();
                drop(storage);
                storage = open_manual(&path);
                (model, consistent_index) = (durable.clone(), durable_index);
            }
            Step::Replace => {
                let snapshot = storage.snapshot().unwrap();
                let mut stream = Vec::new();
                snapshot.write_to(&mut stream).unwrap();
                (durable, durable_index) = (model.clone(), consistent_index);
                let mut lost = Batch::new(consistent_index);
                lost.put(Bucket::META, "lost", "with the old database");
                storage.write(lost).unwrap();
                let new: PathBuf = dir.path().join(format!("received-{number}"));
                assert_eq!(
                    receive(&new, Compression::Zstd, &mut stream.as_slice()).unwrap().consistent_index,
                    consistent_index
                );
                storage.replace_with(&new).unwrap();
                assert!(!new.exists());
            }
        }
        assert_eq!(storage.durable_index(), durable_index);
        check_reads(&storage, &model);
        check_files(&storage);
        for (snapshot, then) in &pinned {
            assert!(content_of(snapshot) == *then, "a snapshot has changed");
        }
    }
    let bytes: usize = model.iter().map(|((_, key), value)| key.len() + value.len()).sum();
    assert_eq!(storage.snapshot().unwrap().bytes(), bytes as u64);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]
    #[test]
    fn the_storage_equals_a_map(steps in prop::collection::vec(step(), 1..30)) {
        run(steps);
    }
}

/// Each batch writes the same number to several rows. A reader must never see a mixture or an older number.
#[test]
fn readers_see_whole_batches_while_commits_and_replacements_run() {
    let dir = tempfile::tempdir().unwrap();
    let mut options: Options = manual(&dir.path().join("db"));
    options.batch_interval = Duration::from_millis(1);
    options.batch_limit = 50;
    let storage = Storage::open(options).unwrap();
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                let mut newest = 0;
                while !stop.load(Ordering::Relaxed) {
                    let mut rows = Vec::new();
                    let visit = |_: &[u8], value: &[u8]| {
                        rows.push(u64::from_le_bytes(value.try_into().unwrap()));
                        ControlFlow::Continue(())
                    };
                    storage.range(Bucket::LEASE, Bound::Unbounded, Bound::Unbounded, visit).unwrap();
                    assert!(rows.windows(2).all(|pair| pair[0] == pair[1]), "torn batch: {rows:?}");
                    let now = rows.first().copied().unwrap_or(0);
                    assert!(now >= newest, "{now} after {newest}");
                    newest = now;
                }
            });
        }
        for number in 1..=3000u64 {
            let mut batch = Batch::new(number);
            for key in 0..5u8 {
                batch.put(Bucket::LEASE, vec![key], number.to_le_bytes().to_vec());
            }
            batch.put(Bucket::KEY, number.to_be_bytes().to_vec(), vec![0; 100]);
            storage.write(batch).unwrap();
            if number % 1000 == 0 {
                let mut stream = Vec::new();
                storage.snapshot().unwrap().write_to(&mut stream).unwrap();
                let new = dir.path().join("new");
                receive(&new, Compression::Zstd, &mut stream.as_slice()).unwrap();
                storage.replace_with(&new).unwrap();
            }
        }
        stop.store(true, Ordering::Relaxed);
    });
    assert_eq!(storage.commit().unwrap(), 3000);
}

#[test]
fn commits_start_after_the_interval_at_the_limit_and_on_request() {
    let dir = tempfile::tempdir().unwrap();
    let wait_for = |storage: &Storage, consistent_index| {
        let deadline = std::time::Instant::now() + Duration::from_secs(20);
        while storage.durable_index() < consistent_index {
            assert!(std::time::Instant::now() < deadline, "there was no commit");
            std::thread::yield_now();
        }
    };
    let mut options = manual(&dir.path().join("interval"));
    options.batch_interval = Duration::from_millis(5);
    let storage = Storage::open(options).unwrap();
    storage.write(Batch::new(3)).unwrap();
    wait_for(&storage, 3);

    let mut options = manual(&dir.path().join("limit"));
    options.batch_limit = 2;
    let storage = Storage::open(options).unwrap();
    let mut batch = Batch::new(9);
    batch.put(Bucket::META, "a", "1");
    batch.put(Bucket::META, "b", "2");
    storage.write(batch).unwrap();
    wait_for(&storage, 9);
    storage.write(Batch::new(10)).unwrap();
    storage.start_commit();
    wait_for(&storage, 10);
}

#[test]
fn a_lower_index_only_changes_rows() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    storage.write(Batch::new(5)).unwrap();
    let mut batch = Batch::new(0);
    batch.put(Bucket::META, "a", "1");
    storage.write(batch).unwrap();
    assert_eq!(storage.commit().unwrap(), 5);
    assert_eq!(storage.get(Bucket::META, b"a").unwrap().as_deref(), Some(b"1".as_slice()));
}

/// In etcd, four values of 4 KB fill a quota of 52 KB, even after many commits.
#[test]
fn a_small_database_counts_what_its_rows_need() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    for round in 1..=100u64 {
        let mut batch = Batch::new(round);
        batch.put(Bucket::KEY, (round % 4).to_be_bytes().to_vec(), vec![7; 4096]);
        batch.put(Bucket::META, "term", round.to_be_bytes().to_vec());
        storage.write(batch).unwrap();
        storage.commit().unwrap();
        assert!(storage.counted_size() < 54_000, "{round}: {:?}", storage.size());
    }
}

#[test]
fn the_size_follows_the_content() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    storage.commit().unwrap();
    let empty = storage.size();
    assert_eq!(storage.counted_size(), 20_480, "the size must be that of etcd");
    let mut batch = Batch::new(1);
    for key in 0..1000u32 {
        batch.put(Bucket::KEY, key.to_be_bytes().to_vec(), vec![7; 1000]);
    }
    storage.write(batch).unwrap();
    assert_eq!(storage.size(), empty, "as of the last commit");
    assert!(storage.counted_size() >= 1_000_000, "{}", storage.counted_size());
    storage.commit().unwrap();
    let full = storage.size();
    assert!((1_200_000..1_600_000).contains(&storage.counted_size()), "{}", storage.counted_size());
    assert!(full.on_disk >= empty.on_disk + 1_000_000 && full.reclaimable == 0, "{full:?}");
    let mut batch = Batch::new(2);
    for key in 0..1000u32 {
        batch.delete(Bucket::KEY, key.to_be_bytes().to_vec());
    }
    storage.write(batch).unwrap();
    storage.commit().unwrap();
    assert_eq!(storage.counted_size(), 20_480);
    assert!(storage.size().reclaimable > storage.size().on_disk / 2, "{:?}", storage.size());
}
