//! Locks the data directory of a member, and replaces the member in it.
//!
//! New files are written to a temporary directory, synced, and then renamed. So there is always a complete
//! member, or none.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

use crate::owner::Owner;

/// The suffix of a temporary directory. If there is such a directory but no complete one, the server refuses
/// to start.
const UNFINISHED: &str = ".unfinished";

/// A data directory that is locked for other `etcdutl` processes.
pub(crate) struct DataDir {
    root: PathBuf,
    _lock: File,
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
    /// Locks an existing directory.
    pub(crate) fn lock(root: &Path) -> Result<Self> {
        let lock = File::open(root).with_context(|| format!("cannot open {}", root.display()))?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { root: root.to_owned(), _lock: lock }),
            Err(TryLockError::WouldBlock) => bail!("another etcdutl is using {}", root.display()),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    /// Creates a directory if necessary, and locks it. It must be empty, except for the temporary files of an
    /// interrupted restore.
    pub(crate) fn lock_empty(root: &Path) -> Result<Self> {
        let refused = || format!("data-dir \"{}\" not empty or could not be read", root.display());
        create(root)?;
        let directory = Self::lock(root)?;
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
    pub(crate) fn member(&self) -> PathBuf {
        self.root.join("member")
    }

    /// Creates the temporary directories for a new member. `wal_dir` is the WAL directory, if it is not in
    /// the directory of the member.
    pub(crate) fn stage(&self, wal_dir: Option<&Path>) -> Result<Staged> {
        let member = StagedDir::new(self.member());
        let usual = self.member().join("wal");
        let link = fs::read_link(&usual).ok();
        if link.is_some() && wal_dir.is_none() {
            bail!("{} is a symbolic link; name its target with --wal-dir", usual.display());
        }
        let wal = self.separate(wal_dir)?.map(StagedDir::new);
        for dir in wal.iter().chain([&member]) {
            remove(&dir.unfinished)?;
        }
        // A new member gets the owner of the data directory, which packages create for the server.
        let existing = if member.name.try_exists()? { &member.name } else { &self.root };
        let owner = Owner::of(existing)?;
        let staged = Staged { member, wal, owner };
        create(&staged.snap())?;
        if let Some(target) = link {
            std::os::unix::fs::symlink(target, staged.member.unfinished.join("wal"))?;
        }
        Ok(staged)
    }

    /// Returns the real path of a WAL directory, unless it is the usual one. Replacing a symbolic link instead would move
    /// the log away from its disk.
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
            fs::rename(&dir.unfinished, &dir.name).and_then(|()| sync(parent(&dir.name))).with_context(
                || format!("cannot rename {} to {}", dir.unfinished.display(), dir.name.display()),
            )?;
        }
        Ok(())
    }

    /// Replaces an existing member. Its directories are renamed to `<name>.<kind>-<time>`, and returned. The log
    /// comes first: if the process stops in between, a database of either type can be converted again with the
    /// new log.
    pub(crate) fn replace(self, kind: &str, time: &str) -> Result<Vec<PathBuf>> {
        let mut kept = Vec::new();
        for dir in self.synced()? {
            let old = with_suffix(&dir.name, &format!(".{kind}-{time}"));
            let between = with_suffix(&dir.name, &format!(".interrupted-{time}"));
            exchange(&dir, &between, &old)
                .with_context(|| format!("cannot replace {}", dir.name.display()))?;
            kept.push(old);
        }
        Ok(kept)
    }

    fn synced(self) -> Result<impl Iterator<Item = StagedDir>> {
        for dir in self.wal.iter().chain([&self.member]) {
            self.owner.apply_to_directory(&dir.unfinished)?;
        }
        for path in [self.snap(), self.member.unfinished.clone()] {
            sync(&path)?;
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

/// Swaps the new directory with the old one, atomically if the file system supports it. The old one is then at
/// `kept`.
///
/// `between` holds the new data before the swap and the old data after it, so its name is neutral.
/// It is not the temporary name, because the next conversion removes that directory.
fn exchange(dir: &StagedDir, between: &Path, kept: &Path) -> io::Result<()> {
    let StagedDir { name, unfinished } = dir;
    if kept.try_exists()? {
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, format!("{} exists", kept.display())));
    }
    fs::rename(unfinished, between)?;
    match renameat_with(CWD, between, CWD, name, RenameFlags::EXCHANGE) {
        Ok(()) => fs::rename(between, kept)?,
        Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
            fs::rename(between, unfinished)?;
            fs::rename(name, kept)?;
            fs::rename(unfinished, name)?;
        }
        Err(error) => {
            fs::rename(between, unfinished)?;
            return Err(error.into());
        }
    }
    sync(parent(name))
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

/// Syncs a directory, so that new names in it are durable.
pub(crate) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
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
