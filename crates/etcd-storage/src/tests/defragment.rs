//! Defragmentation loses nothing, whatever happens during it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::{check_files, content, manual, open_manual, pair, text};
use crate::{Batch, Bucket, Compression, DefragmentError, Faults, Options, Storage, receive};

/// Appends a row of 4 KB, changes one of 50 other rows, and removes an old row.
fn write(storage: &Storage, consistent_index: u64) {
    let mut batch = Batch::new(consistent_index);
    batch.put(Bucket::KEY, consistent_index.to_be_bytes().to_vec(), pair(&text(consistent_index, 4000)));
    batch.put(Bucket::LEASE, (consistent_index % 50).to_be_bytes().to_vec(), consistent_index.to_string());
    if consistent_index > 400 {
        batch.delete(Bucket::KEY, (consistent_index - 400).to_be_bytes().to_vec());
    }
    storage.write(batch).unwrap();
}

#[test]
fn the_file_shrinks_and_keeps_its_rows() {
    let dir = tempfile::tempdir().unwrap();
    let storage =
        Storage::open(Options { segment_bytes: 8 << 20, ..manual(&dir.path().join("db")) }).unwrap();
    for consistent_index in 1..=4000 {
        write(&storage, consistent_index);
        if consistent_index % 100 == 0 {
            storage.commit().unwrap();
        }
    }
    let mut batch = Batch::new(4001);
    for consistent_index in 3600..3990u64 {
        batch.delete(Bucket::KEY, consistent_index.to_be_bytes().to_vec());
    }
    storage.write(batch).unwrap();
    let before = content(&storage);
    let snapshot = storage.snapshot().unwrap();
    let done = storage.defragment().unwrap();
    assert!(done.after.on_disk * 2 < done.before.on_disk, "{done:?}");
    assert!(done.after.on_disk < 1 << 20, "{done:?}");
    assert_eq!(storage.size(), done.after);
    assert!(content(&storage) == before);
    // An older snapshot does not change.
    let mut stream = Vec::new();
    assert_eq!(snapshot.write_to(&mut stream).unwrap(), stream.len() as u64);
    assert_eq!(snapshot.get(Bucket::LEASE, &[0; 8]).unwrap().as_deref(), Some(b"4000".as_slice()));
    write(&storage, 4002);
    let expected = content(&storage);
    storage.close().unwrap();
    drop((storage, snapshot));
    let storage = open_manual(&dir.path().join("db"));
    assert_eq!(storage.durable_index(), 4002);
    assert!(content(&storage) == expected);
    assert_eq!(storage.defragment_times().count(), 0);
}

#[test]
fn changes_during_a_defragmentation_are_kept() {
    let dir = tempfile::tempdir().unwrap();
    let mut options = manual(&dir.path().join("db"));
    options.batch_limit = 50;
    options.segment_bytes = 200 << 10;
    let storage = Storage::open(options).unwrap();
    let consistent_index = AtomicU64::new(0);
    let next = || write(&storage, consistent_index.fetch_add(1, Ordering::SeqCst) + 1);
    (0..3000).for_each(|_| next());
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !stop.load(Ordering::SeqCst) {
                next();
            }
        });
        for _ in 0..3 {
            storage.defragment().unwrap();
        }
        stop.store(true, Ordering::SeqCst);
    });
    let consistent_index = consistent_index.into_inner();
    let expected = content(&storage);
    let keys: Vec<u64> = expected
        .keys()
        .filter(|(bucket, _)| *bucket == Bucket::KEY)
        .map(|(_, key)| u64::from_be_bytes(key.as_slice().try_into().unwrap()))
        .collect();
    assert_eq!(
        keys,
        (consistent_index - 399..=consistent_index).collect::<Vec<_>>(),
        "exactly the last 400 rows exist"
    );
    for lease in 0..50u64 {
        let newest = (consistent_index - 49..=consistent_index)
            .find(|consistent_index| consistent_index % 50 == lease)
            .unwrap();
        let stored = expected.get(&(Bucket::LEASE, lease.to_be_bytes().to_vec()));
        assert_eq!(stored, Some(&newest.to_string().into_bytes()));
    }
    storage.commit().unwrap();
    check_files(&storage);
    storage.close().unwrap();
    drop(storage);
    let storage = open_manual(&dir.path().join("db"));
    assert_eq!(storage.durable_index(), consistent_index);
    assert!(content(&storage) == expected);
}

/// Executes an action once, at the `at`-th write to any file.
pub(super) struct ActionAtWrite {
    pub(super) at: AtomicU64,
    pub(super) action: Box<dyn Fn() -> io::Result<()> + Send + Sync>,
}

impl Faults for ActionAtWrite {
    fn write(&self, _: u64, _: usize) -> io::Result<()> {
        if self.at.load(Ordering::SeqCst) > 0 && self.at.fetch_sub(1, Ordering::SeqCst) == 1 {
            (self.action)()
        } else {
            Ok(())
        }
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_full_disk_stops_only_the_defragmentation() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let full = Box::new(|| Err(io::Error::from_raw_os_error(28)));
    let faults = Arc::new(ActionAtWrite { at: AtomicU64::new(0), action: full });
    let mut options = manual(&path);
    options.faults = Some(Arc::clone(&faults) as Arc<dyn Faults>);
    options.segment_bytes = 100 << 10;
    let storage = Storage::open(options).unwrap();
    (1..=300).for_each(|consistent_index| write(&storage, consistent_index));
    storage.commit().unwrap();
    let expected = content(&storage);
    let mut failures = 0;
    for at in 1..50 {
        faults.at.store(at, Ordering::SeqCst);
        match storage.defragment() {
            Err(DefragmentError::Store { .. } | DefragmentError::Open(_)) => failures += 1,
            other => assert!(other.is_ok(), "{other:?}"),
        }
        faults.at.store(0, Ordering::SeqCst);
        assert_eq!(storage.failure(), None);
        check_files(&storage);
        assert!(content(&storage) == expected);
    }
    assert!((15..49).contains(&failures), "{failures}");
    write(&storage, 301);
    storage.commit().unwrap();
    storage.defragment().unwrap();
}

#[test]
fn a_received_database_stops_the_defragmentation() {
    let dir = tempfile::tempdir().unwrap();
    let other = open_manual(&dir.path().join("other"));
    write(&other, 9999);
    let mut stream = Vec::new();
    other.snapshot().unwrap().write_to(&mut stream).unwrap();
    let received = dir.path().join("received");
    receive(&received, Compression::Zstd, &mut stream.as_slice()).unwrap();

    let target: Arc<std::sync::OnceLock<Storage>> = Arc::default();
    let action = {
        let target = Arc::clone(&target);
        Box::new(move || {
            // The action runs on the defragmenting thread, but a replacement comes from another thread.
            let storage = target.get().unwrap().clone();
            let received = received.clone();
            std::thread::spawn(move || storage.replace_with(&received).unwrap()).join().unwrap();
            Ok(())
        })
    };
    let faults = Arc::new(ActionAtWrite { at: AtomicU64::new(0), action });
    let mut options = manual(&dir.path().join("db"));
    options.faults = Some(Arc::clone(&faults) as Arc<dyn Faults>);
    let storage = Storage::open(options).unwrap();
    (1..=300).for_each(|consistent_index| write(&storage, consistent_index));
    storage.commit().unwrap();
    assert!(target.set(storage.clone()).is_ok());
    faults.at.store(10, Ordering::SeqCst);
    let outcome = storage.defragment();
    assert!(matches!(outcome, Err(DefragmentError::Replaced)), "{outcome:?}");
    assert_eq!(storage.durable_index(), 9999);
    assert!(content(&storage) == content(&other));
    assert_eq!(super::segment_files(&dir.path().join("db")).len(), 2, "one for each database");
}

#[test]
fn a_leftover_file_is_removed_and_a_closed_storage_refuses() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let leftover = crate::defragment::leftover(&path);
    std::fs::write(&leftover, "half a database").unwrap();
    let storage = open_manual(&path);
    assert!(!leftover.exists());
    storage.close().unwrap();
    assert!(matches!(storage.defragment(), Err(DefragmentError::Commit(_))));
}
