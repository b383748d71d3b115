//! The scrub.

use std::fs;
use std::path::Path;

use super::{content, fill, flip, noise, open_manual, position_of, segment_files};
use crate::checked_file::PAGE;
use crate::{Batch, Bucket, ScrubPosition, Storage};

fn whole_pass(storage: &Storage) -> Result<u64, crate::ReadError> {
    storage.scrub(&mut ScrubPosition::default(), u64::MAX).map(|scrubbed| scrubbed.bytes)
}

fn replace(path: &Path) {
    let bytes = fs::read(path).unwrap();
    fs::remove_file(path).unwrap();
    fs::write(path, bytes).unwrap();
}

#[test]
fn damage_is_found_although_all_reads_come_from_caches() {
    type Damage = fn(&Path);
    let table: [(Damage, &str); 7] = [
        (|path| flip(path, position_of(path, &noise(1200, 100))), "the page at byte"),
        (|path| flip(path, 70), "the header"),
        (|path| flip(&segment_files(path)[1], 3), "the dictionary"),
        (|path| fs::remove_file(path).unwrap(), "db is missing"),
        (|path| fs::remove_file(&segment_files(path)[0]).unwrap(), ".values is missing"),
        (replace, "db was replaced"),
        (|path| replace(&segment_files(path)[0]), ".values was replaced"),
    ];
    for (damage, want) in table {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("db");
        let storage = open_manual(&path);
        fill(&storage, 1);
        let rows = content(&storage);
        damage(&path);
        assert!(content(&storage) == rows, "{want}");
        assert!(whole_pass(&storage).unwrap_err().is_corruption(), "{want}");
        let found = storage.failure().unwrap().to_string();
        assert!(found.contains(want), "{want}: {found}");
    }
}

#[test]
fn a_changed_page_that_is_free_is_no_corruption() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    (1..=2).for_each(|index| fill(&storage, index));
    let healthy = whole_pass(&storage).unwrap();
    assert!(healthy.abs_diff(storage.scrub_bytes()) < healthy / 10);
    let offsets = [1010, 1200].map(|seed| position_of(&path, &noise(seed, 100)));
    let file = storage.shared().state.read().view.clone().unwrap().file.clone();
    let is_compared = |offset| file.stored_checksum(offset as usize / PAGE).is_some();
    assert_eq!(offsets.map(is_compared), [true; 2]);
    offsets.into_iter().for_each(|offset| flip(&path, offset));
    // Small steps show that the pass continues after these pages.
    let (mut position, mut bytes) = (ScrubPosition::default(), 0);
    while bytes == 0 || position != ScrubPosition::default() {
        bytes += storage.scrub(&mut position, 1000).unwrap().bytes;
    }
    assert_eq!(bytes, healthy);
    assert_eq!(offsets.map(is_compared), [false; 2], "the next pass would verify the file again");
    fill(&storage, 3);
    assert_eq!(storage.failure(), None);
}

#[test]
fn small_steps_read_what_one_large_step_reads() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    fill(&storage, 1);
    let (mut stored, mut bytes) = (Vec::new(), 0);
    loop {
        let mut position = ScrubPosition::from_bytes(&stored).unwrap();
        let step = storage.scrub(&mut position, 1000).unwrap();
        assert!(step.bytes < 1000 + 4096, "{step:?}");
        (stored, bytes) = (position.to_bytes(), bytes + step.bytes);
        if step.is_done {
            assert_eq!(position, ScrubPosition::default());
            break;
        }
    }
    assert_eq!(bytes, whole_pass(&storage).unwrap());
}

#[test]
fn a_pass_ends_although_the_database_grows_faster_than_it_reads() {
    let dir = tempfile::tempdir().unwrap();
    let storage = open_manual(&dir.path().join("db"));
    fill(&storage, 1);
    let (mut position, mut rows) = (ScrubPosition::default(), 1000_u64..);
    let is_done = |index| {
        let mut batch = Batch::new(index);
        let keys = rows.by_ref().take(8);
        keys.for_each(|row| batch.put(Bucket::KEY, row.to_be_bytes().to_vec(), vec![7; 10_000]));
        storage.write(batch).unwrap();
        storage.commit().unwrap();
        if index == 3 {
            storage.defragment().unwrap();
        }
        storage.scrub(&mut position, 60_000).unwrap().is_done
    };
    assert!((2..100).any(is_done));
}
