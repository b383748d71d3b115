//! The file of the floors. [`Record`] has its format.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use etcd_files::{At as _, FileError};
use etcd_recovery::floors::Record;
use tracing::warn;

/// The file of the floors, and what this process has written to it.
pub(crate) struct FloorsFile {
    path: PathBuf,
    written: Option<Written>,
    has_failed: bool,
}

struct Written {
    newest: Record,
    /// The length of the synced line in bytes.
    synced: u64,
}

impl FloorsFile {
    pub(crate) fn new(snap_dir: &Path) -> Self {
        Self { path: snap_dir.join(Record::FILE), written: None, has_failed: false }
    }

    /// Reads the record. If the file is damaged, the member learns the floors from its peers again.
    pub(super) fn load(&self) -> Option<Record> {
        let decode = |file: Vec<u8>| Record::decode(&file).ok_or_else(|| io::ErrorKind::InvalidData.into());
        match fs::read(&self.path).and_then(decode) {
            Ok(record) => Some(record),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                warn!(path = %self.path.display(), %error, "cannot read the floors; they are learned again");
                None
            }
        }
    }

    /// Stores a record if it has changed, on a thread that may block. After a failure, the next call writes a new file.
    pub(super) async fn store(&mut self, record: Record) {
        if self.written.as_ref().is_some_and(|written| written.newest == record) {
            return;
        }
        let (path, before) = (self.path.clone(), self.written.take());
        let Ok(written) = tokio::task::spawn_blocking(move || write(&path, before, record)).await else {
            return;
        };
        if let (Err(error), false) = (&written, self.has_failed) {
            warn!(%error, kind = %error.kind(), "cannot store the floors");
        }
        self.has_failed = written.is_err();
        self.written = written.ok();
    }
}

fn write(path: &Path, before: Option<Written>, newest: Record) -> Result<Written, FileError> {
    let line = newest.encode();
    let Some(Written { synced, .. }) = before.filter(|before| newest.is_same_milestone(&before.newest))
    else {
        etcd_files::replace(path, &line)?;
        return Ok(Written { newest, synced: line.len() as u64 });
    };
    OpenOptions::new()
        .write(true)
        .open(path)
        .and_then(|file| file.write_all_at(&line, synced))
        .at("write", path)?;
    Ok(Written { newest, synced })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use etcd_membership::{Cluster, MemberId, Timeline};
    use etcd_recovery::floors::{Floor, Floors};

    use super::*;

    #[tokio::test]
    async fn only_a_milestone_or_a_failure_replaces_the_file() -> anyhow::Result<()> {
        let directory = tempfile::tempdir()?;
        let mut file = FloorsFile::new(directory.path());
        let cluster = Cluster::from_urls_map(&"a=http://a:1,b=http://b:1".parse()?, "")?;
        let local = cluster.members().next().map_or(MemberId::new(0), |member| member.id);
        let mut floors = Floors::new(&cluster, local, Timeline::default(), Floor::default(), None);
        let mut inode = None;
        for (timeline, applied, is_replaced) in
            [("/", 0, true), ("/", 9, false), ("/", 10, false), ("/a", 10, true)]
        {
            floors.observe(&cluster, timeline.parse()?, applied);
            file.store(floors.record()).await;
            assert_eq!(file.load(), Some(floors.record()));
            let now = Some(fs::metadata(&file.path)?.ino());
            assert_eq!(std::mem::replace(&mut inode, now) != now, is_replaced, "{timeline} {applied}");
        }

        fs::remove_file(&file.path)?;
        file.store(floors.record()).await;
        assert!(!file.has_failed && file.load().is_none(), "an unchanged record is not written");
        floors.observe(&cluster, "/a".parse()?, 11);
        for has_failed in [true, false] {
            file.store(floors.record()).await;
            assert_eq!((file.has_failed, file.load().is_none()), (has_failed, has_failed));
        }
        Ok(())
    }
}
