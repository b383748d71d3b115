//! The background tasks of a member. Each runs until the member stops.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::compaction::Retention;
use crate::compaction::automatic::compact_automatically;
use crate::corruption::checker::Checker;
use crate::engine::Engine;
use crate::quota::watch_quota;
use crate::reclaim::reclaim_space;
use crate::v2::expiry::expire_v2_keys;

/// The options of the background tasks.
#[derive(Debug, Clone)]
pub struct TaskOptions {
    /// The name to publish in the cluster.
    pub name: String,
    /// The URLs that clients should use.
    pub client_urls: Vec<String>,
    /// Whether to shorten the first election timeout.
    pub fast_forward: bool,
    /// The history that automatic compactions keep.
    pub retention: Retention,
    /// The interval of the check whether a downgrade is complete. Zero disables it.
    pub downgrade_check_time: Duration,
    /// The time between the starts of two scrubs. Zero disables them.
    pub scrub_interval: Duration,
    /// The checks that compare the data of members.
    pub corruption: CorruptionChecks,
}

/// The options of the checks that compare the data of members.
#[derive(Debug, Clone, Copy)]
pub struct CorruptionChecks {
    /// Whether to check before the member serves clients: the gate `InitialCorruptCheck`.
    pub initial: bool,
    /// `--corrupt-check-time`. Zero disables the check.
    pub interval: Duration,
    /// `--compact-hash-check-time`, if the gate `CompactHashCheck` is on.
    pub compactions: Option<Duration>,
    /// The timeout for the response of a peer.
    pub response_timeout: Duration,
    /// Whether a member ends with a [fault](crate::ExitReason::Fault) if a quorum has another hash: `--auto-repair`.
    pub may_repair: bool,
}

impl Engine {
    /// Starts the background tasks. They end when the returned set is dropped; a task only ends by itself if it panics.
    /// The scrubber has its own thread, which ends in [`Engine::stop`].
    pub fn start_background_tasks(&self) -> JoinSet<Infallible> {
        let (options, replica) = (&self.tasks, || self.replica.clone());
        self.scrubber.start();
        let mut tasks = JoinSet::new();
        tasks.spawn(watch_quota(replica()));
        tasks.spawn(reclaim_space(self.storage.clone()));
        tasks.spawn(compact_automatically(options.retention, replica()));
        tasks.spawn(expire_v2_keys(self.log.raft.clone(), self.v2_keys.clone(), replica()));
        tasks.spawn(Arc::clone(&self.leases).expire());
        tasks.spawn(Arc::clone(&self.versions).keep_cluster_version());
        tasks.spawn(self.timeline_exchange().learn());
        tasks.spawn(self.checker().settle_disputes());
        if !options.corruption.interval.is_zero() {
            tasks.spawn(self.checker().check_periodically(options.corruption.interval));
        }
        if let Some(interval) = options.corruption.compactions {
            tasks.spawn(self.checker().check_compactions(interval));
        }
        if !options.downgrade_check_time.is_zero() {
            tasks.spawn(Arc::clone(&self.versions).end_downgrades(options.downgrade_check_time));
        }
        tasks
    }

    /// Returns a checker that compares the data of this member with the data of its peers.
    pub(crate) fn checker(&self) -> Checker {
        Checker {
            replica: self.replica.clone(),
            log: Arc::clone(&self.log),
            client: self.peer_client.clone(),
            timeout: self.tasks.corruption.response_timeout,
            timeline: Arc::clone(&self.timeline),
            faults: self.faults.clone(),
            may_repair: self.tasks.corruption.may_repair,
            is_confirmed: Arc::clone(&self.is_confirmed),
        }
    }
}
