//! The `wal` thread, which makes rounds durable.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};
use std::time::Instant;

use etcd_failpoints::{Failpoint, reach};
use etcd_proto::raftpb;
use etcd_wal::AppendError;
use tracing::{info, warn};

use super::apply_thread;
use super::log::{Log, Round};
use super::machine::{Stop, StopKind};
use super::outbox::Outbox;
use super::shared::Shared;
use crate::Persist;

/// Work for the log.
#[derive(Debug)]
pub(crate) enum Job {
    /// Write a round. If it had a snapshot, that is installed.
    Round(Persist),
    /// Write a hard state, and a snapshot mark that it commits.
    Mark { hard_state: raftpb::HardState, mark: raftpb::SnapshotMetadata },
    /// Write the mark of a received snapshot, and then let the state machine install it. A log that is behind the storage
    /// counts as corrupt.
    Install(raftpb::SnapshotMetadata),
    /// The round before has committed the received snapshot at `index`. Remove the segments that it replaces.
    Installed { index: u64 },
    /// Write the final hard state before the member stops.
    Finish { hard_state: raftpb::HardState },
}

/// The thread that owns the log.
pub(crate) struct WalThread<L, S> {
    pub(crate) log: L,
    pub(crate) jobs: Receiver<Job>,
    pub(crate) apply: Sender<apply_thread::Job>,
    pub(crate) outbox: Arc<dyn Outbox<S>>,
    pub(crate) shared: Arc<Shared>,
}

impl<L: Log, S: 'static> WalThread<L, S> {
    /// Runs until the `raft` thread has ended. All jobs that arrive during a write go into the next one.
    pub(crate) fn run(mut self) -> Result<(), Stop> {
        while let Ok(first) = self.jobs.recv() {
            let mut rounds = Vec::new();
            let mut next = Some(first);
            while let Some(job) = next {
                self.handle(job, &mut rounds)?;
                next = self.jobs.try_recv().ok();
            }
            self.write(rounds)?;
        }
        Ok(())
    }

    /// Adds a round to `rounds`. Any other job must follow them, so it writes them first.
    fn handle(&mut self, job: Job, rounds: &mut Vec<Persist>) -> Result<(), Stop> {
        if !matches!(job, Job::Round(_)) {
            self.write(std::mem::take(rounds))?;
        }
        match job {
            Job::Round(persist) => rounds.push(persist),
            Job::Mark { hard_state, mark } => {
                self.append(&[Round { entries: &[], hard_state: Some(&hard_state) }], false)?;
                self.mark(&mark)?;
                self.release_to(mark.index);
            }
            Job::Install(snapshot) => self.install(snapshot)?,
            Job::Installed { index } => {
                self.release_to(index);
                reach(Failpoint::RaftAfterWALRelease);
            }
            Job::Finish { hard_state } => {
                self.append(&[Round { entries: &[], hard_state: Some(&hard_state) }], true)?;
            }
        }
        Ok(())
    }

    fn write(&mut self, rounds: Vec<Persist>) -> Result<(), Stop> {
        let Some(newest) = rounds.last().map(|persist| persist.round) else { return Ok(()) };
        let must_sync = rounds.iter().any(|persist| persist.must_sync);
        if must_sync {
            let parts: Vec<_> = rounds.iter().map(part).collect();
            reach(Failpoint::RaftBeforeSave);
            self.append(&parts, true)?;
            reach(Failpoint::RaftAfterSave);
        }
        self.shared.metrics.rounds.add(rounds.len() as u64);
        // Report first, then send: no response may reach the `raft` thread before it knows that the round is
        // durable.
        self.shared.report_persisted(newest);
        let messages: Vec<_> = rounds.into_iter().flat_map(|persist| persist.messages_after).collect();
        // A vote may have waited here while the member learned that its log is lost.
        if !messages.is_empty() && !self.shared.has_failed() {
            reach(Failpoint::RaftBeforeFollowerSend);
            self.outbox.send(messages);
        }
        Ok(())
    }

    fn install(&mut self, snapshot: raftpb::SnapshotMetadata) -> Result<(), Stop> {
        reach(Failpoint::RaftBeforeSaveSnap);
        self.mark(&snapshot)?;
        reach(Failpoint::RaftAfterSaveSnap);
        // If the channel is closed, the state machine has stopped and reported its reason.
        let _ = self.apply.send(apply_thread::Job::Install(snapshot));
        Ok(())
    }

    fn mark(&mut self, mark: &raftpb::SnapshotMetadata) -> Result<(), Stop> {
        reach(Failpoint::RaftBeforeWALSaveSnaphot);
        let started = Instant::now();
        let saved = self.log.save_mark(mark).map_err(|error| stop(&error))?;
        self.shared.metrics.mark.observe(started.elapsed());
        if let Some(took) = saved.sync {
            self.shared.metrics.mark_fsync.observe(took);
        }
        info!(snapshot_index = mark.index, snapshot_term = mark.term, "saved snapshot to disk");
        Ok(())
    }

    fn release_to(&mut self, index: u64) {
        if let Err(error) = self.log.release_to(index) {
            warn!(index, %error, "could not release the log");
        }
    }

    fn append(&mut self, rounds: &[Round<'_>], sync: bool) -> Result<(), Stop> {
        let appended = self.log.append(rounds, sync).map_err(|error| stop(&error))?;
        self.shared.metrics.writes.add(1);
        self.shared.metrics.written_bytes.add(appended.bytes);
        self.shared.metrics.write.observe(appended.write);
        if let Some(took) = appended.sync {
            self.shared.metrics.fsync.observe(took);
        }
        Ok(())
    }
}

fn part(persist: &Persist) -> Round<'_> {
    Round { entries: &persist.entries, hard_state: persist.hard_state.as_ref() }
}

fn stop(error: &AppendError) -> Stop {
    let mut reason = format!("could not write the log: {error}");
    let mut source = std::error::Error::source(error);
    while let Some(cause) = source {
        reason.push_str(&format!(": {cause}"));
        source = cause.source();
    }
    Stop { reason, kind: if error.is_disk_full() { StopKind::DiskFull } else { StopKind::Other } }
}

#[cfg(test)]
mod tests;
