//! Locks that keep other programs away from a member.

use std::fs::{File, TryLockError};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd_files::{At as _, FileError};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;

use crate::{ConvertError, Location};

/// The interval between two attempts to lock a file.
const POLL: Duration = Duration::from_millis(50);

/// The maximum time to wait for a lock. Zero means no limit.
#[derive(Debug, Clone, Copy)]
pub struct LockTimeout(pub Duration);

/// The lock that every program holds on a data directory while it replaces files in it.
#[derive(Debug)]
pub struct DirectoryLock {
    _file: File,
}

impl LockTimeout {
    /// Does not wait.
    pub const AT_ONCE: Self = Self(Duration::from_nanos(1));

    /// Repeats `attempt` until it returns a value.
    ///
    /// # Errors
    /// The error of `attempt`, or [`ConvertError::Locked`] with `path` after the timeout.
    pub fn wait<T>(
        self,
        path: &Path,
        mut attempt: impl FnMut() -> Result<Option<T>, ConvertError>,
    ) -> Result<T, ConvertError> {
        let started = Instant::now();
        loop {
            if let Some(value) = attempt()? {
                return Ok(value);
            }
            if !self.0.is_zero() && started.elapsed() >= self.0 {
                return Err(ConvertError::Locked { path: path.to_owned() });
            }
            std::thread::sleep(POLL);
        }
    }
}

impl DirectoryLock {
    /// Locks an existing directory.
    ///
    /// # Errors
    /// If it cannot be opened, or is locked.
    pub fn take(path: &Path) -> Result<Self, ConvertError> {
        let locked = try_lock(path)?.map(|file| Self { _file: file });
        locked.ok_or_else(|| ConvertError::Locked { path: path.to_owned() })
    }
}

/// Opens a file with the lock that Go's etcd holds on its database. Returns `None` if it is locked.
pub(crate) fn try_lock(path: &Path) -> Result<Option<File>, FileError> {
    let file = File::open(path).at("open", path)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(None),
        Err(TryLockError::Error(error)) => return Err(error).at("lock", path),
    }
    // The last holder of the lock may have replaced the file.
    let (locked, current) = (file.metadata().at("read", path)?, path.metadata().at("read", path)?);
    Ok((locked.ino() == current.ino()).then_some(file))
}

/// Returns whether Go's etcd has the log open. It has no lock on its database while it replaces that file.
///
/// # Source
/// etcd `client/pkg/fileutil/lock_linux.go`.
pub(crate) fn is_log_of_running_go(location: &Location) -> Result<bool, FileError> {
    let Some(path) = location.segments()?.pop() else { return Ok(false) };
    let file = File::open(&path).at("open", &path)?;
    // The lock ends with the file. rustix 1.1's `fcntl_getlk` does not support the kind of lock that Go's etcd takes.
    match fcntl_lock(&file, FlockOperation::NonBlockingLockShared) {
        Ok(()) => Ok(false),
        Err(Errno::AGAIN | Errno::ACCESS) => Ok(true),
        Err(error) => Err(error).at("lock", &path),
    }
}
