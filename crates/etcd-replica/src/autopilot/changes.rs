//! Proposes the decisions of the coordinator, one at a time.

use std::convert::Infallible;
use std::time::Duration;

use etcd_api::{Error, MembersError};
use etcd_autopilot::{Decision, Pilot, View};
use tokio::time::{sleep, timeout};
use tracing::{debug, info, warn};

use super::Autopilot;

/// The pause after a failed change. It limits the entries and log lines of a change that always fails.
const BACKOFF: Duration = Duration::from_secs(1);

impl Autopilot {
    /// Makes the promotion or removal that is due after each round.
    pub(super) async fn run_changes(&self) -> Infallible {
        loop {
            self.observed.notified().await;
            let is_due = self.with_pilot(|pilot, view| pilot.decide(view)).is_some();
            if is_due && let Err(error) = self.change(Pilot::decide).await {
                debug!(%error, "autopilot decides again after the next round");
            }
        }
    }

    /// Waits until this member is up to date, and then proposes the change that `decide` returns, if any.
    ///
    /// The checks of `--strict-reconfig-check` do not apply. They would refuse a learner while a voter is down, and the
    /// pilot has its own.
    ///
    /// # Errors
    /// If the change was refused, or its result is not known.
    pub(super) async fn change(
        &self,
        decide: impl FnOnce(&Pilot, &View<'_>) -> Option<Decision>,
    ) -> Result<(), MembersError> {
        let log = &self.deps.log;
        let _turn = timeout(log.request_timeout, self.changing.lock()).await.map_err(|_| Error::Timeout)?;
        log.barrier(false).await?;
        let Some(decision) = self.with_pilot(|pilot, view| decide(pilot, view)) else { return Ok(()) };

        // Reported first, because a proposal may be applied although its outcome never arrives.
        let (label, member) = (decision.label(), decision.member());
        self.options.monitor.count(label);
        info!(decision = label, peer_id = %member.id, name = member.name, "autopilot changes the membership");
        if let Err(error) = log.propose_change(&decision.change()).await {
            warn!(decision = label, peer_id = %member.id, %error, "autopilot could not change the membership");
            sleep(BACKOFF).await;
            return Err(error);
        }
        self.publish_status();
        Ok(())
    }
}
