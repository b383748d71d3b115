//! The outputs of a member's core, and the steps of its disk. The disk or the power can fail in the middle of a step.

use etcd_consensus::{Output, Persist, Role};
use etcd_proto::raftpb::Message;
use etcd_wal::sim::Fault;
use etcd_wal::{AppendError, Round};

use crate::checks::{Ledger, Question};
use crate::data_dir::mark_of;
use crate::member::{ApplyJob, Live, LogJob, Member, Stop};
use crate::rng::Rng;

impl Member {
    /// Handles outputs of the core until there are no more, or until a snapshot must be installed first. Answers the
    /// reads that are due. Returns the messages to send.
    pub(crate) fn take_outputs(&mut self, ledger: &mut Ledger) -> Result<Vec<Message>, Stop> {
        let mut messages = Vec::new();
        let Some(live) = &mut self.live else { return Ok(messages) };
        loop {
            live.barrier.poll(&mut live.core);
            let output = if live.installing.is_none() { live.core.take_output() } else { None };
            let Some(mut output) = output else { break };
            if let Some(leadership) = output.leadership.filter(|leadership| leadership.role == Role::Leader) {
                ledger.leads(self.dir.id, leadership.term)?;
            }
            messages.append(&mut output.messages);
            live.queue(output);
        }
        let index = live.state.history.position.index;
        while let Some((_, readers)) = live.barrier.release(index) {
            readers.into_iter().try_for_each(|min_index| ledger.read(min_index, index))?;
            if let Some(machine) = &live.state.machine {
                ledger.answered(index, Question::Read, machine.read()?)?;
            }
        }
        Ok(messages)
    }

    /// Does some of the waiting work of the disk, in order. Returns the messages that have waited for it.
    pub(crate) fn disk_step(&mut self, rng: &mut Rng, fault: Option<Fault>) -> Result<Vec<Message>, Stop> {
        let mut messages = Vec::new();
        if self.live.as_ref().is_none_or(|live| live.log_jobs.is_empty()) {
            return Ok(messages);
        }
        self.set_fault(fault.map(|fault| (rng.below(4), fault)));
        if let Some(live) = &mut self.live {
            for _ in 0..=rng.below(3) {
                live.write_batch(1 + rng.below(6), &mut messages)?;
            }
        }
        self.set_fault(None);
        Ok(messages)
    }

    /// Writes the next round without a sync, as a process does that is killed before the sync.
    pub(crate) fn write_unsynced(&mut self) {
        if let Some(live) = &mut self.live
            && let Some(LogJob::Round(persist)) = live.log_jobs.front()
        {
            // The process ends in any case.
            let _outcome =
                live.wal.append(&persist.entries, persist.hard_state.as_ref(), false).map_err(failed);
        }
    }
}

impl Live {
    fn queue(&mut self, output: Output) {
        match output.persist {
            Some(persist) if persist.snapshot.is_some() => {
                self.log_jobs.extend(persist.snapshot.clone().map(LogJob::Install));
                self.installing = Some(persist);
            }
            Some(persist) => self.log_jobs.push_back(LogJob::Round(persist)),
            None => {}
        }
        if !output.committed.is_empty() {
            self.apply_jobs.push_back(ApplyJob::Entries(output.committed));
        }
        self.apply_jobs.extend(output.snapshots.into_iter().map(ApplyJob::Snapshot));
        output.read_states.into_iter().for_each(|state| self.barrier.respond(state));
    }

    /// Writes up to `most` rounds with one sync, and does the other jobs between them.
    fn write_batch(&mut self, most: u64, messages: &mut Vec<Message>) -> Result<(), Stop> {
        let mut rounds = Vec::new();
        while (rounds.len() as u64) < most
            && let Some(job) = self.log_jobs.pop_front()
        {
            if !matches!(job, LogJob::Round(_)) {
                self.write(std::mem::take(&mut rounds), messages)?;
            }
            match job {
                LogJob::Round(persist) => rounds.push(persist),
                LogJob::Mark { hard_state, mark } => {
                    self.wal.append(&[], Some(&hard_state), false).map_err(failed)?;
                    self.wal.save_mark(&mark_of(&mark)).map_err(failed)?;
                    self.release_to(mark.index)?;
                }
                LogJob::Install(snapshot) => {
                    self.wal.save_mark(&mark_of(&snapshot)).map_err(failed)?;
                    self.apply_jobs.push_back(ApplyJob::Install(snapshot));
                }
                LogJob::Installed(index) => self.release_to(index)?,
            }
        }
        self.write(rounds, messages)
    }

    fn write(&mut self, rounds: Vec<Persist>, messages: &mut Vec<Message>) -> Result<(), Stop> {
        let Some(newest) = rounds.last().map(|persist| persist.round) else { return Ok(()) };
        let parts: Vec<_> = rounds
            .iter()
            .map(|persist| Round { entries: &persist.entries, hard_state: persist.hard_state.as_ref() })
            .collect();
        if rounds.iter().any(|persist| persist.must_sync) {
            self.wal.append_many(&parts, true).map_err(failed)?;
        }
        self.core.persisted(newest);
        messages.extend(rounds.into_iter().flat_map(|persist| persist.messages_after));
        Ok(())
    }

    fn release_to(&mut self, index: u64) -> Result<(), Stop> {
        self.wal.release_to(index).map_or(Err(Stop::Disk), |_| Ok(()))
    }
}

/// Only the disk may make a write fail.
pub(crate) fn failed(error: AppendError) -> Stop {
    assert!(!matches!(error, AppendError::Invalid { .. }), "the log has refused a write: {error}");
    Stop::Disk
}
