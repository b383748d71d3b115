//! The original that a conversion keeps: a complete member directory, with a seal.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use etcd_files::{At as _, FileError, sync_directory};
use time::OffsetDateTime;
use time::macros::format_description;

use crate::{Kind, Location, Owner};

/// The name of a directory in the log of a kept original. No server starts with such a log: the member would forget
/// its later votes and entries.
///
/// Go's etcd takes the name for that of a segment. It cannot read a directory, and prints the name in its error.
pub const SEAL: &str = "ffffffffffffffff-ffffffffffffffff.wal.outdated-copy-do-not-start.wal";

const README: &str = "\
This is the data of an etcd member before it was converted for another server.

Never start a server with it once the member has run with the converted data.
The member would forget its votes and the writes that it has acknowledged, which can damage its cluster.
The way back is `etcdutl convert --to=go` or `--to=rust`, with the current data directory.

The directory of this file makes both servers refuse the old log.
Only remove it if the member has never run since the conversion.
";

/// The original of a conversion that is not complete yet.
pub(crate) struct Kept<'a> {
    pub(crate) location: &'a Location,
    /// The type of the original database.
    pub(crate) kind: Kind,
}

/// A file of the original.
pub(crate) struct Part {
    pub(crate) source: PathBuf,
    /// The path in the kept directory.
    name: PathBuf,
    /// Whether the converted member writes to the file. A hard link is enough for the others.
    pub(crate) changes: bool,
}

/// Returns whether an entry of a data directory is the original that a conversion has kept.
pub fn is_kept(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    [Kind::Go, Kind::Rust].iter().any(|kind| name.starts_with(&format!("member.{kind}-")))
}

/// Returns the files of a member.
pub(crate) fn parts(location: &Location) -> Result<Vec<Part>, FileError> {
    let part = |directory: &str, source: PathBuf, changes| {
        let name = Path::new(directory).join(source.file_name().unwrap_or_default());
        Part { source, name, changes }
    };
    let mut parts = vec![part("snap", location.database.clone(), false)];
    parts.extend(location.snapshots()?.into_iter().map(|path| part("snap", path, false)));
    parts.extend(location.value_segments()?.into_iter().map(|path| part("snap/values", path, false)));
    let newest_first = location.segments()?.into_iter().rev().enumerate();
    parts.extend(newest_first.map(|(age, path)| part("wal", path, age == 0)));
    Ok(parts)
}

impl Kept<'_> {
    fn path(&self) -> PathBuf {
        self.location.root.join(format!("member.{}.unfinished", self.kind))
    }

    pub(crate) fn exists(&self) -> Result<bool, FileError> {
        etcd_files::exists(&self.path())
    }

    /// Creates and syncs the directory, under its temporary name.
    pub(crate) fn create(&self) -> Result<(), FileError> {
        let path = self.path();
        let seal = path.join("wal").join(SEAL);
        let mut directories = vec![path.clone(), path.join("wal"), seal.clone(), path.join("snap")];
        directories.extend((self.kind == Kind::Rust).then(|| path.join("snap/values")));
        for directory in &directories {
            DirBuilder::new().mode(0o700).create(directory).at("create", directory)?;
        }
        let readme = seal.join("README");
        let mut file = etcd_files::create(&readme)?;
        file.write_all(README.as_bytes()).and_then(|()| file.sync_all()).at("write", &readme)?;
        // Before the files: they keep their own owners.
        Owner::of(&self.location.snap)?.apply_to_directory(&path)?;
        for part in parts(self.location)? {
            part.keep_in(&path)?;
        }
        directories.iter().chain([&self.location.root]).try_for_each(|directory| sync_directory(directory))
    }

    /// Gives the directory its final name, which it returns. The database must have been replaced: until then, the
    /// old server would also change the kept one.
    pub(crate) fn finish(&self) -> Result<PathBuf, FileError> {
        if self.kind == Kind::Rust {
            self.location.remove_values()?;
        }
        let path = self.path();
        // With milliseconds, so that a conversion can be repeated at once.
        let format = format_description!("[year][month][day]-[hour][minute][second].[subsecond digits:3]");
        let time = OffsetDateTime::now_utc().format(format).map_err(io::Error::other).at("rename", &path)?;
        let name = self.location.root.join(format!("member.{}-{time}", self.kind));
        fs::rename(&path, &name).at("rename", &path)?;
        sync_directory(&self.location.root)?;
        Ok(name)
    }

    /// Removes the files of a conversion that has not replaced the database.
    pub(crate) fn discard(&self) -> Result<(), FileError> {
        etcd_files::remove(&self.location.new_database())?;
        if self.kind == Kind::Go {
            self.location.remove_values()?;
        }
        let path = self.path();
        if self.exists()? { fs::remove_dir_all(&path).at("remove", &path) } else { Ok(()) }
    }
}

impl Part {
    fn keep_in(&self, directory: &Path) -> Result<(), FileError> {
        let (source, target) = (&self.source, directory.join(&self.name));
        let mut original = File::open(source).at("open", source)?;
        // A link to a symbolic link would not keep the content. Links also fail between mounts.
        if !self.changes && !source.is_symlink() && fs::hard_link(source, &target).is_ok() {
            return original.sync_all().at("sync", source);
        }
        let mut copy = etcd_files::create(&target)?;
        let copied = io::copy(&mut original, &mut copy);
        copied.and_then(|_| Owner::copy(&original, &copy)).and_then(|()| copy.sync_all()).at("write", &target)
    }
}
