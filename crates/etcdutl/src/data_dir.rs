//! Locks an empty data directory, and creates a member in it.
//!
//! New files are written to a temporary directory, synced, and then renamed. So there is always a complete
//! member, or none.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use etcd_convert::{DirectoryLock, Location, Owner};
use etcd_files::sync_directory;

/// A data directory that is locked for other `etcdutl` processes.
pub(crate) struct DataDir {
    paths: Location,
    _lock: DirectoryLock,
}

/// A new member in temporary directories.
pub(crate) struct Staged {
    /// The temporary paths.
    pub(crate) paths: Location,
    target: Location,
    /// The user of the server.
    owner: Owner,
}

impl DataDir {
    /// Creates a directory if necessary, and locks it. It must be empty, except for the temporary files of an
    /// interrupted restore.
    pub(crate) fn lock_empty(root: &Path) -> Result<Self> {
        let refused = || format!("data-dir \"{}\" not empty or could not be read", root.display());
        create(root)?;
        let directory = Self { paths: Location::new(root, None), _lock: DirectoryLock::take(root)? };
        let leftover = directory.paths.unfinished().member;
        for entry in fs::read_dir(root).with_context(refused)? {
            let path = entry.with_context(refused)?.path();
            if path != leftover && path.file_name().is_none_or(|name| name != "lost+found") {
                bail!(refused());
            }
        }
        Ok(directory)
    }

    /// Creates the temporary directories for a new member. `wal_dir` is the WAL directory, if it is not in
    /// the directory of the member.
    pub(crate) fn stage(&self, wal_dir: Option<&Path>) -> Result<Staged> {
        let target = Location::new(&self.paths.root, self.separate(wal_dir)?.as_deref());
        // A new member gets the owner of the data directory, which packages create for the server.
        let staged = Staged { paths: target.unfinished(), owner: Owner::of(&target.root)?, target };
        staged.directories().try_for_each(|(temporary, _)| remove(temporary))?;
        create(&staged.paths.snap)?;
        Ok(staged)
    }

    /// Returns the real path of a WAL directory, unless it is the usual one.
    fn separate(&self, wal_dir: Option<&Path>) -> Result<Option<PathBuf>> {
        // The directories of a new member do not exist yet.
        let real = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path));
        let member = real(&self.paths.member)?;
        match wal_dir.map(real).transpose()? {
            Some(wal) if wal.strip_prefix(&member) == self.paths.wal.strip_prefix(&self.paths.member) => {
                Ok(None)
            }
            Some(wal) if wal.starts_with(&member) => {
                bail!("move the WAL directory out of {} first", member.display())
            }
            wal => Ok(wal),
        }
    }
}

impl Staged {
    /// Renames the directories to their final names, which must not exist. The log comes first: if the
    /// database is missing, the server reports an error, but if the log is missing, it would start a new
    /// cluster.
    pub(crate) fn install(self) -> Result<()> {
        for (temporary, _) in self.directories() {
            self.owner.apply_to_directory(temporary)?;
        }
        sync_directory(&self.paths.snap)?;
        sync_directory(&self.paths.member)?;
        for (from, to) in self.directories() {
            fs::rename(from, to)
                .with_context(|| format!("cannot rename {} to {}", from.display(), to.display()))?;
            sync_directory(parent(to))?;
        }
        Ok(())
    }

    /// Returns the temporary and the final name of each directory that is renamed.
    fn directories(&self) -> impl Iterator<Item = (&PathBuf, &PathBuf)> {
        let wal = self.target.has_wal_dir().then_some((&self.paths.wal, &self.target.wal));
        wal.into_iter().chain([(&self.paths.member, &self.target.member)])
    }
}

/// Creates a directory that only its owner can access.
pub(crate) fn create(path: &Path) -> Result<()> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
    created.with_context(|| format!("cannot create {}", path.display()))
}

fn remove(path: &Path) -> Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("cannot remove {}", path.display())),
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

#[cfg(test)]
mod tests;
