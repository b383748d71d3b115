//! Prepares the next segment while the current one fills up.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;

use tracing::warn;

use crate::disk::{Disk, DiskFile};
use crate::error::{At as _, DiskError};

/// Temporary names of prepared files.
const NAMES: [&str; 2] = ["0.tmp", "1.tmp"];

/// The number of zeros that are written before the helper checks whether the log waits for the file.
const STEP: u64 = 1 << 20;

/// A zero-filled and locked file under a temporary name.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub(crate) path: PathBuf,
    pub(crate) file: Box<dyn DiskFile>,
}

/// Prepares files of a fixed size, one ahead. Uses a helper thread if the disk allows it.
#[derive(Debug)]
pub(crate) struct Pipeline {
    source: Source,
    helper: Option<Helper>,
}

#[derive(Clone, Debug)]
struct Source {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    bytes: u64,
    count: u64,
    /// Whether the log waits for the helper.
    is_awaited: Arc<AtomicBool>,
}

#[derive(Debug)]
struct Helper {
    disk: Arc<dyn Disk>,
    /// Each message requests one more file. `None` while stopping.
    requests: Option<SyncSender<()>>,
    files: Receiver<Result<Prepared, DiskError>>,
    /// Whether a request is in progress, or its file has not been taken yet.
    requested: bool,
    thread: Option<JoinHandle<()>>,
}

impl Pipeline {
    /// Creates a pipeline for files of `bytes` bytes in `dir`.
    pub(crate) fn new(disk: Arc<dyn Disk>, dir: &Path, bytes: u64) -> Self {
        let source = Source { disk, dir: dir.to_path_buf(), bytes, count: 0, is_awaited: Arc::default() };
        Self { source, helper: None }
    }

    /// Starts to prepare the next file, unless it was already requested or the disk allows no helper thread.
    pub(crate) fn request(&mut self) {
        if !self.source.disk.allows_helper_thread() {
            return;
        }
        if self.helper.is_none() {
            match Helper::start(self.source.clone()) {
                Ok(helper) => self.helper = Some(helper),
                // Without the helper, `take` creates the file.
                Err(error) => warn!(%error, "could not start the thread that prepares log segments"),
            }
        }
        if let Some(helper) = &mut self.helper {
            helper.request();
        }
    }

    /// Returns the next file. Waits for the helper thread, or creates the file if there is no helper.
    pub(crate) fn take(&mut self) -> Result<Prepared, DiskError> {
        match &mut self.helper {
            Some(helper) => {
                self.source.is_awaited.store(true, Ordering::Relaxed);
                helper.request();
                let taken = helper.take();
                self.source.is_awaited.store(false, Ordering::Relaxed);
                taken.at(&self.source.dir)?
            }
            None => self.source.make(),
        }
    }
}

/// Removes prepared files that a killed process left in `dir`.
pub(crate) fn clean(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    for path in NAMES.map(|name| dir.join(name)) {
        match disk.remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error).at(&path)?,
            _ => {}
        }
    }
    Ok(())
}

impl Source {
    fn make(&mut self) -> Result<Prepared, DiskError> {
        // Alternate between two names: after a crash, the file that was renamed last may still exist under
        // its temporary name.
        let path = self.dir.join(NAMES[(self.count % 2) as usize]);
        self.count += 1;
        let file = self.disk.create(&path).at(&path)?;
        self.fill(&*file).at(&path)?;
        if !file.try_lock().at(&path)? {
            let source = io::Error::new(io::ErrorKind::WouldBlock, "locked by another process");
            return Err(DiskError { path, source });
        }
        Ok(Prepared { path, file })
    }

    /// Writes the zeros. They only make later syncs faster, so the rest stays a hole if the log waits for the file.
    fn fill(&self, file: &dyn DiskFile) -> io::Result<()> {
        for from in (0..self.bytes).step_by(STEP as usize) {
            if self.is_awaited.load(Ordering::Relaxed) {
                return file.set_len(self.bytes);
            }
            file.zero_fill(from, self.bytes.min(from + STEP))?;
        }
        Ok(())
    }
}

impl Helper {
    fn start(mut source: Source) -> io::Result<Self> {
        let disk = Arc::clone(&source.disk);
        let (requests, incoming) = sync_channel::<()>(1);
        let (outgoing, files) = sync_channel(1);
        let thread = std::thread::Builder::new().name("wal-fill".to_owned()).spawn(move || {
            while incoming.recv().is_ok() {
                // The caller handles errors. If the caller is gone, the file is not needed.
                if let Err(unwanted) = outgoing.send(source.make())
                    && let Ok(prepared) = unwanted.0
                {
                    let _ = source.disk.remove_file(&prepared.path);
                }
            }
        })?;
        Ok(Self { disk, requests: Some(requests), files, requested: false, thread: Some(thread) })
    }

    /// Requests a file unless a request is open. If the thread has ended, `take` reports it.
    fn request(&mut self) {
        if !self.requested {
            self.requested = self.requests.as_ref().is_some_and(|requests| requests.send(()).is_ok());
        }
    }

    fn take(&mut self) -> io::Result<Result<Prepared, DiskError>> {
        self.requested = false;
        self.files.recv().map_err(|_| io::Error::other("the thread that prepares log segments has ended"))
    }
}

impl Drop for Helper {
    fn drop(&mut self) {
        self.requests = None;
        if let Some(thread) = self.thread.take() {
            // The thread panics only if the disk does. There is nothing to clean up then.
            let _ = thread.join();
        }
        if let Ok(Ok(unused)) = self.files.try_recv() {
            let _ = self.disk.remove_file(&unused.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;
    use crate::FsDisk;

    #[test]
    fn no_zeros_are_written_while_the_log_waits() {
        let dir = tempfile::tempdir().unwrap();
        let mut pipeline = Pipeline::new(Arc::new(FsDisk), dir.path(), 2 * STEP);
        pipeline.request();
        let _first = pipeline.take().unwrap();
        let late = pipeline.take().unwrap().path;
        assert!(late.metadata().unwrap().blocks() * 512 < STEP);
        assert!(std::fs::read(late).unwrap() == vec![0; 2 * STEP as usize]);
    }
}
