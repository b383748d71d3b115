//! Limits the log in memory between two snapshot marks.

use super::Core;

impl Core {
    /// Removes applied entries from memory, except the newest `entries`, as far as they fit into `bytes`. Unlike
    /// [`Core::compact`], a leader keeps all entries that a follower has not acknowledged, unless that follower already needs
    /// a snapshot.
    pub fn trim(&mut self, entries: u64, bytes: u64) {
        let mut index = self.raw.store().before_newest(entries, bytes);
        if self.is_leader() {
            let base = self.raw.store().base.index;
            let members = self.raw.raft.prs().iter().filter(|(_, member)| member.next_idx > base);
            index = members.map(|(_, member)| member.matched).fold(index, u64::min);
        }
        self.compact(index);
    }
}
