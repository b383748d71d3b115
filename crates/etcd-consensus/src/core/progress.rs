//! Reports from the driver: durable, applied, unreachable.

use raft::eraftpb::SnapshotMetadata;

use super::Core;
use super::applied::AppliedConf;

impl Core {
    /// Reports that all rounds up to and including `round` are durable, and that a snapshot in them is
    /// installed.
    pub fn persisted(&mut self, round: u64) {
        while self.rounds.front().is_some_and(|(number, _)| *number <= round) {
            self.rounds.pop_front();
            self.ticks_without_sync = 0;
        }
        self.raw.on_persist_ready(round);
        self.report_applied();
    }

    /// Reports that the state machine has applied all entries up to and including `index`, or a snapshot at
    /// `index`.
    pub fn applied(&mut self, index: u64) {
        self.applied = self.applied.max(index);
        while let Some((_, bytes)) = self.unapplied.pop_front_if(|(last, _)| *last <= index) {
            self.unapplied_bytes -= bytes;
        }
        self.report_applied();
    }

    /// Removes the entries from memory that can crash a new member, so that it gets a snapshot instead.
    pub(super) fn hide_entries(&mut self) {
        self.hidden = self.raw.store().newest(self.options.can_crash_new_member).unwrap_or(self.hidden);
        self.raw.mut_store().compact(self.hidden);
    }

    /// Reports that a message to member `id` could not be delivered.
    pub fn report_unreachable(&mut self, id: u64) {
        self.contacts.lose(id);
        self.raw.report_unreachable(id);
    }

    /// Tells raft the applied index. That index must be committed and durable.
    fn report_applied(&mut self) {
        let log = &self.raw.raft.raft_log;
        let index = self.applied.min(log.committed).min(log.persisted);
        if index <= log.applied {
            return;
        }
        self.raw.advance_apply_to(index);
        self.raw.mut_store().applied = index;
        if self.hidden > self.raw.store().base.index {
            // Retry the compaction: entry `hidden` was not applied yet when the member was added.
            self.compact(self.hidden);
        }
        if let Some(snapshot) = self.installing.take_if(|snapshot| snapshot.index <= index) {
            self.installed(snapshot);
        }
    }

    /// Adopts the configuration of a snapshot that the state machine has installed.
    fn installed(&mut self, mut snapshot: SnapshotMetadata) {
        let state = snapshot.take_conf_state();
        self.applied_conf =
            AppliedConf::restore(&state).expect("a configuration that was validated on arrival");
        self.raw.mut_store().conf_state = state;
    }
}
