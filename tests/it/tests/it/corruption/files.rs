//! Changes files in place, as a bad disk does. So a running member sees the changes too.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns all files below a directory, sorted. There are none if it does not exist.
pub(super) fn below(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut found: Vec<_> =
        entries.flat_map(|path| if path.is_dir() { below(&path) } else { vec![path] }).collect();
    found.sort();
    found
}

/// Returns the bytes of all files below a directory.
pub(super) fn contents(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    below(directory).into_iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

/// Replaces the directory `to` by a copy of `from`.
pub(super) fn copy(from: &Path, to: &Path) {
    if to.exists() {
        fs::remove_dir_all(to).unwrap();
    }
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// Returns the offsets of `text` in `bytes`.
pub(super) fn offsets(bytes: &[u8], text: &[u8]) -> Vec<u64> {
    let starts =
        (0..bytes.len()).filter(|start| bytes[*start] == text[0] && bytes[*start..].starts_with(text));
    starts.map(|start| start as u64).collect()
}

/// Flips a bit in each occurrence of `text`, because a database also has old copies of its pages.
pub(crate) fn flip_text(path: &Path, text: &[u8]) {
    let found = offsets(&fs::read(path).unwrap(), text);
    assert!(!found.is_empty(), "{} does not contain the text", path.display());
    found.into_iter().for_each(|offset| flip(path, offset + text.len() as u64 - 1, 0));
}

pub(super) fn flip(path: &Path, offset: u64, bit: u8) {
    let mut byte = [0];
    File::open(path).unwrap().read_exact_at(&mut byte, offset).unwrap();
    overwrite(path, offset, &[byte[0] ^ (1 << bit)]);
}

pub(super) fn overwrite(path: &Path, offset: u64, bytes: &[u8]) {
    File::options().write(true).open(path).unwrap().write_all_at(bytes, offset).unwrap();
}

pub(super) fn truncate(path: &Path, length: u64) {
    File::options().write(true).open(path).unwrap().set_len(length).unwrap();
}
