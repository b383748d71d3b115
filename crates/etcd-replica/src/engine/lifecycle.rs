//! The steps of a member between its start and its end.

use std::convert::Infallible;
use std::sync::Arc;

use etcd_membership::Member;
use etcd_recovery::Fault;
use tracing::error;

use super::Engine;
use crate::faults::FaultSources;
use crate::leadership::fast_forward::fast_forward;
use crate::leadership::transfer::transfer_leadership;
use crate::membership::mismatch::wait_for_mismatch;
use crate::membership::publish::publish;
use crate::membership::waiting::report_waiting;

/// The reason why a member has stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExitReason {
    /// A shutdown was requested, and all parts are stopped.
    Stopped,
    /// The member was removed from its cluster.
    Removed,
    /// Its data is corrupt, or its disk is full. A new start repairs it, or waits for room.
    Fault(Fault),
    /// A part of the member failed. The text is one line for the operator.
    Failed(String),
}

impl Engine {
    /// Completes when the member cannot continue, because a part has failed or the cluster refuses this member.
    pub fn failure(&self) -> impl Future<Output = ExitReason> + use<> {
        let sources = self.fault_sources();
        let refused = wait_for_mismatch(
            self.mismatch.subscribe(),
            self.log.raft.clone(),
            self.identity.clone(),
            self.peer_client.clone(),
            self.log.election_timeout,
        );
        async move {
            tokio::select! {
                reason = refused => reason,
                reason = sources.failed() => sources.find().map_or(ExitReason::Failed(reason), ExitReason::Fault),
            }
        }
    }

    /// Returns the problem of the disk, if the member has one. It may also be the reason why [`Engine::join`] has failed.
    pub fn fault(&self) -> Option<Fault> {
        self.fault_sources().find()
    }

    /// Returns the members. They include those from the start, while the log is not applied that far.
    pub fn members(&self) -> Vec<Member> {
        let applied = self.log.cluster.get();
        let is_pending =
            |member: &&Member| applied.member(member.id).is_none() && !applied.is_removed(member.id);
        applied.members().chain(self.identity.initial.members().filter(is_pending)).cloned().collect()
    }

    /// Completes when the alarm CORRUPT is not raised, and clears it as soon as all members have the same hash. Call it
    /// after a repair.
    pub fn clear_corrupt_alarms(&self) -> impl Future<Output = ()> + use<> {
        self.checker().clear_alarms()
    }

    /// Runs the autopilot until dropped. Does nothing if the options have none.
    ///
    /// It must also run during [`Engine::join`], because a member without a leader has to say what it waits for.
    pub fn run_autopilot(&self) -> impl Future<Output = Infallible> + use<> {
        let autopilot = self.autopilot.clone();
        async move {
            match autopilot {
                Some(autopilot) => Box::pin(autopilot.run()).await,
                None => std::future::pending().await,
            }
        }
    }

    /// Waits until the cluster has a leader, publishes the name and client URLs of this member, and compares its data
    /// with that of the others if the options ask for it. Logs meanwhile which members are missing.
    ///
    /// # Errors
    /// If the member must not serve clients. The text is one line for the operator.
    pub async fn join(&self) -> Result<(), String> {
        tokio::select! {
            published = self.publish() => published?,
            never = self.report_waiting() => match never {},
        }
        if self.tasks.corruption.initial {
            self.checker().check_before_serving().await?;
        }
        Ok(())
    }

    /// Transfers the leadership to another voter, if this member is the leader. Takes at most two seconds.
    pub async fn transfer_leadership(&self) {
        transfer_leadership(&self.log).await;
    }

    /// Ends all watch streams. They do not end by themselves.
    pub fn end_watches(&self) {
        self.hub.close();
        self.v2_keys.end_watches();
    }

    /// Stops the threads of Raft, and closes the connections to other members. Requests that wait for a proposal fail.
    pub async fn stop(&self) {
        self.scrubber.stop().await;
        let raft = self.log.raft.clone();
        if tokio::task::spawn_blocking(move || raft.stop()).await.is_err() {
            error!("the raft threads have failed");
        }
        self.log.waiters.abandon();
        self.floors.stop().await;
        self.log.transport.stop().await;
    }

    /// Closes the database. [`Engine::stop`] must have completed.
    pub fn close(self) {
        let had_failed = self.storage.failure().is_some();
        if let Err(error) = self.storage.close()
            && !had_failed
        {
            error!(%error, "cannot close the database; the next start restores the missing changes from the log");
        }
    }

    fn fault_sources(&self) -> FaultSources {
        FaultSources {
            reports: self.faults.clone(),
            storage: self.storage.clone(),
            raft: self.log.raft.clone(),
            timeline: Arc::clone(&self.timeline),
            has_worked: self.identity.has_worked,
        }
    }

    async fn publish(&self) -> Result<(), String> {
        let Self { identity, tasks, .. } = self;
        self.versions.refuse_old_members(&identity.initial).await?;
        self.floors.until_may_publish().await;
        let published = publish(&self.log, &tasks.name, &tasks.client_urls).await;
        published.map_err(|error| error.to_string())
    }

    /// Shortens the first election timeout, and logs which members are missing.
    async fn report_waiting(&self) -> Infallible {
        if self.tasks.fast_forward {
            fast_forward(&self.log.raft, &self.log.transport, &self.floors.gate, &self.identity.initial)
                .await;
        }
        report_waiting(&self.log.transport, &self.identity.initial, self.identity.member_id).await
    }
}
