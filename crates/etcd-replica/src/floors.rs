//! Keeps the floors of this member: shares them, stores them, and stops the member if it is behind or a copy.
//!
//! The rules are in `etcd-recovery`. The transport shows them all messages, and holds back those of unchecked peers.

mod file;
mod metrics;
mod place;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use etcd_apply::ClusterState;
use etcd_consensus::{Raft, RecoveredLog, Role};
use etcd_membership::Cluster;
use etcd_recovery::Damage;
use etcd_recovery::floors::{Floor, Floors};
use etcd_transport::{Gate, PeerClient};
use prometheus_client::registry::Registry;
use tokio::sync::{Mutex, Notify};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::error;

use crate::faults::Faults;
use crate::log::ReplicatedLog;
use crate::stored::Identity;
use crate::timeline::TimelineState;
pub(crate) use file::FloorsFile;
use place::PlaceCheck;

/// The interval at which new indexes are shared and stored. All other changes do not wait for it.
const INTERVAL: Duration = Duration::from_secs(1);

/// The floors, and the state of this member that they follow. Clones are cheap.
#[derive(Clone)]
pub(crate) struct FloorState {
    pub(crate) gate: Gate,
    cluster: ClusterState,
    followed: Arc<Cluster>,
    timeline: Arc<TimelineState>,
}

/// The parts of a member that the keeper uses.
pub(crate) struct KeeperDeps {
    pub(crate) identity: Identity,
    /// The name in the flags.
    pub(crate) name: String,
    pub(crate) file: FloorsFile,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) client: PeerClient,
    pub(crate) faults: Faults,
}

/// The tasks for the floors. They run from the start of Raft until [`FloorKeeper::stop`].
pub(crate) struct FloorKeeper {
    pub(crate) gate: Gate,
    raft: Raft,
    place: Arc<PlaceCheck>,
    stopping: Arc<Notify>,
    task: Mutex<JoinSet<()>>,
}

impl FloorState {
    /// Reads the floors of a member that starts with `log`.
    pub(crate) fn load(
        file: &FloorsFile,
        identity: &Identity,
        log: &RecoveredLog,
        cluster: ClusterState,
        timeline: Arc<TimelineState>,
    ) -> Self {
        let (term, index) = log.entries.last().map_or((0, 0), |entry| (entry.term, entry.index));
        let last_term = term.max(log.mark.term).max(log.applied.term);
        let start =
            Floor::of_log(&log.hard_state, last_term, index.max(log.mark.index).max(log.applied.index));
        let floors = Floors::new(&identity.initial, identity.member_id, timeline.get(), start, file.load());
        Self { gate: Gate::new(floors), followed: cluster.get(), cluster, timeline }
    }

    /// Passes the members and the timeline to the floors, if the members have changed since the last call on this clone.
    pub(crate) fn follow_members(&mut self) {
        let now = self.cluster.get();
        if !Arc::ptr_eq(&now, &self.followed) {
            self.followed = now;
            self.observe(0);
        }
    }

    fn observe(&self, applied: u64) {
        // Read under the lock, so that older members cannot replace newer ones.
        self.gate.update(|floors| floors.observe(&self.cluster.get(), self.timeline.get(), applied));
    }
}

impl FloorKeeper {
    /// Starts the tasks, which unlock the gate. Registers the metrics.
    pub(crate) fn start(state: FloorState, deps: KeeperDeps, registry: &mut Registry) -> Self {
        let KeeperDeps { identity, name, file, log, client, faults } = deps;
        let twins = metrics::register(registry, state.gate.clone());
        let place = Arc::new(PlaceCheck::new(state.clone(), identity, name, client, twins));
        let (gate, stopping) = (state.gate.clone(), Arc::new(Notify::new()));
        let raft = log.raft.clone();
        let mut sharer = Sharer { state, file, log };
        let (check, checked, stop) = (Arc::clone(&place), gate.clone(), Arc::clone(&stopping));
        let mut task = JoinSet::new();
        task.spawn(async move {
            let checks = async {
                tokio::join!(check.run(&faults), report_behind(&checked, &faults));
                std::future::pending().await
            };
            tokio::select! {
                () = sharer.run(&stop) => {}
                () = checks => {}
            }
        });
        Self { gate, raft, place, stopping, task: Mutex::new(task) }
    }

    /// Returns the route of the peer port.
    pub(crate) fn router(&self) -> Router {
        Arc::clone(&self.place).router()
    }

    /// Waits until this member may publish its client URLs.
    pub(crate) async fn until_may_publish(&self) {
        let mut leadership = self.raft.leadership();
        let leads = async { leadership.wait_for(|now| now.role == Role::Leader).await.map(|now| now.term) };
        tokio::select! {
            () = self.gate.until(Floors::may_publish) => {}
            Ok(term) = leads => self.gate.update(|floors| floors.lead(term)),
        }
    }

    /// Stores the floors a last time. Afterwards, their file is not touched again.
    pub(crate) async fn stop(&self) {
        self.stopping.notify_one();
        // The panic handler reports a panic.
        let _ended = self.task.lock().await.join_next().await;
    }
}

/// Passes changed floors to the peers and to the file.
struct Sharer {
    state: FloorState,
    file: FloorsFile,
    log: Arc<ReplicatedLog>,
}

impl Sharer {
    async fn run(&mut self, stopping: &Notify) {
        let gate = self.state.gate.clone();
        tokio::select! {
            () = gate.until(|_| true) => {}
            () = stopping.notified() => return,
        }
        loop {
            let events = self.flush().await;
            tokio::select! {
                biased;
                () = stopping.notified() => break,
                _elapsed = timeout(INTERVAL, gate.until(|floors| floors.events() != events)) => {}
            }
        }
        self.flush().await;
    }

    /// Returns the number of events that the shared floors contain.
    async fn flush(&mut self) -> u64 {
        self.state.observe(self.log.raft.status().applied);
        let (events, record) = self.state.gate.read(|floors| (floors.events(), floors.record()));
        self.log.transport.share_floors();
        self.file.store(record).await;
        events
    }
}

/// Stops the member when it is behind. The gate must be unlocked first: a copy must not retire the id of its original.
async fn report_behind(gate: &Gate, faults: &Faults) {
    gate.until(|floors| floors.behind().is_some()).await;
    let Some(behind) = gate.read(Floors::behind) else { return };
    error!(
        peer_id = %behind.witness,
        term = behind.log.term,
        index = behind.log.index,
        floor_term = behind.floor.term,
        floor_index = behind.floor.index,
        "the log of this member is behind what it has acknowledged"
    );
    faults.report(Damage::log(behind.to_string()));
}
