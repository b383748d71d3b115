//! The segment files of one database.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use tracing::warn;

use super::{Segment, Segments};
use crate::files::sync_parent;
use crate::manifest::Manifest;
use crate::{Corruption, OpenError};

/// The end of the name of a segment file.
pub const SEGMENT_SUFFIX: &str = ".values";

/// Returns the directory with the large values of the database file at `database`. It exists once there are any.
///
/// Databases in the same directory share it, so renaming a database there moves no other file.
pub fn values_directory(database: &Path) -> PathBuf {
    database.with_file_name("values")
}

/// Creates, opens and removes the files `<database id>-<segment id>.values`.
pub(crate) struct Directory {
    path: PathBuf,
    pub(crate) database_id: u64,
    next_id: AtomicU32,
}

impl Directory {
    pub(crate) fn new(database: &Path, manifest: &Manifest) -> Arc<Self> {
        let next_id = manifest.segments.last_key_value().map_or(0, |(id, _)| id + 1).into();
        Arc::new(Self { path: values_directory(database), database_id: manifest.database_id, next_id })
    }

    /// Opens the segments of `manifest`, without reading them.
    pub(crate) fn open(&self, manifest: &Manifest) -> Result<Segments, OpenError> {
        let open = |id: u32, len: u64| {
            let path = self.segment_path(id);
            match File::open(&path).and_then(|file| Ok((file.metadata()?.len(), file))) {
                Ok((found, file)) if found >= len => Ok((id, Arc::new(Segment::new(id, file, path)))),
                Err(source) if source.kind() != io::ErrorKind::NotFound => {
                    Err(OpenError::File { path, source })
                }
                _ => Err(OpenError::Corrupt(missing(&path))),
            }
        };
        manifest.segments.iter().map(|(id, usage)| open(*id, usage.len)).collect()
    }

    /// Creates an empty segment whose name is durable. Only its owner can access it.
    pub(super) fn create(&self, no_sync: bool) -> io::Result<Segment> {
        DirBuilder::new().mode(0o700).recursive(true).create(&self.path)?;
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let path = self.segment_path(id);
        let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
        if !no_sync {
            sync_parent(&path).and_then(|()| sync_parent(&self.path))?;
        }
        Ok(Segment::new(id, file, path))
    }

    /// Removes a segment that no commit needs any more. After a failure, the next start removes it.
    pub(crate) fn remove(&self, id: u32) {
        let path = self.segment_path(id);
        if let Err(error) = fs::remove_file(&path) {
            warn!(path = %path.display(), %error, "cannot remove an unused segment");
        }
    }

    /// Removes the segments of this database that `used` does not list.
    pub(crate) fn remove_unused(&self, used: &Manifest) -> io::Result<()> {
        let is_used = |id| used.database_id == self.database_id && used.segments.contains_key(&id);
        self.remove_if(|database_id, id| database_id == self.database_id && !is_used(id))
    }

    /// Removes the segments of all other databases.
    pub(crate) fn remove_foreign(&self) -> io::Result<()> {
        self.remove_if(|database_id, _| database_id != self.database_id)
    }

    /// Cuts off what an unfinished commit has appended.
    pub(crate) fn truncate(&self, manifest: &Manifest) -> io::Result<()> {
        for (id, usage) in &manifest.segments {
            let path = self.segment_path(*id);
            if path.metadata()?.len() > usage.len {
                OpenOptions::new().write(true).open(path)?.set_len(usage.len)?;
            }
        }
        Ok(())
    }

    fn remove_if(&self, is_unused: impl Fn(u64, u32) -> bool) -> io::Result<()> {
        let mut unused =
            list(&self.path)?.into_iter().filter(|(database_id, id, _)| is_unused(*database_id, *id));
        unused.try_for_each(|(_, _, path)| crate::files::remove(&path))
    }

    fn segment_path(&self, id: u32) -> PathBuf {
        self.path.join(format!("{:016x}-{id:08x}{SEGMENT_SUFFIX}", self.database_id))
    }
}

/// Opens the segments that exist beside a database file, whatever their lengths. Without an id, any database's count.
pub(crate) fn open_all(database: &Path, database_id: Option<u64>) -> Result<Segments, OpenError> {
    let directory = values_directory(database);
    let found = list(&directory).map_err(OpenError::file(&directory))?.into_iter();
    let open = |(_, id, path): (u64, u32, PathBuf)| {
        let file = File::open(&path).map_err(OpenError::file(&path))?;
        Ok((id, Arc::new(Segment::new(id, file, path))))
    };
    found.filter(|(owner, ..)| database_id.is_none_or(|id| id == *owner)).map(open).collect()
}

/// Returns the database id, the segment id and the path of each segment in a directory.
fn list(directory: &Path) -> io::Result<Vec<(u64, u32, PathBuf)>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    let segment = |entry: fs::DirEntry| {
        let (database_id, id) = parse_name(entry.file_name().to_str()?)?;
        Some((database_id, id, entry.path()))
    };
    Ok(entries.into_iter().filter_map(segment).collect())
}

fn missing(segment: &Path) -> Corruption {
    let predicate =
        "is missing or too short; a copy of the database file needs the directory \"values\" beside it";
    Corruption::file(segment, predicate)
}

fn parse_name(name: &str) -> Option<(u64, u32)> {
    let (database_id, id) = name.strip_suffix(SEGMENT_SUFFIX)?.split_once('-')?;
    Some((u64::from_str_radix(database_id, 16).ok()?, u32::from_str_radix(id, 16).ok()?))
}
