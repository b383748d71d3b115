//! A member: starts, runs and stops.

use etcd_config::Config;
use etcd_membership::{ClusterId, MemberId};
use etcd_replica::{Engine, ExitReason};
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use crate::autopilot::{Autopilot, Waiting};
use crate::clients::Clients;
use crate::peers::Peers;
use crate::start_error::StartError;
use crate::tls::MemberTls;
use crate::tls::certificates::keep_certificates;
use crate::watchdog::notify_watchdog;
use crate::{process, start};

/// A running member.
pub struct Member {
    pub(crate) peers: Peers,
    pub(crate) engine: Engine,
    pub(crate) clients: Clients,
    pub(crate) tls: MemberTls,
    /// The autopilot, and the pages that it shows until the member serves clients.
    pub(crate) autopilot: Option<(Autopilot, Waiting)>,
}

impl Member {
    /// Starts all parts of a member that need no other members: Raft runs, and the peer port is open. [`Member::run`]
    /// serves clients as soon as the cluster has a leader.
    ///
    /// A member with a cluster size and without a log first waits, without a limit, until it founds or joins a cluster.
    ///
    /// # Errors
    /// [`StartError`]. No part is running then.
    pub async fn start(config: &Config) -> Result<Self, StartError> {
        start::start(config, Autopilot::start(config)?).await
    }

    /// Returns the id of this member.
    pub fn id(&self) -> MemberId {
        self.engine.identity().member_id
    }

    /// Returns the id of the cluster.
    pub fn cluster_id(&self) -> ClusterId {
        self.engine.identity().cluster_id()
    }

    /// Serves until `shutdown` completes or a part of the member fails. Then stops all parts.
    pub async fn run(mut self, shutdown: impl Future<Output = ()>) -> ExitReason {
        let _certificates = AbortOnDropHandle::new(tokio::spawn(keep_certificates(self.tls.clone())));
        let failure = std::pin::pin!(self.engine.failure());
        let autopilot = self.engine.run_autopilot();
        let reason = tokio::select! {
            never = autopilot => match never {},
            () = shutdown => ExitReason::Stopped,
            reason = failure => reason,
            reason = self.join_and_serve() => reason,
        };
        self.stop(reason == ExitReason::Stopped).await;
        reason
    }

    /// Waits until the cluster has a leader, then serves clients until dropped. Returns only if the member cannot
    /// serve.
    async fn join_and_serve(&mut self) -> ExitReason {
        if let Err(reason) = self.engine.join().await {
            return ExitReason::Failed(reason);
        }
        self.stop_waiting().await;
        self.clients.serve();
        info!(member_id = %self.id(), cluster_id = %self.cluster_id(), "ready to serve client requests");
        process::notify_ready();
        let mut tasks = self.engine.start_background_tasks();
        let raft = self.engine.raft().clone();
        tasks.spawn(notify_watchdog(move || raft.is_ticking()));
        if let Some((autopilot, _)) = &self.autopilot {
            tasks.spawn(autopilot.clone().delete_former_files());
        }
        match tasks.join_next().await {
            Some(Ok(never)) => match never {},
            // The panic handler has already reported the panic.
            Some(Err(panic)) => ExitReason::Failed(format!("a background task failed: {panic}")),
            None => std::future::pending().await,
        }
    }

    async fn stop_waiting(&mut self) {
        if let Some((_, waiting)) = &mut self.autopilot {
            waiting.stop().await;
        }
    }

    /// Stops the parts in the reverse order of their start. If `is_orderly`, a leader first transfers its leadership.
    async fn stop(mut self, is_orderly: bool) {
        self.stop_waiting().await;
        let member_id = self.id();
        let Self { peers, engine, clients, .. } = self;
        info!(%member_id, "closing etcd server");
        if is_orderly {
            engine.transfer_leadership().await;
        }
        clients.announce_stop().await;
        engine.end_watches();
        clients.stop().await;
        peers.drain();
        engine.stop().await;
        peers.join().await;
        engine.close();
        info!(%member_id, "closed etcd server");
    }
}
