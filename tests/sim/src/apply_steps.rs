//! The steps of a member's state machine.

use bytes::Bytes;
use etcd_proto::raftpb::{self, Entry, EntryType, Message};
use etcd_recovery::Damage;

use crate::checks::{Ledger, Question};
use crate::data_dir::DataDir;
use crate::database::{Database, Transfer};
use crate::member::{ApplyJob, Live, LogJob, Member, Stop};
use crate::rng::Rng;
use crate::start::log_error;
use crate::timeline::derive_timeline;

impl Member {
    /// Runs one job of the state machine. Sometimes also commits the database and compacts the log. Returns a snapshot
    /// to send.
    pub(crate) fn apply_step(
        &mut self,
        rng: &mut Rng,
        ledger: &mut Ledger,
    ) -> Result<Option<(Message, Transfer)>, Stop> {
        let Some(live) = &mut self.live else { return Ok(None) };
        let database = &mut self.dir.database;
        match live.apply_jobs.pop_front() {
            Some(ApplyJob::Entries(entries)) => {
                entries.iter().try_for_each(|entry| live.apply(entry, &mut self.dir, ledger))?;
                live.core.applied(live.state.history.position.index);
            }
            Some(ApplyJob::Install(snapshot)) => live.install(snapshot.index, database, rng, ledger)?,
            Some(ApplyJob::Snapshot(message)) => return Ok(Some(live.complete(message, database)?)),
            None => {}
        }
        // A real commit takes most of the time of a run.
        let (commits, cuts) = if live.state.machine.is_some() { (15, 800) } else { (150, 300) };
        let database = &mut self.dir.database;
        if live.state.history.position != database.history.position && rng.chance(commits) {
            live.state.commit(database)?;
            if rng.chance(cuts) {
                live.cut_log(rng.below(20));
            }
        }
        Ok(None)
    }

    /// Commits the database, and removes all applied entries from the log.
    pub(crate) fn checkpoint(&mut self) -> Result<(), Stop> {
        let Some(live) = &mut self.live else { return Ok(()) };
        live.state.commit(&mut self.dir.database)?;
        live.cut_log(0);
        Ok(())
    }

    /// Reads all files of a running member.
    pub(crate) fn scrub(&mut self) -> Result<(), Stop> {
        let Some(live) = &mut self.live else { return Ok(()) };
        while !live.scrubber.step(u64::MAX).map_err(log_error)?.is_done {}
        Ok(live.state.scrub(&self.dir.database)?)
    }
}

impl Live {
    fn apply(&mut self, entry: &Entry, dir: &mut DataDir, ledger: &mut Ledger) -> Result<(), Stop> {
        derive_timeline(self, entry, dir);
        let (state, is_first) = (&mut self.state, entry.index > ledger.highest());
        state.history.apply(entry, &mut self.core);
        ledger.applied(entry.index, state.history.digest)?;
        let mut has_committed = entry.r#type() == EntryType::EntryConfChange;
        if let Some(machine) = &mut state.machine {
            ledger.answered(entry.index, Question::Write, machine.apply(entry, &state.history)?)?;
            if is_first {
                ledger.answered(entry.index, Question::Read, machine.read()?)?;
            }
            has_committed = machine.is_durable();
        }
        if has_committed {
            dir.database.history = state.history.clone();
        }
        if let Some(at) = self.waiting.iter().position(|write| *write == entry.data) {
            self.waiting.swap_remove(at);
            ledger.observed(entry.index)?;
        }
        Ok(())
    }

    fn install(
        &mut self,
        index: u64,
        database: &mut Database,
        rng: &mut Rng,
        ledger: &mut Ledger,
    ) -> Result<(), Stop> {
        let transfer = self.received.remove(&index).expect("the database arrives with its message");
        ledger.applied(index, transfer.history.digest)?;
        self.state.install(transfer, database)?;
        if rng.chance(50) {
            return Err(Stop::Disk); // before the log has committed the snapshot
        }
        let persist = self.installing.take().expect("there is a snapshot to install");
        self.core.applied(index);
        self.received.retain(|later, _| *later > index);
        self.awaits_first_request = false;
        self.log_jobs.extend([LogJob::Round(persist), LogJob::Installed(index)]);
        Ok(())
    }

    /// Completes a snapshot message with the current state.
    fn complete(&self, mut message: Message, database: &mut Database) -> Result<(Message, Transfer), Damage> {
        let transfer = self.state.transfer(database)?;
        let metadata = Some(transfer.history.metadata());
        message.snapshot = Some(raftpb::Snapshot { metadata, data: Bytes::new() });
        Ok((message, transfer))
    }

    /// Compacts the log. The database must have committed all applied entries. `keep` of them stay in memory.
    fn cut_log(&mut self, keep: u64) {
        let mark = self.state.history.metadata();
        if mark.index == 0 || self.installing.is_some() {
            return;
        }
        self.core.compact(mark.index.saturating_sub(keep));
        self.log_jobs.push_back(LogJob::Mark { hard_state: self.core.durable_hard_state(), mark });
    }
}
