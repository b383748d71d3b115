//! Keeps the entries that a follower needs after its snapshot.
//!
//! If the log were compacted as usual, a follower that needs some time for a snapshot would need the next one as soon as it
//! has this one, and so on. etcd does not compact its log while it sends a snapshot (`server/etcdserver/server.go`
//! `compactRaftLog`). Here, the entries are also kept while the follower installs it.

use raft::ProgressState;

use super::Core;

/// Maximum time to install a snapshot and to catch up, in election timeouts. After that, a follower counts as lost. Loading the
/// index of 10 million keys took 80 s on a busy machine.
const MAX_TIMEOUTS: usize = 600;

/// A snapshot that was delivered, and whose follower has not caught up yet.
#[derive(Debug)]
pub(super) struct Delivered {
    to: u64,
    index: u64,
    /// Remaining ticks until the entries after it are no longer kept.
    ticks: usize,
}

impl Core {
    /// Removes the entries up to and including `index` from memory, but only applied ones, and none that a follower needs
    /// after its snapshot. Another follower that still needs them gets a snapshot.
    pub fn compact(&mut self, index: u64) {
        let followers = self.raw.raft.prs().iter().map(|(_, follower)| follower);
        let sending = followers.filter(|follower| follower.state == ProgressState::Snapshot);
        let sending = sending.map(|follower| follower.pending_snapshot);
        let matched = |id| self.raw.raft.prs().get(id).map_or(0, |follower| follower.matched);
        let catching_up = self.delivered.iter().map(|snapshot| snapshot.index.max(matched(snapshot.to)));
        let kept = sending.chain(catching_up).min();
        self.raw.mut_store().compact(kept.map_or(index, |kept| index.min(kept)));
    }

    /// Reports whether a snapshot reached member `id`. Every snapshot in an output needs this report: until
    /// then, the follower gets nothing else.
    pub fn report_snapshot(&mut self, id: u64, delivered: bool) {
        let follower = self.raw.raft.prs().get(id);
        let sent = follower.filter(|follower| delivered && follower.state == ProgressState::Snapshot);
        if let Some(index) = sent.map(|follower| follower.pending_snapshot) {
            let ticks = self.options.election_ticks * MAX_TIMEOUTS;
            self.delivered.retain(|snapshot| snapshot.to != id);
            self.delivered.push(Delivered { to: id, index, ticks });
        }
        let status = if delivered { raft::SnapshotStatus::Finish } else { raft::SnapshotStatus::Failure };
        self.raw.report_snapshot(id, status);
    }

    /// Forgets delivered snapshots whose followers have caught up, or took too long.
    pub(super) fn tick_delivered(&mut self) {
        let (followers, committed) = (self.raw.raft.prs(), self.raw.raft.raft_log.committed);
        self.delivered.retain_mut(|snapshot| {
            snapshot.ticks -= 1;
            let is_waiting = |matched: u64| matched < committed;
            snapshot.ticks > 0
                && followers.get(snapshot.to).is_some_and(|follower| is_waiting(follower.matched))
        });
    }
}
