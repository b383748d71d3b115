//! File operations whose errors name the path.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// A file or directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {path}")]
pub struct FileError {
    action: &'static str,
    path: PathBuf,
    source: io::Error,
}

/// Adds the path to an I/O error. `action` completes "cannot …".
pub(crate) trait At<T> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, FileError>;
}

impl<T, E: Into<io::Error>> At<T> for Result<T, E> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, FileError> {
        self.map_err(|source| FileError { action, path: path.to_owned(), source: source.into() })
    }
}

/// Syncs a directory, so that new names in it are durable.
///
/// # Errors
/// If it cannot be opened or synced.
pub fn sync_directory(path: &Path) -> Result<(), FileError> {
    File::open(path).and_then(|directory| directory.sync_all()).at("sync", path)
}

/// Returns whether a path exists. Below a file, nothing exists.
pub(crate) fn exists(path: &Path) -> Result<bool, FileError> {
    match path.try_exists() {
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => Ok(false),
        found => found.at("read", path),
    }
}

/// Creates a file for its owner only. It must not exist.
pub(crate) fn create(path: &Path) -> Result<File, FileError> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).at("create", path)
}

/// Removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), FileError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.at("remove", path),
    }
}

/// Returns the sorted paths in `directory` that have one of these endings. A missing directory is empty.
pub(crate) fn list(directory: &Path, endings: &[&str]) -> Result<Vec<PathBuf>, FileError> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.at("read", directory)?,
    };
    let mut paths = Vec::new();
    for entry in entries {
        let name = entry.at("read", directory)?.file_name();
        if endings.iter().any(|ending| name.as_encoded_bytes().ends_with(ending.as_bytes())) {
            paths.push(directory.join(name));
        }
    }
    paths.sort_unstable();
    Ok(paths)
}
