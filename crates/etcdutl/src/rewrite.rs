//! Rewrites the database of a stopped member.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use etcd_apply::records::{Record, TERM_KEY};
use etcd_convert::{Database, DirectoryLock, FIRST, Kind, LAST, Location, LockTimeout, Owner};
use etcd_files::sync_directory;
use etcd_membership::ClusterVersion;
use etcd_snapshot::{Content, Rows as _, STORAGE_VERSION};
use etcd_storage::{Bucket, Options, Storage};

use crate::database;

/// The result of a migration.
pub(crate) enum Migrated {
    /// The database was converted to this version.
    Done,
    /// The version was written although it is unknown.
    Forced,
    /// The database already had this version.
    UpToDate,
    /// The database belongs to this server. Its format does not depend on etcd's version.
    NotVersioned,
}

/// Removes the unused space from the database. Returns its path, and its size in bytes before and after.
pub(crate) fn defragment(data_dir: &Path, lock_timeout: LockTimeout) -> Result<(PathBuf, [u64; 2])> {
    let _directory = DirectoryLock::take(data_dir)?;
    let path = Location::new(data_dir, None).database;
    let database = database::open(&path, lock_timeout)?;
    let _lock = database.lock()?;
    let (kind, before) = (database.kind(), database::size(&path)?);
    replace(database, &path, Content::new)?;
    if kind == Kind::Rust {
        // This removes the segments of the old database.
        let mut options = Options::new(&path);
        options.owns_directory = true;
        Storage::open(options)?.close()?;
    }
    let after = database::size(&path)?;
    Ok((path, [before, after]))
}

/// Converts the database of Go's etcd to the format of another version. `force` skips the checks.
///
/// The formats of 3.5 to 3.7 only differ in the row with the version. All log entries of the released
/// versions are supported by 3.5.
///
/// # Source
/// etcd `server/storage/schema/schema.go` Migrate.
pub(crate) fn migrate(
    data_dir: &Path,
    target: ClusterVersion,
    force: bool,
    lock_timeout: LockTimeout,
) -> Result<Migrated> {
    let _directory = DirectoryLock::take(data_dir)?;
    let path = Location::new(data_dir, None).database;
    let database = database::open(&path, lock_timeout)?;
    if database.kind() == Kind::Rust {
        return Ok(Migrated::NotVersioned);
    }
    let _lock = database.lock()?;
    let current = match database.get(Bucket::META, STORAGE_VERSION)? {
        Some(version) => String::from_utf8_lossy(&version).parse()?,
        None if database.get_number(Bucket::META, TERM_KEY)?.unwrap_or_default() == 0 => {
            bail!("missing term information: the data directory was written by etcd 3.4 or older");
        }
        None => FIRST,
    };
    if current == target {
        return Ok(Migrated::UpToDate);
    }
    let is_unknown = current.max(target) > LAST;
    if is_unknown && !force {
        bail!("cannot create migration plan: version \"{}\" is not supported", current.max(target));
    }
    replace(database, &path, |database| {
        let mut content = Content::new(database);
        if target > FIRST {
            let (key, value) = (STORAGE_VERSION.into(), target.to_string().into());
            content.put(Record { bucket: Bucket::META, key, value });
        } else {
            content.delete(Bucket::META, STORAGE_VERSION);
        }
        content
    })?;
    Ok(if is_unknown { Migrated::Forced } else { Migrated::Done })
}

/// Replaces the database by a new file of the same type. `change` returns the new rows.
fn replace(database: Database, path: &Path, change: impl FnOnce(Database) -> Content) -> Result<()> {
    let (kind, applied, compression) = (database.kind(), database.applied()?, database.compression());
    let new = path.with_extension("unfinished");
    kind.write(change(database), applied, compression, &new)?;
    Owner::of(path)?.apply_to_database(&new)?;
    fs::rename(&new, path).with_context(|| format!("cannot replace {}", path.display()))?;
    Ok(sync_directory(path.parent().unwrap_or(path))?)
}
