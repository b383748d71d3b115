//! Segment files: their names and their order.

use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{Disk, DiskFile};
use crate::error::{At as _, DiskError};

/// The name of a new segment until its header is durable.
pub(crate) const TEMPORARY: &str = "0.tmp";

/// The name of a segment: `<seq>-<index>.wal`, both 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SegmentName {
    /// Number of the segment, counted from 0.
    pub(crate) seq: u64,
    /// Index of the first entry in the segment, unless that entry replaces earlier ones.
    pub(crate) index: u64,
}

impl SegmentName {
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let (seq, index) = name.strip_suffix(".wal")?.split_once('-')?;
        Some(Self { seq: parse_hex(seq)?, index: parse_hex(index)? })
    }

    /// Returns the checksum before the segment's first record, if it is known: the first segment starts at 0.
    pub(crate) fn first_crc(self) -> Option<u32> {
        (self.seq == 0).then_some(0)
    }

    pub(crate) fn path(self, dir: &Path) -> PathBuf {
        dir.join(self.to_string())
    }
}

impl std::fmt::Display for SegmentName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:016x}-{:016x}.wal", self.seq, self.index)
    }
}

/// An open segment. It stays open, and therefore locked, until it is released.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) name: SegmentName,
    pub(crate) file: Box<dyn DiskFile>,
}

/// Returns the names of the segments in `dir`, oldest first. Ignores other files.
pub(crate) fn list(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<SegmentName>> {
    let mut names: Vec<_> = disk.list(dir)?.iter().filter_map(|name| SegmentName::parse(name)).collect();
    names.sort_unstable();
    Ok(names)
}

/// Removes unfinished segments that a killed process left in `dir`. Go's etcd uses a second name for them.
pub(crate) fn remove_temporary(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    [TEMPORARY, "1.tmp"].into_iter().try_for_each(|name| remove(disk, &dir.join(name)))
}

/// Removes a file, unless it is gone already.
pub(crate) fn remove(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    match disk.remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.at(path),
    }
}

/// Returns the position of the segment from which the log must be read to find all entries after `index`.
pub(crate) fn position_of(
    mut names: impl DoubleEndedIterator<Item = SegmentName> + ExactSizeIterator,
    index: u64,
) -> usize {
    names.rposition(|name| name.index <= index).unwrap_or(0)
}

fn parse_hex(digits: &str) -> Option<u64> {
    let valid = digits.len() == 16 && digits.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    valid.then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::SegmentName;

    #[test]
    fn names() {
        let name = SegmentName { seq: 10, index: 0xabc };
        assert_eq!(name.to_string(), "000000000000000a-0000000000000abc.wal");
        assert_eq!(SegmentName::parse(&name.to_string()), Some(name));
        for bad in [
            "",
            "0.tmp",
            "a-b.wal",
            "000000000000000a-0000000000000abc.wal.broken",
            "+00000000000000a-0000000000000abc.wal",
        ] {
            assert_eq!(SegmentName::parse(bad), None, "{bad}");
        }
    }
}
