//! Operations on the files of a database.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use crate::NoSpace;

/// The disk space that a copy of the database leaves for everything else, in bytes.
const RESERVE_BYTES: u64 = 64 << 20;

/// Returns the name of a temporary file beside the database.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Makes the name of a file durable.
pub(crate) fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(parent(path))?.sync_all()
}

/// Asks the kernel to drop these bytes from its cache, so that the next read comes from the disk.
#[cfg(target_os = "linux")]
pub(crate) fn forget_cached(file: &File, part: Range<u64>) {
    if let len @ Some(_) = std::num::NonZeroU64::new(part.end.saturating_sub(part.start)) {
        // Without it, the read only checks the cache.
        let _ = rustix::fs::fadvise(file, part.start, len, rustix::fs::Advice::DontNeed);
    }
}

/// Does nothing: only Linux drops parts of its cache on request.
#[cfg(not(target_os = "linux"))]
pub(crate) fn forget_cached(_: &File, _: Range<u64>) {}

/// Returns the free space beside `path` in bytes.
pub(crate) fn free_space(path: &Path) -> io::Result<u64> {
    let stats = rustix::fs::statvfs(parent(path))?;
    Ok(stats.f_bavail.saturating_mul(stats.f_frsize))
}

/// Returns the part of `free` that is left after a copy of `bytes` and the reserve.
pub(crate) fn space_after(path: &Path, free: u64, bytes: u64) -> Result<u64, NoSpace> {
    let need = bytes.saturating_add(RESERVE_BYTES);
    free.checked_sub(need).ok_or_else(|| NoSpace { path: path.to_owned(), need, free })
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}
