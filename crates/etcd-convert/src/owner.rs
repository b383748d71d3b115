//! The owner of new files.
//!
//! Operators often run `etcdutl` as root, while the server has a user of its own. That user must be able to
//! read the new files. It may be their owner, or have their group, as with Kubernetes' `fsGroup`.

use std::fs::{File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown};
use std::path::Path;

use etcd_files::{At as _, FileError};
use rustix::fs::{AtFlags, Dir, FileType, Gid, Mode, OFlags, Uid, chownat, openat, statat};
use rustix::process::geteuid;

/// The bits of a mode that let the group read and write.
const GROUP_ACCESS: u32 = 0o060;

/// The user and the group of a file, and whether that group may read and write it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Owner {
    user: u32,
    group: u32,
    group_access: u32,
}

impl Owner {
    /// Returns the owner of a file or directory.
    ///
    /// # Errors
    /// If it does not exist.
    pub fn of(path: &Path) -> Result<Self, FileError> {
        Ok(Self::new(&path.metadata().at("read", path)?))
    }

    /// Gives a new file this owner, and gives the group its access. Only root can do this, so other users keep their
    /// files. A symbolic link and its target stay as they are.
    ///
    /// # Errors
    /// If the owner cannot be changed.
    pub fn apply_to_file(self, path: &Path) -> Result<(), FileError> {
        if !geteuid().is_root() {
            return Ok(());
        }
        let opened =
            OpenOptions::new().read(true).custom_flags(OFlags::NOFOLLOW.bits().cast_signed()).open(path);
        match opened {
            Err(_) if path.is_symlink() => Ok(()),
            opened => opened.and_then(|file| self.apply(&file)).at("change the owner of", path),
        }
    }

    /// Like [`Self::apply_to_file`] for a new database, and for the large values beside it.
    ///
    /// # Errors
    /// If the owner cannot be changed.
    pub fn apply_to_database(self, path: &Path) -> Result<(), FileError> {
        let values = etcd_storage::values_directory(path);
        if geteuid().is_root() && values.is_dir() && !values.is_symlink() {
            self.apply_to_values(&values).at("change the owner of", &values)?;
        }
        self.apply_to_file(path)
    }

    /// Opens each file by its name in the open directory, so that no link is followed.
    fn apply_to_values(self, path: &Path) -> io::Result<()> {
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::NONBLOCK;
        let directory = File::from(rustix::fs::open(path, flags | OFlags::DIRECTORY, Mode::empty())?);
        for entry in Dir::read_from(&directory)? {
            let entry = entry?;
            if entry.file_name().to_bytes().ends_with(etcd_storage::SEGMENT_SUFFIX.as_bytes()) {
                self.apply(&openat(&directory, entry.file_name(), flags, Mode::empty())?.into())?;
            }
        }
        // A group that may read the files must be able to search their directory.
        let search = (self.group_access & 0o040) >> 2;
        Self { group_access: self.group_access | search, ..self }.apply(&directory)
    }

    /// Gives a copy the owner of its original. Both are open, so neither can be replaced by a link meanwhile.
    pub(crate) fn copy(original: &File, copy: &File) -> io::Result<()> {
        if !geteuid().is_root() {
            return Ok(());
        }
        Self::new(&original.metadata()?).apply(copy)
    }

    fn new(metadata: &Metadata) -> Self {
        Self { user: metadata.uid(), group: metadata.gid(), group_access: metadata.mode() & GROUP_ACCESS }
    }

    fn apply(self, file: &File) -> io::Result<()> {
        fchown(file, Some(self.user), Some(self.group))?;
        file.set_permissions(Permissions::from_mode(file.metadata()?.mode() | self.group_access))
    }

    /// Gives a directory and its content this user and group. Their modes stay.
    ///
    /// This user can usually write to the parent directory. If a part of the path is replaced by a link, the
    /// link is not followed, because it could point to files of root.
    ///
    /// # Errors
    /// If the owner cannot be changed.
    pub fn apply_to_directory(self, path: &Path) -> Result<(), FileError> {
        if !geteuid().is_root() {
            return Ok(());
        }
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW;
        let opened = OpenOptions::new().read(true).custom_flags(flags.bits().cast_signed()).open(path);
        let applied = opened.and_then(|directory: File| {
            self.apply_to_entries(directory.as_fd())?;
            rustix::fs::fchown(&directory, Some(self.uid()), Some(self.gid()))?;
            Ok(())
        });
        applied.at("change the owner of", path)
    }

    /// The content comes before its directory: until then, only root can change it.
    fn apply_to_entries(self, directory: BorrowedFd<'_>) -> io::Result<()> {
        for entry in Dir::read_from(directory)? {
            let entry = entry?;
            let name = entry.file_name();
            if [c".", c".."].contains(&name) {
                continue;
            }
            let found = statat(directory, name, AtFlags::SYMLINK_NOFOLLOW)?;
            if FileType::from_raw_mode(found.st_mode) == FileType::Directory {
                let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
                self.apply_to_entries(openat(directory, name, flags, Mode::empty())?.as_fd())?;
            }
            chownat(directory, name, Some(self.uid()), Some(self.gid()), AtFlags::SYMLINK_NOFOLLOW)?;
        }
        Ok(())
    }

    fn uid(self) -> Uid {
        Uid::from_raw(self.user)
    }

    fn gid(self) -> Gid {
        Gid::from_raw(self.group)
    }
}
