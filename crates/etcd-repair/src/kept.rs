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

use crate::{RepairError, commands};

/// Returns the files with the large values of all databases of the member.
pub(crate) fn segments(location: &Location) -> Result<Vec<PathBuf>, FileError> {
    etcd_files::list(&values_directory(&location.database), &[SEGMENT_SUFFIX])
}

/// Moves a kept database out of the way of the current one, unless it is known to have its `timeline`. It may be the only
/// copy of another history. There is one place for it; if that is taken, the operator must decide.
pub(crate) fn make_room(location: &Location, timeline: Timeline) -> Result<(), RepairError> {
    let (kept, earlier) = (directory(location), location.snap.join("corrupt-earlier"));
    if !exists(&location.database)? || !exists(&kept.join("db"))? || has_timeline(&kept, timeline) {
        return Ok(());
    }
    if exists(&earlier)? {
        return Err(commands::without_room(&earlier, &kept));
    }
    fs::rename(&kept, &earlier).at("move aside", &kept)?;
    Ok(sync_directory(&location.snap)?)
}

/// Moves the database and these segments aside. It can be repeated after a crash.
pub(crate) fn keep(location: &Location, segments: &[PathBuf], timeline: Timeline) -> Result<(), RepairError> {
    make_room(location, timeline)?;
    let (kept, has_database) = (directory(location), exists(&location.database)?);
    if has_database {
        remove_tree(&kept)?;
    } else if segments.is_empty() {
        return Ok(());
    }
    let values = values_directory(&kept.join("db"));
    DirBuilder::new().recursive(true).mode(0o700).create(&values).at("create", &values)?;
    // A database that is there already may be from an earlier repair, with another timeline.
    if !exists(&kept.join("db"))? {
        write_timeline(&kept, timeline)?;
    }
    if has_database {
        move_into(&location.database, &kept)?;
    }
    segments.iter().try_for_each(|segment| move_into(segment, &values))?;
    Ok([&values, &kept, &location.snap].into_iter().try_for_each(|directory| sync_directory(directory))?)
}

/// Deletes the kept database, if it is known to have the timeline of the current one.
pub(crate) fn delete(location: &Location) -> Result<(), FileError> {
    let kept = directory(location);
    if read_timeline(&location.snap).is_ok_and(|timeline| has_timeline(&kept, timeline)) {
        return remove_tree(&kept);
    }
    if exists(&kept)? {
        warn!(path = %kept.display(), "the corrupt database is kept, because its timeline is not known; delete it by hand");
    }
    Ok(())
}

/// Returns the directory of the kept database.
pub(crate) fn directory(location: &Location) -> PathBuf {
    location.snap.join("corrupt")
}

fn has_timeline(kept: &Path, timeline: Timeline) -> bool {
    timeline.id.is_some() && read_timeline(kept).is_ok_and(|stored| stored.id == timeline.id)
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
