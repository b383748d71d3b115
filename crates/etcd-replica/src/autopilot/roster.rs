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

    /// Replaces the roster, on a thread that may block.
    pub(super) async fn store(&self, roster: Roster) {
        let file = self.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || file.write(&roster)).await {
            warn!(%error, kind = %error.kind(), "autopilot cannot store which members have an autopilot");
        }
    }

    fn read(&self) -> Result<Roster, FileError> {
        let Some(text) = etcd_files::read_text(&self.0)? else { return Ok(Roster::default()) };
        serde_json::from_str(&text).at("read", &self.0)
    }

    fn write(&self, roster: &Roster) -> Result<(), FileError> {
        etcd_files::replace(&self.0, &serde_json::to_vec(roster).at("write", &self.0)?)
    }
}
