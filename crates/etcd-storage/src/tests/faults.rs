//! Tests with a full or broken disk.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::{check_files, manual, noise, open_manual, pair};
use crate::backend::SYNC_STEP;
use crate::{Batch, Bucket, Faults, ReplaceError, ScrubPosition, Storage, WriteError};

/// Fails all operations of one kind after `left` more of them.
struct Broken {
    left: AtomicUsize,
    kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Kind {
    Write,
    Sync,
    Grow,
}

impl Broken {
    fn new(kind: Kind) -> Arc<Self> {
        Arc::new(Self { left: AtomicUsize::new(usize::MAX), kind })
    }

    fn fail_after(&self, operations: usize) {
        self.left.store(operations, Ordering::SeqCst);
    }

    fn check(&self, kind: Kind, error: i32) -> io::Result<()> {
        if kind != self.kind {
            return Ok(());
        }
        let take = |left: usize| Some(if left == usize::MAX { left } else { left.saturating_sub(1) });
        match self.left.fetch_update(Ordering::SeqCst, Ordering::SeqCst, take) {
            Ok(0) => Err(io::Error::from_raw_os_error(error)),
            _ => Ok(()),
        }
    }
}

/// Error numbers of Linux.
const ENOSPC: i32 = 28;
const EIO: i32 = 5;

impl Faults for Broken {
    fn write(&self, _: u64, _: usize) -> io::Result<()> {
        self.check(Kind::Write, ENOSPC)
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        self.check(Kind::Grow, ENOSPC)
    }

    fn sync(&self) -> io::Result<()> {
        self.check(Kind::Sync, EIO)
    }
}

fn open_broken(path: &Path, faults: &Arc<Broken>) -> Storage {
    let mut options = manual(path);
    options.faults = Some(Arc::clone(faults) as Arc<dyn Faults>);
    Storage::open(options).unwrap()
}

fn write(storage: &Storage, consistent_index: u64, rows: u32) -> Result<(), WriteError> {
    let mut batch = Batch::new(consistent_index);
    for row in 0..rows {
        batch.put(
            Bucket::KEY,
            [consistent_index.to_be_bytes().as_slice(), &row.to_be_bytes()].concat(),
            if row % 50 == 0 { pair(&noise(row.into(), 4000)) } else { vec![7; 4000] },
        );
    }
    batch.put(Bucket::META, "index", consistent_index.to_string());
    storage.write(batch)
}

#[test]
fn a_failed_commit_stops_the_storage_and_keeps_earlier_commits() {
    for (kind, text) in [(Kind::Write, "No space left"), (Kind::Grow, "No space left"), (Kind::Sync, "error")]
    {
        for operations in [0, 1, 3].into_iter().chain((kind != Kind::Grow).then_some(25)) {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("db");
            let faults = Broken::new(kind);
            let storage = open_broken(&path, &faults);
            write(&storage, 1, 10).unwrap();
            storage.commit().unwrap();
            assert_eq!(storage.failure(), None);

            faults.fail_after(operations);
            write(&storage, 2, 2000).unwrap();
            let mut error = storage.commit().err();
            // A few operations may be enough for one commit, but not for many.
            let mut consistent_index = 2;
            while error.is_none() {
                consistent_index += 1;
                assert!(consistent_index < 50, "{kind:?} never failed");
                write(&storage, consistent_index, 2000).unwrap();
                error = storage.commit().err();
            }
            let durable = storage.durable_index();
            assert!(durable < consistent_index);
            // The file lacks what the commit has tried to write, but this is no damage.
            assert!(!storage.scrub(&mut ScrubPosition::default(), u64::MAX).unwrap_err().is_corruption());
            let reason = storage.failure().unwrap();
            assert!(reason.to_string().contains(text), "{kind:?}: {reason}");
            assert_eq!((reason.is_disk_full(), reason.is_corruption()), (kind != Kind::Sync, false));
            assert!(matches!(error, Some(WriteError::Failed(_))), "{error:?}");
            assert!(matches!(write(&storage, consistent_index + 1, 1), Err(WriteError::Failed(_))));
            assert!(matches!(storage.commit(), Err(WriteError::Failed(_))));
            assert!(storage.snapshot().is_err());
            let replaced = storage.replace_with(&path);
            assert!(matches!(replaced, Err(ReplaceError::Refused(_))), "{replaced:?}");
            let seen = storage.get(Bucket::META, b"index").unwrap().unwrap();
            assert_eq!(seen, consistent_index.to_string(), "visible changes must stay visible");
            assert!(storage.close().is_err());
            drop(storage);

            let storage = open_manual(&path);
            // After a failed sync, the commit may or may not have survived. After other faults, the last
            // durable commit is there.
            let found = storage.durable_index();
            assert!(
                found == durable || (kind == Kind::Sync && found == consistent_index),
                "{kind:?} {found} {durable}"
            );
            assert_eq!(storage.get(Bucket::META, b"index").unwrap().unwrap(), found.to_string());
            check_files(&storage);
        }
    }
}

#[test]
fn a_large_commit_is_synced_in_steps() {
    /// Bytes since the last sync, and their maximum.
    #[derive(Default)]
    struct Unsynced(AtomicUsize, AtomicUsize);
    impl Faults for Unsynced {
        fn write(&self, _: u64, len: usize) -> io::Result<()> {
            let unsynced = self.0.fetch_add(len, Ordering::SeqCst) + len;
            self.1.fetch_max(unsynced, Ordering::SeqCst);
            Ok(())
        }
        fn set_len(&self, _: u64) -> io::Result<()> {
            Ok(())
        }
        fn sync(&self) -> io::Result<()> {
            self.0.store(0, Ordering::SeqCst);
            Ok(())
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let faults = Arc::new(Unsynced::default());
    let mut options = manual(&dir.path().join("db"));
    options.cache_bytes = 64 << 20;
    options.segment_bytes = 64 << 20;
    options.faults = Some(Arc::clone(&faults) as Arc<dyn Faults>);
    let storage = Storage::open(options).unwrap();
    let mut batch = Batch::new(1);
    for row in 0..20_u32 {
        batch.put(Bucket::V2, row.to_be_bytes().to_vec(), vec![7; 1_000_000]);
        batch.put(Bucket::KEY, row.to_be_bytes().to_vec(), pair(&noise(row.into(), 400_000)));
    }
    storage.write(batch).unwrap();
    storage.commit().unwrap();
    let largest = faults.1.load(Ordering::SeqCst);
    assert!((SYNC_STEP..SYNC_STEP + (2 << 20)).contains(&largest), "{largest}");
}

#[test]
fn a_writer_waits_if_the_disk_is_stuck() {
    struct Stuck(std::sync::Mutex<()>, AtomicUsize);
    impl Faults for Stuck {
        fn write(&self, _: u64, _: usize) -> io::Result<()> {
            self.1.fetch_add(1, Ordering::SeqCst);
            drop(self.0.lock());
            Ok(())
        }
        fn set_len(&self, _: u64) -> io::Result<()> {
            Ok(())
        }
        fn sync(&self) -> io::Result<()> {
            Ok(())
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let faults = Arc::new(Stuck(std::sync::Mutex::new(()), AtomicUsize::new(0)));
    let mut options = manual(&dir.path().join("db"));
    options.batch_limit = 4;
    options.faults = Some(Arc::clone(&faults) as Arc<dyn Faults>);
    let storage = Storage::open(options).unwrap();
    let stuck = faults.0.lock().unwrap();
    let written = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for consistent_index in 1..=200u64 {
                write(&storage, consistent_index, 0).unwrap();
                written.fetch_add(1, Ordering::SeqCst);
            }
        });
        // The first commit takes some batches and blocks. After that, the buffer holds at most 8 times the
        // limit.
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
        let mut unchanged = 0;
        while unchanged < 1000 {
            assert!(std::time::Instant::now() < deadline, "the writer never waited");
            let before = written.load(Ordering::SeqCst);
            std::thread::yield_now();
            unchanged =
                if written.load(Ordering::SeqCst) == before && before >= 32 { unchanged + 1 } else { 0 };
        }
        assert!(storage.shared().state.read().active.ops() <= 32);
        drop(stuck);
    });
    assert_eq!(storage.commit().unwrap(), 200);
}
