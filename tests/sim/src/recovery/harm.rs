//! The ways in which a disk loses or changes data.

use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use etcd_recovery::Part;
use etcd_wal::{Disk as _, decode_all};

use crate::data_dir::{DataDir, WAL_DIR};
use crate::requests::KEY_PREFIX;
use crate::rng::Rng;
use crate::setup::Databases;

const SECTOR: usize = 512;

/// Damage of one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// A bit is flipped in the keys of the database.
    FlippedRows,
    /// A bit is flipped in each segment with large values.
    FlippedValues,
    /// The database is cut.
    CutDatabase,
    /// The database is deleted.
    MissingDatabase,
    /// The database is an older copy.
    OldDatabase,
    /// A bit is flipped in the log.
    FlippedRecord,
    /// A sector of the log has zeros.
    ZeroedSector,
    /// The last records of the log have zeros, as if they had never been written.
    LostTail,
    /// The last segment of the log is cut.
    CutLog,
    /// A segment of the log is deleted.
    MissingSegment,
    /// The log is deleted.
    MissingLog,
    /// The log is an older copy.
    OldLog,
    /// The whole directory is an older copy.
    OldCopy,
    /// The directory is empty.
    Wiped,
    /// The files of the floors and of the timeline are deleted. That must not start a repair.
    MissingSideFiles,
}

impl Harm {
    /// All kinds of damage.
    pub const ALL: [Self; 15] = [
        Self::FlippedRows,
        Self::FlippedValues,
        Self::CutDatabase,
        Self::MissingDatabase,
        Self::OldDatabase,
        Self::FlippedRecord,
        Self::ZeroedSector,
        Self::LostTail,
        Self::CutLog,
        Self::MissingSegment,
        Self::MissingLog,
        Self::OldLog,
        Self::OldCopy,
        Self::Wiped,
        Self::MissingSideFiles,
    ];

    /// Returns the part that may need a repair. Only damage of the log may cost the id.
    pub const fn part(self) -> Option<Part> {
        match self {
            Self::FlippedRows
            | Self::FlippedValues
            | Self::CutDatabase
            | Self::MissingDatabase
            | Self::OldDatabase => Some(Part::Database),
            Self::MissingSideFiles => None,
            _ => Some(Part::Log),
        }
    }

    /// Returns whether this can happen to a running member.
    pub(super) const fn can_hit_running(self) -> bool {
        !matches!(
            self,
            Self::OldDatabase | Self::OldLog | Self::OldCopy | Self::Wiped | Self::MissingSideFiles
        )
    }

    pub(super) fn apply(self, dir: &mut DataDir, old: DataDir, databases: Databases, rng: &mut Rng) {
        match self {
            Self::FlippedRows | Self::FlippedValues | Self::CutDatabase => match dir.database.path() {
                Some(path) => self.change_database(&path).expect("a writable directory"),
                None => dir.database.is_damaged = true,
            },
            Self::MissingDatabase => {
                let removed =
                    dir.database.path().map(fs::remove_file).transpose().expect("a writable directory");
                (dir.database.has_file, dir.database.is_damaged) = (false, removed.is_none());
            }
            Self::OldDatabase => dir.database = old.database,
            Self::FlippedRecord | Self::ZeroedSector | Self::LostTail | Self::CutLog => {
                self.change_log(dir, rng)
            }
            Self::MissingSegment => dir.disk.remove_file(&segment(dir, rng)).expect("a healthy disk"),
            Self::MissingLog => dir.disk.remove_dir(Path::new(WAL_DIR)).expect("a healthy disk"),
            Self::OldLog => dir.disk = old.disk,
            Self::OldCopy => *dir = old,
            Self::Wiped => *dir = DataDir::empty(dir.id, dir.lineage, databases),
            Self::MissingSideFiles => (dir.floors, dir.timeline) = Default::default(),
        }
    }

    /// The places of rows differ between runs, so the damage follows the content.
    fn change_database(self, path: &Path) -> io::Result<()> {
        match self {
            Self::FlippedRows => {
                let content = fs::read(path)?;
                let texts = content.windows(KEY_PREFIX.len()).enumerate();
                texts
                    .filter(|(_, text)| *text == KEY_PREFIX.as_bytes())
                    .try_for_each(|(at, _)| flip(path, at as u64))
            }
            Self::FlippedValues => {
                let segments =
                    fs::read_dir(etcd_storage::values_directory(path)).into_iter().flatten().flatten();
                let filled = segments
                    .filter_map(|file| Some((file.path(), file.metadata().ok()?.len().checked_sub(1)?)));
                filled.into_iter().try_for_each(|(path, last)| flip(&path, last))
            }
            _ => fs::OpenOptions::new().write(true).open(path)?.set_len(3 * 4096),
        }
    }

    fn change_log(self, dir: &DataDir, rng: &mut Rng) {
        let is_at_end = matches!(self, Self::LostTail | Self::CutLog);
        let path = if is_at_end { dir.segments().pop().expect("a log") } else { segment(dir, rng) };
        let mut bytes = dir.disk.read(&path).expect("a healthy disk");
        let decoded = decode_all(&bytes);
        // The end is the hard part: a crash may have torn it.
        let reach = if rng.chance(500) { decoded.end.min(1500) } else { decoded.end };
        let at = decoded.end.saturating_sub(1 + rng.below(reach));
        let record = decoded.records.iter().map(|record| record.offset).rfind(|offset| *offset <= at);
        let [at, record] = [at, record.unwrap_or(0)].map(|offset| usize::try_from(offset).unwrap_or(0));
        match self {
            Self::FlippedRecord => bytes[at] ^= 1 << rng.below(8),
            Self::ZeroedSector => {
                bytes.chunks_mut(SECTOR).nth(at / SECTOR).into_iter().for_each(|it| it.fill(0))
            }
            Self::LostTail => bytes[record..].fill(0),
            _ => bytes.truncate(at),
        }
        dir.disk.put(&path, &bytes).expect("a healthy disk");
    }
}

/// Returns a random segment of the log, usually the last one.
fn segment(dir: &DataDir, rng: &mut Rng) -> PathBuf {
    let mut segments = dir.segments();
    let older = if rng.chance(600) { 0 } else { rng.below(segments.len() as u64) };
    segments.remove(segments.len() - 1 - usize::try_from(older).unwrap_or(0))
}

fn flip(path: &Path, at: u64) -> io::Result<()> {
    let (file, mut byte) = (fs::OpenOptions::new().read(true).write(true).open(path)?, [0]);
    file.read_exact_at(&mut byte, at)?;
    file.write_all_at(&[byte[0] ^ 1], at)
}
