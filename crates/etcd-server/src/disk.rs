//! The WAL and the database of a member. The first start creates them, and later starts open them.

pub(crate) mod conversion;
pub(crate) mod data_dir;
mod force_new_cluster;
pub(crate) mod log;

use std::time::Duration;

use etcd_apply::{ClusterState, Machine};
use etcd_bootstrap::{InitialCluster, Mode};
use etcd_membership::{Cluster, ClusterId, MemberId, OriginId, Timeline, TimelineId};
use etcd_replica::{Identity, Stored};
use etcd_storage::{Compression, Storage};
use tracing::{info, warn};

use crate::bootstrap::BootstrapSource;
use crate::disk::force_new_cluster::make_only_member;
use crate::disk::log::{LogOpenError, OpenLog};
use crate::process;
use crate::settings::Settings;
use crate::start_error::StartError;

/// The size of a database file in bytes from which an upgrade of its format can take longer than systemd waits.
const LARGE_DATABASE: u64 = 256 << 20;

/// Options of the WAL, the database and the state machine.
#[derive(Debug, Clone)]
pub(crate) struct DiskSettings {
    pub(crate) wal: etcd_wal::Options,
    pub(crate) no_sync: bool,
    /// Whether to convert the database of Go's etcd. Otherwise it is refused.
    pub(crate) convert: bool,
    /// Whether to remove all other members from the cluster of an existing log.
    pub(crate) force_new_cluster: bool,
    pub(crate) batch_interval: Duration,
    pub(crate) batch_limit: usize,
    pub(crate) compression: Compression,
    /// The database is defragmented at the start if it has at least this number of free bytes. 0 disables this.
    pub(crate) defragment_above: u64,
    pub(crate) machine: etcd_apply::Options,
}

/// Converts a member of Go's etcd, creates the directories, and opens the database and the WAL in them.
///
/// `find_cluster` is only awaited if neither a log nor `bootstrap` names the cluster.
///
/// # Errors
/// [`StartError`] if one of them cannot be used.
pub(crate) async fn open(
    bootstrap: BootstrapSource,
    settings: &Settings,
    find_cluster: impl Future<Output = Result<InitialCluster, StartError>>,
) -> Result<Stored, StartError> {
    conversion::run(settings)?;
    settings.paths.prepare()?;
    let stored = match bootstrap {
        BootstrapSource::Flags(initial) => Some(create(settings, initial)?),
        BootstrapSource::Log => reopen(settings)?,
        BootstrapSource::Autopilot => None,
    };
    let stored = match stored {
        Some(stored) => stored,
        None => create(settings, find_cluster.await?)?,
    };
    // Also without an autopilot: an earlier start may have had one.
    settings.paths.autopilot_files().use_up_id()?;
    Ok(stored)
}

fn create(settings: &Settings, initial: InitialCluster) -> Result<Stored, StartError> {
    let cluster = ClusterState::new(Cluster::new(initial.cluster_id, []));
    let (storage, machine) = open_machine(settings, &cluster)?;
    let origin = (initial.mode == Mode::New).then_some(OriginId::EMPTY);
    settings.paths.set_timeline(Timeline { origin, id: initial.timeline })?;
    let log = log::begin(&settings.paths.wal, settings.disk.wal, &initial)?;
    let identity = Identity {
        member_id: initial.local_id,
        initial: Cluster::new(initial.cluster_id, initial.members),
        has_worked: false,
    };
    let OpenLog { wal, recovered, .. } = log;
    Ok(Stored { identity, snap_dir: settings.paths.snap.clone(), storage, machine, cluster, wal, recovered })
}

/// Opens the log and the database. Returns `None` if the log was blank; it is removed then.
fn reopen(settings: &Settings) -> Result<Option<Stored>, StartError> {
    let paths = &settings.paths;
    info!(wal_dir = %paths.wal.display(), "server has already been initialized; the initial-* flags are ignored");
    paths.require_database()?;
    // The log contains the id of the cluster. The database must be opened first: the log is read from its applied
    // index.
    let cluster = ClusterState::new(Cluster::new(ClusterId::new(0), []));
    let (storage, machine) = open_machine(settings, &cluster)?;
    let mut log = log::reopen(&paths.wal, settings.disk.wal, &machine)?;
    // A member without entries knows no peers, so it would never learn of its removal. An autopilot gives it a new id,
    // which makes it safe to forget its term and vote.
    let is_unused = settings.engine.autopilot.is_some() && machine.applied() == 0;
    if (machine.applied() == 0 && log::is_blank(&log)) || (is_unused && log::has_no_entries(&log)) {
        warn!("the log is empty: the first start was interrupted and is repeated");
        drop(log);
        log::discard(&paths.wal)?;
        drop((storage, machine));
        // The autopilot would take a database without a log for data that must be kept.
        if is_unused {
            paths.discard_database()?;
        }
        return Ok(None);
    }
    let cluster_id = ClusterId::new(log.metadata.cluster_id);
    cluster.name(cluster_id);
    if settings.disk.force_new_cluster {
        let member_id = MemberId::new(log.metadata.node_id);
        if cluster.get().is_removed(member_id) {
            return Err(StartError::ForceRemoved { member_id });
        }
        // The timeline comes first. Otherwise a crash could leave a forced cluster with the old one, and the former
        // members would give up their data for it. In this order, the operator only has to repeat the start.
        paths.set_timeline(Timeline { origin: None, id: Some(TimelineId::new(rand::random())) })?;
        make_only_member(&mut log, &settings.peers.advertise_urls).map_err(LogOpenError::from)?;
    }
    let known = cluster.members();
    let members = if known.is_empty() { log::founding_members(&log.recovered.entries) } else { known };
    let identity = Identity {
        member_id: MemberId::new(log.metadata.node_id),
        initial: Cluster::new(cluster_id, members),
        has_worked: log.recovered.hard_state.term > 1,
    };
    let OpenLog { wal, recovered, .. } = log;
    Ok(Some(Stored { identity, snap_dir: paths.snap.clone(), storage, machine, cluster, wal, recovered }))
}

fn open_machine(settings: &Settings, cluster: &ClusterState) -> Result<(Storage, Machine), StartError> {
    let disk = &settings.disk;
    let mut options = etcd_storage::Options::new(&settings.paths.database);
    options.batch_interval = disk.batch_interval;
    options.batch_limit = disk.batch_limit;
    options.no_sync = disk.no_sync;
    options.compression = disk.compression;
    options.owns_directory = true;
    if options.path.metadata().is_ok_and(|file| file.len() > LARGE_DATABASE) {
        process::extend_start_timeout();
    }
    let storage = Storage::open(options)?;
    defragment_at_start(disk.defragment_above, &storage);
    let machine = Machine::open(storage.clone(), cluster.clone(), disk.machine.clone())?;
    Ok((storage, machine))
}

/// Defragments a database with at least `threshold` free bytes. If this fails, the database is used without it.
///
/// # Source
/// etcd `server/etcdserver/bootstrap.go` maybeDefragBackend.
fn defragment_at_start(threshold: u64, storage: &Storage) {
    let free = storage.size().reclaimable;
    if threshold == 0 {
        return;
    }
    if free < threshold {
        info!(free, threshold, "Skipping defragmentation");
        return;
    }
    info!(free, threshold, "the database has more free space than the threshold; defragmenting it");
    if let Err(error) = storage.defragment() {
        warn!(%error, "cannot defragment the database; the member starts without it");
    }
}
