//! The replicated part of a member: Raft, the state machine, leases, users, watchers, and the replica that uses them.

mod lifecycle;
pub(crate) mod metrics;

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::Router;
use etcd_api::Replica;
use etcd_apply::{ClusterState, V2Keys};
use etcd_consensus::Raft;
use etcd_storage::Storage;
use etcd_transport::{PeerClient, Transport, lease_routes, only_for_cluster};
use etcd_watch::Hub;
use prometheus_client::registry::Registry;
use tokio::sync::{Notify, watch};

use crate::auth::{Authenticator, Tokens};
use crate::background_tasks::TaskOptions;
use crate::leases::LeaseDeps;
use crate::leases::metrics::register_leases;
use crate::machine::slow_apply::SlowApply;
use crate::machine::{ApplyDeps, ReplicatedMachine};
use crate::membership::metrics::{Gate, register_cluster};
use crate::options::Options;
use crate::peers::node::{Mismatch, PeerNode, ReceiveTimes};
use crate::peers::outbox::PeerOutbox;
use crate::peers::{Network, port};
use crate::replica::request_id::RequestIds;
use crate::replica::waiters::{Applied, Waiters};
use crate::replica::{ReplicaDeps, ServerReplica};
use crate::stored::{Identity, Stored};
pub use lifecycle::ExitReason;

/// The replicated part of a running member. The crate's documentation has the order of the calls.
pub struct Engine {
    pub(crate) identity: Identity,
    pub(crate) raft: Raft,
    pub(crate) replica: ServerReplica,
    pub(crate) v2_keys: V2Keys,
    pub(crate) cluster: ClusterState,
    pub(crate) peer_client: PeerClient,
    pub(crate) tasks: TaskOptions,
    transport: Transport,
    /// The latest reason why the cluster may refuse this member.
    mismatch: Arc<watch::Sender<Option<Mismatch>>>,
    election_timeout: Duration,
    hub: Hub,
    storage: Storage,
    waiters: Arc<Waiters<Applied>>,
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
        let (raft, prepared) =
            etcd_consensus::prepare(options.raft(identity.member_id, started_ms), recovered)?;
        let mismatch = Arc::new(watch::Sender::new(None));
        let node = PeerNode::new(
            raft.clone(),
            cluster.clone(),
            identity.initial.members().cloned().collect(),
            snap_dir.clone(),
            Arc::clone(&mismatch),
            ReceiveTimes::register(registry),
        );
        let peer_client = network.client(&identity);
        let transport = network.connect(&identity, node, registry)?;

        options.replica().quota.log();
        let ids = Arc::new(RequestIds::new(identity.member_id, started_ms));
        let slow_apply = Arc::new(SlowApply::new(options.warning_apply_duration));
        let waiters = Arc::new(Waiters::new());
        let leases_changed = Arc::new(Notify::new());
        let store = machine.store().clone();
        let users = machine.auth().clone();
        let authenticator =
            Authenticator::new(users.clone(), tokens, options.bcrypt_cost, options.uses_common_names);
        let authenticator = Arc::new(authenticator);
        // The state machine wakes the writing client before the watchers.
        let mut watching = etcd_watch::Options::default();
        watching.wakes_on_request = true;
        let hub = Hub::start(store.clone(), watching)?;
        let v2_keys = machine.v2().clone();
        let leases = LeaseDeps::new(
            machine.leases().clone(),
            Arc::clone(&leases_changed),
            transport.lease_client(),
            options.leases(),
        );
        let replica = ServerReplica::new(
            ReplicaDeps {
                cluster_id: identity.cluster_id(),
                member_id: identity.member_id,
                raft: raft.clone(),
                store: store.clone(),
                hub: hub.clone(),
                storage: storage.clone(),
                cluster: cluster.clone(),
                authenticator: Arc::clone(&authenticator),
                alarms: machine.alarms().clone(),
                downgrade: machine.downgrade().clone(),
                waiters: Arc::clone(&waiters),
                ids: Arc::clone(&ids),
                leases,
                transport: transport.clone(),
                peer_client: peer_client.clone(),
                mismatch: mismatch.subscribe(),
            },
            options.replica(),
        );
        let machine = ReplicatedMachine::new(
            machine,
            storage.clone(),
            ApplyDeps {
                local: identity.member_id,
                snap_dir,
                cluster: cluster.clone(),
                authenticator,
                ids,
                slow_apply: Arc::clone(&slow_apply),
                waiters: Arc::clone(&waiters),
                hub: hub.clone(),
                transport: transport.clone(),
                mismatch: Arc::clone(&mismatch),
                leases_changed,
                installing: metrics::register_installing(registry),
            },
        );
        prepared.start(wal, machine, Arc::new(PeerOutbox::new(transport.clone())))?;

        metrics::register(
            registry,
            raft.clone(),
            store,
            storage.clone(),
            users.clone(),
            slow_apply,
            Arc::clone(&waiters),
        );
        register_leases(registry, replica.clone());
        metrics::register_watch(registry, hub.clone());
        replica.0.hash_times.register(registry);
        let Options { tasks, election_timeout, .. } = options;
        Ok(Self {
            identity,
            raft,
            replica,
            v2_keys,
            cluster,
            peer_client,
            tasks,
            transport,
            mismatch,
            election_timeout,
            hub,
            storage,
            waiters,
        })
    }

    /// Returns the ids of the member and its cluster.
    pub const fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the handle of Raft.
    pub const fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns the member for the client API.
    pub fn replica(&self) -> Arc<dyn Replica> {
        Arc::new(self.replica.clone())
    }

    /// Returns the member for the v2 API.
    #[cfg(feature = "v2")]
    pub fn v2(&self) -> Arc<dyn etcd_v2api::V2> {
        Arc::new(crate::v2::surface::ServerV2::new(self.replica.clone(), self.v2_keys.clone()))
    }

    /// Returns all routes of the peer port.
    pub fn peer_routes(&self) -> Router {
        let calls = port::router(self.replica.clone()).merge(lease_routes(Arc::new(self.replica.clone())));
        self.transport.router().merge(only_for_cluster(self.identity.cluster_id(), calls))
    }

    /// Registers the metrics of members, alarms and these feature gates.
    pub fn register_cluster_metrics(&self, registry: &mut Registry, gates: Vec<Gate>) {
        register_cluster(registry, self.replica.clone(), gates);
    }
}
