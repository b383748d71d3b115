//! Opens database files, and shows the progress of reading them.

use std::path::Path;

use anyhow::Result;
use etcd_cli::{Progress, go};
use etcd_convert::{ConvertError, Database, LockTimeout};
use etcd_storage::OpenError;

/// Opens a file of either server. Waits if another program has locked it.
pub(crate) fn open(path: &Path, lock_timeout: LockTimeout) -> Result<Database> {
    Ok(Database::open(path, lock_timeout)?.reporting(Some(show_progress)))
}

/// Opens a database of this server with `open`. Waits if another program has locked it.
pub(crate) fn unlocked<T>(
    path: &Path,
    lock_timeout: LockTimeout,
    open: fn(&Path) -> Result<T, OpenError>,
) -> Result<T, ConvertError> {
    lock_timeout.wait(path, || match open(path) {
        Err(OpenError::Locked { .. }) => Ok(None),
        opened => Ok(Some(opened?)),
    })
}

/// All commands spend most of their time reading rows, so this shows their progress.
pub(crate) fn show_progress() -> Box<dyn FnMut(u64, u64)> {
    let mut progress = Progress::new();
    Box::new(move |done, total| progress.show("reading the database", done, total, go::size))
}

/// Returns the size of a database file and of the large values beside it, in bytes.
pub(crate) fn size(path: &Path) -> Result<u64> {
    let segments = std::fs::read_dir(etcd_storage::values_directory(path)).into_iter().flatten();
    let files = segments.map(|entry| entry?.metadata()).chain([path.metadata()]);
    Ok(files.map(|file| file.map(|file| file.len())).sum::<std::io::Result<u64>>()?)
}
