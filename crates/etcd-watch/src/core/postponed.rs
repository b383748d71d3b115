//! Watchers of keys that have too many watchers for one commit.
//!
//! A commit only takes their lists out of the index, which costs the same for one watcher and for a million. The hub's
//! thread then adds them again in parts, and lets them catch up.

use std::vec::IntoIter;

use etcd_proto::mvccpb;

use super::{Core, State};
use crate::event;
use crate::ready::Key;
use crate::watch::Range;

/// Maximum number of watchers that are added to the index again while commits wait.
const ADDED_AT_ONCE: usize = 1000;

/// Maximum number of waiting progress requests that are checked again while commits wait.
const ANSWERED_AT_ONCE: usize = 50;

/// If a stream has more watchers, its progress requests wait until no watcher of the hub is postponed.
const CHECKED: usize = 100;

/// The watchers of one key or range that have missed a commit and all later ones. Some may have been removed.
#[derive(Debug)]
pub(super) struct Postponed {
    /// The revision of the commit.
    revision: i64,
    /// The serial number of the newest watcher at that time. A newer one may use the slot of a removed one.
    serial: u64,
    range: Range,
    slots: IntoIter<usize>,
}

impl Core {
    /// Lets the watchers of changed keys catch up.
    pub(super) fn postpone(&mut self, revision: i64, events: &[mvccpb::Event]) {
        let mut keys: Vec<&[u8]> = events.iter().map(event::key).collect();
        keys.sort_unstable();
        keys.dedup();
        let Self { index, postponed, serial, .. } = self;
        index.take_watchers(&keys, &mut |range, watchers| {
            let slots = watchers.into_iter();
            postponed.push_back(Postponed { revision, serial: *serial, range, slots });
        });
    }

    /// Adds some of the postponed watchers to the index again, and lets them catch up.
    pub(crate) fn add_postponed(&mut self) {
        let mut left = ADDED_AT_ONCE;
        while left > 0
            && let Some(mut group) = self.postponed.pop_front()
        {
            let slots: Vec<usize> = group.slots.by_ref().take(left).collect();
            left -= slots.len().max(1);
            slots.into_iter().for_each(|slot| self.add(slot, &group));
            if group.slots.len() > 0 {
                self.postponed.push_front(group);
            } else {
                self.index.remove_if_empty(&group.range);
            }
        }
    }

    fn add(&mut self, slot: usize, group: &Postponed) {
        let Some(watcher) = self.watchers.get_mut(slot) else { return };
        if watcher.serial > group.serial {
            return;
        }
        self.index.insert(&watcher.spec.range, slot);
        // A watcher that was already catching up may be past the revision of the group.
        let next = watcher.next.max(group.revision);
        if watcher.state == State::Synced && next <= self.revision {
            watcher.next = next;
            watcher.state = State::Ready;
            self.ready.push(Key { slot, serial: watcher.serial }, next);
            self.streams[watcher.stream].lagging += 1;
            self.lagging += 1;
        }
    }

    /// Answers some of the progress requests that waited for postponed watchers.
    pub(crate) fn complete_progress_waits(&mut self) {
        for _ in 0..self.progress_waits.len().min(ANSWERED_AT_ONCE) {
            let Some(stream) = self.progress_waits.pop_front() else { return };
            self.retry_progress(stream);
        }
    }

    /// Returns whether a watcher of the stream may have missed a commit, but is not marked yet.
    pub(super) fn has_postponed(&self, stream: usize) -> bool {
        let ids = &self.streams[stream].ids;
        let is_postponed = || ids.len() > CHECKED || ids.values().any(|slot| self.is_postponed(*slot));
        !self.postponed.is_empty() && is_postponed()
    }

    /// Returns whether a watcher has missed a commit, but is not marked yet.
    pub(super) fn is_postponed(&self, slot: usize) -> bool {
        !self.postponed.is_empty() && !self.index.has(&self.watchers[slot].spec.range, slot)
    }
}

impl Postponed {
    /// Returns the number of watchers.
    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }
}
