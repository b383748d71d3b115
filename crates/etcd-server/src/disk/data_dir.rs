//! The data directory, which contains the WAL and the database of a member.

use std::fs::{self, DirBuilder};
use std::io;
use std::ops::Deref;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use etcd_convert::Location;
use etcd_membership::Timeline;
use etcd_newcomer::Files;
use tracing::warn;

/// The paths in a data directory. They are the same as in etcd.
#[derive(Debug, Clone)]
pub(crate) struct DataDir(Location);

impl Deref for DataDir {
    type Target = Location;

    fn deref(&self) -> &Location {
        &self.0
    }
}

/// The data directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DataDirError {
    /// A directory cannot be created or read.
    #[error("cannot use data directory {path}; check --data-dir, --wal-dir and the owner of the directory")]
    Unusable {
        /// The directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The directory belongs to a v2 proxy.
    #[error("data directory {path} belongs to a v2 proxy, which this server does not have")]
    Proxy {
        /// The directory.
        path: PathBuf,
    },
    /// `etcdutl` was interrupted while it created the member.
    #[error(
        "an interrupted etcdutl has left {path}; repeat its command, or delete this directory to start without data"
    )]
    Unfinished {
        /// The incomplete directory.
        path: PathBuf,
    },
    /// There is a WAL, but no database.
    #[error("database file ({path}) of the backend is missing")]
    DatabaseMissing {
        /// The expected path.
        path: PathBuf,
    },
}

impl DataDir {
    /// Returns the paths. Creates nothing.
    pub(crate) fn locate(data_dir: &Path, wal_dir: Option<&Path>) -> Self {
        Self(Location::new(data_dir, wal_dir))
    }

    /// Creates missing directories with mode 0700, and logs a warning for unexpected files. Removes incomplete
    /// databases from the leader, which sends them again.
    ///
    /// # Errors
    /// [`DataDirError`] if a directory cannot be used.
    pub(crate) fn prepare(&self) -> Result<(), DataDirError> {
        create(&self.root)?;
        check_mode(&self.root)?;
        self.check_unfinished()?;
        check_entries(&self.root)?;
        create(&self.snap)?;
        if let Some(parent) = self.wal.parent() {
            create(parent)?;
        }
        remove_unfinished(&self.snap)
    }

    /// Returns an error if `etcdutl` has started to restore a member, but has not finished.
    fn check_unfinished(&self) -> Result<(), DataDirError> {
        let path = self.unfinished().member;
        let exists = |path: &Path| path.try_exists().map_err(|source| unusable(path, source));
        if exists(&path)? && !exists(&self.member)? {
            return Err(DataDirError::Unfinished { path });
        }
        Ok(())
    }

    /// Replaces the timeline of the database. The floors of the former one are forgotten.
    ///
    /// # Errors
    /// If it cannot be written.
    pub(crate) fn set_timeline(&self, timeline: Timeline) -> Result<(), etcd_files::FileError> {
        etcd_files::remove_durably(&self.snap.join(etcd_recovery::floors::Record::FILE))?;
        etcd_snapshot::write_timeline(&self.snap, timeline)
    }

    /// Returns the files that the autopilot keeps here.
    pub(crate) fn autopilot_files(&self) -> Files {
        Files(self.0.clone())
    }

    /// Removes a database to which nothing was applied.
    ///
    /// # Errors
    /// `Unusable` if it cannot be removed.
    pub(crate) fn discard_database(&self) -> Result<(), DataDirError> {
        fs::remove_file(&self.database).map_err(|source| unusable(&self.database, source))
    }

    /// Checks that the database exists.
    ///
    /// # Errors
    /// `DatabaseMissing` if it does not.
    pub(crate) fn require_database(&self) -> Result<(), DataDirError> {
        match self.database.try_exists() {
            Ok(true) => Ok(()),
            Ok(false) => Err(DataDirError::DatabaseMissing { path: self.database.clone() }),
            Err(source) => Err(unusable(&self.database, source)),
        }
    }
}

fn create(path: &Path) -> Result<(), DataDirError> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(|source| unusable(path, source))
}

fn check_mode(path: &Path) -> Result<(), DataDirError> {
    let mode = fs::metadata(path).map_err(|source| unusable(path, source))?.permissions().mode() & 0o777;
    if mode & 0o077 != 0 {
        warn!(path = %path.display(), mode = format!("{mode:o}"), "check file permission: others may read the data directory; its mode should be 700");
    }
    Ok(())
}

fn check_entries(path: &Path) -> Result<(), DataDirError> {
    let unexpected = unexpected_entries(path)?;
    if !unexpected.is_empty() {
        warn!(path = %path.display(), entries = unexpected.join(", "), "found invalid file under data directory");
    }
    Ok(())
}

fn unexpected_entries(path: &Path) -> Result<Vec<String>, DataDirError> {
    let mut unexpected = Vec::new();
    for entry in fs::read_dir(path).map_err(|source| unusable(path, source))? {
        let name = entry.map_err(|source| unusable(path, source))?.file_name();
        match name.to_str() {
            Some("member" | "fixtures" | "lost+found" | etcd_repair::HISTORY_FILE) => {}
            Some("proxy") => return Err(DataDirError::Proxy { path: path.to_owned() }),
            Some(name) if Files::is_former(name) => {}
            _ if etcd_convert::is_kept(&name) => {}
            _ => unexpected.push(name.to_string_lossy().into_owned()),
        }
    }
    Ok(unexpected)
}

fn remove_unfinished(snap: &Path) -> Result<(), DataDirError> {
    for entry in fs::read_dir(snap).map_err(|source| unusable(snap, source))? {
        let path = entry.map_err(|source| unusable(snap, source))?.path();
        if path
            .file_name()
            .and_then(|name| name.to_str())
            .is_some_and(|name| name.ends_with(etcd_snapshot::RECEIVED_SUFFIX))
        {
            fs::remove_file(&path).map_err(|source| unusable(&path, source))?;
        }
    }
    Ok(())
}

fn unusable(path: &Path, source: io::Error) -> DataDirError {
    DataDirError::Unusable { path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_are_private_and_leftovers_go() -> anyhow::Result<()> {
        let root = tempfile::tempdir()?;
        let path = root.path().join("a/b.etcd");
        let dir = DataDir::locate(&path, None);
        assert!(!path.try_exists()?, "locating creates nothing");
        dir.prepare()?;
        for made in [&path, &path.join("member"), &dir.snap] {
            assert_eq!(fs::metadata(made)?.permissions().mode() & 0o777, 0o700, "{}", made.display());
        }
        let leftover = etcd_snapshot::received_path(&dir.snap, 0x2a);
        fs::write(&leftover, "half")?;
        fs::write(&dir.database, "")?;
        dir.prepare()?;
        assert!(!leftover.try_exists()?);
        dir.require_database()?;
        Ok(())
    }

    #[test]
    fn only_unknown_files_cause_a_warning() -> anyhow::Result<()> {
        let root = tempfile::tempdir()?;
        for name in ["member", "member.go-20260102-030405.678", "member.rust-20260102-030405.678", "other"] {
            fs::create_dir(root.path().join(name))?;
        }
        assert_eq!(unexpected_entries(root.path())?, ["other"]);
        Ok(())
    }

    #[test]
    fn a_proxy_directory_and_a_lost_database_are_refused() -> anyhow::Result<()> {
        let root = tempfile::tempdir()?;
        let dir = DataDir::locate(root.path(), None);
        let error = dir.require_database().err();
        assert!(matches!(error, Some(DataDirError::DatabaseMissing { .. })), "{error:?}");
        let unfinished = root.path().join("member.unfinished");
        fs::create_dir(&unfinished)?;
        let error = dir.prepare().err();
        assert!(matches!(error, Some(DataDirError::Unfinished { .. })), "{error:?}");
        fs::remove_dir(&unfinished)?;
        fs::create_dir(root.path().join("proxy"))?;
        let error = dir.prepare().err();
        assert!(matches!(error, Some(DataDirError::Proxy { .. })), "{error:?}");
        Ok(())
    }
}
