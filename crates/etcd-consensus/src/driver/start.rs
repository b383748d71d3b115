//! Creates the threads and connects them.

use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use etcd_wal::AppendError;

use super::apply_thread::ApplyThread;
use super::batcher::Batcher;
use super::checkpoint::{Checkpoints, data_bytes};
use super::commit_notifier::CommitNotifier;
use super::control::Control;
use super::handle::{Inner, Raft};
use super::log::{Log, Round};
use super::machine::{ApplyContext, StateMachine, Stop};
use super::options::Options;
use super::outbox::Outbox;
use super::pace::ReadPacer;
use super::queue;
use super::raft_thread::{Queues, RaftThread};
use super::shared::Shared;
use super::wal_thread::WalThread;
use crate::barrier::ReadBarrier;
use crate::{Core, LoadError, RecoveredLog};

/// Maximum number of waiting control requests. Beyond it, callers wait.
const MAX_CONTROLS: usize = 1024;

/// The error of starting a member.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// Log and state machine do not fit together, or the options are invalid.
    #[error("cannot continue from the log")]
    Load {
        /// The reason.
        source: LoadError,
    },
    /// The log could not be restarted after an installed snapshot.
    #[error("could not write the log")]
    Log {
        /// The reason.
        source: AppendError,
    },
    /// A thread could not be started.
    #[error("could not start a thread")]
    Thread {
        /// The reason.
        source: io::Error,
    },
}

impl StartError {
    /// Returns whether the disk of the log is full.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Self::Log { source } if source.is_disk_full())
    }
}

/// Starts a member with the recovered data: [`prepare`] and [`Prepared::start`] in one step, for an outbox that
/// does not need the handle.
///
/// # Errors
/// [`StartError`]. No thread is running then.
pub fn start<L: Log, M: StateMachine>(
    options: Options,
    recovered: RecoveredLog,
    log: L,
    machine: M,
    outbox: Arc<dyn Outbox<M::Snapshot>>,
) -> Result<Raft, StartError> {
    let (raft, prepared) = prepare(options, recovered)?;
    prepared.start(log, machine, outbox)?;
    Ok(raft)
}

/// Creates the handle of a member. Its threads do not run yet.
///
/// Messages and proposals wait in the handle's bounded queues until [`Prepared::start`]. The transport can therefore
/// be built with the handle, and the threads with the transport.
///
/// # Errors
/// [`StartError::Load`] if log and state machine do not match, or an option is out of range.
pub fn prepare(options: Options, recovered: RecoveredLog) -> Result<(Raft, Prepared), StartError> {
    let applied = recovered.entries.partition_point(|entry| entry.index <= recovered.applied.index);
    let unmarked_bytes = data_bytes(&recovered.entries[..applied]);
    let core = Core::new(options.core.clone(), recovered).map_err(|source| StartError::Load { source })?;
    let status = core.status();
    let shared = Arc::new(Shared::new(status.leadership, status.applied));
    let (proposals, proposals_end) = queue::limited(options.max_queued_proposals);
    let (inbound, inbound_end) = queue::limited(options.max_queued_messages);
    let (reads, reads_end) = queue::limited(options.max_readers);
    let (controls, controls_end) = sync_channel(MAX_CONTROLS);
    let checkpoints = Checkpoints::new(&options, status.applied, unmarked_bytes);
    let raft = Raft::new(Inner {
        id: options.core.id,
        max_apply_gap: options.max_apply_gap,
        election_ticks: options.core.election_ticks,
        tick: options.tick,
        proposals,
        inbound,
        reads,
        controls: controls.clone(),
        shared: shared.clone(),
        threads: Mutex::default(),
    });
    let queues =
        Queues { proposals: proposals_end, inbound: inbound_end, reads: reads_end, controls: controls_end };
    Ok((raft.clone(), Prepared { raft, core, queues, controls, shared, checkpoints, options }))
}

/// A member that is ready to run.
#[must_use]
pub struct Prepared {
    raft: Raft,
    core: Core,
    queues: Queues,
    controls: SyncSender<Control>,
    shared: Arc<Shared>,
    checkpoints: Checkpoints,
    options: Options,
}

impl Prepared {
    /// Starts the threads. `log` is the log that the data was recovered from.
    ///
    /// # Errors
    /// [`StartError`]. No thread is running then.
    pub fn start<L: Log, M: StateMachine>(
        self,
        mut log: L,
        machine: M,
        outbox: Arc<dyn Outbox<M::Snapshot>>,
    ) -> Result<(), StartError> {
        let Self { raft, core, queues, controls, shared, checkpoints, options } = self;
        restart_log(&core, &mut log).map_err(|source| StartError::Log { source })?;
        // The `raft` thread limits them: rounds by number, entries by size.
        let (wal, wal_jobs) = channel();
        let (apply, apply_jobs) = channel();
        let apply_thread = ApplyThread {
            machine,
            jobs: apply_jobs,
            context: ApplyContext::new(controls.clone(), shared.clone(), core.conf_state()),
            controls,
            outbox: outbox.clone(),
            shared: shared.clone(),
            checkpoints,
        };
        let wal_thread = WalThread {
            log,
            jobs: wal_jobs,
            apply: apply.clone(),
            outbox: outbox.clone(),
            shared: shared.clone(),
        };
        let raft_thread = RaftThread {
            compacted_at: core.status().applied,
            core,
            queues,
            wal,
            apply,
            outbox,
            shared: shared.clone(),
            barrier: ReadBarrier::new(options.first_read_context, options.in_ticks(options.read_retry)),
            unsent: Vec::new(),
            forwarded: VecDeque::new(),
            usual_batch: 0,
            rounds: VecDeque::new(),
            installing: None,
            measured: None,
            next_tick: Instant::now() + options.tick,
            commit_notifier: CommitNotifier::default(),
            batcher: Batcher::default(),
            pace: ReadPacer::new(options.tick),
            options,
        };
        // If one thread fails to start, its channels are dropped, which stops the others.
        let threads = [
            spawn("wal", &shared, move || wal_thread.run()),
            spawn("apply", &shared, move || apply_thread.run()),
            spawn("raft", &shared, move || {
                raft_thread.run();
                Ok(())
            }),
        ];
        let threads: io::Result<Vec<_>> = threads.into_iter().collect();
        raft.hold(threads.map_err(|source| StartError::Thread { source })?);
        Ok(())
    }
}

/// Commits the mark of an installed snapshot. The mark is written again, because the log of an earlier version may lack it.
fn restart_log(core: &Core, log: &mut impl Log) -> Result<(), AppendError> {
    let Some(mark) = core.restarts_at() else { return Ok(()) };
    log.save_mark(mark)?;
    log.append(&[Round { entries: &[], hard_state: Some(&core.hard_state()) }], true).map(|_| ())
}

/// Starts a thread. An error or a panic in it stops the member.
fn spawn<F>(name: &str, shared: &Arc<Shared>, run: F) -> io::Result<JoinHandle<()>>
where
    F: FnOnce() -> Result<(), Stop> + Send + 'static,
{
    let shared = shared.clone();
    let place = format!("the {name} thread");
    let body = move || match catch_unwind(AssertUnwindSafe(run)) {
        Ok(Ok(())) => {}
        Ok(Err(stop)) => shared.fail(stop),
        Err(panic) => shared.fail_after(&place, panic),
    };
    thread::Builder::new().name(name.to_owned()).spawn(body)
}

#[cfg(test)]
mod tests;
