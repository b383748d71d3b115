//! Databases of the first format.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::defragment::ActionAtWrite;
use super::salvage::salvage;
use super::{Content, check_files, content, content_of, manual, pair, segment_files, text};
use crate::database::{self, META};
use crate::{Bucket, Faults, OpenError, Options, Snapshot, Storage};

/// Writes a database as the first version did, and returns its rows.
fn first_format(path: &Path, claimed_bytes: u64) -> Content {
    let large = (0..200u64).map(|row| ((Bucket::KEY, row.to_be_bytes().to_vec()), pair(&text(row, 5000))));
    let rows: Content = large.chain([((Bucket::META, b"term".to_vec()), b"3".to_vec())]).collect();
    let database = redb::Database::create(path).unwrap();
    let transaction = database.begin_write().unwrap();
    database::create_tables(&transaction).unwrap();
    for (name, number) in [("format", 1), ("mark", 42), ("bytes", claimed_bytes)] {
        transaction.open_table(META).unwrap().insert(name, number).unwrap();
    }
    for ((bucket, key), value) in &rows {
        transaction.open_table(database::table(*bucket)).unwrap().insert(&key[..], &value[..]).unwrap();
    }
    transaction.commit().unwrap();
    rows
}

fn check_not_upgraded(path: &Path, rows: &Content) {
    let snapshot = Snapshot::open(path).unwrap();
    assert!(snapshot.consistent_index() == 42 && content_of(&snapshot) == *rows);
    drop(snapshot);
    assert!(salvage(path) == (Some(42), rows.clone(), vec![]));
    assert_eq!(database::read_manifest(&redb::Database::open(path).unwrap(), path).unwrap().0, 1);
}

#[test]
fn an_upgrade_can_fail_at_any_write_and_is_then_repeated() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let rows = first_format(&path, 1_000_000);
    check_not_upgraded(&path, &rows);
    let action = Box::new(|| Err(io::ErrorKind::StorageFull.into()));
    let faults = Arc::new(ActionAtWrite { at: AtomicU64::new(0), action });
    let faults_option = Some(Arc::clone(&faults) as Arc<dyn Faults>);
    let options =
        Options { faults: faults_option, owns_directory: true, segment_bytes: 100_000, ..manual(&path) };
    let mut failures = 0;
    let storage = loop {
        faults.at.store(failures + 1, Ordering::SeqCst);
        match Storage::open(options.clone()) {
            Ok(storage) => break storage,
            Err(_) => failures += 1,
        }
        if segment_files(&path).is_empty() {
            check_not_upgraded(&path, &rows);
            // A kill -9 leaves such a file.
            std::fs::write(dir.path().join("db.upgrading"), "half a database").unwrap();
        }
    };
    faults.at.store(0, Ordering::SeqCst);
    assert!(failures > 10, "{failures}");
    assert!(storage.durable_index() == 42 && content(&storage) == rows);
    assert!(!segment_files(&path).is_empty());
    check_files(&storage);
}

#[test]
fn an_upgrade_checks_the_free_space_first() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let rows = first_format(&path, 1 << 60);
    let error = Storage::open(manual(&path)).err().unwrap();
    assert!(matches!(error, OpenError::NoSpace(_)), "{error:?}");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    check_not_upgraded(&path, &rows);
}
