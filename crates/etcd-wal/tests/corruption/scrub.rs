//! The scrubber of an open log.

use etcd_wal::Scrubber;

use super::*;

/// Runs the rest of a pass in small steps. Returns the number of bytes.
fn scrub(scrubber: &mut Scrubber) -> Result<u64, OpenError> {
    let mut bytes = 0;
    loop {
        let step = scrubber.step(300)?;
        assert!(step.bytes < 1600, "a step ends after its first large record");
        bytes += step.bytes;
        if step.is_done {
            return Ok(bytes);
        }
    }
}

#[test]
fn a_pass_reads_all_synced_records_and_changes_nothing() {
    let disk = SimDisk::new();
    let mut wal = log(&disk, &[]);
    let all = verify(&disk, dir(), 0).unwrap().bytes;
    wal.append(&[], Some(&state(2, 3, LAST)), false).unwrap();
    let (before, mut scrubber) = (files(&disk), wal.scrubber());
    assert_eq!(
        (scrubber.bytes(), scrub(&mut scrubber).unwrap(), scrub(&mut scrubber).unwrap()),
        (all, all, all)
    );
    assert!(files(&disk) == before);
}

#[test]
fn a_log_without_syncs_is_checked_too() {
    let disk = SimDisk::new();
    let mut wal = Wal::create(arc(&disk), dir(), METADATA, Options { no_sync: true, ..OPTIONS }).unwrap();
    (1..=9).for_each(|index| _ = wal.append(&[entry(1, index, &[7; 900])], None, true).unwrap());
    assert_eq!(scrub(&mut wal.scrubber()).unwrap(), verify(&disk, dir(), 0).unwrap().bytes);
}

#[test]
fn each_flipped_bit_and_each_lost_sector_is_found() {
    let disk = SimDisk::new();
    let wal = log(&disk, &[5]);
    for path in &segments(&disk) {
        let whole = disk.read(path).unwrap();
        let decoded = decode_all(&whole);
        let is_found = |change: &dyn Fn(&mut Vec<u8>)| {
            edit(&disk, path, change);
            let error = scrub(&mut wal.scrubber()).err();
            edit(&disk, path, |bytes| bytes.clone_from(&whole));
            matches!(error, Some(OpenError::Damaged { path: found, .. }) if found == *path)
        };
        // All bits that no checksum covers, and some others.
        let headers =
            decoded.records.iter().flat_map(|located| located.offset * 8..(located.offset + 11) * 8);
        for bit in headers.chain((0..decoded.end * 8).step_by(101)) {
            assert!(is_found(&|bytes| bytes[bit as usize / 8] ^= 1 << (bit % 8)), "{path:?}, bit {bit}");
        }
        let starts = decoded.records.iter().map(|located| located.offset as usize);
        for at in starts.chain((0..decoded.end as usize - 8).step_by(SECTOR)) {
            assert!(is_found(&|bytes| bytes[at..].fill(0)), "{path:?}, zeros from {at}");
            assert!(
                is_found(&|bytes| bytes[at..].iter_mut().take(SECTOR).for_each(|byte| *byte = 0)),
                "{at}"
            );
            assert!(is_found(&|bytes| bytes.truncate(at)), "{path:?}, cut to {at}");
        }
    }
}

#[test]
fn a_removed_or_truncated_segment_is_found_without_reading() {
    let disk = SimDisk::new();
    let wal = log(&disk, &[]);
    let (scrubber, last) = (wal.scrubber(), segments(&disk).pop().unwrap());
    scrubber.check_files().unwrap();
    edit(&disk, &last, |bytes| bytes.truncate(last_write(bytes)));
    let read = disk.read_bytes();
    assert!(matches!(scrubber.check_files(), Err(OpenError::Damaged { path, .. }) if path == last));
    disk.remove_dir(dir()).unwrap();
    assert!(
        matches!(scrubber.check_files(), Err(error @ OpenError::Removed { .. }) if error.is_corruption())
    );
    assert_eq!(disk.read_bytes(), read);
}

#[test]
fn appends_releases_and_the_end_of_the_log_do_not_disturb_a_pass() {
    let disk = SimDisk::new();
    let mut wal = log(&disk, &[]);
    let (mut scrubber, mut passes) = (wal.scrubber(), 0);
    for index in LAST + 1..400 {
        passes += u32::from(scrubber.step(index * 37 % 2000).unwrap().is_done);
        wal.append(&[entry(2, index, &[7; 300])], Some(&state(2, 3, index)), true).unwrap();
        if index % 11 == 0 {
            wal.save_mark(&mark(index, 2)).unwrap();
            wal.release_to(index).unwrap();
        }
    }
    assert!(passes > 10 && segments(&disk).len() <= 3);
    scrubber.step(1).unwrap();
    drop(wal);
    disk.remove_dir(dir()).unwrap();
    assert_eq!((scrub(&mut scrubber).unwrap(), scrub(&mut scrubber).unwrap()), (0, 0));
}

#[test]
fn corrupt_segments_before_the_mark_are_removed() {
    let damages: [fn(&SimDisk, &Path); 3] = [
        |disk, path| edit(disk, path, |bytes| bytes[700] ^= 1),
        |disk, path| edit(disk, path, |bytes| bytes.truncate(last_write(bytes))),
        |disk, path| disk.remove_file(path).unwrap(),
    ];
    for (damage, before_start) in damages.into_iter().zip([true, true, false]).chain([(damages[1], false)]) {
        let disk = closed_log(&[30]);
        let paths = segments(&disk);
        if before_start {
            damage(&disk, &paths[1]);
        }
        let (mut wal, _) = open(&disk, 39).unwrap();
        if !before_start {
            damage(&disk, &paths[1]);
        }
        scrub(&mut wal.scrubber()).unwrap();
        assert_eq!(segments(&disk), paths[2..]);
        wal.release_to(39).unwrap();
        drop(wal);
        assert_eq!(verify(&disk, dir(), 39).unwrap().last_index, LAST);
    }
}
