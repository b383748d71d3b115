//! The hub's state of a stream.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use crate::outbox::Outbox;
use crate::ready::Key;
use crate::watch::WatchError;

#[derive(Debug)]
pub(crate) struct Consumer {
    pub(crate) outbox: Arc<Outbox>,
    /// The watchers by their ids.
    pub(crate) ids: HashMap<i64, usize>,
    /// Ids of watchers that ended because of a compaction. They stay in use, and are counted, until the
    /// consumer cancels them.
    pub(crate) compacted: HashSet<i64>,
    next_id: i64,
    /// Start revision and slot of the watchers that were created for a future revision.
    pub(crate) future_starts: BTreeSet<(i64, usize)>,
    /// Number of its watchers that are not synced.
    pub(crate) lagging: usize,
    /// Watchers that wait for space in the queue, the longest waiting first. Some may have been removed.
    pub(crate) parked: VecDeque<Key>,
    /// Whether the hub's thread moves the parked watchers to those that are ready.
    pub(crate) is_resumed: bool,
    /// Whether the consumer requested progress while some of its watchers were not synced.
    pub(crate) wants_progress: bool,
}

impl Consumer {
    pub(crate) fn new(outbox: Arc<Outbox>) -> Self {
        Self {
            outbox,
            ids: HashMap::new(),
            compacted: HashSet::new(),
            next_id: 0,
            future_starts: BTreeSet::new(),
            lagging: 0,
            parked: VecDeque::new(),
            is_resumed: false,
            wants_progress: false,
        }
    }

    /// # Source
    /// etcd 3.7 `server/storage/mvcc/watcher.go` Watch.
    pub(crate) fn choose_id(&mut self, wanted: i64) -> Result<i64, WatchError> {
        if wanted != 0 {
            return if self.has(wanted) { Err(WatchError::DuplicateId) } else { Ok(wanted) };
        }
        while self.has(self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        Ok(self.next_id - 1)
    }

    fn has(&self, id: i64) -> bool {
        self.ids.contains_key(&id) || self.compacted.contains(&id)
    }
}
