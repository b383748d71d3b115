//! Tests that write a database in one format, read it, and write it in the other format.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use etcd_bolt::Database;
use etcd_proto::raftpb::{ConfState, SnapshotMetadata};
use etcd_snapshot::{BoltFile, CONSISTENT_INDEX, Content, CopyError, Rows, receive, restored};
use etcd_storage::{Batch, Bucket, Corruption, Failure, Options, Storage};

type Table = BTreeMap<(Bucket, Vec<u8>), Vec<u8>>;

fn content(rows: &dyn Rows) -> Table {
    let mut content = Table::new();
    for bucket in Bucket::ALL {
        let mut add = |key: &[u8], value: &[u8]| {
            assert!(content.insert((bucket, key.to_vec()), value.to_vec()).is_none());
            Ok(())
        };
        rows.read(bucket.name(), &mut add).unwrap();
    }
    content
}

fn row(bucket: Bucket, key: &str, value: impl AsRef<[u8]>) -> ((Bucket, Vec<u8>), Vec<u8>) {
    ((bucket, key.as_bytes().to_vec()), value.as_ref().to_vec())
}

/// Returns a database at index 42 with rows of different sizes.
fn filled(directory: &Path) -> Storage {
    let storage = Storage::open(Options::new(directory.join("db"))).unwrap();
    let mut batch = Batch::new(42);
    for number in 0..5000u32 {
        let bytes = if number % 1000 == 0 { 100_000 } else { number % 300 };
        batch.put(Bucket::KEY, number.to_be_bytes().to_vec(), vec![7; bytes as usize]);
    }
    batch.put(Bucket::META, "term", 3u64.to_be_bytes().to_vec());
    batch.put(Bucket::META, "confState", r#"{"voters":[1],"auto_leave":false}"#);
    batch.put(Bucket::CLUSTER, "clusterVersion", "3.7.0");
    for (id, is_learner) in [(1, false), (2, false), (3, true)] {
        let member = format!(r#"{{"id":{id},"peerURLs":["http://m{id}:2380"],"isLearner":{is_learner}}}"#);
        batch.put(Bucket::MEMBERS, id.to_string(), member);
    }
    batch.put(Bucket::V2, "n/a", "a key of the v2 API");
    storage.write(batch).unwrap();
    storage
}

#[test]
fn a_backup_has_all_rows_except_for_the_version() {
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let mut expected = content(&storage.snapshot().unwrap());
    let planned = BoltFile::plan(etcd_snapshot::backup(storage.snapshot().unwrap(), 42).unwrap()).unwrap();
    // Rows that are written later are not in the backup.
    let mut later = Batch::new(43);
    later.put(Bucket::KEY, "later", "");
    storage.write(later).unwrap();
    storage.commit().unwrap();

    let mut file = Vec::new();
    planned.write_to(&mut file).unwrap();
    assert_eq!(file.len() as u64, planned.bytes());
    let database = Database::open(file.as_slice()).unwrap();
    database.verify().unwrap();
    expected.remove(&row(Bucket::CLUSTER, "clusterVersion", "").0);
    let index = 42u64.to_be_bytes();
    expected.extend([row(Bucket::META, "consistent_index", index), row(Bucket::META, "v2Index", index)]);
    assert!(content(&database) == expected);
    let buckets: Vec<_> = database.buckets().map(|bucket| bucket.unwrap().name().to_vec()).collect();
    assert_eq!(buckets.len(), 11);
}

#[test]
fn v2_keys_are_restored_unless_another_entry_was_applied() {
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let restored_keys = |change: &dyn Fn(&mut Content)| {
        let mut backup = etcd_snapshot::backup(storage.snapshot().unwrap(), 42).unwrap();
        change(&mut backup);
        let restored = restored(backup).unwrap();
        assert_eq!(restored.get(Bucket::META, b"v2Index").unwrap(), None);
        restored.get(Bucket::V2, b"n/a").unwrap()
    };
    assert_eq!(restored_keys(&|_| {}).as_deref(), Some(&b"a key of the v2 API"[..]));
    assert_eq!(restored_keys(&|backup| backup.put_number(CONSISTENT_INDEX, 43)), None);
}

fn for_go(storage: &Storage) -> BoltFile {
    BoltFile::plan(etcd_snapshot::for_go(storage.snapshot().unwrap(), 42)).unwrap()
}

fn metadata(index: u64) -> SnapshotMetadata {
    let conf_state = ConfState { voters: vec![1, 2], learners: vec![3], ..ConfState::default() };
    SnapshotMetadata { index, term: 4, conf_state: Some(conf_state) }
}

#[test]
fn a_received_database_of_go_etcd_is_converted() {
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let mut expected = content(&storage.snapshot().unwrap());
    let mut file = Vec::new();
    for_go(&storage).write_to(&mut file).unwrap();

    let path = directory.path().join("received");
    assert_eq!(
        receive(&path, &metadata(42), etcd_storage::Compression::Zstd, &mut file.as_slice()).unwrap().bytes,
        file.len() as u64
    );
    let received = Storage::open(Options::new(&path)).unwrap();
    assert_eq!(received.durable_index(), 42);
    expected.remove(&row(Bucket::V2, "n/a", "").0);
    let conf_state = r#"{"voters":[1,2],"learners":[3],"auto_leave":false}"#;
    expected
        .extend([row(Bucket::META, "term", 4u64.to_be_bytes()), row(Bucket::META, "confState", conf_state)]);
    assert!(content(&received.snapshot().unwrap()) == expected);
}

#[test]
fn a_received_database_of_this_server_is_stored_unchanged() {
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let mut stream = Vec::new();
    storage.snapshot().unwrap().write_to(&mut stream).unwrap();
    let path = directory.path().join("received");
    assert_eq!(
        receive(&path, &metadata(42), etcd_storage::Compression::Zstd, &mut stream.as_slice()).unwrap().bytes,
        stream.len() as u64
    );
    let received = Storage::open(Options::new(&path)).unwrap();
    assert!(content(&received.snapshot().unwrap()) == content(&storage.snapshot().unwrap()));
}

#[test]
fn a_database_that_has_missed_a_promotion_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let mut file = Vec::new();
    for_go(&filled(directory.path())).write_to(&mut file).unwrap();
    let conf_state = Some(ConfState { voters: vec![1, 2, 3], ..ConfState::default() });
    let promoted = SnapshotMetadata { conf_state, ..metadata(42) };
    let error = receive(
        &directory.path().join("received"),
        &promoted,
        etcd_storage::Compression::Zstd,
        &mut file.as_slice(),
    )
    .unwrap_err();
    assert!(matches!(error, CopyError::StaleMember { id } if id.get() == 3), "{error}");
}

#[test]
fn an_invalid_database_leaves_no_file() {
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let mut file = Vec::new();
    for_go(&storage).write_to(&mut file).unwrap();
    let path = directory.path().join("received");
    let check = |index, bytes: &[u8]| {
        let error =
            receive(&path, &metadata(index), etcd_storage::Compression::Zstd, &mut &*bytes).unwrap_err();
        let files: Vec<_> =
            fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().file_name()).collect();
        assert_eq!(files, ["db"], "{error}");
        error
    };
    assert!(matches!(check(41, &file), CopyError::Ahead { applied: 42, index: 41 }));
    assert!(matches!(check(42, &file[..file.len() / 2]), CopyError::Open(_)));
    assert!(matches!(check(42, b"short"), CopyError::Open(_)));
    // This is the page of `members_removed`, which is read after the keys. It is followed by `meta`, the root
    // and the freelist.
    let damaged = file.len() - 4 * 4096;
    file[damaged..damaged + 4096].fill(0xff);
    assert!(matches!(check(42, &file), CopyError::Bolt(_)));
}

/// Otherwise one converted member could raise the NOSPACE alarm of a whole cluster of Go's etcd.
#[test]
fn large_rows_count_as_much_for_the_quota_as_in_etcd() {
    for (rows, bytes) in [(400u32, 9000), (200, 17_000), (200, 20_000), (50, 70_000)] {
        let directory = tempfile::tempdir().unwrap();
        let storage = Storage::open(Options::new(directory.path().join("db"))).unwrap();
        let mut batch = Batch::new(1);
        for number in 0..rows {
            batch.put(Bucket::KEY, number.to_be_bytes().to_vec(), vec![7; bytes]);
        }
        storage.write(batch).unwrap();
        let content = etcd_snapshot::backup(storage.snapshot().unwrap(), 1).unwrap();
        let in_etcd = BoltFile::plan(content).unwrap().bytes();
        let counted = storage.counted_size();
        let range = in_etcd * 95 / 100..in_etcd * 105 / 100;
        assert!(range.contains(&counted), "{rows} rows of {bytes} bytes: {counted}, in etcd {in_etcd}");
        let mut batch = Batch::new(2);
        for number in 0..rows {
            batch.delete(Bucket::KEY, number.to_be_bytes().to_vec());
        }
        storage.write(batch).unwrap();
        storage.commit().unwrap();
        assert!(storage.counted_size() < 30_000, "{:?}", storage.size());
    }
}

#[test]
fn a_backup_stays_incomplete_if_corruption_is_found_while_it_is_written() {
    struct Client(Storage, u64);
    impl std::io::Write for Client {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.mark_corrupt(Corruption::new("db", "found by another reader"));
            self.1 += bytes.len() as u64;
            Ok(bytes.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let directory = tempfile::tempdir().unwrap();
    let storage = filled(directory.path());
    let planned = BoltFile::plan(etcd_snapshot::backup(storage.snapshot().unwrap(), 42).unwrap()).unwrap();
    let mut client = Client(storage, 0);
    assert!(Failure::of(&planned.write_to(&mut client).unwrap_err()).is_corruption());
    assert!((1..planned.bytes()).contains(&client.1));
}
