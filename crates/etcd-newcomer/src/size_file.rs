//! The file with the cluster size, which may change while the member runs.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use etcd_autopilot::Size;
use tokio::sync::watch;
use tracing::{info, warn};

/// The pause between two reads.
const INTERVAL: Duration = Duration::from_secs(1);

/// The maximum size of the file in bytes.
const MAX_BYTES: usize = 64;

/// The file has no valid size.
#[derive(Debug, thiserror::Error)]
#[error("cannot use the cluster size in {path}: {cause}")]
pub struct SizeFileError {
    path: PathBuf,
    cause: io::Error,
}

/// Reads a file that contains one decimal number.
///
/// # Errors
/// If the file cannot be read, or if its content is not a [`Size`].
pub fn read_size_file(path: &Path) -> Result<Size, SizeFileError> {
    let read = || {
        let text = io::read_to_string(File::open(path)?.take(MAX_BYTES as u64 + 1))?;
        if text.len() > MAX_BYTES {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        text.parse().map_err(io::Error::other)
    };
    read().map_err(|cause| SizeFileError { path: path.to_owned(), cause })
}

/// Reads the file now, and then each second until all receivers are dropped. A later error keeps the last size, and is
/// logged once. Requires a Tokio runtime.
///
/// # Errors
/// If the first read fails.
pub fn follow_size_file(path: &Path) -> Result<watch::Receiver<Size>, SizeFileError> {
    let (sender, receiver) = watch::channel(read_size_file(path)?);
    let mut follower = Follower { path: path.to_owned(), size: sender, logged: None };
    tokio::spawn(async move {
        while !follower.size.is_closed() {
            tokio::time::sleep(INTERVAL).await;
            // The disk of the file may block.
            let path = follower.path.clone();
            let Ok(read) = tokio::task::spawn_blocking(move || read_size_file(&path)).await else { return };
            follower.update(read);
        }
    });
    Ok(receiver)
}

struct Follower {
    path: PathBuf,
    size: watch::Sender<Size>,
    /// The error of the last read.
    logged: Option<String>,
}

impl Follower {
    fn update(&mut self, read: Result<Size, SizeFileError>) {
        let old = *self.size.borrow();
        let error = read.as_ref().err().map(ToString::to_string);
        match read {
            Ok(new) if new != old => {
                info!(%old, %new, "autopilot has read a new cluster size");
                self.size.send_replace(new);
            }
            Err(_) if error != self.logged => warn!(error, size = %old, "autopilot keeps its cluster size"),
            _ => {}
        }
        self.logged = error;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_file_keeps_the_last_size() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("size");
        read_size_file(&path).unwrap_err();
        let size = watch::Sender::new("3".parse().unwrap());
        let mut follower = Follower { path: path.clone(), size, logged: None };
        let long = format!("7{}0", " ".repeat(MAX_BYTES));
        for (text, expected) in [("", 3), ("5\n", 5), ("4", 5), (&long, 5), ("3", 3)] {
            std::fs::write(&path, text).unwrap();
            follower.update(read_size_file(&path));
            assert_eq!(follower.size.borrow().get(), expected, "{text:?}");
        }
    }
}
