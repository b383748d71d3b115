//! Opening and closing, and files that are not databases of this crate.

use std::error::Error as _;
use std::os::unix::fs::PermissionsExt as _;

use super::{manual, open_manual};
use crate::database::META;
use crate::{Batch, Bucket, OpenError, ReadError, Storage, WriteError};

#[test]
fn a_second_handle_is_refused_until_the_first_is_closed() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let first = open_manual(&path);
    let error = Storage::open(manual(&path)).err().unwrap();
    assert!(matches!(error, OpenError::Locked { .. }), "{error:?}");
    assert_eq!(error.to_string(), format!("database {} is in use by another process", path.display()));
    first.close().unwrap();
    drop(open_manual(&path));
}

/// A member starts again in the same process, and a backup may not have ended yet.
#[test]
fn a_snapshot_does_not_keep_the_lock_of_a_closed_database() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let first = open_manual(&path);
    let snapshot = first.snapshot().unwrap();
    first.close().unwrap();
    let _second = open_manual(&path);
    drop(snapshot);
    assert!(matches!(Storage::open(manual(&path)).err(), Some(OpenError::Locked { .. })));
}

#[test]
fn the_file_is_private() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let _storage = open_manual(&path);
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn other_files_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    for content in [vec![], b"hello".to_vec(), vec![0; 10_000], b"bbolt".repeat(5000)] {
        std::fs::write(&path, &content).unwrap();
        let error = Storage::open(manual(&path)).err().unwrap();
        assert!(error.is_corruption(), "{error:?}");
        assert!(error.source().is_some());
        assert_eq!(std::fs::read(&path).unwrap(), content, "the file was changed");
    }
    let error = Storage::open(manual(dir.path())).err().unwrap();
    assert!(matches!(error, OpenError::File { .. }), "{error:?}");
    let error = Storage::open(manual(&dir.path().join("no/such/dir"))).err().unwrap();
    assert!(matches!(error, OpenError::File { .. }), "{error:?}");
}

#[test]
fn an_unknown_format_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    open_manual(&path).close().unwrap();
    let database = redb::Database::open(&path).unwrap();
    let transaction = database.begin_write().unwrap();
    transaction.open_table(META).unwrap().insert("format", 99).unwrap();
    transaction.commit().unwrap();
    drop(database);
    let error = Storage::open(manual(&path)).err().unwrap();
    assert!(matches!(error, OpenError::Format { found: 99, supported: 2, .. }), "{error:?}");

    let foreign = dir.path().join("foreign");
    let database = redb::Database::create(&foreign).unwrap();
    let transaction = database.begin_write().unwrap();
    transaction.open_table(redb::TableDefinition::<u64, u64>::new("other")).unwrap().insert(1, 1).unwrap();
    transaction.commit().unwrap();
    drop(database);
    let error = Storage::open(manual(&foreign)).err().unwrap();
    assert!(matches!(error, OpenError::Format { found: 0, .. }), "{error:?}");
}

#[test]
fn a_closed_storage_refuses_all_calls() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    let mut batch = Batch::new(1);
    batch.put(Bucket::META, "a", "1");
    storage.write(batch).unwrap();
    storage.close().unwrap();
    storage.close().unwrap();
    assert!(matches!(storage.write(Batch::new(2)), Err(WriteError::Closed)));
    assert!(matches!(storage.commit(), Err(WriteError::Closed)));
    assert!(matches!(storage.get(Bucket::META, b"z"), Err(ReadError::Closed)));
    assert!(storage.snapshot().is_err());
    drop(storage);
    let storage = open_manual(&dir.path().join("db"));
    assert_eq!(storage.durable_index(), 1);
    assert_eq!(storage.get(Bucket::META, b"a").unwrap().as_deref(), Some(b"1".as_slice()));
}

#[test]
fn a_database_can_be_created_after_a_crash_during_its_creation() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let half = dir.path().join("db.new");
    for content in [vec![], vec![0; 70_000], b"torn".to_vec()] {
        std::fs::write(&half, content).unwrap();
        let storage = open_manual(&path);
        assert!(!half.exists());
        storage.close().unwrap();
        std::fs::remove_file(&path).unwrap();
    }
}
