//! Large values: compression, checksums, and the space that they return.

use std::fs;
use std::ops::{Bound, ControlFlow};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::{check_files, content, flip, manual, noise, open_manual, pair, segment_files, text};
use crate::{Batch, Bucket, Compression, Failure, Options, ReadError, Snapshot, Storage, values_directory};

fn fill(storage: &Storage, rows: u64, value: impl Fn(u64) -> Vec<u8>) {
    let mut batch = Batch::new(1);
    (0..rows).for_each(|row| batch.put(Bucket::KEY, row.to_be_bytes().to_vec(), pair(&value(row))));
    storage.write(batch).unwrap();
    storage.commit().unwrap();
}

fn delete(storage: &Storage, rows: impl Iterator<Item = u64>) {
    let mut batch = Batch::new(2);
    rows.for_each(|row| batch.delete(Bucket::KEY, row.to_be_bytes().to_vec()));
    storage.write(batch).unwrap();
    storage.commit().unwrap();
}

fn segment_bytes(path: &Path) -> u64 {
    segment_files(path).iter().map(|file| file.metadata().unwrap().len()).sum()
}

fn with_segments_of_a_megabyte(path: &Path, compression: Compression) -> Storage {
    Storage::open(Options { compression, segment_bytes: 1 << 20, ..manual(path) }).unwrap()
}

#[test]
fn a_learned_dictionary_removes_what_values_have_in_common() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = with_segments_of_a_megabyte(&path, Compression::Zstd);
    // Alone, such a value shrinks only by its zeros.
    let value = |row| [noise(0, 2700), vec![0; 1000], noise(row + 1, 300)].concat();
    fill(&storage, 2500, value);
    assert!(segment_bytes(&path) < 2_000_000, "{} of 10 MB", segment_bytes(&path));
    assert!(storage.counted_size() > 10_000_000, "the quota counts uncompressed bytes");
    storage.close().unwrap();
    let found = content(&open_manual(&path));
    assert!(found.into_values().eq((0..2500).map(|row| pair(&value(row)))));
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&values_directory(&path)), mode(&segment_files(&path)[0])), (0o700, 0o600));
}

#[test]
fn values_that_do_not_shrink_are_stored_as_they_are() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = with_segments_of_a_megabyte(&path, Compression::Zstd);
    // Compression begins again soon after the noise.
    fill(&storage, 2000, |row| if row < 1000 { noise(row, 2000) } else { vec![7; 2000] });
    assert!((2_000_000..2_300_000).contains(&segment_bytes(&path)), "{}", segment_bytes(&path));
}

#[test]
fn switching_compression_off_also_decompresses_old_values() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = with_segments_of_a_megabyte(&path, Compression::Zstd);
    fill(&storage, 500, |row| text(row, 4000));
    assert!(segment_bytes(&path) < 1_500_000 && !storage.size().is_worth_reclaiming());
    let expected = content(&storage);
    storage.close().unwrap();
    let storage = with_segments_of_a_megabyte(&path, Compression::None);
    assert!(storage.size().is_worth_reclaiming());
    let done = storage.reclaim().unwrap();
    assert!(done.after.has_improved_on(done.before) && !done.after.is_worth_reclaiming(), "{done:?}");
    assert!(segment_bytes(&path) > 2_000_000 && content(&storage) == expected);
    assert_eq!(storage.snapshot().unwrap().compression(), Compression::None);
}

#[test]
fn dead_segments_go_with_the_commit_and_sparse_ones_with_a_collection() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = with_segments_of_a_megabyte(&path, Compression::Zstd);
    fill(&storage, 2000, |row| noise(row, 10_000));
    let (snapshot, all) = (storage.snapshot().unwrap(), segment_files(&path));
    delete(&storage, 0..500);
    assert!((15_000_000..16_100_000).contains(&segment_bytes(&path)), "{}", segment_bytes(&path));
    assert!(!storage.size().is_worth_reclaiming(), "{:?}", storage.size());

    delete(&storage, (500..1500).filter(|row| row % 10 != 0));
    assert!(storage.size().is_worth_reclaiming(), "{:?}", storage.size());
    let expected = content(&storage);
    let done = storage.reclaim().unwrap();
    assert!(!done.after.is_worth_reclaiming() && done.after.on_disk < 7_500_000, "{done:?}");
    assert!(all[all.len() - 3].exists(), "a full segment is not copied");
    assert!(content(&storage) == expected);
    check_files(&storage);
    assert_eq!(snapshot.get(Bucket::KEY, &[0; 8]).unwrap().unwrap(), pair(&noise(0, 10_000)));
}

#[test]
fn a_scan_reads_no_segment() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    fill(&storage, 20, |row| text(row, 5000));
    let rows = content(&storage);
    segment_files(&path).iter().for_each(|file| fs::write(file, "").unwrap());
    let mut checksum = 0;
    let visit = |row: &crate::Row<'_>| {
        assert_eq!((row.head(), row.value_len()), (&b"\x0a\x01k\x30\x07"[..], 5008));
        checksum = row.extend_checksum(checksum);
        Ok::<_, ReadError>(ControlFlow::Continue(()))
    };
    storage.scan(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, visit).unwrap();
    let bytes: Vec<u8> = rows.into_iter().flat_map(|((_, key), value)| [key, value].concat()).collect();
    assert_eq!(checksum, crc32c::crc32c(&bytes));
}

#[test]
fn a_changed_byte_in_a_segment_is_an_error_that_names_the_file_and_the_row() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    let values = [text(0, 600), noise(1, 600)];
    fill(&storage, 2, |row| values[row as usize].clone());
    storage.close().unwrap();
    let [segment] = &segment_files(&path)[..] else { panic!("one segment") };
    let mut errors = 0;
    for offset in (0..segment_bytes(&path)).step_by(7) {
        flip(segment, offset);
        let snapshot = Snapshot::open(&path).unwrap();
        for (row, value) in (0u64..).zip(&values) {
            match snapshot.get(Bucket::KEY, &row.to_be_bytes()) {
                // A frame has a few bits without a meaning.
                Ok(found) => assert_eq!(found.unwrap(), pair(value), "byte {offset}"),
                Err(error) => {
                    let want = format!("row {row:016x} of bucket key is corrupt in {}", segment.display());
                    assert_eq!(Failure::of(&error).to_string(), want);
                    errors += 1;
                }
            }
        }
        flip(segment, offset);
    }
    assert!(errors + 3 >= segment_bytes(&path) / 7, "{errors}");
}

#[test]
fn a_database_without_all_its_values_does_not_open() {
    let dir = tempfile::tempdir().unwrap();
    let (path, lone) = (dir.path().join("db"), dir.path().join("copy/db"));
    let storage = open_manual(&path);
    fill(&storage, 1, |row| text(row, 1000));
    storage.close().unwrap();
    fs::create_dir(lone.parent().unwrap()).unwrap();
    fs::copy(&path, &lone).unwrap();
    let segment = fs::File::options().write(true).open(&segment_files(&path)[0]).unwrap();
    segment.set_len(segment_bytes(&path) - 1).unwrap();
    for path in [lone, path] {
        for error in [Snapshot::open(&path).err().unwrap(), Storage::open(manual(&path)).err().unwrap()] {
            assert!(error.is_corruption(), "{error:?}");
        }
    }
}

#[test]
fn only_the_owner_of_a_directory_removes_the_segments_of_other_databases() {
    let dir = tempfile::tempdir().unwrap();
    let (path, other) = (dir.path().join("db"), dir.path().join("other"));
    for path in [&path, &other] {
        fill(&open_manual(path), 1, |row| text(row, 1000));
    }
    drop((open_manual(&path), Snapshot::open(&other).unwrap()));
    assert_eq!(segment_files(&path).len(), 2);
    check_files(&Storage::open(Options { owns_directory: true, ..manual(&path) }).unwrap());
}
