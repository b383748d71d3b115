//! The replicated part of a member: Raft, the state machine, leases, users, watchers, and the replica that uses them.

mod lifecycle;
pub(crate) mod metrics;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{SystemTime, UNIX_EPOCH};

use axum::Router;
use etcd_api::Replica;
use etcd_apply::V2Keys;
use etcd_consensus::Raft;
use etcd_membership::TimelineId;
use etcd_storage::Storage;
use etcd_transport::{PeerClient, donor_routes, lease_routes, only_for_cluster};
use etcd_watch::Hub;
use prometheus_client::registry::Registry;
use tokio::sync::{Notify, watch};

use crate::auth::{Authenticator, Tokens};
use crate::autopilot::progress::ReceivedBytes;
use crate::autopilot::roster::RosterFile;
use crate::autopilot::{Autopilot, AutopilotDeps};
use crate::background_tasks::TaskOptions;
use crate::donor::DatabaseDonor;
use crate::faults::Faults;
use crate::floors::{FloorKeeper, FloorState, FloorsFile, KeeperDeps};
use crate::leases::LeaseManager;
use crate::log::ReplicatedLog;
use crate::log::request_id::RequestIds;
use crate::log::waiters::Waiters;
use crate::machine::slow_apply::SlowApply;
use crate::machine::{ApplyDeps, ReplicatedMachine};
use crate::membership::MembershipManager;
use crate::membership::metrics::{ClusterMetrics, FeatureGate, Promotions};
use crate::options::Options;
use crate::peers::node::{Mismatch, PeerNode, ReceiveTimes};
use crate::peers::outbox::PeerOutbox;
use crate::peers::{Network, port};
use crate::quota::limit::Quota;
use crate::replica::{ReplicaDeps, ServerReplica};
use crate::scrub::{self, Scrubber};
use crate::stored::{Identity, Stored};
use crate::timeline::TimelineState;
use crate::timeline::exchange::TimelineExchange;
use crate::versions::VersionManager;
pub use lifecycle::ExitReason;

/// The replicated part of a running member. The crate's documentation has the order of the calls.
pub struct Engine {
    pub(crate) identity: Identity,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) replica: ServerReplica,
    pub(crate) leases: Arc<LeaseManager>,
    pub(crate) versions: Arc<VersionManager>,
    membership: Arc<MembershipManager>,
    autopilot: Option<Arc<Autopilot>>,
    pub(crate) timeline: Arc<TimelineState>,
    floors: FloorKeeper,
    pub(crate) scrubber: Scrubber,
    pub(crate) v2_keys: V2Keys,
    pub(crate) peer_client: PeerClient,
    pub(crate) tasks: TaskOptions,
    pub(crate) faults: Faults,
    /// Whether a quorum has confirmed the hash of this member since the alarm CORRUPT was raised.
    pub(crate) is_confirmed: Arc<AtomicBool>,
    /// The latest reason why the cluster may refuse this member.
    mismatch: Arc<watch::Sender<Option<Mismatch>>>,
    hub: Hub,
    pub(crate) storage: Storage,
}

/// The engine cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The log and the database do not match, or a thread cannot be started.
    #[error("cannot start raft")]
    Raft(#[from] etcd_consensus::StartError),
    /// The URL of a member is not valid.
    #[error("cannot connect to a member")]
    Peer(#[from] etcd_transport::UrlError),
    /// The thread of the watch hub cannot be started.
    #[error("cannot start the watch hub")]
    Watch(#[from] etcd_watch::StartError),
}

impl Engine {
    /// Connects to the other members, and starts the threads of Raft, the state machine and the watch hub. Registers
    /// their metrics. Requires a Tokio runtime.
    ///
    /// # Errors
    /// [`StartError`]. No thread is running then.
    pub fn start(
        options: Options,
        stored: Stored,
        network: Network,
        tokens: Tokens,
        registry: &mut Registry,
    ) -> Result<Self, StartError> {
        let Stored { identity, snap_dir, storage, machine, cluster, wal, recovered } = stored;
        let started = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let started_ms = u64::try_from(started.as_millis()).unwrap_or_default();
        let timeline = Arc::new(TimelineState::load(snap_dir.clone()));
        let new_timeline =
            timeline.awaits_first_request(identity.member_id, &recovered).then(|| Arc::clone(&timeline));
        let floors_file = FloorsFile::new(&snap_dir);
        let floors =
            FloorState::load(&floors_file, &identity, &recovered, cluster.clone(), Arc::clone(&timeline));
        let (raft, prepared) =
            etcd_consensus::prepare(options.raft(identity.member_id, started_ms), recovered)?;
        let mismatch = Arc::new(watch::Sender::new(None));
        let faults = Faults::default();
        let received_bytes = ReceivedBytes::default();
        let node = PeerNode {
            raft: raft.clone(),
            cluster: cluster.clone(),
            timeline: Arc::clone(&timeline),
            gate: floors.gate.clone(),
            initial: identity.initial.members().cloned().collect(),
            snap_dir: snap_dir.clone(),
            compression: storage.compression(),
            mismatch: Arc::clone(&mismatch),
            received: ReceiveTimes::register(registry),
            received_bytes: received_bytes.clone(),
        };
        let peer_client = network.client(&identity);
        let peer_urls = network.advertise_urls.clone();
        let transport = network.connect(&identity, node, registry)?;

        let quota = Quota::new(options.quota_backend_bytes);
        quota.log();
        let ids = Arc::new(RequestIds::new(identity.member_id, started_ms));
        let slow_apply = Arc::new(SlowApply::new(options.warning_apply_duration));
        let waiters = Arc::new(Waiters::new());
        let log = Arc::new(ReplicatedLog {
            member_id: identity.member_id,
            raft: raft.clone(),
            cluster: cluster.clone(),
            transport: transport.clone(),
            ids: Arc::clone(&ids),
            waiters: Arc::clone(&waiters),
            max_request_bytes: options.max_request_bytes,
            request_timeout: options.request_timeout,
            election_timeout: options.election_timeout,
            prefers_revocations: options.prefers_revocations,
        });
        let leases_changed = Arc::new(Notify::new());
        let store = machine.store().clone();
        let users = machine.auth().clone();
        let authenticator = Authenticator::new(
            Arc::clone(&log),
            users.clone(),
            tokens,
            options.bcrypt_cost,
            options.uses_common_names,
        );
        let authenticator = Arc::new(authenticator);
        // The state machine wakes the writing client before the watchers.
        let mut watching = etcd_watch::Options::default();
        watching.wakes_on_request = true;
        let hub = Hub::start(store.clone(), watching)?;
        let v2_keys = machine.v2().clone();
        let (lessor, changed) = (machine.leases().clone(), Arc::clone(&leases_changed));
        let leases = Arc::new(LeaseManager::new(
            Arc::clone(&log),
            Arc::clone(&authenticator),
            lessor,
            changed,
            options.leases(),
        ));
        let membership = Arc::new(MembershipManager {
            log: Arc::clone(&log),
            peer_client: peer_client.clone(),
            mismatch: mismatch.subscribe(),
            is_strict: options.strict_reconfig_check,
            promotions: Promotions::default(),
        });
        let versions = Arc::new(VersionManager {
            log: Arc::clone(&log),
            downgrade: machine.downgrade().clone(),
            client: peer_client.clone(),
        });
        let monitor = options.autopilot.as_ref().map(|autopilot| autopilot.monitor.clone());
        let autopilot = options.autopilot.map(|autopilot| {
            autopilot.monitor.register(registry);
            let deps = AutopilotDeps {
                name: options.tasks.name.clone(),
                peer_urls,
                initial: Arc::new(identity.initial.clone()),
                log: Arc::clone(&log),
                timeline: Arc::clone(&timeline),
                received: received_bytes,
                roster: RosterFile::new(&snap_dir),
            };
            Arc::new(Autopilot::new(autopilot, deps, &peer_client))
        });
        let deps = ReplicaDeps {
            cluster_id: identity.cluster_id(),
            log: Arc::clone(&log),
            auth: Arc::clone(&authenticator),
            leases: Arc::clone(&leases),
            membership: Arc::clone(&membership),
            versions: Arc::clone(&versions),
            store: store.clone(),
            hub: hub.clone(),
            storage: storage.clone(),
            alarms: machine.alarms().clone(),
            quota,
            monitor,
        };
        let replica = ServerReplica::new(deps, registry);
        let files = scrub::Files { storage: storage.clone(), log: wal.scrubber(), snap_dir: &snap_dir };
        let found = faults.clone();
        let scrubber =
            Scrubber::new(options.tasks.scrub_interval, files, move |damage| found.report(damage), registry);
        let machine = ReplicatedMachine::new(
            machine,
            storage.clone(),
            ApplyDeps {
                local: identity.member_id,
                snap_dir,
                cluster,
                authenticator,
                ids,
                slow_apply: Arc::clone(&slow_apply),
                waiters: Arc::clone(&waiters),
                hub: hub.clone(),
                transport: transport.clone(),
                mismatch: Arc::clone(&mismatch),
                leases_changed,
                new_timeline,
                floors: floors.clone(),
                installing: metrics::register_installing(registry),
            },
        );
        prepared.start(wal, machine, Arc::new(PeerOutbox::new(transport)))?;

        let deps = KeeperDeps {
            identity: identity.clone(),
            name: options.tasks.name.clone(),
            file: floors_file,
            log: Arc::clone(&log),
            client: peer_client.clone(),
            faults: faults.clone(),
        };
        let floors = FloorKeeper::start(floors, deps, registry);
        metrics::register(registry, raft, store, storage.clone(), users, slow_apply, waiters);
        registry.register_collector(Box::new(Arc::clone(&leases)));
        metrics::register_watch(registry, hub.clone());
        let tasks = options.tasks;
        Ok(Self {
            identity,
            log,
            replica,
            leases,
            versions,
            membership,
            autopilot,
            timeline,
            floors,
            scrubber,
            v2_keys,
            peer_client,
            tasks,
            faults,
            is_confirmed: Arc::default(),
            mismatch,
            hub,
            storage,
        })
    }

    /// Returns the ids of the member and its cluster.
    pub const fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the id of the history of this member's data, or `None` while it is unknown.
    pub fn timeline(&self) -> Option<TimelineId> {
        self.timeline.get().id
    }

    pub(crate) fn timeline_exchange(&self) -> TimelineExchange {
        let (timeline, log) = (Arc::clone(&self.timeline), Arc::clone(&self.log));
        TimelineExchange { timeline, log, client: self.peer_client.clone() }
    }

    /// Returns the handle of Raft.
    pub fn raft(&self) -> &Raft {
        &self.log.raft
    }

    /// Returns the member for the client API.
    pub fn replica(&self) -> Arc<dyn Replica> {
        Arc::new(self.replica.clone())
    }

    /// Returns the member for the v2 API.
    #[cfg(feature = "v2")]
    pub fn v2(&self) -> Arc<dyn etcd_v2api::V2> {
        Arc::new(crate::v2::service::ServerV2::new(
            Arc::clone(&self.log),
            self.replica.clone(),
            self.v2_keys.clone(),
        ))
    }

    /// Returns all routes of the peer port.
    pub fn peer_routes(&self) -> Router {
        let (membership, versions) = (Arc::clone(&self.membership), Arc::clone(&self.versions));
        let calls = port::router(self.replica.clone(), membership, versions, Arc::clone(&self.timeline));
        let calls =
            calls.merge(donor_routes(Arc::new(DatabaseDonor::new(self.storage.clone(), self.checker()))));
        let calls = calls.merge(lease_routes(self.leases.clone())).merge(self.timeline_exchange().router());
        let calls = calls.merge(self.floors.router());
        // A newcomer must also find out that a seed belongs to another cluster.
        let autopilot = self.autopilot.as_ref().map(Autopilot::routes).unwrap_or_default();
        self.log
            .transport
            .router()
            .merge(only_for_cluster(self.identity.cluster_id(), calls))
            .merge(autopilot)
    }

    /// Registers the metrics of members, alarms and these feature gates.
    pub fn register_cluster_metrics(&self, registry: &mut Registry, gates: Vec<FeatureGate>) {
        self.membership.promotions.register(registry);
        let (log, replica) = (Arc::clone(&self.log), self.replica.clone());
        registry.register_collector(Box::new(ClusterMetrics { log, replica, gates }));
    }
}
