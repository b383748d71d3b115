//! Checks all files of a log that is not open.

use std::path::Path;

use crate::cursor::Cursor;
use crate::disk::Disk;
use crate::read::{read_segment, scan};
use crate::{Corruption, Metadata, OpenError, Record, open};

/// A log without corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verified {
    /// Member and cluster that the log belongs to.
    pub metadata: Metadata,
    /// The number of segments.
    pub segments: usize,
    /// The size of their records, in bytes.
    pub bytes: u64,
    /// The index of the last entry, or of the snapshot mark that replaces it.
    pub last_index: u64,
    /// Whether the last write is torn. This is no corruption: opening the log repairs it.
    pub torn: bool,
}

/// Checks that [`Wal::open`](crate::Wal::open) accepts the log with this `at_or_before`, and also reads the older
/// segments, which that skips. Changes nothing and takes no locks.
///
/// # Errors
/// Those of [`read_only`](crate::read_only).
pub fn verify(disk: &dyn Disk, dir: &Path, at_or_before: u64) -> Result<Verified, OpenError> {
    let names = open::names(disk, dir)?;
    let (mut crc, mut bytes, mut torn) = (None, 0, false);
    let mut types = TypeCheck::default();
    for &name in &names {
        let (content, last) = (read_segment(disk, dir, name)?, names.last() == Some(&name));
        let scanned =
            scan(&content, crc.or_else(|| name.first_crc()), last, |_, record| types.check(&record))
                .map_err(|(offset, damage)| OpenError::Damaged { path: name.path(dir), offset, damage })?;
        (crc, torn) = (Some(scanned.crc), scanned.torn || !scanned.lost_words.is_empty());
        bytes += scanned.end;
    }
    let log = open::read_only(disk, dir, at_or_before)?;
    Ok(Verified { metadata: log.metadata, segments: names.len(), bytes, last_index: log.last_index(), torn })
}

/// The rules that need no entries in memory. They find a changed record type, which no checksum covers, and a segment of
/// another log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TypeCheck {
    metadata: Option<Metadata>,
    /// It only sees the hard states. An entry without data that is read as a hard state has term 0.
    states: Cursor,
}

impl TypeCheck {
    pub(crate) fn check(&mut self, record: &Record) -> Result<(), Corruption> {
        match record {
            Record::Metadata(metadata) if *self.metadata.get_or_insert(*metadata) != *metadata => {
                Err(Corruption::Metadata)
            }
            Record::HardState(state) => self.states.state(*state).map(drop),
            _ => Ok(()),
        }
    }
}
