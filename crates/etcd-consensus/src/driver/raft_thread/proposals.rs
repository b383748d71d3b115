//! Proposals of this member and of its followers, in as few batches as possible.

use std::sync::atomic::Ordering;
use std::time::Instant;

use bytes::Bytes;
use tracing::debug;

use super::super::control::ProposalKind;
use super::{MAX_TAKEN, RaftThread};

/// Maximum number of rounds in progress when more proposals are sent: one is being written, another follows
/// at once.
const ROUNDS_AHEAD: usize = 2;
/// Minimum number of proposals for the second of these rounds, as it costs every member messages, wake-ups
/// and writes. Fewer proposals wait until the first round is durable.
const MIN_PROPOSALS_AHEAD: usize = 128;

impl<S: 'static> RaftThread<S> {
    pub(super) fn may_propose(&self) -> bool {
        self.accepts_work() && self.core.can_propose().is_ok() && self.may_start_round()
    }

    pub(super) fn waiting_proposals(&self) -> usize {
        self.forwarded.len() + self.queues.proposals.len()
    }

    pub(super) fn may_start_round(&self) -> bool {
        let in_progress = self.rounds.len();
        // A member with a stalled log passes its proposals to the next leader.
        let forwards = self.core.has_stalled_log() && !self.core.is_leader();
        in_progress == 0
            || forwards
            || (in_progress < ROUNDS_AHEAD && self.waiting_proposals() >= MIN_PROPOSALS_AHEAD)
    }

    /// Returns the number of queued proposals that triggers a turn. `persisted` is whether the next durable round
    /// causes a turn anyway.
    pub(super) fn awaited_proposals(&self, persisted: bool) -> usize {
        if !self.accepts_work() || self.core.can_propose().is_err() {
            // Only a report or a message can unblock proposals, so new proposals need no turn.
            return usize::MAX;
        }
        if let Some((wanted, _)) = self.batcher.awaits() {
            return wanted.saturating_sub(self.forwarded.len()).max(1);
        }
        match self.rounds.len() {
            in_progress if in_progress == 0 || !persisted => 1,
            in_progress if in_progress >= ROUNDS_AHEAD => usize::MAX,
            _ => MIN_PROPOSALS_AHEAD.saturating_sub(self.forwarded.len()).max(1),
        }
    }

    /// Proposes all waiting data, as one message if possible.
    pub(super) fn propose(&mut self, now: Instant) {
        if !self.batcher.is_due(self.waiting_proposals(), self.may_propose(), now) {
            return;
        }
        let current_tick = self.shared.tick.load(Ordering::Relaxed);
        let timeout = self.options.in_ticks(self.options.proposal_timeout);
        let (mut batch, mut bytes) = (Vec::new(), 0);
        let mut forwarders = Vec::new();
        while batch.len() < MAX_TAKEN && bytes < self.options.core.max_message_bytes {
            if let Some((from, data, tick)) = self.forwarded.pop_front() {
                if current_tick.wrapping_sub(tick) > timeout {
                    self.shared.metrics.proposals_failed.add(1);
                    continue;
                }
                if !forwarders.contains(&from) {
                    forwarders.push(from);
                }
                bytes += data.len() as u64;
                batch.push(data);
                continue;
            }
            let Ok(proposal) = self.queues.proposals.try_recv() else { break };
            match proposal.kind {
                _ if current_tick.wrapping_sub(proposal.tick) > timeout => {
                    self.shared.metrics.proposals_failed.add(1)
                }
                ProposalKind::AsLeader { term, .. } if !self.core.leads_in(term) => {
                    self.shared.metrics.proposals_failed.add(1);
                }
                ProposalKind::Data(data) | ProposalKind::AsLeader { data, .. } => {
                    bytes += data.len() as u64;
                    batch.push(data);
                }
                ProposalKind::ConfChange(change) => {
                    self.propose_batch(std::mem::take(&mut batch));
                    let dropped = self.core.propose_conf_change(&change).is_err();
                    self.shared.metrics.proposals_failed.add(u64::from(dropped));
                }
            }
        }
        self.propose_batch(batch);
        forwarders.into_iter().for_each(|id| self.core.announce_early_to(id));
        if self.measured.is_none() && self.core.is_leader() {
            let status = self.core.status();
            self.measured = (status.last_index > status.commit).then_some((status.last_index, now));
        }
    }

    pub(super) fn propose_batch(&mut self, batch: Vec<Bytes>) {
        self.usual_batch = batch.len().max(self.usual_batch / 2);
        if !batch.is_empty() {
            self.commit_notifier.appended(Instant::now());
        }
        let count = batch.len() as u64;
        if let Err(error) = self.core.propose(batch) {
            self.shared.metrics.proposals_failed.add(count);
            debug!(count, %error, "dropped proposals");
        }
    }
}
