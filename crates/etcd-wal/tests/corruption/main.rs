//! The kinds of corruption, and the calls that find them: a start, `verify`, `inspect`, or the scrubber of an open log.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

#[path = "../common/mod.rs"]
mod common;
mod scrub;

use std::path::Path;

use common::*;
use etcd_proto::raftpb::Entry;
use etcd_wal::sim::SimDisk;
use etcd_wal::{Corruption, Disk as _, OpenError, Options, Record, Wal, decode_all, inspect, verify};

const LAST: u64 = 40;
const SECTOR: usize = 512;

/// Returns a log of several segments. Each of its entries has a write of its own, which commits the entry before.
fn log(disk: &SimDisk, marks: &[u64]) -> Wal {
    let mut wal = create(disk);
    for index in 1..=LAST {
        let data = vec![index as u8; [0, 90, 1100][index as usize % 3]];
        let entry = Entry { r#type: i32::from(index == 1), ..entry(2, index, &data) };
        wal.append(&[entry], Some(&state(2, 3, index - 1)), true).unwrap();
        if marks.contains(&(index - 1)) {
            wal.save_mark(&mark(index - 1, 2)).unwrap();
        }
    }
    assert!(segments(disk).len() >= 5);
    wal
}

fn closed_log(marks: &[u64]) -> SimDisk {
    let disk = SimDisk::new();
    drop(log(&disk, marks));
    disk
}

/// Changes a file in place, as a bad disk does.
fn edit(disk: &SimDisk, path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = disk.read(path).unwrap();
    change(&mut bytes);
    let file = disk.open(path, true).unwrap();
    file.set_len(bytes.len() as u64).unwrap();
    file.write_at(&bytes, 0).unwrap();
}

/// Opens the log, and checks that `verify` agrees, and that no file changes if it fails.
fn verdict(disk: &SimDisk, applied: u64) -> Result<u64, OpenError> {
    let (before, verified) = (files(disk), verify(disk, dir(), applied));
    let opened = open(disk, applied).map(|(wal, _)| wal.last_index());
    if let Err(error) = &opened {
        assert_eq!(verified.unwrap_err().is_corruption(), error.is_corruption());
        assert!(files(disk) == before, "{error}");
    }
    opened
}

/// Returns the offset of the marker that begins the last write.
fn last_write(bytes: &[u8]) -> usize {
    let mut records = decode_all(bytes).records.into_iter();
    records.rfind(|located| matches!(located.record, Record::Crc(_))).unwrap().offset as usize
}

#[test]
fn a_lost_sector_is_corruption_exactly_if_a_later_write_survives() {
    let mut verdicts = [0, 0];
    for size in (0..1100).step_by(40) {
        for sector in 1..8 {
            let disk = SimDisk::new();
            let mut wal = create(&disk);
            for (index, size) in (1..).zip([size, 0, 700, 20, 1300]) {
                wal.append(&[entry(1, index, &vec![7; size])], None, true).unwrap();
            }
            drop(wal);
            let path = &segments(&disk)[0];
            let bytes = disk.read(path).unwrap();
            let lost = sector * SECTOR..(sector + 1) * SECTOR;
            let (last_write, end) = (last_write(&bytes), decode_all(&bytes).end as usize);
            if lost.start >= end {
                continue;
            }
            edit(&disk, path, |bytes| bytes[lost.clone()].fill(0));
            let is_proven = lost.end <= last_write;
            match verdict(&disk, 0) {
                Err(OpenError::Damaged { damage: Corruption::Hole, .. }) if is_proven => verdicts[0] += 1,
                Ok(_) if !is_proven => verdicts[1] += 1,
                other => panic!("size {size}, sector {sector}: {other:?}"),
            }
        }
    }
    assert!(verdicts[0] > 20 && verdicts[1] > 20, "{verdicts:?}");
}

#[test]
fn the_first_write_after_a_restart_proves_the_last_one_before_it() {
    let disk = SimDisk::new();
    create(&disk).append(&[entry(1, 1, &[7; 1500])], None, true).unwrap();
    open(&disk, 0).unwrap().0.append(&[], Some(&state(1, 1, 1)), true).unwrap();
    edit(&disk, &segments(&disk)[0], |bytes| bytes[SECTOR..2 * SECTOR].fill(0));
    assert!(matches!(verdict(&disk, 0), Err(OpenError::Damaged { damage: Corruption::Hole, .. })));
}

#[test]
fn neither_later_records_of_a_write_nor_its_data_prove_a_sync() {
    for data in [vec![7; 900], like_markers(900)] {
        for sector in 1..6 {
            let disk = SimDisk::new();
            let mut wal = create(&disk);
            wal.append(&[entry(1, 1, b"synced")], None, true).unwrap();
            let entries: Vec<_> = (2..=4).map(|index| entry(1, index, &data)).collect();
            wal.append(&entries, Some(&state(1, 1, 4)), false).unwrap();
            drop(wal);
            edit(&disk, &segments(&disk)[0], |bytes| bytes[sector * SECTOR..][..SECTOR].fill(0));
            assert!((1..4).contains(&verdict(&disk, 1).unwrap()));
        }
    }
}

#[test]
fn markers_are_reliable_again_after_data_that_looks_like_them() {
    let disk = SimDisk::new();
    let mut wal = create(&disk);
    for (index, data) in (1..).zip([like_markers(200), vec![7; 1500], Vec::new()]) {
        wal.append(&[entry(1, index, &data)], None, true).unwrap();
    }
    drop(wal);
    edit(&disk, &segments(&disk)[0], |bytes| bytes[2 * SECTOR..3 * SECTOR].fill(0));
    assert!(matches!(verdict(&disk, 0), Err(OpenError::Damaged { damage: Corruption::Hole, .. })));
}

#[test]
fn missing_segments_are_classified() {
    let without = |marks: &[u64], position: fn(usize) -> usize, applied| {
        let disk = closed_log(marks);
        let paths = segments(&disk);
        disk.remove_file(&paths[position(paths.len())]).unwrap();
        verdict(&disk, applied)
    };
    let (first, middle, last) = (|_| 0, |count| count / 2, |count| count - 1);
    assert!(matches!(without(&[], first, 39), Err(OpenError::MissingSegment { .. })));
    assert!(matches!(without(&[], middle, 39), Err(OpenError::MissingSegment { .. })));
    assert!(matches!(without(&[], last, LAST), Err(OpenError::Behind { applied: LAST, .. })));
    assert!(without(&[], last, 5).unwrap() < LAST, "only a peer can notice this");
    assert_eq!(without(&[30], first, 39).unwrap(), LAST, "as after a release");
    let too_old = without(&[30], first, 5).unwrap_err();
    assert!(matches!(too_old, OpenError::NoMark { .. }) && !too_old.is_corruption(), "the log is whole");
}

#[test]
fn the_storage_proves_each_truncation_before_its_index() {
    let disk = SimDisk::new();
    let mut wal = create(&disk);
    (1..=3)
        .for_each(|index| _ = wal.append(&[entry(1, index, b"data")], Some(&state(1, 1, 0)), true).unwrap());
    drop(wal);
    let path = &segments(&disk)[0];
    let bytes = disk.read(path).unwrap();
    let end_of_entries = decode_all(&bytes).end as usize;
    for length in 0..end_of_entries {
        disk.put(path, &bytes[..length]).unwrap();
        assert!(verdict(&disk, 3).unwrap_err().is_corruption(), "cut to {length}");
    }
    disk.put(path, &bytes[..end_of_entries]).unwrap();
    assert_eq!(verdict(&disk, 3).unwrap(), 3);
}

#[test]
fn a_log_without_markers_may_be_behind_until_its_second_write() {
    let disk = SimDisk::new();
    let name = "0000000000000000-0000000000000000.wal";
    let content = include_bytes!("../fixtures/etcd-3.4.23/0000000000000000-0000000000000000.wal");
    disk.put(&dir().join(name), content).unwrap();
    let options = Options { segment_bytes: 1 << 14, ..OPTIONS };
    let open = |applied| Wal::open(arc(&disk), dir(), options, applied);
    open(500).unwrap().0.save_mark(&mark(500, 9)).unwrap();
    let (mut wal, _) = open(600).unwrap();
    wal.save_mark(&mark(600, 9)).unwrap();
    wal.append(&[], Some(&state(9, 0, 600)), true).unwrap();
    drop(wal);
    assert!(matches!(open(601), Err(OpenError::Behind { last: 600, .. })));
}

#[test]
fn verify_also_reads_the_segments_that_a_start_skips() {
    let disk = closed_log(&[30]);
    let verified = verify(&disk, dir(), 39).unwrap();
    assert_eq!((verified.metadata, verified.last_index, verified.torn), (METADATA, LAST, false));
    assert_eq!(verified.segments, segments(&disk).len());
    let first = &segments(&disk)[0];
    edit(&disk, first, |bytes| bytes[700] ^= 1);
    assert!(matches!(verify(&disk, dir(), 39), Err(OpenError::Damaged { path, .. }) if path == *first));
    open(&disk, 39).unwrap();
}

#[test]
fn inspect_reads_the_facts_also_from_a_corrupt_log() {
    let disk = closed_log(&[10, 20]);
    let paths = segments(&disk);
    for is_corrupt in [false, true] {
        let before = files(&disk);
        let summary = inspect(&disk, dir()).unwrap();
        assert_eq!(summary.corruption.is_some(), is_corrupt);
        assert_eq!((summary.metadata, summary.mark), (Some(METADATA), mark(20, 2)));
        assert_eq!((summary.hard_state, summary.last_index), (state(2, 3, LAST - 1), LAST));
        assert_eq!(summary.conf_changes.iter().map(|entry| entry.index).collect::<Vec<_>>(), [1]);
        assert!(files(&disk) == before);
        edit(&disk, &paths[paths.len() - 2], |bytes| bytes.fill(0));
    }
    paths.iter().for_each(|path| edit(&disk, path, Vec::clear));
    assert_eq!(inspect(&disk, dir()).unwrap().metadata, None);
    assert!(matches!(inspect(&SimDisk::new(), dir()), Err(OpenError::NotFound { .. })));
}

#[test]
fn the_newest_copies_of_torn_segments_are_kept() {
    let disk = SimDisk::new();
    drop(create(&disk));
    let mut torn = Vec::new();
    for index in 1..=12 {
        let (mut wal, _) = open(&disk, 0).unwrap();
        wal.append(&[entry(1, index, &[7; 1200])], None, true).unwrap();
        wal.append(&[entry(1, index + 1, &[8; 100])], None, false).unwrap();
        drop(wal);
        edit(&disk, segments(&disk).last().unwrap(), |bytes| {
            bytes.truncate(last_write(bytes) + 64);
            torn.push(bytes.clone());
        });
    }
    open(&disk, 0).unwrap();
    let copies: Vec<_> = files(&disk).into_iter().filter(|(name, _)| name.ends_with(".broken")).collect();
    assert_eq!(copies.len(), 4);
    for newest in &torn[10..] {
        assert!(copies.iter().any(|(_, bytes)| bytes == newest));
    }
}

#[test]
fn a_bad_sector_is_corruption_also_in_the_last_write() {
    use rustix::io::Errno;
    let unclean = Errno::from_raw_os_error(117);
    for (errno, is_loss) in [(Errno::IO, true), (Errno::BADMSG, true), (unclean, true), (Errno::NOMEM, false)]
    {
        let disk = SimDisk::new();
        let wal = log(&disk, &[]);
        let (last, errno) = (segments(&disk).pop().unwrap(), errno.raw_os_error());
        let offset = last_write(&disk.read(&last).unwrap());
        disk.fail_reads(&last, offset as u64, errno).unwrap();
        let scrubbed = wal.scrubber().step(u64::MAX).unwrap_err();
        drop(wal);
        for error in [scrubbed, verify(&disk, dir(), 0).unwrap_err(), open(&disk, 0).err().unwrap()] {
            let want = Corruption::Unreadable { errno };
            let is_named =
                matches!(&error, OpenError::Damaged { path, damage, .. } if *path == last && *damage == want);
            assert_eq!((error.is_corruption(), is_named), (is_loss, is_loss), "{error}");
        }
    }
}
