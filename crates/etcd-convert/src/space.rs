//! Checks that the disks have space for a conversion.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use etcd_files::{At as _, FileError};
use etcd_snapshot::Rows as _;
use etcd_storage::Bucket;
use rustix::fs::{AtFlags, CWD, StatxFlags, statvfs, statx};

use crate::{ConvertError, Database, Location, kept};

/// The bytes that a page needs for a row, besides its key and value.
const ROW_OVERHEAD: u64 = 16;

/// Rows up to this size fill their pages well. Larger ones can leave half of them empty.
const SMALL_ROW: u64 = 512;

/// Space that must stay free, so that the member can begin its next log segment.
const RESERVE: u64 = 64 << 20;

/// Returns the bytes that a conversion needs in all. Reads all rows.
///
/// # Errors
/// `NoSpace` if a disk has less.
pub(crate) fn check(location: &Location, database: &Database) -> Result<u64, ConvertError> {
    let (new, copies) = (new_database(database)? + RESERVE, copies(location)?);
    if device(&location.root)? == device(&location.snap)? {
        require(&location.root, new + copies)?;
    } else {
        require(&location.root, copies)?;
        require(&location.snap, new)?;
    }
    Ok(new + copies)
}

/// Estimates the size of the new file from the rows. The old file may consist mostly of free pages.
fn new_database(database: &Database) -> Result<u64, ConvertError> {
    let mut bytes = 0;
    for bucket in Bucket::ALL {
        database.read_lengths(bucket.name(), &mut |key, value| {
            let row = (key.len() + value.len()) as u64 + ROW_OVERHEAD;
            bytes += if row <= SMALL_ROW { row + row / 4 } else { 2 * row };
            Ok(())
        })?;
    }
    Ok(bytes)
}

/// Returns the size of the files that the kept original cannot share with the member.
fn copies(location: &Location) -> Result<u64, FileError> {
    let kept_on = mount(&location.root)?;
    let mut bytes = 0;
    for part in kept::parts(location)? {
        if part.changes || part.source.is_symlink() || mount(&part.source)? != kept_on {
            bytes += part.source.metadata().at("read", &part.source)?.len();
        }
    }
    Ok(bytes)
}

fn require(path: &Path, needed: u64) -> Result<(), ConvertError> {
    let disk = statvfs(path).at("read", path)?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    // Some file systems have no size.
    if free < needed && disk.f_blocks > 0 {
        return Err(ConvertError::NoSpace { path: path.to_owned(), needed, free });
    }
    Ok(())
}

fn device(path: &Path) -> Result<u64, FileError> {
    Ok(path.metadata().at("read", path)?.dev())
}

/// Returns the device and the mount of a path. Linux reports the mount since 5.8.
fn mount(path: &Path) -> Result<(u64, Option<u64>), FileError> {
    let found = statx(CWD, path, AtFlags::empty(), StatxFlags::MNT_ID);
    Ok((device(path)?, found.ok().map(|found| found.stx_mnt_id)))
}
