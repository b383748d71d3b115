//! Collects the problems of the disk that end a running member. It then starts again, and is repaired if necessary.

use std::sync::Arc;

use etcd_consensus::{Raft, Stop, StopKind};
use etcd_recovery::{Damage, Fault, trusts_leader};
use etcd_storage::{Failure, Storage};
use etcd_telemetry::with_causes;
use tokio::sync::watch;

use crate::timeline::TimelineState;

/// The first fault that a task has found. Clones share it. The database and Raft have their own ways to report one.
#[derive(Debug, Clone, Default)]
pub(crate) struct Faults(Arc<watch::Sender<Option<Fault>>>);

/// All parts of a member that can find a fault.
pub(crate) struct FaultSources {
    pub(crate) reports: Faults,
    pub(crate) storage: Storage,
    pub(crate) raft: Raft,
    pub(crate) timeline: Arc<TimelineState>,
    /// Whether the member already had a leader before this start.
    pub(crate) has_worked: bool,
}

impl Faults {
    /// Ends the member. Only the first report counts.
    pub(crate) fn report(&self, fault: impl Into<Fault>) {
        self.0.send_if_modified(|first| {
            let is_first = first.is_none();
            first.get_or_insert_with(|| fault.into());
            is_first
        });
    }

    fn first(&self) -> Option<Fault> {
        self.0.borrow().clone()
    }

    /// Completes after the first report.
    async fn reported(&self) {
        // The channel stays open, because this holds its sender.
        let _reported = self.0.subscribe().wait_for(Option::is_some).await.is_ok();
    }
}

/// Returns the fault behind a failure of the database. Returns `None` if a new start would not help.
pub fn storage_fault(failure: Failure) -> Option<Fault> {
    match failure {
        Failure::Corrupt(corruption) => Some(Damage::database(corruption.to_string()).into()),
        Failure::DiskFull(reason) => Some(Fault::DiskFull(reason.to_string())),
        Failure::Other(_) => None,
    }
}

impl FaultSources {
    /// Returns the fault of the member, if it has one. Damage comes before a full disk, which may be found again.
    pub(crate) fn find(&self) -> Option<Fault> {
        let stop = self.raft.stopped().borrow().clone();
        let of_raft = stop.and_then(|stop| self.of_raft(stop));
        let faults = [self.reports.first(), of_raft, self.storage.failure().and_then(storage_fault)];
        faults.into_iter().flatten().min_by_key(|fault| matches!(fault, Fault::DiskFull(_)))
    }

    /// Completes with a line for the operator when a part has failed, with or without a fault.
    pub(crate) async fn failed(&self) -> String {
        let mut stopped = self.raft.stopped();
        tokio::select! {
            () = self.reports.reported() => "a task has found corruption".to_owned(),
            failure = self.storage.wait_for_failure() => with_causes(&failure),
            stop = async { stopped.wait_for(Option::is_some).await.ok()?.clone() } => {
                stop.map_or_else(|| "the raft thread has stopped".to_owned(), |stop| stop.reason)
            }
        }
    }

    fn of_raft(&self, stop: Stop) -> Option<Fault> {
        match stop.kind {
            StopKind::DiskFull => Some(Fault::DiskFull(stop.reason)),
            StopKind::LogLost { .. } => {
                trusts_leader(self.timeline.get(), self.has_worked).then(|| Damage::log(stop.reason).into())
            }
            StopKind::Other => None,
        }
    }
}
