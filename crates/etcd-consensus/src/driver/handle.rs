//! The handle of a running member.

use std::sync::atomic::Ordering;
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use etcd_proto::raftpb;
use tokio::sync::{oneshot, watch};

use super::control::{Control, Inbound, Progress, Proposal, ProposalKind};
use super::machine::Stop;
use super::metrics::Metrics;
use super::queue::Sender;
use super::shared::Shared;
use super::status::Status;
use crate::{Leadership, TransferError};

/// A running member. It is cheap to clone; the member stops when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct Raft {
    inner: Arc<Inner>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) id: u64,
    pub(super) max_apply_gap: u64,
    pub(super) election_ticks: usize,
    pub(super) tick: Duration,
    pub(super) proposals: Sender<Proposal>,
    pub(super) inbound: Sender<Inbound>,
    pub(super) reads: Sender<oneshot::Sender<u64>>,
    pub(super) controls: SyncSender<Control>,
    pub(super) shared: Arc<Shared>,
    pub(super) threads: Mutex<Vec<JoinHandle<()>>>,
}

/// The error of a request to the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SubmitError {
    /// Too many requests are waiting. etcd: `etcdserver: too many requests`.
    #[error("too many requests")]
    TooManyRequests,
    /// The member has stopped, or is stopping.
    #[error("stopped")]
    Stopped,
}

/// The error of transferring leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransferLeaderError {
    /// The member refuses the transfer.
    #[error("cannot transfer leadership")]
    Refused {
        /// The reason.
        source: TransferError,
    },
    /// The member has stopped.
    #[error("stopped")]
    Stopped,
}

impl Raft {
    pub(super) fn new(inner: Inner) -> Self {
        Self { inner: Arc::new(inner) }
    }

    /// Adds the threads that [`Raft::stop`] waits for.
    pub(super) fn hold(&self, threads: Vec<JoinHandle<()>>) {
        self.inner.threads.lock().unwrap_or_else(PoisonError::into_inner).extend(threads);
    }

    /// Proposes data without waiting for the outcome: the entry arrives at the state machine later, or never.
    /// Without a leader the proposal waits in the queue, for at most
    /// [`Options::proposal_timeout`](crate::Options), as in etcd.
    ///
    /// # Errors
    /// If the data was not proposed.
    pub fn propose(&self, data: Bytes) -> Result<(), SubmitError> {
        self.propose_within(data, self.inner.max_apply_gap)
    }

    /// Like [`Raft::propose`], for requests that a busy member should still accept: twice as many entries may wait to
    /// be applied.
    ///
    /// # Errors
    /// If the data was not proposed. It will not be proposed later.
    ///
    /// # Source
    /// etcd `server/etcdserver/v3_server.go` maxGapBetweenApplyAndCommitIndex.
    pub fn propose_with_priority(&self, data: Bytes) -> Result<(), SubmitError> {
        self.propose_within(data, self.inner.max_apply_gap.saturating_mul(2))
    }

    fn propose_within(&self, data: Bytes, max_apply_gap: u64) -> Result<(), SubmitError> {
        let shared = &self.inner.shared;
        let gap =
            shared.commit.load(Ordering::Relaxed).saturating_sub(shared.applied.load(Ordering::Relaxed));
        if gap > max_apply_gap {
            return Err(SubmitError::TooManyRequests);
        }
        self.submit(ProposalKind::Data(data))
    }

    /// Proposes data that only the leader of `term` may propose. It is appended to the log in that term or
    /// not at all, and is never forwarded. Unlike [`Raft::propose`], this does not check how many entries
    /// wait to be applied.
    ///
    /// # Errors
    /// If the data was not proposed.
    pub fn propose_as_leader(&self, data: Bytes, term: u64) -> Result<(), SubmitError> {
        self.submit(ProposalKind::AsLeader { data, term })
    }

    /// Returns whether ticks pass. If the process was suspended or gets no CPU time, they do not, and this
    /// member may have lost its leadership without noticing.
    ///
    /// # Source
    /// etcd `server/etcdserver/server.go` isActive.
    pub fn is_ticking(&self) -> bool {
        self.inner.shared.since_tick() <= self.inner.tick * 3
    }

    /// Proposes a configuration change. If the previous change is not committed yet, raft replaces this one by an
    /// empty entry, and its id never reaches the state machine.
    ///
    /// # Errors
    /// If the change was not proposed.
    pub fn propose_conf_change(&self, change: raftpb::ConfChange) -> Result<(), SubmitError> {
        self.submit(ProposalKind::ConfChange(Box::new(change)))
    }

    /// Waits until a local read is linearizable: all writes that were acknowledged before this call are
    /// applied. Returns the read index from the leader. There is no timeout; drop the future to give up.
    ///
    /// # Errors
    /// If too many readers are waiting, or the member stops.
    pub async fn read_index(&self) -> Result<u64, SubmitError> {
        let (reply, response) = oneshot::channel();
        self.inner.reads.try_send(reply)?;
        self.inner.shared.report_reader();
        response.await.map_err(|_| SubmitError::Stopped)
    }

    /// Waits until the writes to the log that began before this call are durable. Reads do not wait for them, so only
    /// this shows a disk that hangs. There is no timeout; drop the future to give up.
    pub async fn log_synced(&self) {
        self.inner.shared.log_synced().await;
    }

    /// Waits until this member has installed its next snapshot. The entries in a snapshot never reach the state machine, so
    /// an earlier proposal may get no outcome. There is no timeout; drop the future to give up.
    pub async fn snapshot_installed(&self) {
        self.inner.shared.installed.notified().await;
    }

    /// Handles messages from another member, in their order. If one is refused, the rest is dropped; Raft tolerates the
    /// loss.
    ///
    /// # Errors
    /// If the queue is full, or the member stops.
    pub fn step(&self, messages: impl IntoIterator<Item = raftpb::Message>) -> Result<(), SubmitError> {
        let mut messages = messages.into_iter().map(|message| Inbound::Message(Box::new(message)));
        let queued = messages.try_for_each(|message| self.inner.inbound.try_send(message));
        self.inner.shared.notify();
        queued
    }

    /// Reports that a message to member `id` could not be delivered. If the queue is full, the report is
    /// dropped.
    pub fn report_unreachable(&self, id: u64) {
        let _ = self.receive(Inbound::Unreachable(id));
    }

    /// Reports that the process of member `id` has ended. If it was the leader, an election starts soon, instead of after an
    /// election timeout. If the queue is full, the report is dropped.
    pub fn report_ended(&self, id: u64) {
        let _ = self.receive(Inbound::Ended(id));
    }

    /// Reports whether a snapshot reached member `id`.
    pub fn report_snapshot(&self, id: u64, delivered: bool) {
        let _ = self.control(Control::SnapshotReport { id, delivered });
    }

    /// Starts to transfer leadership to `to`. Watch [`Raft::leadership`] for the result.
    ///
    /// # Errors
    /// If this member is not the leader, `to` is not a voter, or the member stops.
    pub async fn transfer_leader(&self, to: u64) -> Result<(), TransferLeaderError> {
        let (reply, response) = oneshot::channel();
        self.control(Control::Transfer { to, reply }).map_err(|_| TransferLeaderError::Stopped)?;
        let outcome = response.await.map_err(|_| TransferLeaderError::Stopped)?;
        outcome.map_err(|source| TransferLeaderError::Refused { source })
    }

    /// Returns the best voter for [`Raft::transfer_leader`]; see [`Core::successor`](crate::Core::successor).
    pub async fn successor(&self) -> Option<u64> {
        let (reply, response) = oneshot::channel();
        self.control(Control::Successor { reply }).ok()?;
        response.await.ok().flatten()
    }

    /// Returns the leader's knowledge about all members, or `None` if this member is not the leader or stops.
    pub async fn progress(&self) -> Option<Vec<Progress>> {
        let (reply, response) = oneshot::channel();
        self.control(Control::Progress { reply }).ok()?;
        response.await.ok().flatten()
    }

    /// Skips the election timeout except for its last tick, so that a starting member does not wait
    /// for them.
    ///
    /// # Source
    /// etcd `server/etcdserver/server.go` `adjustTicks`.
    pub fn advance_ticks(&self) {
        let _ = self.control(Control::Advance(self.inner.election_ticks.saturating_sub(1)));
    }

    /// Returns leader, term, role and indexes.
    pub fn status(&self) -> Status {
        Status::read(self.inner.id, &self.inner.shared)
    }

    /// Returns a channel with the current leader, term and role, and their changes.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.inner.shared.leadership.subscribe()
    }

    /// Returns the time since this member learned of the newest leader, which may be gone by now; `None` if there
    /// was no leader yet.
    pub fn since_leader(&self) -> Option<Duration> {
        self.inner.shared.since_leader()
    }

    /// Returns a channel that changes to `Some(reason)` if the member had to stop: the disk or the state machine has
    /// failed, or the log is lost.
    pub fn stopped(&self) -> watch::Receiver<Option<Stop>> {
        self.inner.shared.stopped()
    }

    /// Returns the metrics.
    pub fn metrics(&self) -> &Metrics {
        &self.inner.shared.metrics
    }

    /// Returns recent samples of the time from appending an entry as the leader to committing it, oldest first. One entry
    /// is measured at a time, and at most 512 samples are kept.
    ///
    /// `seen` is the number of samples to leave out, counted from the start of the member. It is updated, so that the next
    /// call only returns newer ones.
    pub fn commit_latencies(&self, seen: &mut u64) -> Vec<Duration> {
        self.inner.shared.commit_latencies.after(seen)
    }

    /// Stops the member, and blocks until its log is closed. Can be called again. Must not be called from the
    /// state machine.
    pub fn stop(&self) {
        self.inner.shared.stop();
        let mut threads = self.inner.threads.lock().unwrap_or_else(PoisonError::into_inner);
        for thread in threads.drain(..) {
            // The thread has reported its panic.
            let _ = thread.join();
        }
    }

    fn submit(&self, kind: ProposalKind) -> Result<(), SubmitError> {
        let tick = self.inner.shared.tick.load(Ordering::Relaxed);
        self.inner.proposals.try_send(Proposal { kind, tick })?;
        self.inner.shared.report_proposal(|| self.inner.proposals.len());
        Ok(())
    }

    fn receive(&self, inbound: Inbound) -> Result<(), SubmitError> {
        self.inner.inbound.try_send(inbound)?;
        self.inner.shared.wake();
        Ok(())
    }

    fn control(&self, control: Control) -> Result<(), SubmitError> {
        self.inner.controls.send(control).map_err(|_| SubmitError::Stopped)?;
        self.inner.shared.wake();
        Ok(())
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.shared.stop();
    }
}
