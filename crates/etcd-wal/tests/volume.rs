//! The number of bytes that the log writes and reads.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

mod common;

use common::*;
use etcd_wal::sim::{Fault, SimDisk};
use etcd_wal::{Options, Wal};

const SEGMENT: u64 = 1 << 20;
const LARGE_SEGMENTS: Options = Options { segment_bytes: SEGMENT, ..OPTIONS };
const ZEROS_AT_ONCE: u64 = 256 << 10;

fn start(disk: &SimDisk) -> Wal {
    Wal::create(arc(disk), dir(), METADATA, LARGE_SEGMENTS).unwrap()
}

/// Appends and syncs `count` entries of `size` bytes one by one. Returns the bytes of their records, and all other bytes
/// that were written.
fn append(wal: &mut Wal, disk: &SimDisk, count: u64, size: usize) -> (u64, u64) {
    let before = disk.written_bytes();
    let indexes = wal.last_index() + 1..=wal.last_index() + count;
    let one =
        |index| wal.append(&[entry(1, index, &vec![7; size])], Some(&state(1, 1, index)), true).unwrap();
    let records = indexes.map(one).map(|written| written.bytes).sum();
    (records, disk.written_bytes() - before - records)
}

#[test]
fn a_new_log_and_an_opened_one_write_no_zeros() {
    let disk = SimDisk::new();
    drop(start(&disk));
    Wal::open(arc(&disk), dir(), LARGE_SEGMENTS, 0).unwrap();
    assert!(disk.written_bytes() < 512);
}

#[test]
fn zeros_stay_one_step_ahead_of_small_syncs() {
    let disk = SimDisk::new();
    let mut wal = start(&disk);
    assert_eq!(append(&mut wal, &disk, 1, 300).1, ZEROS_AT_ONCE);
    let syncs = disk.syncs();
    let (records, zeros) = append(&mut wal, &disk, 2000, 300);
    assert_eq!(zeros, records / ZEROS_AT_ONCE * ZEROS_AT_ONCE);
    assert_eq!(disk.syncs() - syncs, 2000, "zeros need no sync of their own");
}

#[test]
fn large_syncs_are_written_once() {
    let disk = SimDisk::new();
    let mut wal = start(&disk);
    append(&mut wal, &disk, 20, 14_000);
    for _ in 0..30 {
        let (records, others) = append(&mut wal, &disk, 9, 14_000);
        assert!(others < records / 100, "only the headers of segments");
        assert!(append(&mut wal, &disk, 1, 100).1 < 512, "a single small sync changes nothing");
    }
    assert!(segments(&disk).len() > 3);
    assert!(append(&mut wal, &disk, 20, 100).1 > 512, "the log is quiet again");
}

#[test]
fn zeros_never_replace_records() {
    // Small and large syncs take turns, so records end before, in and after the zeros.
    let sizes = [(3, 100), (1, 300_000), (20, 100), (1, 250_000), (20, 3000), (1, 500_000), (25, 100)];
    let sizes: Vec<usize> = sizes.into_iter().flat_map(|(count, size)| vec![size; count]).collect();
    let entries: Vec<_> = (1..).zip(sizes).map(|(index, size)| entry(1, index, &vec![7; size])).collect();
    for at in 0.. {
        let disk = SimDisk::new();
        let mut wal = start(&disk);
        disk.fail_at(at, Fault::PowerLoss);
        let synced = entries.chunks(1).take_while(|entry| wal.append(entry, None, true).is_ok()).count();
        drop(wal);
        disk.crash(at);
        let found = Wal::open(arc(&disk), dir(), LARGE_SEGMENTS, 0).unwrap().1.entries;
        assert!(found.len() >= synced && entries.starts_with(&found), "power loss at operation {at}");
        if synced == entries.len() {
            break;
        }
    }
}

#[test]
fn opening_reads_only_the_segments_from_the_mark_on() {
    let disk = SimDisk::new();
    let mut wal = create(&disk);
    append(&mut wal, &disk, 100, 1000);
    wal.save_mark(&mark(91, 1)).unwrap();
    drop(wal);
    assert_eq!(segments(&disk).len(), 34, "three entries each");
    // The mark is in the fourth segment from the end. If the storage is in the next one, the log is read a second time.
    for (durable, read) in [(91, 4), (94, 3 + 4)] {
        let before = disk.read_bytes();
        assert_eq!(open(&disk, durable).unwrap().1.entries.len(), 9);
        assert!(disk.read_bytes() - before <= read * OPTIONS.segment_bytes, "at {durable}");
    }
}
