//! Converts the data directory of a stopped member.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, bail};
use etcd_apply::records::{self, CLUSTER_VERSION_KEY, Record};
use etcd_apply::{Envelope, Request};
use etcd_membership::{Change, Cluster, ClusterVersion};
use etcd_proto::prost::Message as _;
use etcd_proto::raftpb::{self, ConfChange, ConfState, Entry, EntryType, HardState, SnapshotMetadata};
use etcd_proto::{etcdserverpb, snappb, walpb};
use etcd_snapshot::{BoltFile, Content, Rows as _};
use etcd_storage::{Bucket, Syncs};
use etcd_wal::{FsDisk, Options, Recovered, Wal};
use time::OffsetDateTime;
use time::macros::format_description;

use crate::data_dir::{DataDir, Staged};
use crate::database::{self, Database, Kind};
use crate::lock_timeout::LockTimeout;
use crate::rewrite::{FIRST, LAST};

/// A conversion: the member and the new type of server.
pub(crate) struct Conversion<'a> {
    pub(crate) data_dir: &'a Path,
    /// The WAL directory, if it is not in the data directory.
    pub(crate) wal_dir: Option<&'a Path>,
    pub(crate) to: Kind,
    /// The cluster version to write, so that an older Go etcd can start.
    pub(crate) version: Option<ClusterVersion>,
    pub(crate) lock_timeout: LockTimeout,
}

/// The result of a conversion.
pub(crate) struct Converted {
    /// The index of the last applied entry.
    pub(crate) index: u64,
    /// The cluster version, or a higher one from the rest of the log. Go's etcd needs this version or a later one.
    pub(crate) version: Option<ClusterVersion>,
    /// Whether there were keys of the v2 API, which are not converted.
    pub(crate) had_v2_keys: bool,
    /// The renamed old directories.
    pub(crate) kept: Vec<PathBuf>,
}

/// The state of a member, except for the rows of its database.
struct State {
    /// The position of the database in the log.
    mark: walpb::Snapshot,
    cluster: Cluster,
    log: Recovered,
}

/// Writes the member in the other format, and renames the old directories.
///
/// The member keeps its id, its vote and the entries that are not applied yet, so that it can continue in its
/// cluster.
pub(crate) fn convert(conversion: &Conversion<'_>) -> Result<Converted> {
    let data_dir = DataDir::lock(conversion.data_dir)?;
    let snap = data_dir.member().join("snap");
    let from = database::kind(&snap.join("db"))?;
    if from == conversion.to {
        bail!("{} already has the type \"{from}\"", conversion.data_dir.display());
    }
    // The log and the database stay locked until the new files are in place.
    let usual = data_dir.member().join("wal");
    let wal_dir = conversion.wal_dir.unwrap_or(&usual);
    let (_wal, log) = Wal::open(Arc::new(FsDisk), wal_dir, Options::default(), u64::MAX)?;
    let database = open_current(&snap, &log, conversion.lock_timeout)?;
    let _lock = database.lock()?;
    let had_v2_keys = has_v2_keys(&database, &snap)? || log.entries.iter().any(writes_v2_key);
    let mut state = State::read(&database, log)?;
    let pending = state.pending_version();
    if let Some(target) = conversion.version {
        check_target(target, state.cluster.version(), pending)?;
    }
    let index = state.mark.index;
    let mut content = match conversion.to {
        Kind::Go => etcd_snapshot::for_go(database, index),
        Kind::Rust => etcd_snapshot::from_go(database),
    };
    content.put(records::term(state.mark.term));
    content.put(records::conf_state(&state.mark.conf_state.clone().unwrap_or_default()));
    if let Some(version) = conversion.version {
        let key = CLUSTER_VERSION_KEY.into();
        content.put(Record { bucket: Bucket::CLUSTER, key, value: version.to_string().into() });
        state.cluster.set_version(version);
    }

    let staged = data_dir.stage(conversion.wal_dir)?;
    state.write_log(&staged)?;
    let path = staged.snap().join("db");
    match conversion.to {
        Kind::Rust => _ = content.write_database(&path, index, Syncs::AtEnd)?,
        Kind::Go => {
            write_bolt(content, &path)?;
            state.write_snap(&staged)?;
        }
    }
    let kept = staged.replace(&from.to_string(), &now()?)?;
    let version = state.cluster.version().max(pending.map(|(version, _)| version));
    Ok(Converted { index, version, had_v2_keys, kept })
}

/// Checks a cluster version that the user has requested. Only the members of a running cluster can raise it, because
/// all of them must support the new version.
///
/// `pending` is the highest version that a later log entry sets, and the index of this entry. The entry cannot be
/// changed, because the other members may have it, too.
fn check_target(
    target: ClusterVersion,
    current: Option<ClusterVersion>,
    pending: Option<(ClusterVersion, u64)>,
) -> Result<()> {
    if !(FIRST..=LAST).contains(&target) {
        bail!("--target-version must be from {} to {}, not {}", FIRST.short(), LAST.short(), target.short());
    }
    if let Some((version, index)) = pending
        && version > target
    {
        bail!(
            "log entry {index}, which is not applied yet, sets the cluster version to {}; start the member again \
             with its old server, stop it when it is healthy, and repeat the conversion",
            version.short()
        );
    }
    match current {
        Some(current) if target > current => {
            bail!("--target-version can only lower the cluster version, which is {}", current.short())
        }
        _ => Ok(()),
    }
}

/// Returns the current time for the names of the old directories. It has milliseconds, so that a conversion can be
/// repeated at once.
fn now() -> Result<String> {
    let format = format_description!("[year][month][day]-[hour][minute][second].[subsecond digits:3]");
    Ok(OffsetDateTime::now_utc().format(format)?)
}

/// Opens the database that the member would use at its next start.
fn open_current(snap: &Path, log: &Recovered, lock_timeout: LockTimeout) -> Result<Database> {
    let database = Database::open(&snap.join("db"), lock_timeout)?;
    let (applied, begins) = (database.applied()?, log.mark.index);
    if begins <= applied {
        return Ok(database);
    }
    if database.kind() == Kind::Go {
        // The member stopped while it was installing a snapshot.
        let received = snap.join(format!("{begins:016x}.snap.db"));
        return Database::open(&received, lock_timeout);
    }
    bail!("the log begins at entry {begins}, but the database ends at entry {applied}")
}

/// Returns whether there are keys of the v2 API, which would be lost. In Go's etcd 3.5 and older, they are in
/// the newest `.snap` file.
fn has_v2_keys(database: &Database, snap: &Path) -> Result<bool> {
    if database.kind() == Kind::Rust {
        return Ok(database.buckets()?.iter().any(|bucket| bucket == Bucket::V2.name()));
    }
    let mut newest = None;
    for entry in std::fs::read_dir(snap)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "snap") {
            newest = newest.max(Some(path));
        }
    }
    let Some(newest) = newest else { return Ok(false) };
    let file = snappb::Snapshot::decode(std::fs::read(&newest)?.as_slice())?;
    let tree = raftpb::Snapshot::decode(file.data)?.data;
    Ok(etcd_snapshot::has_client_keys(&tree))
}

/// Returns whether an entry of Go's etcd writes a key of the v2 API. The records of members have another path.
fn writes_v2_key(entry: &Entry) -> bool {
    let request = etcdserverpb::Request::decode(entry.data.clone());
    entry.r#type() == EntryType::EntryNormal
        && request.is_ok_and(|request| {
            ["PUT", "POST"].contains(&request.method.as_str()) && request.path.starts_with("/1/")
        })
}

impl State {
    fn read(database: &Database, log: Recovered) -> Result<Self> {
        let index = database.applied()?;
        let term = term(database, index, &log)?;
        let cluster = etcd_snapshot::cluster(database)?;
        if database.kind() == Kind::Go
            && let Some(logged) = logged_members(&log, index, &cluster)?
        {
            etcd_snapshot::check_members(&cluster, &logged)?;
        }
        let conf_state = Some(etcd_snapshot::conf_state(&cluster));
        Ok(Self { mark: walpb::Snapshot { index, term, conf_state }, cluster, log })
    }

    /// Returns the highest cluster version that an entry after the last applied one sets, and the index of this entry.
    fn pending_version(&self) -> Option<(ClusterVersion, u64)> {
        let entries = self.log.entries.iter().filter(|entry| entry.index > self.mark.index);
        let versions = entries.filter(|entry| entry.r#type() == EntryType::EntryNormal).filter_map(|entry| {
            match Envelope::decode(entry.data.clone()).ok()?.request {
                Request::ClusterVersionSet(request) => Some((request.ver.parse().ok()?, entry.index)),
                _ => None,
            }
        });
        versions.max()
    }

    /// Creates a new log that begins where the database ends. The old log may have entries that other
    /// versions do not support.
    fn write_log(&self, staged: &Staged) -> Result<()> {
        let Self { mark, log, .. } = self;
        let mut wal = Wal::create(Arc::new(FsDisk), &staged.wal(), log.metadata, Options::default())?;
        wal.save_mark(mark)?;
        let applied = log.entries.partition_point(|entry| entry.index <= mark.index);
        let commit = log.hard_state.commit.max(mark.index);
        let hard_state = if log.hard_state.term < mark.term {
            HardState { term: mark.term, vote: 0, commit }
        } else {
            HardState { commit, ..log.hard_state }
        };
        wal.append(&log.entries[applied..], Some(&hard_state), true)?;
        Ok(())
    }

    /// Writes the `.snap` file, without which etcd 3.5 and 3.6 cannot start with a log that does not begin at
    /// index 1.
    fn write_snap(&self, staged: &Staged) -> Result<()> {
        let walpb::Snapshot { index, term, conf_state } = self.mark.clone();
        let metadata = Some(SnapshotMetadata { conf_state, index, term });
        let data = etcd_snapshot::members_json(&self.cluster).into();
        let data = raftpb::Snapshot { data, metadata }.encode_to_vec();
        let snapshot = snappb::Snapshot { crc: crc32c::crc32c(&data), data: data.into() };
        let mut file = create(&staged.snap().join(format!("{term:016x}-{index:016x}.snap")))?;
        file.write_all(&snapshot.encode_to_vec())?;
        Ok(file.sync_all()?)
    }
}

/// Returns Raft's configuration at `index`, according to the log. Returns `None` if its mark is from etcd 3.4, which wrote
/// no configuration. The log also contains refused additions, so only those of members in `cluster` count.
fn logged_members(log: &Recovered, index: u64, cluster: &Cluster) -> Result<Option<ConfState>> {
    let first = (log.mark.index == 0).then(ConfState::default);
    let Some(mut state) = log.mark.conf_state.clone().or(first) else { return Ok(None) };
    let applied = log.entries.iter().filter(|entry| entry.index > log.mark.index && entry.index <= index);
    for entry in applied.filter(|entry| entry.r#type() == EntryType::EntryConfChange) {
        let change = ConfChange::decode(entry.data.clone())?;
        let id = change.node_id;
        let is_learner = state.learners.contains(&id);
        let is_new = !is_learner && !state.voters.contains(&id);
        match Change::decode(change.r#type, id, &change.context) {
            Ok(Change::Add(member)) if is_new && cluster.member(member.id).is_some() => {
                let role = if member.is_learner { &mut state.learners } else { &mut state.voters };
                role.push(id);
            }
            Ok(Change::Promote(_)) if is_learner => {
                state.learners.retain(|other| *other != id);
                state.voters.push(id);
            }
            Ok(Change::Remove(_)) => {
                state.learners.retain(|other| *other != id);
                state.voters.retain(|other| *other != id);
            }
            _ => {}
        }
    }
    Ok(Some(state))
}

/// Returns the term of the last applied entry. The databases of versions before 3.5 do not contain it.
fn term(database: &Database, index: u64, log: &Recovered) -> Result<u64> {
    if let Some(term) = database.get_number(Bucket::META, records::TERM_KEY)? {
        return Ok(term);
    }
    let entry = log.entries.iter().find(|entry| entry.index == index).map(|entry| entry.term);
    let mark = (log.mark.index == index).then_some(log.mark.term);
    entry
        .or(mark)
        .with_context(|| format!("entry {index}, the last one in the database, is missing in the log"))
}

/// Writes and syncs a database of Go's etcd. An existing file is overwritten.
pub(crate) fn write_bolt(content: Content, path: &Path) -> Result<()> {
    let planned = BoltFile::plan(content)?;
    let mut file = create(path).with_context(|| format!("cannot write {}", path.display()))?;
    planned.write_to(&mut file)?;
    Ok(file.sync_all()?)
}

fn create(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)
}

#[cfg(test)]
mod tests;
