//! The autopilot's files in the data directory.
//!
//! ```text
//! member/new-id           the id of a member that has never run Raft, in hexadecimal
//! member.removed/         the former `member`, until its successor votes
//! member.removed-again/   the latest successor that was removed too, before it could delete the first
//! ```
//!
//! A separate `--wal-dir` is renamed with the same suffixes.

#[cfg(test)]
mod tests;

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use etcd_autopilot::draw_id;
use etcd_convert::{Location, known_timeline};
use etcd_files::{At as _, FileError, exists, remove_tree, sync_parent};
use etcd_membership::{MemberId, TimelineId};
use tracing::{info, warn};

/// The suffixes of directories that were moved aside, in the order in which they are used.
const SUFFIXES: [&str; 2] = ["removed", "removed-again"];

/// The autopilot's files in one data directory.
#[derive(Debug, Clone)]
pub struct Files(pub Location);

impl Files {
    /// Deletes the stored id, if there is one. Call it after the log exists, and before Raft starts. Otherwise a member
    /// that loses its log would use the id again, without knowing its votes.
    ///
    /// # Errors
    /// If the file cannot be deleted. Raft must not start then.
    pub fn use_up_id(&self) -> Result<(), FileError> {
        etcd_files::remove_durably(&self.id_path())
    }

    /// Returns whether a directory in the data directory has the files of a former member.
    pub fn is_former(name: &str) -> bool {
        name.strip_prefix("member.").is_some_and(|suffix| SUFFIXES.contains(&suffix))
    }

    /// Returns whether files of a former member are kept.
    pub(crate) fn has_former(&self) -> Result<bool, FileError> {
        let [first, second] = SUFFIXES.map(|suffix| exists(&aside(&self.0.member, suffix)));
        Ok(first? || second?)
    }

    /// Deletes the files of former members that have the timeline of this member. Call it when this member votes. Returns
    /// `false` if there are such files, and this member does not know its timeline yet.
    ///
    /// # Errors
    /// If they cannot be read or deleted.
    pub fn delete_former(&self) -> Result<bool, FileError> {
        let Some(timeline) = self.timeline()? else { return Ok(!self.has_former()?) };
        for suffix in SUFFIXES {
            let member = aside(&self.0.member, suffix);
            if !exists(&member)? {
                continue;
            }
            if known_timeline(&member.join("snap"))?.id != Some(timeline) {
                warn!(path = %member.display(), "autopilot keeps the files of a former member: they have another timeline");
                continue;
            }
            self.directories().try_for_each(|directory| remove_tree(&aside(directory, suffix)))?;
            info!(path = %member.display(), "autopilot has deleted the files of the former member");
        }
        Ok(true)
    }

    /// Returns the stored id. A database beside it is empty, because Raft has never run.
    pub(crate) fn stored_id(&self) -> Result<Option<MemberId>, FileError> {
        let path = self.id_path();
        let text = etcd_files::read_text(&path)?;
        text.map(|text| text.trim_end().parse().map_err(io::Error::other).at("read", &path)).transpose()
    }

    /// Draws an id, and replaces the stored one with it atomically.
    pub(crate) fn store_new_id(&self) -> Result<MemberId, FileError> {
        let id = draw_id(rand::random());
        DirBuilder::new().recursive(true).mode(0o700).create(&self.0.snap).at("create", &self.0.snap)?;
        etcd_files::replace(&self.id_path(), format!("{id}\n").as_bytes())?;
        sync_parent(&self.0.member)?;
        Ok(id)
    }

    /// Returns whether there is a database or a log. A damaged member may have only one of them.
    pub(crate) fn has_data(&self) -> Result<bool, FileError> {
        Ok(exists(&self.0.database)? || !etcd_files::list(&self.0.wal, &[".wal"])?.is_empty())
    }

    /// Returns the timeline of the database.
    pub(crate) fn timeline(&self) -> Result<Option<TimelineId>, FileError> {
        Ok(known_timeline(&self.0.snap)?.id)
    }

    /// Renames the directories of the member, and returns the new path of the main one. It can be repeated after a crash.
    pub(crate) fn set_aside(&self) -> Result<PathBuf, FileError> {
        let suffix = SUFFIXES[usize::from(exists(&aside(&self.0.member, SUFFIXES[0]))?)];
        for directory in self.directories() {
            if exists(directory)? {
                let target = aside(directory, suffix);
                remove_tree(&target)?;
                fs::rename(directory, &target).at("move aside", directory)?;
                sync_parent(directory)?;
            }
        }
        Ok(aside(&self.0.member, suffix))
    }

    /// Returns the directories of the member. The log comes first: a log without a database would be repaired.
    fn directories(&self) -> impl Iterator<Item = &Path> {
        self.0.has_wal_dir().then_some(self.0.wal.as_path()).into_iter().chain([self.0.member.as_path()])
    }

    fn id_path(&self) -> PathBuf {
        self.0.member.join("new-id")
    }
}

fn aside(directory: &Path, suffix: &str) -> PathBuf {
    directory.components().as_path().with_added_extension(suffix)
}
