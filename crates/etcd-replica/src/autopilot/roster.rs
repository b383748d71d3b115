//! The file in which a member keeps its [`Roster`] over restarts.

use std::path::{Path, PathBuf};

use etcd_autopilot::Roster;
use etcd_files::{At as _, FileError};
use tracing::warn;

/// The name of the file, beside the database. It has the roster as JSON.
const FILE: &str = "roster";

/// The file of the roster.
#[derive(Debug, Clone)]
pub(crate) struct RosterFile(PathBuf);

/// Keeps the file up to date.
pub(super) struct RosterWriter {
    file: RosterFile,
    stored: Roster,
    /// Whether the last write has failed. Only the first failure is logged.
    has_failed: bool,
}

impl RosterFile {
    pub(crate) fn new(snap_dir: &Path) -> Self {
        Self(snap_dir.join(FILE))
    }

    /// Reads the roster. If the file is damaged, the member learns from its peers again.
    pub(super) fn load(&self) -> Roster {
        self.read().unwrap_or_else(|error| {
            warn!(%error, kind = %error.kind(), "autopilot cannot read which members have an autopilot");
            Roster::default()
        })
    }

    /// Returns a writer for the changes after `stored`.
    pub(super) fn writer(&self, stored: Roster) -> RosterWriter {
        RosterWriter { file: self.clone(), stored, has_failed: false }
    }

    fn read(&self) -> Result<Roster, FileError> {
        let Some(text) = etcd_files::read_text(&self.0)? else { return Ok(Roster::default()) };
        serde_json::from_str(&text).at("read", &self.0)
    }

    fn write(&self, roster: &Roster) -> Result<(), FileError> {
        etcd_files::replace(&self.0, &serde_json::to_vec(roster).at("write", &self.0)?)
    }
}

impl RosterWriter {
    /// Replaces the roster on a thread that may block, unless the file has it. After a failure, the next call tries again.
    pub(super) async fn store(&mut self, roster: Roster) {
        if roster == self.stored {
            return;
        }
        let file = self.file.clone();
        match tokio::task::spawn_blocking(move || file.write(&roster).map(|()| roster)).await {
            Ok(Ok(stored)) => (self.stored, self.has_failed) = (stored, false),
            Ok(Err(error)) if !self.has_failed => {
                self.has_failed = true;
                warn!(%error, kind = %error.kind(), "autopilot cannot store which members have an autopilot");
            }
            // The panic handler reports a panic.
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_write_is_repeated() {
        let directory = tempfile::tempdir().unwrap();
        let snap_dir = directory.path().join("snap");
        let file = RosterFile::new(&snap_dir);
        let mut writer = file.writer(Roster::default());
        let roster: Roster = serde_json::from_str(r#"{"2":false}"#).unwrap();
        writer.store(roster.clone()).await;
        std::fs::create_dir(&snap_dir).unwrap();
        writer.store(roster.clone()).await;
        assert_eq!(file.load(), roster);

        std::fs::remove_file(&file.0).unwrap();
        writer.store(roster).await;
        assert!(!file.0.exists(), "a stored roster is not written again");
    }
}
