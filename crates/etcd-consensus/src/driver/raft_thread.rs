//! The `raft` thread, which owns the core. Short turns also run on other threads, see [`EventLoop`](super::event_loop::EventLoop).

mod input;
mod output;
mod proposals;
mod reads;

use std::collections::VecDeque;
use std::panic::resume_unwind;
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::time::Instant;

use bytes::Bytes;
use crossbeam_channel::Receiver;
use etcd_failpoints::{Failpoint, reach};
use etcd_proto::raftpb;
use tokio::sync::oneshot;
use tracing::warn;

use super::apply_thread;
use super::batcher::Batcher;
use super::commit_notifier::CommitNotifier;
use super::control::{Control, Inbound, Proposal};
use super::event_loop::Handler;
use super::options::Options;
use super::outbox::Outbox;
use super::pace::ReadPacer;
use super::shared::{Awaited, Shared};
use super::wal_thread;
use crate::barrier::ReadBarrier;
use crate::{Core, Persist};

/// Maximum number of rounds in progress. Beyond it, no more input is accepted.
const MAX_ROUNDS: usize = 64;
/// Maximum number of waiting messages and proposals for a turn on another thread. Larger turns run on the `raft`
/// thread. While it wakes up, more proposals arrive, and they all share one round.
const SHORT: usize = 16;
/// Maximum number of messages, and of proposals, that are handled in one turn.
const MAX_TAKEN: usize = 4096;

/// The receivers of the queues to the `raft` thread.
pub(crate) struct Queues {
    pub(crate) proposals: Receiver<Proposal>,
    pub(crate) inbound: Receiver<Inbound>,
    /// When the thread ends, the remaining items of these two queues must be dropped, because callers wait
    /// for their responses. crossbeam's bounded channels would keep them.
    pub(crate) reads: Receiver<oneshot::Sender<u64>>,
    pub(crate) controls: mpsc::Receiver<Control>,
}

/// The thread that owns the core.
pub(crate) struct RaftThread<S> {
    pub(crate) core: Core,
    pub(crate) options: Options,
    pub(crate) queues: Queues,
    /// Channels of the standard library, because crossbeam's receivers spin and yield before they sleep.
    pub(crate) wal: mpsc::Sender<wal_thread::Job>,
    pub(crate) apply: mpsc::Sender<apply_thread::Job>,
    pub(crate) outbox: Arc<dyn Outbox<S>>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) barrier: ReadBarrier<oneshot::Sender<u64>>,
    /// Messages to send at the end of this turn.
    pub(crate) unsent: Vec<raftpb::Message>,
    /// Data that followers forwarded to this leader, with the follower's id and the tick of their arrival.
    pub(crate) forwarded: VecDeque<(u64, Bytes, u32)>,
    /// The number of proposals in the largest recent batch. It is halved with each smaller one.
    pub(crate) usual_batch: usize,
    /// Rounds that were sent to the `wal` thread and are not durable yet.
    pub(crate) rounds: VecDeque<u64>,
    /// A round that waits for its snapshot to be installed. Until then, the core's outputs are not handled.
    pub(crate) installing: Option<Persist>,
    /// The index of the entry whose commit is being measured, and the time at which it was proposed.
    pub(crate) measured: Option<(u64, Instant)>,
    /// The index of the last mark at which the log in memory was compacted.
    pub(crate) compacted_at: u64,
    pub(crate) next_tick: Instant,
    pub(crate) commit_notifier: CommitNotifier,
    pub(crate) batcher: Batcher,
    pub(crate) pace: ReadPacer,
}

impl<S: 'static> Handler for RaftThread<S> {
    fn is_long(&self) -> bool {
        self.usual_batch > SHORT || self.queues.inbound.len() + self.waiting_proposals() > SHORT
    }

    fn run(&mut self) -> Option<Instant> {
        if self.turn() {
            return None;
        }
        let paced = self.pace.next_request_at();
        // Otherwise, inputs have arrived during the turn.
        self.may_rest(paced.is_some()).then(|| {
            let others = [paced, self.commit_notifier.due_at(), self.batcher.awaits().map(|(_, end)| end)];
            others.into_iter().flatten().fold(self.next_tick, Instant::min)
        })
    }

    fn finish(&mut self) {
        // The hard state would commit a snapshot that may not be installed.
        if !self.shared.has_failed() && self.installing.is_none() {
            let hard_state = self.core.durable_hard_state();
            let _ = self.send_to_wal(wal_thread::Job::Finish { hard_state });
        }
    }
}

impl<S: 'static> RaftThread<S> {
    /// Runs until the member stops.
    pub(crate) fn run(self) {
        let shared = Arc::clone(&self.shared);
        if let Err(panic) = shared.event_loop().run(Box::new(self), || shared.is_stopping()) {
            resume_unwind(panic);
        }
    }

    /// Publishes which inputs need a turn. Returns whether there are none yet. `is_paced` is whether the next read index
    /// request has a fixed time.
    fn may_rest(&mut self, is_paced: bool) -> bool {
        let core = self.core.awaits();
        let waits = self.waiting_proposals() > 0;
        let persisted = core.persisted || self.rounds.len() >= MAX_ROUNDS || waits;
        let awaited = Awaited {
            persisted,
            applied: core.applied || self.barrier.waits_for_applied(),
            readers: !is_paced && !self.barrier.has_request(),
            proposals: self.awaited_proposals(persisted),
        };
        self.shared.set_awaited(awaited);
        let is_durable =
            self.rounds.front().is_some_and(|round| *round <= self.shared.persisted.load(Ordering::SeqCst));
        let is_applied = self.shared.applied.load(Ordering::SeqCst) > self.core.status().applied;
        let has_readers = self.take_reads() > 0;
        !(awaited.persisted && is_durable
            || awaited.applied && is_applied
            || awaited.readers && has_readers
            || self.queues.proposals.len() >= awaited.proposals)
    }

    /// Handles all input, and its results. Returns whether there is more to do at once.
    fn turn(&mut self) -> bool {
        let now = Instant::now();
        self.pace.begin_turn(now);
        self.tick(now);
        // Handle messages after reports: a response to a round's messages must not come before the report that
        // the round is durable.
        let inbound = self.take_inbound();
        self.serve_controls();
        self.take_reports();
        inbound.into_iter().for_each(|inbound| self.step(inbound));
        self.take_reads();
        self.propose(now);
        self.request_read_index();
        self.handle_outputs();
        self.announce();
        self.release_readers();
        self.publish();
        let wanted = self.batcher.awaits().map_or(1, |(proposals, _)| proposals);
        self.accepts_work()
            && (!self.queues.inbound.is_empty() || (self.may_propose() && self.waiting_proposals() >= wanted))
    }

    /// Missed ticks are not repeated: a member that was suspended must first hear from its leader.
    fn tick(&mut self, now: Instant) {
        let Some(late) = now.checked_duration_since(self.next_tick) else { return };
        self.next_tick = (self.next_tick + self.options.tick).max(now);
        let heartbeat = u32::try_from(self.options.core.heartbeat_ticks).unwrap_or(u32::MAX);
        if self.core.is_leader() && late > self.options.tick.saturating_mul(heartbeat) {
            self.shared.metrics.heartbeat_send_failures.add(1);
            warn!(
                exceeded_ms = late.as_millis(),
                "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk"
            );
        }
        self.core.tick();
        let kept_bytes = self.options.kept_bytes(self.shared.snapshot_size.load(Ordering::Relaxed));
        self.core.trim(self.options.catch_up_entries, kept_bytes);
        self.barrier.tick();
        self.pace.tick();
        self.batcher.tick();
        self.shared.record_tick();
        let gone = self.barrier.prune(oneshot::Sender::is_closed);
        self.shared.metrics.read_indexes_failed.add(gone as u64);
    }

    /// Sends a new commit index to the followers if no append has done so.
    fn announce(&mut self) {
        if self.commit_notifier.is_due(self.core.has_unannounced_commit(), Instant::now()) {
            self.core.announce_commit();
            self.handle_outputs();
        }
    }

    /// Returns whether the log and the state machine are fast enough for more work.
    fn accepts_work(&self) -> bool {
        self.installing.is_none() && self.rounds.len() < MAX_ROUNDS
    }

    fn take_reports(&mut self) {
        let persisted = self.shared.persisted.load(Ordering::Acquire);
        if self.rounds.front().is_some_and(|round| *round <= persisted) {
            while self.rounds.pop_front_if(|round| *round <= persisted).is_some() {}
            reach(Failpoint::RaftBeforeAdvance);
            self.core.persisted(persisted);
        }
        let applied = self.shared.applied.load(Ordering::Acquire);
        if applied > self.core.status().applied {
            self.core.applied(applied);
        }
    }

    fn publish(&self) {
        let status = self.core.status();
        self.shared.commit.store(status.commit, Ordering::Release);
        self.shared.last_index.store(status.last_index, Ordering::Release);
    }
}
