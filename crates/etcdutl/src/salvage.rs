//! Saves what is readable of a corrupt member to a backup, and lists what is lost.
//!
//! 1. [`rows`] copies the readable rows to a temporary database.
//! 2. [`log`] reads the entries that the database lacks. [`replay`] applies them with the real state machine, until one
//!    depends on something that is lost.
//! 3. [`keys`] leaves out each key whose newest change is lost, so that an older value does not take its place.
//!
//! The files of the member are only read. The backup gets its name when it is complete.

mod keys;
mod log;
mod loss;
mod replay;
mod rows;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use etcd_apply::{ClusterState, Machine};
use etcd_auth::ROOT;
use etcd_cli::Progress;
use etcd_convert::{Kind, Location, LockTimeout};
use etcd_files::At as _;
use etcd_membership::{Cluster, ClusterId};
use etcd_snapshot::Content;
use etcd_storage::{Bucket, Compression, Salvage, Storage};
use serde::Serialize;

use self::loss::Loss;
use self::rows::Holes;
use crate::{data_dir, database, digest};

/// The backup to write.
pub(crate) struct Target {
    pub(crate) path: PathBuf,
    /// Whether it gets the users and roles.
    pub(crate) has_auth: bool,
}

/// The result of `salvage`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Salvaged {
    pub(crate) path: String,
    pub(crate) revision: i64,
    /// The number of keys in the backup.
    pub(crate) keys: usize,
    /// The number of entries that only the log had.
    pub(crate) applied_entries: usize,
    pub(crate) losses: Vec<Loss>,
}

/// Writes the backup. Its temporary files are in a directory beside it.
///
/// # Errors
/// If the member is running or has no database, if the backup exists, or if its authentication would be unusable.
pub(crate) fn salvage(location: &Location, target: &Target, lock_timeout: LockTimeout) -> Result<Salvaged> {
    if etcd_files::exists(&target.path)? {
        bail!("{} exists", target.path.display());
    }
    if location.kind()? == Some(Kind::Go) {
        bail!("the database belongs to Go's etcd; it has no checksums, so its corrupt rows cannot be found");
    }
    let source = database::unlocked(&location.database, lock_timeout, Salvage::open)?;
    let scratch = target.path.with_added_extension("unfinished");
    etcd_files::remove_tree(&scratch)?;
    data_dir::create(&scratch)?;
    let salvaged = save(&source, location, target, &scratch);
    let removed = etcd_files::remove_tree(&scratch);
    let salvaged = salvaged?;
    removed?;
    etcd_files::sync_parent(&target.path)?;
    Ok(salvaged)
}

fn save(source: &Salvage, location: &Location, target: &Target, scratch: &Path) -> Result<Salvaged> {
    let mut options = etcd_storage::Options::new(scratch.join("db"));
    options.no_sync = true;
    let holes = Progress::during("reading the database", || rows::copy(source, &options.path))?;
    let storage = Storage::open(options)?;
    let cluster = ClusterState::new(Cluster::new(ClusterId::new(0), []));
    // This also proves that a restored member can load these rows.
    let mut machine = Machine::open(storage.clone(), cluster, etcd_apply::Options::default())
        .context("the readable rows do not fit together")?;
    if target.has_auth && !has_usable_auth(&machine, &holes) {
        bail!(
            "the settings of authentication, or the user or role root, are lost; --without-auth saves the rest, \
             and the restored cluster is then open to everybody"
        );
    }

    let mut losses = holes.losses();
    let tail = Progress::during("reading the log", || log::read(&location.wal, source.consistent_index()))?;
    let applied_entries = replay::replay(&mut machine, tail, &holes, &mut losses)?;
    let (index, revision) = (machine.applied(), machine.store().revision());
    drop(machine);

    let (mut content, keys) = keys::select(storage.snapshot()?, revision, index, &holes, &mut losses)?;
    if !target.has_auth {
        [Bucket::AUTH, Bucket::AUTH_USERS, Bucket::AUTH_ROLES]
            .into_iter()
            .for_each(|bucket| content.clear(bucket));
        losses.push(Loss::new("auth", "all users and roles; authentication is off".to_owned()));
    }
    Progress::during("writing the backup", || write(content, &scratch.join("backup"), &target.path))?;
    Ok(Salvaged { path: target.path.display().to_string(), revision, keys, applied_entries, losses })
}

/// Returns whether it is known if authentication is on, and if so, whether root can log in and replace what is lost.
fn has_usable_auth(machine: &Machine, holes: &Holes) -> bool {
    let accounts = machine.auth().get();
    let has_root =
        accounts.user(ROOT).is_some() && (accounts.role(ROOT).is_some() || !holes.is_in(Bucket::AUTH_ROLES));
    !holes.is_in(Bucket::AUTH) && (has_root || !accounts.is_enabled())
}

fn write(content: Content, temporary: &Path, path: &Path) -> Result<()> {
    Kind::Go.write(content, 0, Compression::default(), temporary)?;
    digest::append(temporary)?;
    Ok(fs::rename(temporary, path).at("create", path)?)
}
