//! A task of the leader that measures the time of leases and revokes expired ones.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use etcd_api::Error;
use etcd_apply::Request;
use etcd_consensus::{Leadership, Role};
use etcd_lease::LeaseId;
use etcd_proto::etcdserverpb::LeaseRevokeRequest;
use futures_util::stream::{self, StreamExt as _};
use tokio::time::sleep;
use tracing::{info, warn};

use super::LeaseManager;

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

impl LeaseManager {
    /// Measures the time of leases while this member is the leader. Runs until dropped.
    pub(crate) async fn expire(self: Arc<Self>) -> Infallible {
        let mut leadership = self.log.raft.leadership();
        loop {
            let now = *leadership.borrow_and_update();
            if now.role == Role::Leader {
                let differs = |then: &Leadership| (then.role, then.term) != (now.role, now.term);
                tokio::select! {
                    never = self.measure_time(now.term) => match never {},
                    _ = leadership.wait_for(differs) => {}
                }
                self.measured_term.store(0, Ordering::Release);
                self.lessor.lock().demote();
                // Renewals that wait for the end of a lease must be sent to the new leader.
                self.changed.notify_waiters();
            } else if leadership.changed().await.is_err() {
                // Raft has stopped, so the member stops too.
                return std::future::pending().await;
            }
        }
    }

    /// Measures the time of leases as the leader of `term`.
    async fn measure_time(&self, term: u64) -> Infallible {
        // Starts when all entries of earlier terms are applied. They can contain renewals of the previous leader.
        while self.log.raft.read_index().await.is_err() {
            sleep(PAUSE).await;
        }
        self.lessor.lock().promote(self.now(), self.options.extend);
        self.measured_term.store(term, Ordering::Release);
        let count = self.lessor.lock().len();
        if count > 0 {
            info!(term, leases = count, "measuring the time of leases");
        }
        loop {
            let checkpoints = self.lessor.lock().due_checkpoints(self.now(), MAX_CHECKPOINTS);
            if !checkpoints.is_empty()
                && let Err(error) = self.checkpoint(&checkpoints, term).await
            {
                warn!(leases = checkpoints.len(), %error, "cannot store the remaining TTLs of leases in the log");
            }
            let due = self.lessor.lock().due(self.now(), MAX_BATCH);
            let more = due.len() == MAX_BATCH || checkpoints.len() == MAX_CHECKPOINTS;
            self.revoke(due, term).await;
            if !more {
                self.sleep_until_due().await;
            }
        }
    }

    /// Revokes leases through the log. Failed revocations are repeated after some time.
    async fn revoke(&self, due: Vec<LeaseId>, term: u64) {
        let attempts = due.len();
        let failed: Vec<Error> = stream::iter(due)
            .map(|id| self.revoke_one(id, term))
            .buffer_unordered(MAX_CONCURRENT)
            .filter_map(async |outcome| outcome.err())
            .collect()
            .await;
        if let Some(error) = failed.first() {
            warn!(leases = failed.len(), of = attempts, %error, "failed to revoke lease");
        }
    }

    /// Revokes an expired lease. Only the leader of `term` can do this: after a new election, the new leader may have
    /// renewed the lease.
    async fn revoke_one(&self, id: LeaseId, term: u64) -> Result<(), Error> {
        loop {
            let request = Request::LeaseRevoke(LeaseRevokeRequest { id: id.get() });
            match self.propose_as_leader(request, term).await {
                Ok(()) => {
                    self.expired.fetch_add(1, Ordering::Relaxed);
                    return Ok(());
                }
                // A client has already revoked the lease.
                Err(Error::LeaseNotFound) => return Ok(()),
                // The queue is full, or users have changed since the request was proposed.
                Err(Error::TooManyRequests | Error::AuthOldRevision) => sleep(PAUSE).await,
                Err(error) => return Err(error),
            }
        }
    }

    /// Sleeps until a lease expires, needs a checkpoint, or changes.
    async fn sleep_until_due(&self) {
        let mut changed = std::pin::pin!(self.changed.notified());
        changed.as_mut().enable();
        let now = self.now();
        let next = self.lessor.lock().next_wake(now);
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
}
