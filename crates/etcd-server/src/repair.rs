//! Connects `etcd-repair` to the start of a member: its flags, its ports, and the errors that it can mend.

use std::convert::Infallible;

use etcd_config::Config;
use etcd_consensus::LoadError;
use etcd_convert::Location;
use etcd_recovery::{Damage, Fault};
use etcd_repair::{Fetch, FetchOptions, Fetched, Options, Plan, Repair, log_fault};
use etcd_replica::storage_fault;
use etcd_storage::Failure;
use etcd_telemetry::with_causes;
use tokio_util::task::AbortOnDropHandle;

use crate::disk::log::LogOpenError;
use crate::listeners::Port;
use crate::peers::Peers;
use crate::ports::Ports;
use crate::process;
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::starter::Starter;
use crate::tls::MemberTls;
use crate::tls::certificates::keep_certificates;
use crate::waiting::{Monitors, Waiting};

pub(crate) fn create(config: &Config) -> Repair {
    Repair::new(Options {
        location: Location::new(&config.data_dir, config.wal_dir.as_deref()),
        name: config.name.clone(),
        peer_urls: config.initial_advertise_peer_urls.to_strings(),
        initial_cluster: config.initial_cluster.clone(),
        may_repair: config.auto_repair,
        has_autopilot: config.has_autopilot(),
    })
}

/// Fetches a database, or pauses. The client ports say why meanwhile. All ports are closed afterwards.
pub(crate) async fn wait(starter: &Starter<'_>, plan: Plan) -> Result<Fetched, StartError> {
    let (settings, repair) = (Settings::new(starter.config), &starter.repair);
    starter.config.check_listeners()?;
    let tls = MemberTls::load(&settings.tls, false)?;
    let Ports { peers, clients } = Ports::bind(&settings.ports).await?;
    let monitors = Monitors { repair: repair.monitor().clone(), autopilot: None };
    let mut waiting = Waiting::start(&monitors, starter.has_run, &settings.clients, &clients, &tls)?;
    let _certificates = AbortOnDropHandle::new(tokio::spawn(keep_certificates(tls.clone())));
    process::extend_start_timeout();
    let outcome = if plan == Plan::Fetch {
        fetch(repair, &settings, &tls, peers).await
    } else {
        // Refused connections tell the peers that they need not wait for this leader.
        drop(peers);
        repair.pause().await;
        Ok(Fetched::Done)
    };
    waiting.stop().await;
    outcome
}

/// Completes the repair of a member that serves clients again. Runs until dropped.
pub(crate) async fn complete(repair: Repair, alarms_cleared: impl Future<Output = ()>) -> Infallible {
    alarms_cleared.await;
    // The panic handler reports a panic.
    let _completed = tokio::task::spawn_blocking(move || repair.complete()).await;
    std::future::pending().await
}

/// Returns the problem of the disk for which a start has failed. Returns `None` if another start would fail too.
pub(crate) fn fault_behind(error: &StartError) -> Option<Fault> {
    use etcd_consensus::StartError as RaftError;
    use etcd_replica::StartError as EngineError;
    let full_if = |is_full: bool| is_full.then(|| Fault::DiskFull(with_causes(error)));
    match error {
        // An upgrade needs more room than a running member. Its error says how much.
        StartError::Storage(etcd_storage::OpenError::NoSpace(_)) => None,
        StartError::Storage(_) | StartError::Machine(_) => storage_fault(Failure::of(error)),
        StartError::Log(LogOpenError::Open(error)) => log_fault(error),
        StartError::Log(LogOpenError::Create(error)) => full_if(error.is_disk_full()),
        StartError::Log(LogOpenError::Begin(error)) => full_if(error.is_disk_full()),
        StartError::Engine(EngineError::Raft(RaftError::Load {
            source: source @ (LoadError::Behind { .. } | LoadError::Diverged { .. }),
        })) => Some(Damage::database(source.to_string()).into()),
        StartError::Engine(EngineError::Raft(error)) => full_if(error.is_disk_full()),
        StartError::Repair(repair) => {
            repair.log_fault().or_else(|| full_if(Failure::of(error).is_disk_full()))
        }
        StartError::File(_) | StartError::DataDir(_) | StartError::Search(_) => {
            full_if(Failure::of(error).is_disk_full())
        }
        _ => None,
    }
}

async fn fetch(
    repair: &Repair,
    settings: &Settings,
    tls: &MemberTls,
    ports: Vec<Port>,
) -> Result<Fetched, StartError> {
    settings.paths.prepare()?;
    let (network, disk) = (settings.peers.network(tls.peer()), &settings.disk);
    let options =
        FetchOptions { transport: network.transport.clone(), wal: disk.wal, compression: disk.compression };
    let fetch = Fetch::begin(repair, options, |member, cluster| network.identity(member, cluster))?;
    let peers = Peers::serve(&settings.peers, ports, tls, fetch.routes());
    let fetched = Box::pin(fetch.run()).await;
    peers.drain();
    peers.join().await;
    Ok(fetched?)
}
