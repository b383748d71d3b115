//! Drives the [`Pilot`] of a member that has a cluster size. The rules are in `etcd-autopilot`; this module gives them the
//! state of the member, the network and the log.

mod changes;
pub(crate) mod monitor;
pub(crate) mod progress;
mod requests;
pub(crate) mod roster;
mod rounds;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use etcd_autopilot::{Pilot, Settings, Size, Timings, View};
use etcd_membership::{Cluster, MemberId};
use etcd_transport::{AutopilotClient, PeerClient, autopilot_routes};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::log::ReplicatedLog;
use crate::timeline::TimelineState;
use monitor::AutopilotMonitor;
use progress::ReceivedBytes;
use roster::RosterFile;

/// The options of the autopilot.
#[derive(Clone)]
pub struct AutopilotOptions {
    /// The number of voters that the cluster should have. It may change at any time.
    pub size: watch::Receiver<Size>,
    /// The cluster token. Requests of other autopilots must contain it.
    pub token: String,
    /// The times of the rules.
    pub timings: Timings,
    /// The receiver of the status and the decisions. The engine registers its metrics.
    pub monitor: AutopilotMonitor,
}

/// The parts of a member that the autopilot uses.
pub(crate) struct AutopilotDeps {
    pub(crate) name: String,
    pub(crate) peer_urls: Vec<String>,
    /// The members that were known at the start.
    pub(crate) initial: Arc<Cluster>,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) timeline: Arc<TimelineState>,
    pub(crate) received: ReceivedBytes,
    pub(crate) roster: RosterFile,
}

/// The autopilot of a running member.
pub(crate) struct Autopilot {
    options: AutopilotOptions,
    deps: AutopilotDeps,
    client: AutopilotClient,
    started: Instant,
    pilot: Mutex<Pilot>,
    /// Notified after each round.
    observed: Notify,
    /// Held during a change of the membership. Raft drops a change while another one is not applied.
    changing: tokio::sync::Mutex<()>,
}

impl Autopilot {
    pub(crate) fn new(options: AutopilotOptions, deps: AutopilotDeps, client: &PeerClient) -> Self {
        Self {
            client: AutopilotClient::new(client, &options.token),
            started: Instant::now(),
            pilot: Mutex::new(Pilot::new(deps.log.member_id, &deps.roster.load())),
            observed: Notify::new(),
            changing: tokio::sync::Mutex::new(()),
            options,
            deps,
        }
    }

    /// Returns the routes of the peer port.
    pub(crate) fn routes(self: &Arc<Self>) -> Router {
        autopilot_routes(&self.options.token, Arc::<Self>::clone(self))
    }

    /// Observes the cluster, and changes it when the pilot says so. Runs until dropped.
    pub(crate) async fn run(&self) -> Infallible {
        // A change can take seconds, and the pilot does not trust old observations. So the two run side by side.
        tokio::select! {
            never = self.run_rounds() => never,
            never = self.run_changes() => never,
        }
    }

    /// Calls `ask` with the pilot and the current state of this member.
    fn with_pilot<T>(&self, ask: impl FnOnce(&mut Pilot, &View<'_>) -> T) -> T {
        let AutopilotDeps { name, peer_urls, log, timeline, received, .. } = &self.deps;
        // Locked first, so that the pilot never gets a view that is older than the previous one.
        let mut pilot = self.pilot.lock();
        let (size, timings) = (*self.options.size.borrow(), self.options.timings);
        let settings = Settings { timings, ..Settings::new(name, peer_urls.clone(), size) };
        let raft = log.raft.status();
        let peers = log.transport.peer_status();
        let connected: Vec<_> = peers.iter().filter_map(|peer| peer.active_since.map(|_| peer.id)).collect();
        let view = View {
            now: self.started.elapsed(),
            settings: &settings,
            cluster: &self.cluster(),
            timeline: timeline.get().id,
            term: raft.term,
            leader: (raft.leader != 0).then_some(MemberId::new(raft.leader)),
            connected: &connected,
            progress: raft.applied.wrapping_add(received.get()),
        };
        ask(&mut pilot, &view)
    }

    /// Returns the members. The state machine has only some of the founders while it applies the first entries, and a new
    /// member replays lists from before its admission. The list from the start is better than both.
    fn cluster(&self) -> Arc<Cluster> {
        let AutopilotDeps { log, initial, .. } = &self.deps;
        let has_begun = log.raft.status().applied > 0;
        let applied = log.cluster.get();
        let knows_self = applied.member(log.member_id).is_some() || applied.is_removed(log.member_id);
        if has_begun && knows_self { applied } else { Arc::clone(initial) }
    }
}

impl std::fmt::Debug for AutopilotOptions {
    /// Leaves out the token.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AutopilotOptions")
            .field("size", &*self.size.borrow())
            .field("timings", &self.timings)
            .finish_non_exhaustive()
    }
}
