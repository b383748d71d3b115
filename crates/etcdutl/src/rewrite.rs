//! Rewrites the database of a stopped member.

use std::fs;
use std::io;
use std::path::Path;

use anyhow::{Context as _, Result, bail};
use etcd_apply::records::{Record, TERM_KEY};
use etcd_membership::ClusterVersion;
use etcd_snapshot::{Content, Rows as _, STORAGE_VERSION};
use etcd_storage::{Bucket, Syncs};

use crate::convert::write_bolt;
use crate::data_dir::{DataDir, sync};
use crate::database::{Database, Kind};
use crate::lock_timeout::LockTimeout;
use crate::owner::Owner;

/// The oldest version of the data format. Its databases have no row for the version.
pub(crate) const FIRST: ClusterVersion = ClusterVersion::new(3, 5);

/// The newest version that this program supports.
pub(crate) const LAST: ClusterVersion = ClusterVersion::new(3, 7);

/// The result of a migration.
pub(crate) enum Migrated {
    /// The database was converted to this version.
    Done,
    /// The database already had this version.
    UpToDate,
    /// The version was set, although this program does not know it or the previous one.
    Forced,
    /// The database belongs to this server. Its format does not depend on etcd's version.
    NotVersioned,
}

/// Removes the unused space from the database.
pub(crate) fn defragment(data_dir: &Path, lock_timeout: LockTimeout) -> Result<()> {
    let data_dir = DataDir::lock(data_dir)?;
    let path = data_dir.member().join("snap/db");
    let database = Database::open(&path, lock_timeout)?;
    let _lock = database.lock()?;
    replace(database, &path, Content::new)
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
    let data_dir = DataDir::lock(data_dir)?;
    let path = data_dir.member().join("snap/db");
    let database = Database::open(&path, lock_timeout)?;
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
    if !force && current.max(target) > LAST {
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
    Ok(if current.max(target) > LAST { Migrated::Forced } else { Migrated::Done })
}

/// Replaces the database by a new file of the same type. `change` returns the new rows.
fn replace(database: Database, path: &Path, change: impl FnOnce(Database) -> Content) -> Result<()> {
    let (kind, applied) = (database.kind(), database.applied()?);
    let new = path.with_extension("unfinished");
    match fs::remove_file(&new) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("cannot remove {}", new.display()));
        }
        _ => {}
    }
    let content = change(database);
    match kind {
        Kind::Go => write_bolt(content, &new)?,
        Kind::Rust => drop(content.write_database(&new, applied, Syncs::AtEnd)?),
    }
    Owner::of(path)?.apply_to_file(&new)?;
    fs::rename(&new, path).with_context(|| format!("cannot replace {}", path.display()))?;
    Ok(sync(path.parent().unwrap_or(path))?)
}
