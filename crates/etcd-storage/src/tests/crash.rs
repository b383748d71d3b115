//! Power failures: writes since the last sync may have reached the disk in part.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use super::{content, manual, open_manual};
use crate::{Batch, Bucket, Faults, Storage};

/// Records an image of the file just before every sync.
///
/// The image has all writes. An image that is mixed page by page with the previous one is what a disk that
/// reorders writes may contain after a power failure.
struct ImageRecorder {
    path: PathBuf,
    images: Mutex<Vec<Vec<u8>>>,
}

impl Faults for ImageRecorder {
    fn write(&self, _: u64, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        // While the file is created, it has another name.
        let image = fs::read(&self.path).unwrap_or_default();
        self.images.lock().unwrap().push(image);
        Ok(())
    }
}

/// Batch `n` sets a row in three buckets to `n` and appends a row, so the content shows the mark.
fn write(storage: &Storage, consistent_index: u64) {
    let mut batch = Batch::new(consistent_index);
    for bucket in [Bucket::META, Bucket::LEASE, Bucket::AUTH] {
        batch.put(bucket, "mark", consistent_index.to_string());
    }
    batch.put(Bucket::KEY, consistent_index.to_be_bytes().to_vec(), vec![7; 3000]);
    if consistent_index > 10 {
        batch.delete(Bucket::KEY, (consistent_index - 10).to_be_bytes().to_vec());
    }
    storage.write(batch).unwrap();
}

fn expected(consistent_index: u64) -> BTreeMap<(Bucket, Vec<u8>), Vec<u8>> {
    let mut content = BTreeMap::new();
    if consistent_index > 0 {
        for bucket in [Bucket::META, Bucket::LEASE, Bucket::AUTH] {
            content.insert((bucket, b"mark".to_vec()), consistent_index.to_string().into_bytes());
        }
    }
    for row in consistent_index.saturating_sub(9).max(1)..=consistent_index {
        content.insert((Bucket::KEY, row.to_be_bytes().to_vec()), vec![7; 3000]);
    }
    content
}

fn check_image(dir: &Path, image: &[u8], marks: &[u64]) {
    let path = dir.join("image");
    fs::write(&path, image).unwrap();
    let storage = open_manual(&path);
    let consistent_index = storage.durable_index();
    assert!(marks.contains(&consistent_index), "index {consistent_index} is not in {marks:?}");
    assert!(content(&storage) == expected(consistent_index), "index {consistent_index}: wrong content");
    drop(storage);
    fs::remove_file(&path).unwrap();
}

/// Returns `new`, but with a random half of the changed pages replaced by those of `old`.
fn torn(old: &[u8], new: &[u8], seed: u64) -> Vec<u8> {
    const PAGE: usize = 512;
    let mut image = new.to_vec();
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    for (number, page) in image.chunks_mut(PAGE).enumerate() {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        if let Some(before) = old.get(number * PAGE..number * PAGE + page.len())
            && state & 1 == 0
        {
            page.copy_from_slice(before);
        }
    }
    image
}

#[test]
fn a_power_failure_leaves_the_state_of_one_mark() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let recorder = Arc::new(ImageRecorder { path: path.clone(), images: Mutex::new(Vec::new()) });
    let mut options = manual(&path);
    options.faults = Some(Arc::clone(&recorder) as Arc<dyn Faults>);
    let storage = Storage::open(options).unwrap();
    recorder.images.lock().unwrap().clear();
    let mut durable = 0;
    let mut before = fs::read(&path).unwrap();
    for round in 0..25u64 {
        let newest = durable + 1 + round % 4;
        for consistent_index in durable + 1..=newest {
            write(&storage, consistent_index);
        }
        assert_eq!(storage.commit().unwrap(), newest);
        for (number, image) in recorder.images.lock().unwrap().drain(..).enumerate() {
            for seed in 0..3 {
                check_image(dir.path(), &torn(&before, &image, round * 10 + seed), &[durable, newest]);
            }
            check_image(dir.path(), &image, &[durable, newest]);
            assert!(number < 4, "more syncs in a commit than expected");
            before = image;
        }
        durable = newest;
    }
    storage.close().unwrap();
    let damaged = fs::File::options().read(true).open(&path).unwrap();
    assert!(damaged.read_at(&mut [0; 16], 0).unwrap() > 0);
    drop(damaged);
    assert!(content(&open_manual(&path)) == expected(durable));
}
