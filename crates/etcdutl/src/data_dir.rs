//! Locks an empty data directory, and creates a member in it.
//!
//! New files are written to a temporary directory, synced, and then renamed. So there is always a complete
//! member, or none.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use etcd_convert::{DirectoryLock, Owner, sync_directory};

/// The suffix of a temporary directory. If there is such a directory but no complete one, the server refuses
/// to start.
const UNFINISHED: &str = ".unfinished";

/// A data directory that is locked for other `etcdutl` processes.
pub(crate) struct DataDir {
    root: PathBuf,
    _lock: DirectoryLock,
}

/// The temporary directories of a new member.
pub(crate) struct Staged {
    member: StagedDir,
    /// The WAL directory, if it is not in the directory of the member.
    wal: Option<StagedDir>,
    /// The user of the server.
    owner: Owner,
}

/// The final and the temporary name of a directory.
struct StagedDir {
    name: PathBuf,
    unfinished: PathBuf,
}

impl DataDir {
    /// Creates a directory if necessary, and locks it. It must be empty, except for the temporary files of an
    /// interrupted restore.
    pub(crate) fn lock_empty(root: &Path) -> Result<Self> {
        let refused = || format!("data-dir \"{}\" not empty or could not be read", root.display());
        create(root)?;
        let directory = Self { root: root.to_owned(), _lock: DirectoryLock::take(root)? };
        let leftover = StagedDir::new(directory.member()).unfinished;
        for entry in fs::read_dir(root).with_context(refused)? {
            let path = entry.with_context(refused)?.path();
            if path != leftover && path.file_name().is_none_or(|name| name != "lost+found") {
                bail!(refused());
            }
        }
        Ok(directory)
    }

    /// Returns the directory that contains the database and usually the log.
    fn member(&self) -> PathBuf {
        self.root.join("member")
    }

    /// Creates the temporary directories for a new member. `wal_dir` is the WAL directory, if it is not in
    /// the directory of the member.
    pub(crate) fn stage(&self, wal_dir: Option<&Path>) -> Result<Staged> {
        let member = StagedDir::new(self.member());
        let wal = self.separate(wal_dir)?.map(StagedDir::new);
        for dir in wal.iter().chain([&member]) {
            remove(&dir.unfinished)?;
        }
        // A new member gets the owner of the data directory, which packages create for the server.
        let owner = Owner::of(&self.root)?;
        let staged = Staged { member, wal, owner };
        create(&staged.snap())?;
        Ok(staged)
    }

    /// Returns the real path of a WAL directory, unless it is the usual one.
    fn separate(&self, wal_dir: Option<&Path>) -> Result<Option<PathBuf>> {
        // The directories of a new member do not exist yet.
        let real = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path));
        let member = real(&self.member())?;
        match wal_dir.map(real).transpose()? {
            Some(wal) if wal == member.join("wal") => Ok(None),
            Some(wal) if wal.starts_with(&member) => {
                bail!("move the WAL directory out of {} first", member.display())
            }
            wal => Ok(wal),
        }
    }
}

impl Staged {
    /// Returns the directory for the database.
    pub(crate) fn snap(&self) -> PathBuf {
        self.member.unfinished.join("snap")
    }

    /// Returns the directory for the log.
    pub(crate) fn wal(&self) -> PathBuf {
        self.wal.as_ref().map_or_else(|| self.member.unfinished.join("wal"), |wal| wal.unfinished.clone())
    }

    /// Renames the directories to their final names, which must not exist. The log comes first: if the
    /// database is missing, the server reports an error, but if the log is missing, it would start a new
    /// cluster.
    pub(crate) fn install(self) -> Result<()> {
        for dir in self.synced()? {
            fs::rename(&dir.unfinished, &dir.name).with_context(|| {
                format!("cannot rename {} to {}", dir.unfinished.display(), dir.name.display())
            })?;
            sync_directory(parent(&dir.name))?;
        }
        Ok(())
    }

    fn synced(self) -> Result<impl Iterator<Item = StagedDir>> {
        for dir in self.wal.iter().chain([&self.member]) {
            self.owner.apply_to_directory(&dir.unfinished)?;
        }
        for path in [self.snap(), self.member.unfinished.clone()] {
            sync_directory(&path)?;
        }
        Ok(self.wal.into_iter().chain([self.member]))
    }
}

impl StagedDir {
    fn new(name: PathBuf) -> Self {
        let unfinished = with_suffix(&name, UNFINISHED);
        Self { name, unfinished }
    }
}

/// Creates a directory that only its owner can access.
fn create(path: &Path) -> Result<()> {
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

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.components().as_path().as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

#[cfg(test)]
mod tests;
