//! The paths of a member.

use std::path::{Path, PathBuf};

use crate::files::{self, FileError};
use crate::{ConvertError, Kind, SEAL};

/// The paths of a member. They are the same for both servers.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Location {
    /// `--data-dir`
    pub root: PathBuf,
    /// `<data-dir>/member/wal`, or `--wal-dir`.
    pub wal: PathBuf,
    /// `<data-dir>/member/snap`
    pub snap: PathBuf,
    /// `<data-dir>/member/snap/db`
    pub database: PathBuf,
}

impl Location {
    /// Returns the paths. Creates nothing.
    pub fn new(data_dir: &Path, wal_dir: Option<&Path>) -> Self {
        let member = data_dir.join("member");
        let snap = member.join("snap");
        Self {
            root: data_dir.to_owned(),
            wal: wal_dir.map_or_else(|| member.join("wal"), Path::to_owned),
            database: snap.join("db"),
            snap,
        }
    }

    /// Returns the server that the database belongs to. `None` if there is no database, or if it is of neither.
    ///
    /// # Errors
    /// If the file cannot be read, or if one of the directories is the original that a conversion has kept.
    pub fn kind(&self) -> Result<Option<Kind>, ConvertError> {
        // An original can be named as the WAL directory, renamed to `member`, or named as the data directory.
        for wal in [&self.wal, &self.root.join("member/wal"), &self.root.join("wal")] {
            let seal = wal.join(SEAL);
            if files::exists(&seal)? {
                return Err(ConvertError::Outdated { seal });
            }
        }
        Ok(if files::exists(&self.database)? { Kind::of(&self.database)? } else { None })
    }

    /// Returns the path of the new database while it is written.
    pub(crate) fn new_database(&self) -> PathBuf {
        self.database.with_extension("unfinished")
    }

    /// Returns the segments of the log, oldest first.
    pub(crate) fn segments(&self) -> Result<Vec<PathBuf>, FileError> {
        files::list(&self.wal, &[".wal"])
    }

    /// Returns the snapshots of Go's etcd, and received databases that are not in use.
    pub(crate) fn snapshots(&self) -> Result<Vec<PathBuf>, FileError> {
        files::list(&self.snap, &[".snap", ".snap.db"])
    }

    /// Returns the path of a `.snap` file of Go's etcd.
    pub(crate) fn snap_file(&self, term: u64, index: u64) -> PathBuf {
        self.snap.join(format!("{term:016x}-{index:016x}.snap"))
    }
}
