//! The paths of a member.

use std::path::{Path, PathBuf};

use etcd_files::{At as _, FileError};
use etcd_storage::{SEGMENT_SUFFIX, values_directory};

use crate::{ConvertError, Kind, SEAL};

/// The paths of a member. They are the same for both servers.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Location {
    /// `--data-dir`
    pub root: PathBuf,
    /// `<data-dir>/member`
    pub member: PathBuf,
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
        Self::with_member(data_dir, "member", wal_dir.map(Path::to_owned))
    }

    /// Returns the paths of the member while `etcdutl` creates it. If only these exist, the server refuses to start.
    #[must_use]
    pub fn unfinished(&self) -> Self {
        let wal =
            self.has_wal_dir().then(|| self.wal.components().as_path().with_added_extension("unfinished"));
        Self::with_member(&self.root, "member.unfinished", wal)
    }

    /// Returns whether the log is not at its usual path.
    pub fn has_wal_dir(&self) -> bool {
        self.wal != self.member.join("wal")
    }

    fn with_member(root: &Path, name: &str, wal: Option<PathBuf>) -> Self {
        let member = root.join(name);
        let (wal, snap) = (wal.unwrap_or_else(|| member.join("wal")), member.join("snap"));
        Self { root: root.to_owned(), member, wal, database: snap.join("db"), snap }
    }

    /// Returns the server that the database belongs to. `None` if there is no database, or if it is of neither.
    ///
    /// # Errors
    /// If the file cannot be read, or if one of the directories is the original that a conversion has kept.
    pub fn kind(&self) -> Result<Option<Kind>, ConvertError> {
        // An original can be named as the WAL directory, renamed to `member`, or named as the data directory.
        for wal in [&self.wal, &self.member.join("wal"), &self.root.join("wal")] {
            let seal = wal.join(SEAL);
            if etcd_files::exists(&seal)? {
                return Err(ConvertError::Outdated { seal });
            }
        }
        Ok(if etcd_files::exists(&self.database)? { Kind::of(&self.database)? } else { None })
    }

    /// Returns the path of the new database while it is written.
    pub(crate) fn new_database(&self) -> PathBuf {
        self.database.with_extension("unfinished")
    }

    /// Returns the segments of the log, oldest first.
    pub(crate) fn segments(&self) -> Result<Vec<PathBuf>, FileError> {
        etcd_files::list(&self.wal, &[".wal"])
    }

    /// Returns the files with the large values of this server's databases.
    pub(crate) fn value_segments(&self) -> Result<Vec<PathBuf>, FileError> {
        etcd_files::list(&values_directory(&self.database), &[SEGMENT_SUFFIX])
    }

    /// Removes these files and their directory. The database must be one of Go's etcd.
    pub(crate) fn remove_values(&self) -> Result<(), FileError> {
        let directory = values_directory(&self.database);
        self.value_segments()?.iter().try_for_each(|path| etcd_files::remove(path))?;
        if directory.is_symlink() || !etcd_files::exists(&directory)? {
            return Ok(());
        }
        std::fs::remove_dir(&directory).at("remove", &directory)
    }

    /// Returns the snapshots of Go's etcd, and received databases that are not in use.
    pub(crate) fn snapshots(&self) -> Result<Vec<PathBuf>, FileError> {
        etcd_files::list(&self.snap, &[".snap", ".snap.db"])
    }

    /// Returns the path of a `.snap` file of Go's etcd.
    pub(crate) fn snap_file(&self, term: u64, index: u64) -> PathBuf {
        self.snap.join(format!("{term:016x}-{index:016x}.snap"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_those_of_etcd() {
        let usual = Location::new(Path::new("default.etcd"), None);
        assert_eq!(usual.wal, Path::new("default.etcd/member/wal"));
        assert_eq!(usual.database, Path::new("default.etcd/member/snap/db"));
        assert_eq!(usual.unfinished().wal, Path::new("default.etcd/member.unfinished/wal"));
        let separate = Location::new(Path::new("default.etcd"), Some(Path::new("/disk/log.1/")));
        assert_eq!(separate.unfinished().wal, Path::new("/disk/log.1.unfinished"));
    }
}
