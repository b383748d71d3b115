//! Reading what is left of a damaged database.

use std::convert::Infallible;
use std::fs;
use std::path::Path;

use super::{Content, content, files, fill, flip, noise, open_manual, overwrite, position_of, segment_files};
use crate::checked_file::PAGE;
use crate::{Bucket, Found, OpenError, Salvage};

/// Returns the consistent index, the saved rows, and the kinds of all losses without repetitions.
pub(super) fn salvage(path: &Path) -> (Option<u64>, Content, Vec<&'static str>) {
    let salvage = Salvage::open(path).unwrap();
    let (mut rows, mut losses) = (Content::new(), vec!["outside"; salvage.damage().len()]);
    for bucket in Bucket::ALL {
        let Ok(()) = salvage.scan::<Infallible>(bucket, |found| {
            match found {
                Found::Row { key, value } => {
                    let key = (bucket, key.to_vec());
                    assert!(rows.last_key_value().is_none_or(|(last, _)| *last < key));
                    rows.insert(key, value.to_vec());
                }
                Found::LostValue { .. } => losses.push("value"),
                Found::Lost { key, .. } => losses.push(if key.is_some() { "row" } else { "page" }),
            }
            Ok(())
        });
    }
    losses.dedup();
    (salvage.consistent_index(), rows, losses)
}

fn page_with(path: &Path, seed: u64) -> u64 {
    position_of(path, &noise(seed, 100)) / PAGE as u64 * PAGE as u64
}

fn branches(path: &Path) -> impl Iterator<Item = u64> {
    let kinds = fs::read(path).unwrap().into_iter().step_by(PAGE);
    (0..).step_by(PAGE).zip(kinds).filter(|(_, kind)| *kind == 2).map(|(offset, _)| offset)
}

#[test]
fn all_rows_are_saved_except_the_listed_ones() {
    type Damage = fn(&Path);
    fn put_old_page_back(path: &Path) {
        let old = &fs::read(path).unwrap()[page_with(path, 1200) as usize..][..PAGE];
        overwrite(path, page_with(path, 2200), old);
    }
    let table: [(Damage, &[&str], _); 9] = [
        (|_| {}, &[], 0..=0),
        (|path| flip(path, position_of(path, &noise(2200, 100))), &["row", "page"], 1..=1),
        (|path| overwrite(path, page_with(path, 2200), &[0; PAGE]), &["page"], 2..=40),
        (|path| branches(path).for_each(|offset| flip(path, offset + 30)), &[], 0..=0),
        (
            |path| branches(path).for_each(|offset| overwrite(path, offset + 30, &[7; 4])),
            &["page"],
            450..=450,
        ),
        (put_old_page_back, &["row", "page"], 2..=40),
        (|path| overwrite(path, 0, &[0; PAGE]), &["outside"], 0..=0),
        (|path| flip(segment_files(path).last().unwrap(), 100), &["value"], 1..=1),
        (|path| fs::remove_dir_all(crate::values_directory(path)).unwrap(), &["value"], 12..=12),
    ];
    for (number, (damage, want, lost)) in table.into_iter().enumerate() {
        let dir = tempfile::tempdir().unwrap();
        let (original, path) = (dir.path().join("original"), dir.path().join("db"));
        let storage = open_manual(&original);
        (1..=2).for_each(|index| fill(&storage, index));
        assert!(matches!(Salvage::open(&original), Err(OpenError::Locked { .. })));
        let rows = content(&storage);
        fs::copy(&original, &path).unwrap();
        damage(&path);
        let before = files(&path);
        let (index, saved, losses) = salvage(&path);
        assert_eq!((index, losses.as_slice()), (Some(2), want), "case {number}");
        assert!(saved.iter().all(|(key, value)| rows.get(key) == Some(value)), "case {number}");
        assert!(lost.contains(&(rows.len() - saved.len())), "case {number}: {}", saved.len());
        assert!(files(&path) == before, "case {number}");
    }
}

#[test]
fn a_file_without_a_commit_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("db");
    for bytes in [Vec::new(), noise(1, 100_000)] {
        fs::write(&path, bytes).unwrap();
        assert!(Salvage::open(&path).err().unwrap().is_corruption());
    }
}
