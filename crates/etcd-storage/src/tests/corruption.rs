//! Damaged files: each way to read notices them, and the first one stops the storage.

use std::error::Error;
use std::fs;
use std::ops::{Bound, ControlFlow};
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use super::{content, files, fill, flip, manual, noise, open_manual, overwrite, position_of, segment_files};
use crate::checked_file::PAGE;
use crate::{Batch, Bucket, Corruption, Failure, Options, Row, ScrubPosition, Snapshot, Storage};

const ROW: [u8; 8] = 26_u64.to_be_bytes();

/// Returns the position and the bytes of the page with a small row, as it was written for `index`.
fn page_of(path: &Path, index: u64, row: u64) -> (u64, Vec<u8>) {
    let start = position_of(path, &noise(index * 1000 + row, 100)) as usize / PAGE * PAGE;
    (start as u64, fs::read(path).unwrap()[start..][..PAGE].to_vec())
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Damage {
    Bit,
    ZeroedPage,
    /// The disk has dropped a write. The rows of the page match their checksums.
    OldPage,
    /// The disk has written another page to this place.
    MisplacedPage,
    Value,
}

const OF_PAGES: [Damage; 4] = [Damage::Bit, Damage::ZeroedPage, Damage::OldPage, Damage::MisplacedPage];

/// Returns a storage without a cache, and a function that damages [`ROW`].
fn prepare(path: &Path, damage: Damage) -> (Storage, impl FnOnce()) {
    let storage = Storage::open(Options { cache_bytes: 0, ..manual(path) }).unwrap();
    fill(&storage, 1);
    let old = page_of(path, 1, 27).1;
    fill(&storage, 2);
    let (offset, mut page) = page_of(path, 2, 27);
    match damage {
        Damage::Bit => page[PAGE / 3] ^= 1,
        Damage::ZeroedPage => page.fill(0),
        Damage::OldPage => page = old,
        Damage::MisplacedPage => page = page_of(path, 2, 200).1,
        Damage::Value => {}
    }
    (storage, move || match damage {
        Damage::Value => segment_files(path).iter().for_each(|segment| {
            overwrite(segment, 0, &vec![0; segment.metadata().unwrap().len() as usize]);
        }),
        _ => overwrite(path, offset, &page),
    })
}

type Way = fn(&Storage) -> Result<(), Box<dyn Error>>;

/// All operations that need [`ROW`]. The last one does not need its large value.
const WAYS: [Way; 8] = [
    |storage| Ok(storage.get(Bucket::KEY, &ROW).map(drop)?),
    |storage| {
        let read = |row: Option<&Row<'_>>| row.unwrap().to_bytes().map(|_| ControlFlow::Continue(()));
        Ok(storage.visit_many(Bucket::KEY, &[ROW], read).map(drop)?)
    },
    |storage| {
        Ok(storage.range(Bucket::KEY, Bound::Included(&ROW), Bound::Unbounded, |_, _| unreachable!())?)
    },
    |storage| Ok(storage.snapshot()?.write_to(&mut Vec::new()).map(drop)?),
    |storage| Ok(storage.snapshot()?.hash(|_, _| false).map(drop)?),
    |storage| Ok(storage.defragment().map(drop)?),
    |storage| Ok(storage.scrub(&mut ScrubPosition::default(), u64::MAX).map(drop)?),
    |storage| {
        let mut batch = Batch::new(3);
        batch.delete(Bucket::KEY, ROW.to_vec());
        Ok(storage.write(batch).and_then(|()| storage.commit()).map(drop)?)
    },
];

#[test]
fn each_way_to_a_damaged_row_fails_and_stops_the_storage() {
    let of_pages =
        (0..WAYS.len()).map(|way| (Damage::OldPage, way)).chain(OF_PAGES.map(|damage| (damage, 0)));
    for (damage, way) in of_pages.chain((0..WAYS.len() - 1).map(|way| (Damage::Value, way))) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("db");
        let (storage, apply) = prepare(&path, damage);
        apply();
        let Err(error) = WAYS[way](&storage) else { panic!("{damage:?} {way}: not noticed") };
        let failure = Failure::of(&*error);
        let Failure::Corrupt(found) = &failure else { panic!("{damage:?} {way}: {failure}") };
        let is_page = [found.path() == path, found.to_string().starts_with("the page at byte")];
        assert_eq!(is_page, [damage != Damage::Value; 2], "{damage:?} {way}: {found}");
        assert_eq!(storage.failure(), Some(failure));
    }
}

#[test]
fn a_damaged_file_does_not_open_and_is_not_changed() {
    for (damage, is_closed) in OF_PAGES.into_iter().zip([true, false, true, false]) {
        let dir = tempfile::tempdir().unwrap();
        let (path, copy) = (dir.path().join("db"), dir.path().join("copy"));
        let (storage, apply) = prepare(&path, damage);
        if is_closed {
            storage.close().unwrap();
        }
        apply();
        fs::copy(&path, &copy).unwrap();
        let before = files(&copy);
        for error in [Snapshot::open(&copy).err(), Storage::open(manual(&copy)).err()] {
            assert!(error.as_ref().is_some_and(|error| error.is_corruption()), "{damage:?}: {error:?}");
        }
        assert!(files(&copy) == before, "{damage:?}");
    }
}

#[test]
fn a_missing_segment_and_a_reader_change_no_file() {
    let dir = tempfile::tempdir().unwrap();
    let (path, crashed) = (dir.path().join("db"), dir.path().join("crashed"));
    let storage = open_manual(&path);
    fill(&storage, 1);
    fs::copy(&path, &crashed).unwrap();
    storage.close().unwrap();
    for path in [&path, &crashed] {
        let before = files(path);
        Snapshot::open(path).unwrap().verify().unwrap();
        assert!(files(path) == before);
    }
    flip(&segment_files(&path)[0], 100);
    assert!(Snapshot::open(&path).unwrap().verify().unwrap_err().is_corruption());
    fs::remove_file(&segment_files(&path)[0]).unwrap();
    let before = files(&path);
    assert!(Storage::open(manual(&path)).err().unwrap().is_corruption());
    assert!(files(&path) == before);
}

#[test]
fn a_commit_notices_that_the_file_was_cut() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    fill(&storage, 1);
    let file = fs::File::options().write(true).open(&path).unwrap();
    file.set_len(file.metadata().unwrap().len() - 1).unwrap();
    storage.write(Batch::new(2)).unwrap();
    assert!(Failure::of(&storage.commit().unwrap_err()).is_corruption());
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::SeqCst);
    }
}

#[test]
fn after_a_corruption_nothing_is_served_or_committed() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    fill(&storage, 1);
    let (committed, begun) = (content(&storage), storage.snapshot().unwrap());
    let mut batch = Batch::new(2);
    batch.put(Bucket::KEY, ROW.to_vec(), "only in the buffer");
    storage.write(batch).unwrap();
    let woken = Arc::new(Woken(AtomicBool::new(false)));
    let (waker, mut waiting) = (Waker::from(Arc::clone(&woken)), pin!(storage.wait_for_failure()));
    assert!(waiting.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());

    let (first, before) = (Corruption::new(&path, "first"), files(&path));
    storage.mark_corrupt(first.clone());
    storage.mark_corrupt(Corruption::new(&path, "second"));
    let failure = Failure::Corrupt(first);
    assert!(woken.0.load(Ordering::SeqCst));
    assert_eq!(waiting.poll(&mut Context::from_waker(&waker)), Poll::Ready(failure.clone()));
    WAYS.iter().for_each(|way| assert_eq!(Failure::of(&*way(&storage).unwrap_err()), failure));
    assert_eq!(Failure::of(&begun.write_to(&mut Vec::new()).unwrap_err()), failure);
    assert!(storage.close().is_err());
    assert!(files(&path) == before);
    assert!(content(&open_manual(&path)) == committed);
}
