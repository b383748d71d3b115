//! Runs a member for the whole life of a process.

use std::pin::pin;

use etcd_config::Config;
use etcd_replica::ExitReason;
use tracing::warn;

use crate::autopilot::Autopilot;
use crate::start::start;
use crate::start_error::StartError;

/// Starts a member, and runs it until `shutdown` completes or a part of it fails.
///
/// Without a cluster size, this is [`Member::start`](crate::Member::start) and [`Member::run`](crate::Member::run). With
/// one, `shutdown` also ends the wait for a cluster, and a removed member returns with a new id when there is a place.
///
/// # Errors
/// [`StartError`]. No part is running then.
pub async fn run(config: &Config, shutdown: impl Future<Output = ()>) -> Result<ExitReason, StartError> {
    let Some(mut autopilot) = Autopilot::start(config)? else {
        return Ok(start(config, None).await?.run(shutdown).await);
    };
    let mut shutdown = pin!(shutdown);
    loop {
        let member = tokio::select! {
            // The first poll of `shutdown` may install the signal handlers.
            biased;
            () = &mut shutdown => return Ok(ExitReason::Stopped),
            member = start(config, Some(autopilot.clone())) => member?,
        };
        let member_id = member.id();
        match member.run(&mut shutdown).await {
            ExitReason::Removed => {
                warn!(%member_id, "autopilot has found this member removed; it may return with a new id");
                autopilot.is_removed = true;
            }
            reason => return Ok(reason),
        }
    }
}
