//! A member: starts, runs and stops.

use std::convert::Infallible;
use std::future::pending;
use std::pin::pin;

use etcd_config::Config;
use etcd_membership::{ClusterId, MemberId};
use etcd_repair::Repair;
use etcd_replica::{Engine, ExitReason};
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use crate::autopilot::Autopilot;
use crate::clients::Clients;
use crate::peers::Peers;
use crate::start_error::StartError;
use crate::starter::Starter;
use crate::tls::MemberTls;
use crate::tls::certificates::keep_certificates;
use crate::waiting::Waiting;
use crate::watchdog::notify_watchdog;
use crate::{process, repair};

/// A running member.
pub struct Member {
    pub(crate) peers: Peers,
    pub(crate) engine: Engine,
    pub(crate) clients: Clients,
    pub(crate) tls: MemberTls,
    pub(crate) autopilot: Option<Autopilot>,
    pub(crate) repair: Repair,
    /// The pages that the member shows until it serves clients.
    pub(crate) waiting: Option<Waiting>,
}

impl Member {
    /// Starts all parts of a member that need no other members: Raft runs, and the peer port is open. [`Member::run`]
    /// serves clients as soon as the cluster has a leader.
    ///
    /// A member with a cluster size and without a log first waits, without a limit, until it founds or joins a cluster.
    /// So does a member with corrupt data until it is repaired, and one with a full disk until there is room.
    ///
    /// # Errors
    /// [`StartError`]. No part is running then.
    pub async fn start(config: &Config) -> Result<Self, StartError> {
        let Ok(member) = Starter::new(config)?.start(pin!(pending::<Infallible>())).await?;
        Ok(member)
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
    ///
    /// After [`ExitReason::Fault`], call [`Member::start`] again to repair the member, without `--force-new-cluster`.
    /// [`run`](crate::run()) does that.
    pub async fn run(mut self, shutdown: impl Future<Output = ()>) -> ExitReason {
        let _certificates = AbortOnDropHandle::new(tokio::spawn(keep_certificates(self.tls.clone())));
        let failure = pin!(self.engine.failure());
        let autopilot = self.engine.run_autopilot();
        let reason = tokio::select! {
            never = autopilot => match never {},
            () = shutdown => ExitReason::Stopped,
            reason = failure => reason,
            reason = self.join_and_serve() => reason,
        };
        let reason = self.record_fault(reason);
        self.stop(&reason).await;
        reason
    }

    /// Returns the real reason: a fault makes other parts fail too. It is also recorded if a shutdown was faster.
    fn record_fault(&self, reason: ExitReason) -> ExitReason {
        let Some(fault) = self.engine.fault().filter(|_| reason != ExitReason::Removed) else {
            return reason;
        };
        self.repair.record(&fault, self.id(), &self.engine.members());
        if reason == ExitReason::Stopped { reason } else { ExitReason::Fault(fault) }
    }

    /// Waits until the cluster has a leader, then serves clients until dropped. Returns only if the member cannot
    /// serve.
    async fn join_and_serve(&mut self) -> ExitReason {
        if let Err(reason) = self.engine.join().await {
            return ExitReason::Failed(reason);
        }
        self.stop_waiting().await;
        let is_repaired = self.repair.serving();
        self.clients.serve();
        info!(member_id = %self.id(), cluster_id = %self.cluster_id(), "ready to serve client requests");
        process::notify_ready();
        let mut tasks = self.engine.start_background_tasks();
        let raft = self.engine.raft().clone();
        tasks.spawn(notify_watchdog(move || raft.is_ticking()));
        if is_repaired {
            tasks.spawn(repair::complete(self.repair.clone(), self.engine.clear_corrupt_alarms()));
        }
        if let Some(autopilot) = &self.autopilot {
            tasks.spawn(autopilot.clone().delete_former_files());
        }
        match tasks.join_next().await {
            Some(Ok(never)) => match never {},
            // The panic handler has already reported the panic.
            Some(Err(panic)) => ExitReason::Failed(format!("a background task failed: {panic}")),
            None => pending().await,
        }
    }

    async fn stop_waiting(&mut self) {
        if let Some(waiting) = &mut self.waiting {
            waiting.stop().await;
        }
    }

    /// Stops the parts in the reverse order of their start. At a shutdown, a leader first transfers its leadership.
    async fn stop(mut self, reason: &ExitReason) {
        self.stop_waiting().await;
        let member_id = self.id();
        let Self { peers, engine, clients, .. } = self;
        info!(%member_id, "closing etcd server");
        let has_fault = matches!(reason, ExitReason::Fault(_));
        if has_fault {
            // Raft must not go on with these files, and open requests should not wait for their timeout.
            peers.drain();
            engine.stop().await;
        } else if *reason == ExitReason::Stopped {
            engine.transfer_leadership().await;
        }
        clients.announce_stop().await;
        engine.end_watches();
        clients.stop().await;
        if !has_fault {
            peers.drain();
            engine.stop().await;
        }
        peers.join().await;
        engine.close();
        info!(%member_id, "closed etcd server");
    }
}
