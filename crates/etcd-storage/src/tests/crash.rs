//! Power failures: writes since the last sync may have reached the disk in part.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use super::{Content, check_files, content, manual, open_manual, pair, segment_files, text};
use crate::{Batch, Bucket, Faults, Options, Storage, values_directory};

/// The files of a database after a power failure.
#[derive(Clone)]
struct Image {
    database: Vec<u8>,
    segments: Vec<(PathBuf, Vec<u8>)>,
}

/// Records an image of the files just before every sync.
///
/// The image of the database has all writes. If it is mixed page by page with the previous one, it is what a disk that
/// reorders writes may contain after a power failure. In the segments, all that was not synced is garbage.
struct ImageRecorder {
    path: PathBuf,
    images: Mutex<Vec<Image>>,
    /// The durable length of each segment.
    synced: Mutex<BTreeMap<PathBuf, usize>>,
}

impl ImageRecorder {
    fn image(&self) -> Image {
        let segments = segment_files(&self.path).into_iter().map(|path| {
            let mut bytes = fs::read(&path).unwrap();
            let synced = self.synced.lock().unwrap().get(&path).copied().unwrap_or_default();
            bytes[synced..].fill(0xee);
            (path, bytes)
        });
        // While the file is created, it has another name.
        Image { database: fs::read(&self.path).unwrap_or_default(), segments: segments.collect() }
    }
}

impl Faults for ImageRecorder {
    fn write(&self, _: u64, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        self.images.lock().unwrap().push(self.image());
        Ok(())
    }

    fn sync_segment(&self, path: &Path) -> io::Result<()> {
        self.sync()?;
        self.synced.lock().unwrap().insert(path.to_owned(), fs::read(path)?.len());
        Ok(())
    }
}

/// Returns whether batch `now` leaves the row of batch `row`: the last ten, and a few others that make segments sparse.
fn is_kept(row: u64, now: u64) -> bool {
    row + 10 > now || row.is_multiple_of(16)
}

/// Batch `n` sets a row in three buckets to `n` and appends a large value, so the content shows the index.
fn write(storage: &Storage, index: u64) {
    let mut batch = Batch::new(index);
    for bucket in [Bucket::META, Bucket::LEASE, Bucket::AUTH] {
        batch.put(bucket, "index", index.to_string());
    }
    batch.put(Bucket::KEY, index.to_be_bytes().to_vec(), pair(&text(index, 3000)));
    if index > 10 && !is_kept(index - 10, index) {
        batch.delete(Bucket::KEY, (index - 10).to_be_bytes().to_vec());
    }
    storage.write(batch).unwrap();
}

fn expected(index: u64) -> Content {
    let mut content = Content::new();
    for bucket in [Bucket::META, Bucket::LEASE, Bucket::AUTH].into_iter().filter(|_| index > 0) {
        content.insert((bucket, b"index".to_vec()), index.to_string().into_bytes());
    }
    for row in (1..=index).filter(|row| is_kept(*row, index)) {
        content.insert((Bucket::KEY, row.to_be_bytes().to_vec()), pair(&text(row, 3000)));
    }
    content
}

fn check_image(image: &Image, indexes: &[u64]) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    fs::write(&path, &image.database).unwrap();
    fs::create_dir(values_directory(&path)).unwrap();
    for (original, bytes) in &image.segments {
        fs::write(values_directory(&path).join(original.file_name().unwrap()), bytes).unwrap();
    }
    let storage = open_manual(&path);
    let index = storage.durable_index();
    assert!(indexes.contains(&index), "index {index} is not in {indexes:?}");
    assert!(content(&storage) == expected(index), "index {index}: wrong content");
    check_files(&storage);
}

/// Returns `new`, but with a random half of the changed pages of its database replaced by those of `old`.
fn torn(old: &Image, new: &Image, seed: u64) -> Image {
    const PAGE: usize = 512;
    let mut image = new.clone();
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    for (number, page) in image.database.chunks_mut(PAGE).enumerate() {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        if let Some(before) = old.database.get(number * PAGE..number * PAGE + page.len())
            && state & 1 == 0
        {
            page.copy_from_slice(before);
        }
    }
    image
}

#[test]
fn a_power_failure_leaves_the_state_of_one_commit_and_no_other_files() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let recorder =
        Arc::new(ImageRecorder { path: path.clone(), images: Mutex::default(), synced: Mutex::default() });
    let faults = Some(Arc::clone(&recorder) as Arc<dyn Faults>);
    let storage = Storage::open(Options { faults, ..manual(&path) }).unwrap();
    let take_images = || std::mem::take(&mut *recorder.images.lock().unwrap());
    take_images();
    let mut durable = 0;
    for round in 0..25u64 {
        let mut before = recorder.image();
        let newest = durable + 1 + round % 4;
        (durable + 1..=newest).for_each(|index| write(&storage, index));
        assert_eq!(storage.commit().unwrap(), newest);
        let images = take_images();
        assert!((2..7).contains(&images.len()), "{} syncs in a commit", images.len());
        for image in images {
            for seed in 0..2 {
                check_image(&torn(&before, &image, round * 10 + seed), &[durable, newest]);
            }
            check_image(&image, &[durable, newest]);
            before = image;
        }
        durable = newest;
        if round % 12 == 11 {
            let old = segment_files(&path);
            storage.defragment().unwrap();
            assert!(segment_files(&path).iter().all(|new| !old.contains(new)), "all values were moved");
            // The last image has the new database, and still the old segments.
            let mut last = recorder.image();
            let images = take_images();
            last.segments.extend(images[0].segments.clone());
            images.iter().chain([&last]).for_each(|image| check_image(image, &[durable]));
        }
    }
    storage.close().unwrap();
    assert!(content(&open_manual(&path)) == expected(durable));
}
