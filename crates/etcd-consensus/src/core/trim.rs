//! Limits the log in memory between two snapshot marks.

use super::Core;

impl Core {
    /// Removes applied entries from memory, except the newest `entries`, as far as they fit into `bytes`. Unlike
    /// [`Core::compact`], a leader keeps all entries that a follower has not acknowledged.
    pub fn trim(&mut self, entries: u64, bytes: u64) {
        let mut index = self.raw.store().before_newest(entries, bytes);
        if self.is_leader() {
            index = self.raw.raft.prs().iter().map(|(_, member)| member.matched).fold(index, u64::min);
        }
        self.compact(index);
    }
}
