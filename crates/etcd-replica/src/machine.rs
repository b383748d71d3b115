//! Connects Raft to the state machine of `etcd-apply`, and passes the outcomes of entries to waiting requests.

pub(crate) mod slow_apply;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use etcd_apply::{AuthEvent, ClusterState, Machine, MembershipChange, Observer, Outcome, Reconfigure};
use etcd_consensus::{ApplyConfError, ApplyContext, StateMachine, Stop};
use etcd_failpoints::{Failpoint, reach};
use etcd_membership::{Member, MemberId};
use etcd_proto::raftpb::{ConfChange, ConfState, Entry, SnapshotMetadata};
use etcd_storage::Storage;
use etcd_telemetry::with_causes;
use etcd_transport::Transport;
use etcd_watch::Hub;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::{Notify, watch};
use tracing::{error, info, warn};

use crate::auth::Authenticator;
use crate::floors::FloorState;
use crate::log::request_id::RequestIds;
use crate::log::waiters::{Applied, Waiters};
use crate::machine::slow_apply::SlowApply;
use crate::peers::node::Mismatch;
use crate::peers::outbox::PinnedState;
use crate::timeline::TimelineState;

/// The parts of a member that are used or notified while entries are applied.
pub(crate) struct ApplyDeps {
    pub(crate) local: MemberId,
    pub(crate) snap_dir: PathBuf,
    pub(crate) cluster: ClusterState,
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) ids: Arc<RequestIds>,
    pub(crate) slow_apply: Arc<SlowApply>,
    pub(crate) waiters: Arc<Waiters<Applied>>,
    pub(crate) hub: Hub,
    pub(crate) transport: Transport,
    pub(crate) mismatch: Arc<watch::Sender<Option<Mismatch>>>,
    /// Notified when a lease is granted or revoked.
    pub(crate) leases_changed: Arc<Notify>,
    /// The timeline, while the next request is the first one of the cluster.
    pub(crate) new_timeline: Option<Arc<TimelineState>>,
    pub(crate) floors: FloorState,
    /// 1 while a received database replaces the current one.
    pub(crate) installing: Gauge,
}

/// The state machine. It runs on the apply thread.
pub(crate) struct ReplicatedMachine {
    machine: Machine,
    storage: Storage,
    observer: ApplyObserver,
}

impl ReplicatedMachine {
    pub(crate) fn new(machine: Machine, storage: Storage, deps: ApplyDeps) -> Self {
        let now = Instant::now();
        Self {
            machine,
            storage,
            observer: ApplyObserver { deps, committed: now, begun: now, carried_out: None },
        }
    }
}

impl StateMachine for ReplicatedMachine {
    type Snapshot = PinnedState;

    fn apply(&mut self, entries: &[Entry], context: &ApplyContext) -> Result<(), Stop> {
        self.observer.deps.new_timeline.take_if(|timeline| timeline.derive_from(entries));
        self.observer.committed = context.committed();
        self.observer.begun = Instant::now();
        for entry in entries {
            self.machine
                .apply(entry, &mut ConfChanges(context), &mut self.observer)
                .map_err(|error| stop(&error))?;
            // Wake watchers after the writer, so that they do not delay its response.
            self.observer.deps.hub.wake();
            let ended = Instant::now();
            let took = ended.duration_since(self.observer.begun);
            self.observer.deps.slow_apply.note(entry.index, entry.data.len(), took);
            if let Some((kind, has_succeeded)) = self.observer.carried_out.take() {
                self.observer.deps.slow_apply.measure(kind, has_succeeded, took);
            }
            self.observer.begun = ended;
        }
        self.observer.deps.floors.follow_members();
        Ok(())
    }

    fn durable_index(&self) -> u64 {
        self.storage.durable_index()
    }

    fn snapshot_size(&self) -> u64 {
        self.storage.counted_size()
    }

    fn request_durability(&self) {
        self.storage.start_commit();
    }

    fn snapshot_for(&mut self, to: u64) -> Result<(SnapshotMetadata, PinnedState), Stop> {
        let metadata = SnapshotMetadata {
            conf_state: self.machine.conf_state().cloned(),
            index: self.machine.applied(),
            term: self.machine.applied_term(),
        };
        let database = self.storage.snapshot().map_err(|error| stop(&error))?;
        let state = PinnedState { database, cluster: self.observer.deps.cluster.get() };
        info!(peer_id = %MemberId::new(to), index = metadata.index, "sending merged snapshot");
        Ok((metadata, state))
    }

    fn install(&mut self, snapshot: &SnapshotMetadata) -> Result<(), Stop> {
        let index = snapshot.index;
        // The snapshot may replace the first request.
        self.observer.deps.new_timeline = None;
        let received = etcd_snapshot::received_path(&self.observer.deps.snap_dir, index);
        self.observer.deps.installing.set(1);
        reach(Failpoint::ApplyBeforeOpenSnapshot);
        self.storage.replace_with(&received).map_err(|error| stop(&error))?;
        reach(Failpoint::ApplyAfterOpenSnapshot);
        info!(incoming_snapshot_index = index, "applySnapshot: opened snapshot backend");
        self.machine.reload(index, &mut self.observer).map_err(|error| stop(&error))?;
        self.observer.deps.installing.set(0);
        info!(incoming_snapshot_index = index, term = snapshot.term, "applied snapshot");
        Ok(())
    }
}

/// Passes membership changes to the Raft thread.
struct ConfChanges<'a>(&'a ApplyContext);

impl Reconfigure for ConfChanges<'_> {
    fn apply_conf_change(&mut self, change: ConfChange) -> Result<ConfState, String> {
        match self.0.apply_conf_change(change) {
            Ok(state) => Ok(state),
            Err(ApplyConfError::Refused { source }) => {
                warn!(error = %source, "raft refused a membership change");
                Ok(self.0.conf_state())
            }
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Passes outcomes to waiting proposals, and updates the connections to other members.
struct ApplyObserver {
    deps: ApplyDeps,
    /// The time at which the present entries were committed.
    committed: Instant,
    /// The time at which the present entry began to be applied.
    begun: Instant,
    /// The type of the last applied request, and whether it succeeded, until its duration is recorded.
    carried_out: Option<(&'static str, bool)>,
}

impl Observer for ApplyObserver {
    fn applied(&mut self, id: u64, outcome: Outcome) {
        if self.deps.ids.is_ours(id) {
            let (committed, begun) = (self.committed, self.begun);
            self.deps.waiters.complete(id, Applied { outcome, committed, begun });
        }
    }

    fn carried_out(&mut self, kind: &'static str, has_succeeded: bool) {
        self.carried_out = Some((kind, has_succeeded));
    }

    fn tokens_changed(&mut self, event: AuthEvent<'_>) {
        self.deps.authenticator.follow(&event);
    }

    fn leases_changed(&mut self) {
        self.deps.leases_changed.notify_waiters();
    }

    fn membership_changed(&mut self, change: MembershipChange) {
        match change {
            MembershipChange::Upserted(member) => self.connect(&member),
            MembershipChange::Removed(id) => self.disconnect(id),
            MembershipChange::Replaced => self.reconnect(),
            _ => {}
        }
    }
}

impl ApplyObserver {
    fn connect(&self, member: &Member) {
        if member.id == self.deps.local {
            return;
        }
        let transport = &self.deps.transport;
        let connected = transport
            .add_peer(member.id, &member.peer_urls)
            .and_then(|()| transport.update_peer(member.id, &member.peer_urls));
        if let Err(error) = connected {
            error!(peer_id = %member.id, %error, "cannot connect to a member");
        }
    }

    fn disconnect(&self, id: MemberId) {
        if id == self.deps.local {
            self.deps.mismatch.send_replace(Some(Mismatch::Removed));
        } else {
            self.deps.transport.remove_peer(id);
        }
    }

    /// Updates all connections after a snapshot was installed, because it can change the whole membership.
    fn reconnect(&self) {
        let transport = &self.deps.transport;
        let cluster = self.deps.cluster.get();
        for peer in transport.peer_status() {
            if cluster.member(peer.id).is_none() {
                transport.remove_peer(peer.id);
            }
        }
        cluster.members().for_each(|member| self.connect(member));
    }
}

fn stop(error: &dyn std::error::Error) -> Stop {
    Stop::new(with_causes(error))
}
