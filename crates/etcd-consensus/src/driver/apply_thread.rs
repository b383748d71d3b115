//! The `apply` thread, which runs the state machine.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use etcd_failpoints::{Failpoint, reach};
use etcd_proto::prost::bytes::Bytes;
use etcd_proto::raftpb;

use super::checkpoint::{Checkpoints, data_bytes};
use super::control::Control;
use super::machine::{ApplyContext, StateMachine, Stop};
use super::outbox::Outbox;
use super::shared::Shared;

/// Interval at which an idle thread checks whether a checkpoint has become durable.
const POLL: Duration = Duration::from_millis(500);

/// Work for the state machine.
#[derive(Debug)]
pub(crate) enum Job {
    /// Apply committed entries.
    Entries {
        entries: Vec<raftpb::Entry>,
        /// The time at which the `raft` thread learned that they are committed.
        committed: Instant,
    },
    /// Install a received snapshot.
    Install(raftpb::SnapshotMetadata),
    /// Complete this message with a snapshot, and send it to a follower.
    Snapshot(raftpb::Message),
}

/// The thread that owns the state machine.
pub(crate) struct ApplyThread<M: StateMachine> {
    pub(crate) machine: M,
    pub(crate) jobs: Receiver<Job>,
    pub(crate) controls: SyncSender<Control>,
    pub(crate) outbox: Arc<dyn Outbox<M::Snapshot>>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) context: ApplyContext,
    pub(crate) checkpoints: Checkpoints,
}

impl<M: StateMachine> ApplyThread<M> {
    /// Runs until the `raft` thread has ended.
    pub(crate) fn run(mut self) -> Result<(), Stop> {
        loop {
            match self.next() {
                Ok(Job::Entries { entries, committed }) => self.apply(&entries, committed)?,
                Ok(Job::Install(snapshot)) => self.install(&snapshot)?,
                Ok(Job::Snapshot(message)) => self.snapshot(message)?,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
            if self.checkpoints.is_waiting() {
                self.checkpoint();
            }
        }
    }

    fn next(&self) -> Result<Job, RecvTimeoutError> {
        if self.checkpoints.is_waiting() {
            return self.jobs.recv_timeout(POLL);
        }
        self.jobs.recv().map_err(|_| RecvTimeoutError::Disconnected)
    }

    fn apply(&mut self, entries: &[raftpb::Entry], committed: Instant) -> Result<(), Stop> {
        let Some(last) = entries.last() else { return Ok(()) };
        self.context.committed = committed;
        self.machine.apply(entries, &self.context)?;
        if self.checkpoints.applied(last.index, last.term, data_bytes(entries), &self.context.conf_state()) {
            self.machine.request_durability();
        }
        self.shared.snapshot_size.store(self.machine.snapshot_size(), Ordering::Relaxed);
        self.shared.report_applied(last.index);
        Ok(())
    }

    fn install(&mut self, snapshot: &raftpb::SnapshotMetadata) -> Result<(), Stop> {
        reach(Failpoint::RaftBeforeApplySnap);
        self.machine.install(snapshot)?;
        reach(Failpoint::RaftAfterApplySnap);
        self.context.set_conf_state(snapshot.conf_state.clone().unwrap_or_default());
        self.checkpoints.restart(snapshot.index);
        self.tell(Control::Installed);
        self.shared.report_applied(snapshot.index);
        self.shared.installed.notify_waiters();
        Ok(())
    }

    fn snapshot(&mut self, mut message: raftpb::Message) -> Result<(), Stop> {
        let (metadata, data) = self.machine.snapshot_for(message.to)?;
        message.snapshot = Some(raftpb::Snapshot { data: Bytes::new(), metadata: Some(metadata) });
        self.outbox.send_snapshot(message, data);
        Ok(())
    }

    fn checkpoint(&mut self) {
        if let Some(position) = self.checkpoints.take_durable(self.machine.durable_index()) {
            self.tell(Control::Checkpoint(position));
        }
    }

    /// Sends to the `raft` thread. A closed channel means that the member is stopping.
    fn tell(&self, control: Control) {
        let _ = self.controls.send(control);
        self.shared.wake();
    }
}
