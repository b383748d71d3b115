//! The kinds of damage, and what each must lead to.

use std::fs;
use std::path::Path;

use super::layout::{self, DATABASE, LOG, PAGE};
use super::{files, sample};

/// The unit in which disks write, in bytes.
const SECTOR: u64 = 512;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    FlippedValue,
    FlippedKey,
    FlippedInnerPage,
    FlippedMemberList,
    TruncatedDatabase,
    MissingDatabase,
    /// An earlier state of the database, from which the log still continues.
    OlderDatabase,
    FlippedLargeValue,
    ZeroedLargeValue,
    CutValueSegment,
    MissingValueSegment,
    FlippedLog,
    /// Synced records follow the sector.
    ZeroedLogSector,
    /// The log ends after a whole record, so it looks healthy.
    CutLog,
    /// The last one of several.
    MissingLogSegment,
    MissingLog,
    EmptyDirectory,
    OlderDirectory,
    /// The other member runs.
    DirectoryOfPeer,
}

/// The way in which a member becomes healthy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// It needs no repair.
    Harmless,
    /// It reports the damage, gets a database, and keeps its id.
    NewDatabase,
    /// It reports the damage, and gets a new id.
    NewId,
    /// It has no files that could show damage, and gets a new id.
    Newcomer,
}

/// The earlier state that some kinds of damage need.
pub(super) struct Earlier<'a> {
    /// An offset in the last segment of the log, after which many records were synced.
    pub(super) log_offset: u64,
    /// The copy of a data directory.
    pub(super) copy: &'a Path,
}

impl Damage {
    pub(super) const ALL: [Self; 19] = [
        Self::FlippedValue,
        Self::FlippedKey,
        Self::FlippedInnerPage,
        Self::FlippedMemberList,
        Self::TruncatedDatabase,
        Self::MissingDatabase,
        Self::OlderDatabase,
        Self::FlippedLargeValue,
        Self::ZeroedLargeValue,
        Self::CutValueSegment,
        Self::MissingValueSegment,
        Self::FlippedLog,
        Self::ZeroedLogSector,
        Self::CutLog,
        Self::MissingLogSegment,
        Self::MissingLog,
        Self::EmptyDirectory,
        Self::OlderDirectory,
        Self::DirectoryOfPeer,
    ];

    pub(super) const fn outcome(self) -> Outcome {
        match self {
            Self::OlderDatabase => Outcome::Harmless,
            Self::EmptyDirectory => Outcome::Newcomer,
            Self::FlippedLog
            | Self::ZeroedLogSector
            | Self::CutLog
            | Self::MissingLogSegment
            | Self::MissingLog
            | Self::OlderDirectory
            | Self::DirectoryOfPeer => Outcome::NewId,
            _ => Outcome::NewDatabase,
        }
    }

    /// Returns whether it exchanges a directory. That needs a stopped member.
    pub(super) const fn needs_stop(self) -> bool {
        matches!(
            self,
            Self::OlderDatabase | Self::EmptyDirectory | Self::OlderDirectory | Self::DirectoryOfPeer
        )
    }

    pub(super) fn apply(self, data_dir: &Path, earlier: &Earlier<'_>) {
        let database = data_dir.join(DATABASE);
        let large = || layout::in_values(data_dir, sample::middle_of_large()).into_iter();
        let log = || layout::log_segments(data_dir).pop().unwrap();
        match self {
            Self::FlippedValue => files::flip_text(&database, sample::SMALL_VALUE.as_bytes()),
            Self::FlippedKey => files::flip_text(&database, sample::SMALL_KEY.as_bytes()),
            Self::FlippedInnerPage => {
                layout::keys_of_inner_pages(&database)
                    .into_iter()
                    .for_each(|key| files::flip(&database, key + 5, 0));
            }
            Self::FlippedMemberList => files::flip_text(&database, b"http://127.0.0.1"),
            Self::TruncatedDatabase => files::truncate(&database, 16 * PAGE as u64),
            Self::MissingDatabase => fs::remove_file(database).unwrap(),
            Self::OlderDatabase => {
                fs::copy(earlier.copy.join(DATABASE), database).unwrap();
            }
            Self::FlippedLargeValue => large().for_each(|(path, offset)| files::flip(&path, offset, 0)),
            Self::ZeroedLargeValue => {
                large().for_each(|(path, offset)| files::overwrite(&path, offset, &[0; PAGE]))
            }
            Self::CutValueSegment => {
                large().take(1).for_each(|(path, offset)| files::truncate(&path, offset))
            }
            Self::MissingValueSegment => large().take(1).for_each(|(path, _)| fs::remove_file(path).unwrap()),
            // This is the checksum of a record.
            Self::FlippedLog => files::flip(&log(), earlier.log_offset + 11, 0),
            Self::ZeroedLogSector => {
                files::overwrite(&log(), earlier.log_offset.next_multiple_of(SECTOR), &[0; SECTOR as usize]);
            }
            Self::CutLog => files::truncate(&log(), earlier.log_offset),
            Self::MissingLogSegment => fs::remove_file(log()).unwrap(),
            Self::MissingLog => fs::remove_dir_all(data_dir.join(LOG)).unwrap(),
            Self::EmptyDirectory => fs::remove_dir_all(data_dir).unwrap(),
            Self::OlderDirectory | Self::DirectoryOfPeer => files::copy(earlier.copy, data_dir),
        }
    }
}
