//! Finds places in the files of a member.

use std::fs::{self, File};
use std::io::{BufReader, Read as _};
use std::path::{Path, PathBuf};

use super::files;

pub(super) const DATABASE: &str = "member/snap/db";
pub(super) const VALUES: &str = "member/snap/values";
pub(super) const LOG: &str = "member/wal";
/// The times of the latest repairs.
pub(super) const REPAIRS: &str = "repairs";

/// The size of a page of redb, and of a block of the file system, in bytes.
pub(super) const PAGE: usize = 4096;

/// Returns the segments of the log, oldest first.
pub(super) fn log_segments(data_dir: &Path) -> Vec<PathBuf> {
    files::below(&data_dir.join(LOG)).into_iter().filter(|path| is_log_segment(path)).collect()
}

pub(super) fn is_log_segment(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "wal")
}

/// Returns the end of the last record in a segment of the log. Zeros follow it.
pub(super) fn end_of_records(segment: &Path) -> u64 {
    let (mut reader, mut word, mut end) = (BufReader::new(File::open(segment).unwrap()), [0; 8], 0);
    while reader.read_exact(&mut word).is_ok() && word != [0; 8] {
        // The highest byte describes the padding.
        let length = (u64::from_le_bytes(word) << 8 >> 8).next_multiple_of(8);
        reader.seek_relative(length.cast_signed()).unwrap();
        end += 8 + length;
    }
    end
}

/// Returns each value segment that contains `text`, with its offset.
pub(super) fn in_values(data_dir: &Path, text: &[u8]) -> Vec<(PathBuf, u64)> {
    let places = |path: PathBuf| {
        let offsets = files::offsets(&fs::read(&path).unwrap(), text);
        offsets.into_iter().map(move |offset| (path.clone(), offset))
    };
    let found: Vec<_> = files::below(&data_dir.join(VALUES)).into_iter().flat_map(places).collect();
    assert!(!found.is_empty(), "no segment has the value");
    found
}

/// Returns the offset of the first key in each inner page of the database, also in the unused ones.
///
/// # Source
/// redb `docs/design.md`, "Branch page".
pub(super) fn keys_of_inner_pages(database: &Path) -> Vec<u64> {
    const BRANCH: u8 = 2;
    let first_key = |(number, page): (usize, &[u8])| {
        let keys = usize::from(u16::from_le_bytes([page[2], page[3]]));
        let start = 8 + (keys + 1) * (16 + 8) + keys * 4;
        // The keys are revisions, whose highest bytes are zero.
        let is_inner = page[0] == BRANCH && keys > 0 && page.get(start..start + 5)? == [0; 5];
        is_inner.then_some((number * PAGE + start) as u64)
    };
    let found: Vec<_> =
        fs::read(database).unwrap().chunks_exact(PAGE).enumerate().filter_map(first_key).collect();
    assert!(
        found.len() >= 3,
        "the tree needs two levels of inner pages, so that some are never written again"
    );
    found
}

/// Returns the files that only exist during a repair.
pub(super) fn kept_files(data_dir: &Path) -> Vec<&'static str> {
    let names = [
        "member/corrupt",
        "member/repaired",
        "member/retired",
        "member/copied",
        "member/snap/corrupt",
        "member/snap/corrupt-earlier",
        "member.removed",
        "member.removed-again",
    ];
    names.into_iter().filter(|name| data_dir.join(name).exists()).collect()
}
