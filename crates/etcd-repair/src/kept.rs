//! Keeps a corrupt database until the repair is complete. `etcdutl salvage` could still save most of it.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use etcd_convert::Location;
use etcd_files::{At as _, FileError, exists, remove_tree, sync_directory};
use etcd_membership::Timeline;
use etcd_snapshot::{read_timeline, write_timeline};
use etcd_storage::{SEGMENT_SUFFIX, values_directory};
use tracing::warn;

/// Returns the files with the large values of all databases of the member.
pub(crate) fn segments(location: &Location) -> Result<Vec<PathBuf>, FileError> {
    etcd_files::list(&values_directory(&location.database), &[SEGMENT_SUFFIX])
}

/// Moves the database and these segments aside. It can be repeated after a crash.
pub(crate) fn keep(location: &Location, segments: &[PathBuf], timeline: Timeline) -> Result<(), FileError> {
    let (kept, has_database) = (directory(location), exists(&location.database)?);
    if has_database {
        remove_tree(&kept)?;
    } else if segments.is_empty() {
        return Ok(());
    }
    let values = values_directory(&kept.join("db"));
    DirBuilder::new().recursive(true).mode(0o700).create(&values).at("create", &values)?;
    write_timeline(&kept, timeline)?;
    if has_database {
        move_into(&location.database, &kept)?;
    }
    segments.iter().try_for_each(|segment| move_into(segment, &values))?;
    [&values, &kept, &location.snap].into_iter().try_for_each(|directory| sync_directory(directory))
}

/// Deletes the kept database, if it is known to have the timeline of the current one.
pub(crate) fn delete(location: &Location) -> Result<(), FileError> {
    let kept = directory(location);
    let timeline = |directory: &Path| read_timeline(directory).ok().and_then(|timeline| timeline.id);
    if timeline(&kept).is_some_and(|id| Some(id) == timeline(&location.snap)) {
        return remove_tree(&kept);
    }
    if exists(&kept)? {
        warn!(path = %kept.display(), "the corrupt database is kept, because its timeline is not known; delete it by hand");
    }
    Ok(())
}

fn directory(location: &Location) -> PathBuf {
    location.snap.join("corrupt")
}

/// The directory of the segments may be on another file system.
fn move_into(file: &Path, directory: &Path) -> Result<(), FileError> {
    let target = directory.join(file.file_name().unwrap_or_default());
    let moved = fs::rename(file, &target).or_else(|error| match error.kind() {
        io::ErrorKind::CrossesDevices => {
            fs::copy(file, &target)?;
            File::open(&target)?.sync_all()?;
            fs::remove_file(file)
        }
        _ => Err(error),
    });
    moved.at("move aside", file)
}
