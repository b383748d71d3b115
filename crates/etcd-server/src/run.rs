//! Runs a member for the whole life of a process.

use std::pin::pin;

use etcd_config::Config;
use etcd_replica::ExitReason;

use crate::start_error::StartError;
use crate::starter::Starter;

/// Starts a member, and runs it until `shutdown` completes or a part of it fails for good.
///
/// This is [`Member::start`](crate::Member::start) and [`Member::run`](crate::Member::run) in a loop. The member starts
/// again after an [`ExitReason::Fault`]. With a cluster size, a removed member returns with a new id when there is a place.
/// `shutdown` also ends the wait for a repair, and that of an autopilot.
///
/// # Errors
/// [`StartError`]. No part is running then.
pub async fn run(config: &Config, shutdown: impl Future<Output = ()>) -> Result<ExitReason, StartError> {
    let mut starter = Starter::new(config)?;
    let mut shutdown = pin!(shutdown);
    loop {
        let member = match starter.start(shutdown.as_mut()).await {
            Ok(Ok(member)) => member,
            Ok(Err(())) => return Ok(ExitReason::Stopped),
            Err(StartError::Removed) => return Ok(ExitReason::Removed),
            Err(error) => return Err(error),
        };
        let member_id = member.id();
        match Box::pin(member.run(&mut shutdown)).await {
            ExitReason::Fault(_) => {}
            ExitReason::Removed if starter.rejoin(Some(member_id)) => {}
            reason => return Ok(reason),
        }
    }
}
