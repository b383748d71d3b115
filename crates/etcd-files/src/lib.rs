//! File operations for the small files of a data directory.
//!
//! Each error is a [`FileError`], which names the action and the path. [`At`] makes one from any I/O error. New files have
//! the mode 0600. All functions block.

#[cfg(test)]
mod tests;

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use rustix::io::Errno;

/// A file or directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {path}")]
pub struct FileError {
    action: &'static str,
    path: PathBuf,
    source: io::Error,
}

impl FileError {
    /// Returns the kind of the I/O error.
    pub fn kind(&self) -> io::ErrorKind {
        self.source.kind()
    }
}

/// Adds the path to an I/O error.
pub trait At<T> {
    /// Wraps the error. `action` completes "cannot …".
    ///
    /// # Errors
    /// If `self` is an error.
    fn at(self, action: &'static str, path: &Path) -> Result<T, FileError>;
}

impl<T, E: Into<io::Error>> At<T> for Result<T, E> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, FileError> {
        self.map_err(|source| FileError { action, path: path.to_owned(), source: source.into() })
    }
}

/// Returns whether the error of a read means that the disk has lost the data. File systems report a bad sector as `EIO`,
/// and their own failed checks as `EBADMSG` or `EUCLEAN`. The same errors of a write or a sync prove nothing.
pub fn is_data_loss(error: &io::Error) -> bool {
    const EUCLEAN: Errno = Errno::from_raw_os_error(117);
    matches!(Errno::from_io_error(error), Some(Errno::IO | Errno::BADMSG | EUCLEAN))
}

/// Syncs a directory, so that new names in it are durable.
///
/// # Errors
/// If it cannot be opened or synced.
pub fn sync_directory(path: &Path) -> Result<(), FileError> {
    File::open(path).and_then(|directory| directory.sync_all()).at("sync", path)
}

/// Syncs the directory that contains `path`.
///
/// # Errors
/// If it cannot be opened or synced.
pub fn sync_parent(path: &Path) -> Result<(), FileError> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    sync_directory(parent.unwrap_or_else(|| Path::new(".")))
}

/// Reads a whole file. Returns `None` if it does not exist.
///
/// # Errors
/// If it cannot be read, or `InvalidData` if it is not UTF-8.
pub fn read_text(path: &Path) -> Result<Option<String>, FileError> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => text.map(Some).at("read", path),
    }
}

/// Replaces or creates a file atomically, and syncs it. A crash may leave a file with the extension `unfinished`.
///
/// # Errors
/// If it cannot be written. It then has its old or its new content.
pub fn replace(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let write = || {
        let unfinished = path.with_extension("unfinished");
        let mut file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&unfinished)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&unfinished, path)
    };
    write().at("write", path)?;
    sync_parent(path)
}

/// Returns whether a path exists. Below a file, nothing exists.
///
/// # Errors
/// If a directory above it cannot be read.
pub fn exists(path: &Path) -> Result<bool, FileError> {
    match path.try_exists() {
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => Ok(false),
        found => found.at("read", path),
    }
}

/// Creates a file for its owner only. It must not exist.
///
/// # Errors
/// If it exists, or cannot be created.
pub fn create(path: &Path) -> Result<File, FileError> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).at("create", path)
}

/// Removes a file, if it exists.
///
/// # Errors
/// If it cannot be removed.
pub fn remove(path: &Path) -> Result<(), FileError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.at("remove", path),
    }
}

/// Removes a file, if it exists, and syncs its directory then.
///
/// # Errors
/// If it cannot be removed, or the directory cannot be synced.
pub fn remove_durably(path: &Path) -> Result<(), FileError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.at("remove", path).and_then(|()| sync_parent(path)),
    }
}

/// Removes a directory with its content, if it exists.
///
/// # Errors
/// If a part of it cannot be removed.
pub fn remove_tree(path: &Path) -> Result<(), FileError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.at("remove", path),
    }
}

/// Returns the sorted paths in `directory` that have one of these endings. A missing directory is empty.
///
/// # Errors
/// If the directory cannot be read.
pub fn list(directory: &Path, endings: &[&str]) -> Result<Vec<PathBuf>, FileError> {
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
