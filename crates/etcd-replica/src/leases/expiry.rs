//! A task of the leader that measures the time of leases and revokes expired ones.

use std::convert::Infallible;
use std::time::Duration;

use etcd_api::Error;
use etcd_consensus::{Leadership, Raft, Role};
use etcd_lease::LeaseId;
use futures_util::stream::{self, StreamExt as _};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::replica::ServerReplica;

/// The maximum number of leases that are revoked in one batch.
const MAX_BATCH: usize = 4096;

/// The maximum number of concurrent revocations. They share the log with the writes of clients, and must not delay
/// them.
const MAX_CONCURRENT: usize = 512;

/// The maximum number of checkpoints in a log entry.
///
/// Source: etcd `server/lease/lessor.go` `maxLeaseCheckpointBatchSize`.
const MAX_CHECKPOINTS: usize = 1000;

/// The pause before a failed request is repeated, and after leases have changed.
const PAUSE: Duration = Duration::from_millis(20);

/// Measures the time of leases while this member is the leader. Runs until dropped.
pub(crate) async fn keep_leases(raft: Raft, replica: ServerReplica) -> Infallible {
    let mut leadership = raft.leadership();
    loop {
        let now = *leadership.borrow_and_update();
        if now.role == Role::Leader {
            let differs = |then: &Leadership| (then.role, then.term) != (now.role, now.term);
            tokio::select! {
                never = measure_time(&raft, &replica, now.term) => match never {},
                _ = leadership.wait_for(differs) => {}
            }
            replica.leases().demote();
        } else if leadership.changed().await.is_err() {
            // Raft has stopped, so the member stops too.
            return std::future::pending().await;
        }
    }
}

/// Measures the time of leases as the leader of `term`.
async fn measure_time(raft: &Raft, replica: &ServerReplica, term: u64) -> Infallible {
    // Starts when all entries of earlier terms are applied. They can contain renewals of the previous leader.
    while raft.read_index().await.is_err() {
        sleep(PAUSE).await;
    }
    let leases = replica.leases();
    leases.promote(term);
    let count = leases.lessor().lock().len();
    if count > 0 {
        info!(term, leases = count, "measuring the time of leases");
    }
    loop {
        let checkpoints = leases.lessor().lock().due_checkpoints(leases.now(), MAX_CHECKPOINTS);
        if !checkpoints.is_empty()
            && let Err(error) = replica.checkpoint(&checkpoints, term).await
        {
            warn!(leases = checkpoints.len(), %error, "cannot store the remaining TTLs of leases in the log");
        }
        let due = leases.lessor().lock().due(leases.now(), MAX_BATCH);
        let more = due.len() == MAX_BATCH || checkpoints.len() == MAX_CHECKPOINTS;
        revoke(replica, due, term).await;
        if !more {
            sleep_until_due(replica).await;
        }
    }
}

/// Revokes leases through the log. Failed revocations are repeated after some time.
async fn revoke(replica: &ServerReplica, due: Vec<LeaseId>, term: u64) {
    let attempts = due.len();
    let failed: Vec<Error> = stream::iter(due)
        .map(|id| revoke_one(replica, id, term))
        .buffer_unordered(MAX_CONCURRENT)
        .filter_map(async |outcome| outcome.err())
        .collect()
        .await;
    if let Some(error) = failed.first() {
        warn!(leases = failed.len(), of = attempts, %error, "failed to revoke lease");
    }
}

async fn revoke_one(replica: &ServerReplica, id: LeaseId, term: u64) -> Result<(), Error> {
    loop {
        match replica.revoke_expired(id, term).await {
            // The queue is full, or users have changed since the request was proposed.
            Err(Error::TooManyRequests | Error::AuthOldRevision) => sleep(PAUSE).await,
            outcome => return outcome,
        }
    }
}

/// Sleeps until a lease expires, needs a checkpoint, or changes.
async fn sleep_until_due(replica: &ServerReplica) {
    let leases = replica.leases();
    let mut changed = std::pin::pin!(leases.changed().notified());
    changed.as_mut().enable();
    let now = leases.now();
    let next = leases.lessor().lock().next_wake(now);
    let sleep_until = async {
        match next {
            Some(next) => sleep(next.saturating_sub(now)).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        () = sleep_until => {}
        // A new lease can be the first one to expire. During the pause, more leases can change.
        () = changed => sleep(PAUSE).await,
    }
}
