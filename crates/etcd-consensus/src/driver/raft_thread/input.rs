//! Input: messages from peers, and requests from other threads of this member.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use etcd_proto::raftpb;
use tracing::debug;

use super::super::control::{AnyConfChange, Control, Inbound, Progress};
use super::super::wal_thread;
use super::{MAX_TAKEN, RaftThread};
use crate::{StepError, Stop, StopKind};

impl<S: 'static> RaftThread<S> {
    pub(super) fn take_inbound(&self) -> Vec<Inbound> {
        if !self.accepts_work() {
            return Vec::new();
        }
        self.queues.inbound.try_iter().take(MAX_TAKEN).collect()
    }

    pub(super) fn step(&mut self, inbound: Inbound) {
        match inbound {
            Inbound::Unreachable(id) => self.core.report_unreachable(id),
            Inbound::Ended(id) => self.core.report_ended(id),
            Inbound::Message(message) => {
                let from = message.from;
                match self.core.take_forwarded(message) {
                    Ok(proposals) => self.take_forwarded(from, proposals),
                    Err(message) => self.step_message(*message),
                }
            }
        }
    }

    pub(super) fn step_message(&mut self, message: raftpb::Message) {
        let from = message.from;
        match self.core.step(message) {
            Ok(()) => {}
            Err(StepError::LogLost(lost)) => {
                self.shared
                    .fail(Stop { reason: lost.to_string(), kind: StopKind::LogLost { leader: lost.leader } });
            }
            Err(error) => {
                self.shared.metrics.messages_refused.add(1);
                debug!(peer_id = %format_args!("{from:x}"), %error, "refused a raft message");
            }
        }
    }

    /// Keeps forwarded proposals for the next batch. If there are too many, the rest is dropped, as on a
    /// network.
    pub(super) fn take_forwarded(&mut self, from: u64, mut proposals: Vec<Bytes>) {
        let room = self.options.max_queued_proposals.saturating_sub(self.forwarded.len());
        let dropped = proposals.len().saturating_sub(room);
        self.shared.metrics.proposals_failed.add(dropped as u64);
        proposals.truncate(room);
        let tick = self.shared.tick.load(Ordering::Relaxed);
        self.forwarded.extend(proposals.into_iter().map(|data| (from, data, tick)));
    }

    pub(super) fn serve_controls(&mut self) {
        while let Ok(control) = self.queues.controls.try_recv() {
            self.serve(control);
        }
    }

    /// Handles a request. Replies can fail: the caller may have stopped waiting.
    pub(super) fn serve(&mut self, control: Control) {
        match control {
            Control::ConfChange { change, reply } => {
                let outcome = match &change {
                    AnyConfChange::V1(change) => self.core.apply_conf_change(change),
                    AnyConfChange::V2(change) => self.core.apply_conf_change_v2(change),
                };
                let _ = reply.send(outcome);
            }
            Control::Installed => self.installed(),
            // Its hard state would commit the snapshot before it is installed. The snapshot has a newer mark anyway.
            Control::Checkpoint(_) if self.installing.is_some() => {}
            Control::Checkpoint(mark) => {
                // The additional marks after large entries must not make a slow follower need a snapshot sooner.
                if mark.index >= self.compacted_at.saturating_add(self.options.snapshot_count) {
                    self.compacted_at = mark.index;
                    self.core.compact(mark.index.saturating_sub(self.options.catch_up_entries));
                }
                let hard_state = self.core.durable_hard_state();
                let _ = self.send_to_wal(wal_thread::Job::Mark { hard_state, mark });
            }
            Control::SnapshotReport { id, delivered } => self.core.report_snapshot(id, delivered),
            Control::Transfer { to, reply } => {
                let _ = reply.send(self.core.transfer_leader(to));
            }
            Control::Successor { reply } => {
                let _ = reply.send(self.core.successor());
            }
            Control::Progress { reply } => {
                let _ = reply.send(self.progress());
            }
            Control::Advance(ticks) => (0..ticks).for_each(|_| self.core.tick()),
        }
    }

    pub(super) fn progress(&self) -> Option<Vec<Progress>> {
        let members = self.core.conf_state();
        let ids = members.voters.into_iter().chain(members.learners);
        let of = |id| self.core.progress_of(id).map(|(matched, active)| Progress { id, matched, active });
        self.core.is_leader().then(|| ids.filter_map(of).collect())
    }
}
