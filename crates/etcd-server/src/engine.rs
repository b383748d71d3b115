//! The replicated part of a member: Raft, the state machine, leases, users, watchers, and the replica that uses them.

pub(crate) mod metrics;

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use etcd_apply::{ClusterState, V2Keys};
use etcd_consensus::{Prepared, Raft, RecoveredLog};
use etcd_membership::MemberId;
use etcd_storage::Storage;
use etcd_watch::Hub;
use prometheus_client::registry::Registry;
use tokio::sync::Notify;
use tracing::error;

use crate::auth::{Authenticator, Tokens};
use crate::disk::Disk;
use crate::disk::log::OpenLog;
use crate::leases::LeaseDeps;
use crate::leases::metrics::register_leases;
use crate::machine::slow_apply::SlowApply;
use crate::machine::{ApplyDeps, ReplicatedMachine};
use crate::peers::Peers;
use crate::peers::outbox::PeerOutbox;
use crate::replica::request_id::RequestIds;
use crate::replica::waiters::{Applied, Waiters};
use crate::replica::{ReplicaDeps, ServerReplica};
use crate::settings::EngineSettings;
use crate::start_error::StartError;

/// The running engine.
pub(crate) struct Engine {
    pub(crate) raft: Raft,
    pub(crate) replica: ServerReplica,
    pub(crate) v2_keys: V2Keys,
    pub(crate) cluster: ClusterState,
    pub(crate) hub: Hub,
    storage: Storage,
    waiters: Arc<Waiters<Applied>>,
}

/// Raft before its threads run, and the time of the start, from which request ids are derived.
pub(crate) struct PreparedRaft {
    pub(crate) raft: Raft,
    prepared: Prepared,
    started_ms: u64,
}

impl PreparedRaft {
    /// Loads the recovered log.
    ///
    /// # Errors
    /// [`StartError::Raft`] if the log and the database do not match.
    pub(crate) fn new(
        settings: &EngineSettings,
        id: MemberId,
        recovered: RecoveredLog,
    ) -> Result<Self, StartError> {
        let started = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let started_ms = u64::try_from(started.as_millis()).unwrap_or_default();
        let (raft, prepared) = etcd_consensus::prepare(settings.raft(id, started_ms), recovered)?;
        Ok(Self { raft, prepared, started_ms })
    }
}

impl Engine {
    /// Starts the threads of Raft, the state machine and the watch hub.
    ///
    /// # Errors
    /// [`StartError`]. No thread is running then.
    pub(crate) fn start(
        settings: &EngineSettings,
        disk: Disk,
        prepared: PreparedRaft,
        peers: &Peers,
        tokens: Tokens,
        registry: &mut Registry,
    ) -> Result<Self, StartError> {
        let Disk { identity, paths, storage, machine, log, cluster } = disk;
        let OpenLog { wal, .. } = log;
        let PreparedRaft { raft, prepared, started_ms } = prepared;
        let transport = peers.transport.clone();

        settings.replica().quota.log();
        let ids = Arc::new(RequestIds::new(identity.member_id, started_ms));
        let slow_apply = Arc::new(SlowApply::new(settings.warning_apply_duration));
        let waiters = Arc::new(Waiters::new());
        let leases_changed = Arc::new(Notify::new());
        let store = machine.store().clone();
        let users = machine.auth().clone();
        let authenticator =
            Authenticator::new(users.clone(), tokens, settings.bcrypt_cost, settings.uses_common_names);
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
            settings.leases(),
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
                peer_client: peers.client(),
                mismatch: peers.mismatch.subscribe(),
            },
            settings.replica(),
        );
        let machine = ReplicatedMachine::new(
            machine,
            storage.clone(),
            ApplyDeps {
                local: identity.member_id,
                data_dir: paths,
                cluster: cluster.clone(),
                authenticator,
                ids,
                slow_apply: Arc::clone(&slow_apply),
                waiters: Arc::clone(&waiters),
                hub: hub.clone(),
                transport: transport.clone(),
                mismatch: Arc::clone(&peers.mismatch),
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
        Ok(Self { raft, replica, v2_keys, cluster, hub, storage, waiters })
    }

    /// Ends all watch streams. They do not end by themselves.
    pub(crate) fn end_watches(&self) {
        self.hub.close();
        self.v2_keys.end_watches();
    }

    /// Stops the threads of Raft. Requests that wait for a proposal fail.
    pub(crate) async fn stop_raft(&self) {
        let raft = self.raft.clone();
        if tokio::task::spawn_blocking(move || raft.stop()).await.is_err() {
            error!("the raft threads have failed");
        }
        self.waiters.abandon();
    }

    /// Closes the database. Raft must have stopped.
    pub(crate) fn close(self) {
        if let Err(error) = self.storage.close() {
            error!(%error, "cannot close the database; the next start restores the missing changes from the log");
        }
    }
}
