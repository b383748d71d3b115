//! Converts raft's `Ready` structs to outputs.

use etcd_proto::raftpb;
use raft::Ready;
use raft::eraftpb;

use super::Core;
use super::output::{Leadership, Output, Persist};
use super::storage::Position;
use crate::convert::{entry, message};

impl Core {
    /// Returns the next work to do, or `None` if there is none until the next input.
    pub fn take_output(&mut self) -> Option<Output> {
        if self.lost_log.is_some() {
            return None;
        }
        self.propose_held_change();
        self.begin_heartbeat_round();
        self.announce_early();
        if !self.raw.has_ready() {
            self.try_transfer();
        }
        if !self.raw.has_ready() {
            return None;
        }
        let mut ready = self.raw.ready();
        let states = ready.take_read_states();
        let mut output = Output { leadership: self.new_leadership(), ..Output::default() };
        output.committed = self.track_committed(ready.take_committed_entries());
        let mut messages = outgoing(ready.take_messages(), &mut output.snapshots);
        self.note_announced(&messages);
        let mut after = outgoing(ready.take_persisted_messages(), &mut output.snapshots);
        self.acknowledged.note(&after);
        messages.extend(after.extract_if(.., |message| is_request_of_client(message)));
        let persist = self.prepare_persist(&mut ready, after);
        let round = ready.number();
        self.raw.advance_append_async(ready);
        output.messages = messages;
        self.handle_read_states(states, &mut output);
        self.schedule_round(round, persist, &mut output);
        Some(output)
    }

    /// Puts the snapshot and the entries into the log in memory, and returns the changes to make durable.
    fn prepare_persist(&mut self, ready: &mut Ready, messages_after: Vec<raftpb::Message>) -> Persist {
        let mut persist = Persist { round: ready.number(), messages_after, ..Persist::default() };
        if !ready.snapshot().is_empty() {
            let metadata = ready.snapshot().get_metadata().clone();
            let base = Position { index: metadata.index, term: metadata.term };
            self.raw.mut_store().reset(base);
            self.installing = Some(metadata.clone());
            persist.snapshot = Some(message::metadata_from_raft(metadata));
        }
        let entries = ready.take_entries();
        persist.entries = entries.iter().cloned().map(entry::from_raft).collect();
        self.raw.mut_store().append(entries);
        persist.must_sync = ready.must_sync();
        if let Some(state) = ready.hs() {
            self.unsaved = Some(state.clone());
        }
        if persist.must_sync {
            persist.hard_state = self.unsaved.take().map(|state| message::hard_state_from_raft(&state));
            self.saved_commit = persist.hard_state.map_or(self.saved_commit, |state| state.commit);
        }
        persist
    }

    /// Decides whether the round has to wait for the disk: because of its own changes, or because its
    /// messages may refer to entries of an earlier round.
    fn schedule_round(&mut self, round: u64, mut persist: Persist, output: &mut Output) {
        let changes_log = persist.snapshot.is_some() || !persist.entries.is_empty();
        if persist.must_sync || (!self.rounds.is_empty() && !persist.messages_after.is_empty()) {
            self.rounds.push_back((round, changes_log));
            output.persist = Some(persist);
            return;
        }
        output.messages.append(&mut persist.messages_after);
        if self.rounds.is_empty() {
            self.raw.on_persist_ready(round);
        }
    }

    fn track_committed(&mut self, committed: Vec<eraftpb::Entry>) -> Vec<raftpb::Entry> {
        if let Some(last) = committed.last() {
            let bytes = committed.iter().map(entry::size).sum();
            self.unapplied.push_back((last.index, bytes));
            self.unapplied_bytes += bytes;
        }
        committed.into_iter().map(entry::from_raft).collect()
    }

    fn new_leadership(&mut self) -> Option<Leadership> {
        let now = self.current_leadership();
        let changed = now != self.leadership;
        self.leadership = now;
        changed.then_some(now)
    }
}

/// Returns whether a message only passes a request to the leader. It promises nothing, so it need not wait for the disk.
fn is_request_of_client(message: &raftpb::Message) -> bool {
    matches!(message.r#type(), raftpb::MessageType::MsgProp | raftpb::MessageType::MsgReadIndex)
}

/// Converts messages, and moves those to `snapshots` that need data from the state machine.
fn outgoing(messages: Vec<eraftpb::Message>, snapshots: &mut Vec<raftpb::Message>) -> Vec<raftpb::Message> {
    let mut rest = Vec::with_capacity(messages.len());
    for ours in messages {
        let is_snapshot = ours.msg_type == eraftpb::MessageType::MsgSnapshot;
        let converted = message::from_raft(ours);
        if is_snapshot { snapshots.push(converted) } else { rest.push(converted) }
    }
    rest
}
