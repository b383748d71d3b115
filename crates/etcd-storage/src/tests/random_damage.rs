//! After random damage, each read is right or reports corruption. `DAMAGE_RUNS=n` tries more seeds.

use std::collections::BTreeMap;
use std::fs;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};

use rand::rngs::SmallRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng as _, SeedableRng as _};

use super::salvage::salvage;
use super::{Content, content, files, fill, manual, open_manual, segment_files};
use crate::checked_file::PAGE;
use crate::{Batch, Bucket, Failure, Options, Salvage, ScrubPosition, Storage};

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Changes one place of a file that is not empty space. `old` is an earlier content of the database file.
fn damage(path: &Path, old: &[u8], random: &mut SmallRng) {
    let segment = segment_files(path).into_iter().choose(random).filter(|_| random.random_ratio(1, 6));
    let path = segment.as_deref().unwrap_or(path);
    let mut bytes = fs::read(path).unwrap();
    let used =
        bytes.chunks(PAGE).enumerate().filter(|(_, page)| page[0] != 0).map(|(number, _)| number * PAGE);
    let [start, other] = [(); 2].map(|()| used.clone().choose(random).unwrap());
    let start = if random.random_ratio(1, 10) { 0 } else { start };
    let len = PAGE.min(bytes.len() - start.max(other));
    // The beginning of a page has its structure.
    let within = [24, 320, PAGE][random.random_range(0..3)].min(len);
    let at = start + random.random_range(0..within);
    match random.random_range(0..8) {
        0..3 => bytes[at] ^= 1 << random.random_range(0..8),
        3 => bytes[at..start + len].fill(0),
        4 => random.fill(&mut bytes[at..(at + 16).min(start + len)]),
        5 => bytes.copy_within(other..other + len, start),
        6 => bytes[start..start + len]
            .copy_from_slice(old.get(start..start + len).unwrap_or(&[0; PAGE][..len])),
        _ => bytes.truncate(if random.random() { start } else { at }),
    }
    fs::write(path, bytes).unwrap();
}

fn restore(path: &Path, files: &Files) {
    segment_files(path).iter().for_each(|segment| fs::remove_file(segment).unwrap());
    files.iter().for_each(|(path, bytes)| fs::write(path, bytes).unwrap());
}

/// Reads, changes and scrubs the database until the first error. All results before it must be right.
fn use_all(storage: &Storage, rows: &Content) -> Result<(), Box<dyn std::error::Error>> {
    for ((bucket, key), value) in rows.iter().step_by(29) {
        assert_eq!(storage.get(*bucket, key)?.as_deref(), Some(value.as_slice()));
    }
    let mut batch = Batch::new(9);
    rows.iter().step_by(97).for_each(|((bucket, key), value)| batch.put(*bucket, key.clone(), value.clone()));
    storage.write(batch)?;
    storage.commit()?;
    let mut expected = rows.iter();
    for bucket in Bucket::ALL {
        storage.range(bucket, Bound::Unbounded, Bound::Unbounded, |key, value| {
            assert!(expected.next() == Some((&(bucket, key.to_vec()), &value.to_vec())));
            ControlFlow::Continue(())
        })?;
    }
    assert!(expected.next().is_none(), "a row is missing");
    Ok(storage.scrub(&mut ScrubPosition::default(), u64::MAX).map(drop)?)
}

#[test]
fn each_read_is_right_or_reports_corruption() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    let storage = open_manual(&path);
    let mut commits = vec![Content::new()];
    let mut old = Vec::new();
    for index in 1..=3 {
        old = fs::read(&path).unwrap();
        fill(&storage, index);
        commits.push(content(&storage));
    }
    let crashed = files(&path);
    storage.close().unwrap();
    let closed = files(&path);

    let (runs, mut noticed) = (std::env::var("DAMAGE_RUNS").map_or(45, |runs| runs.parse().unwrap()), 0);
    for seed in 0..runs {
        println!("seed {seed}");
        let random = &mut SmallRng::seed_from_u64(seed);
        let open = || Storage::open(Options { cache_bytes: 16 << 10, ..manual(&path) });
        restore(&path, if seed % 2 == 0 { &crashed } else { &closed });
        let running = (seed % 3 == 0).then(|| open().unwrap());
        damage(&path, &old, random);
        if running.is_none() && Salvage::open(&path).is_ok() {
            let (index, saved, losses) = salvage(&path);
            assert!(!losses.is_empty() || saved == commits[index.unwrap() as usize], "a loss is not listed");
            assert!(saved.iter().all(|(key, value)| commits.iter().any(|rows| rows.get(key) == Some(value))));
        }
        let before = files(&path);
        let result = match running.map_or_else(open, Ok) {
            // A damaged header can lead to the previous commit. That is like a crash: the index says so.
            Ok(storage) => use_all(&storage, &commits[storage.durable_index() as usize]),
            Err(error) => {
                assert!(files(&path) == before, "a file was changed");
                Err(error.into())
            }
        };
        if let Err(error) = result {
            assert!(Failure::of(&*error).is_corruption(), "{error:?}");
            noticed += 1;
        }
    }
    assert!(noticed > runs / 5, "only {noticed} of {runs} places mattered");
}
