//! Tests of the whole crate through its public API.

mod buffer;
mod corruption;
mod crash;
mod defragment;
mod faults;
mod model;
mod open;
mod random_damage;
mod salvage;
mod scrub;
mod snapshot;
mod upgrade;
mod values;

use std::collections::BTreeMap;
use std::fs;
use std::ops::{Bound, ControlFlow};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngCore as _, SeedableRng as _};

use crate::manifest::Manifest;
use crate::{Batch, Bucket, Options, ReadError, ScrubPosition, Snapshot, Storage, values_directory};

/// The rows of all buckets.
type Content = BTreeMap<(Bucket, Vec<u8>), Vec<u8>>;

/// Returns options with which commits happen only on request, and a few values fill a segment.
fn manual(path: &Path) -> Options {
    let mut options = Options::new(path);
    options.batch_interval = Duration::from_secs(3600);
    options.batch_limit = usize::MAX;
    options.cache_bytes = 1 << 20;
    options.segment_bytes = 8 << 10;
    options.no_sync = true;
    options
}

fn open_manual(path: &Path) -> Storage {
    Storage::open(manual(path)).unwrap()
}

/// Returns all rows that readers of `storage` see.
fn content(storage: &Storage) -> Content {
    let mut content = Content::new();
    for bucket in Bucket::ALL {
        storage
            .range(bucket, Bound::Unbounded, Bound::Unbounded, |key, value| {
                assert!(content.insert((bucket, key.to_vec()), value.to_vec()).is_none(), "a key came twice");
                ControlFlow::Continue(())
            })
            .unwrap();
    }
    content
}

fn content_of(snapshot: &Snapshot) -> Content {
    let mut content = Content::new();
    for bucket in Bucket::ALL {
        let visit = |key: &[u8], value: &[u8]| {
            content.insert((bucket, key.to_vec()), value.to_vec());
            ControlFlow::Continue(())
        };
        snapshot.range(bucket, Bound::Unbounded, Bound::Unbounded, visit).unwrap();
    }
    content
}

/// Returns an encoded `mvccpb.KeyValue` with a key before the value, and a lease after it.
fn pair(value: &[u8]) -> Vec<u8> {
    let mut pair = b"\x0a\x01k\x2a".to_vec();
    prost::encode_length_delimiter(value.len(), &mut pair).unwrap();
    [&pair, value, b"\x30\x07"].concat()
}

/// Returns bytes that do not compress.
fn noise(seed: u64, len: usize) -> Vec<u8> {
    let mut bytes = vec![0; len];
    SmallRng::seed_from_u64(seed).fill_bytes(&mut bytes);
    bytes
}

/// Returns bytes that compress to about half.
fn text(seed: u64, len: usize) -> Vec<u8> {
    [noise(seed, len / 2), vec![b'x'; len - len / 2]].concat()
}

/// Returns the sorted paths of all segments beside a database.
fn segment_files(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(values_directory(path)).into_iter().flatten();
    let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// Commits rows that fill many pages: small and large pairs, and leases. They depend on `index`.
fn fill(storage: &Storage, index: u64) {
    let mut batch = Batch::new(index);
    for row in 0..300_u64 {
        let (key, seed) = (row.to_be_bytes().to_vec(), index * 1000 + row);
        let value = if row % 25 == 1 { text(seed, 2000) } else { noise(seed, 100) };
        batch.put(Bucket::KEY, key.clone(), pair(&value));
        if row % 2 == 0 {
            batch.put(Bucket::LEASE, key, noise(!seed, 60));
        }
    }
    batch.put(Bucket::META, "index", index.to_string());
    storage.write(batch).unwrap();
    storage.commit().unwrap();
}

/// Returns the content of a database file and of its segments.
fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = segment_files(path).into_iter().chain([path.to_owned()]);
    paths.filter_map(|path| Some((path.clone(), fs::read(path).ok()?))).collect()
}

fn overwrite(path: &Path, offset: u64, bytes: &[u8]) {
    fs::File::options().write(true).open(path).unwrap().write_all_at(bytes, offset).unwrap();
}

fn flip(path: &Path, offset: u64) {
    let mut byte = [0];
    fs::File::open(path).unwrap().read_exact_at(&mut byte, offset).unwrap();
    overwrite(path, offset, &[byte[0] ^ 4]);
}

/// Returns the position of bytes that do not compress, which must be in the file once.
fn position_of(path: &Path, bytes: &[u8]) -> u64 {
    let file = fs::read(path).unwrap();
    let mut places =
        (0..).zip(file.windows(bytes.len())).filter(|(_, part)| part[0] == bytes[0] && *part == bytes);
    let (first, second) = (places.next(), places.next());
    assert!(second.is_none(), "the bytes are in the file twice");
    first.unwrap().0
}

/// Checks that the manifest of the last commit counts exactly its rows, and that the directory has no other files.
fn check_files(storage: &Storage) {
    let view = storage.shared().state.read().view.clone().unwrap();
    let mut counted = Manifest::default();
    for bucket in Bucket::ALL {
        let scanned = view.scan(bucket, (Bound::Unbounded, Bound::Unbounded), |row| {
            counted.add(row.key(), &row.stored);
            Ok::<_, ReadError>(ControlFlow::Continue(()))
        });
        assert!(scanned.unwrap().is_continue());
    }
    let summary = |manifest: &Manifest| {
        let live =
            manifest.segments.iter().map(|(id, usage)| (*id, usage.live)).filter(|(_, live)| *live > 0);
        (manifest.bytes, manifest.etcd_bytes, manifest.redb_bytes, live.collect::<Vec<_>>())
    };
    assert_eq!(summary(&view.manifest), summary(&counted));
    assert!(
        view.manifest.segments.len() <= counted.segments.len() + 1,
        "only the active segment may be dead"
    );

    assert!(storage.scrub(&mut ScrubPosition::default(), u64::MAX).unwrap().is_done);

    let path = &storage.shared().options.path;
    let files: Vec<_> =
        segment_files(path).into_iter().map(|file| (file.metadata().unwrap().len(), file)).collect();
    let listed =
        view.manifest.segments.iter().map(|(id, usage)| (usage.len, view.segments[id].path().to_owned()));
    assert_eq!(files, listed.collect::<Vec<_>>());
    for entry in fs::read_dir(path.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path()) {
        assert!(entry.extension().is_none(), "{} is left", entry.display());
    }
}
