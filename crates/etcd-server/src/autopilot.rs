//! Connects the autopilot to the start of a member: its flags, and the search of a member without a log.

mod former;

use etcd_autopilot::{Size, State, Status, Timings, Wait};
use etcd_bootstrap::InitialCluster;
use etcd_config::{ClusterState, Config};
use etcd_newcomer::{Event, Files, Options, Search, SeedSource, follow_size_file, read_size_file};
use etcd_replica::{AutopilotMonitor, AutopilotOptions};
use etcd_transport::PeerClient;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use crate::bootstrap::BootstrapSettings;
use crate::bootstrap::discovery::mechanism;
use crate::disk::data_dir::DataDir;
use crate::disk::log;
use crate::listeners::Port;
use crate::peers::Peers;
use crate::settings::Settings;
use crate::start_error::StartError;
use crate::tls::MemberTls;
use crate::tls::certificates::keep_certificates;
use crate::waiting::Waiting;

/// The state of the autopilot that outlives a member. A removed member starts again in the same process.
#[derive(Clone)]
pub(crate) struct Autopilot {
    size: watch::Receiver<Size>,
    timings: Timings,
    pub(crate) monitor: AutopilotMonitor,
    files: Files,
}

impl Autopilot {
    /// Reads the size, and follows its file. Returns `None` if no size is configured.
    ///
    /// # Errors
    /// If the size is not valid.
    pub(crate) fn start(config: &Config) -> Result<Option<Self>, StartError> {
        if !config.has_autopilot() {
            return Ok(None);
        }
        let etcd_config::Autopilot { cluster_size, cluster_size_file, remove_dead_after, stabilization_time } =
            &config.autopilot;
        let size = match cluster_size_file {
            Some(path) => follow_size_file(path)?,
            None => watch::channel(size_of_flag(*cluster_size)?).1,
        };
        let remove_dead_after = Some(*remove_dead_after).filter(|time| !time.is_zero());
        let timings = Timings { stabilization: *stabilization_time, remove_dead_after };
        if !demands_peer_certificates(config) {
            warn!(
                "autopilot runs without peer certificates: anyone who reaches the peer port and knows the cluster \
                 token can join and read all data; use https and --peer-client-cert-auth"
            );
        }
        let paths = DataDir::locate(&config.data_dir, config.wal_dir.as_deref());
        // The real status follows when the files are open. A member with data must not look empty until then.
        let state = if log::exists(&paths.wal)? { State::Voter } else { State::Empty };
        let monitor = AutopilotMonitor::new(Status::new(state, *size.borrow(), 0, Some(&Wait::NoLeader)));
        for decision in Search::DECISIONS {
            monitor.declare(decision);
        }
        Ok(Some(Self { size, timings, monitor, files: paths.autopilot_files() }))
    }

    /// Returns the options for the running member.
    pub(crate) fn options(&self, settings: &BootstrapSettings) -> AutopilotOptions {
        AutopilotOptions {
            size: self.size.clone(),
            token: settings.token.clone(),
            timings: self.timings,
            monitor: self.monitor.clone(),
        }
    }

    /// Founds or joins a cluster. `peers` gets the servers of the peer port, which must stop before Raft starts.
    /// `is_removed` says that the cluster has removed the member whose log is in the data directory.
    ///
    /// # Errors
    /// If the seeds are not valid, or if the data directory cannot be used.
    pub(crate) async fn search(
        &self,
        settings: &Settings,
        is_removed: bool,
        tls: &MemberTls,
        ports: &[Port],
        waiting: &Waiting,
        peers: &mut Option<Peers>,
    ) -> Result<InitialCluster, StartError> {
        let flags = &settings.bootstrap;
        let search = Search::begin(Options {
            name: flags.name.clone(),
            peer_urls: flags.peer_urls.clone(),
            token: flags.token.clone(),
            size: self.size.clone(),
            seeds: seeds(flags).await?,
            is_existing: flags.state == ClusterState::Existing,
            is_removed,
            files: self.files.clone(),
            client: PeerClient::new(Some(tls.peer())).with_local_address(flags.local_address),
        })?;
        let ports = ports.iter().map(Port::try_clone).collect::<Result<_, _>>()?;
        *peers = Some(Peers::serve(&settings.peers, ports, tls, search.routes()));
        // A wrong certificate can be the reason for the wait.
        let _certificates = AbortOnDropHandle::new(tokio::spawn(keep_certificates(tls.clone())));
        let initial = search.run(|event| match event {
            Event::Status(id, status) => {
                waiting.set_id(id);
                self.monitor.set(status);
            }
            Event::Decision(decision) => self.monitor.count(decision),
        });
        Ok(Box::pin(initial).await?)
    }
}

/// Returns the errors in the flags of the autopilot. Only a member without a log needs its seeds.
pub(crate) async fn check(
    config: &Config,
    flags: &BootstrapSettings,
    is_first_start: bool,
) -> Vec<StartError> {
    let size = match &config.autopilot.cluster_size_file {
        Some(path) => read_size_file(path).map_err(StartError::from),
        None => size_of_flag(config.autopilot.cluster_size),
    };
    let seeds = if is_first_start { seeds(flags).await.err() } else { None };
    size.err().into_iter().chain(seeds).collect()
}

fn size_of_flag(value: u64) -> Result<Size, StartError> {
    value.try_into().map_err(|source| StartError::ClusterSize { value, source })
}

async fn seeds(flags: &BootstrapSettings) -> Result<SeedSource, StartError> {
    Ok(SeedSource::new(mechanism(flags).await?, &flags.initial_cluster)?)
}

/// Returns whether only members with a trusted certificate can connect to the peer ports.
fn demands_peer_certificates(config: &Config) -> bool {
    let tls = &config.peer_tls;
    let verifies = !tls.cert_file.is_empty() && (tls.client_cert_auth || !tls.trusted_ca_file.is_empty());
    verifies && config.listen_peer_urls.iter().all(|url| url.scheme().is_tls())
}
