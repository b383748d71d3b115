//! Watchers that are catching up.

use std::sync::Arc;

use super::{Core, State, events_response};
use crate::outbox::{End, Pushed};
use crate::ready::Key;
use crate::response::Response;
use crate::selection::Selected;
use crate::watch::Spec;

/// A watcher that is catching up.
#[derive(Debug)]
pub(crate) struct Reader {
    pub(crate) key: Key,
    pub(crate) spec: Arc<Spec>,
    pub(crate) next: i64,
}

impl Core {
    /// Lets the parked watchers of a stream catch up, because its queue has space again.
    pub(crate) fn resume(&mut self, stream: usize) {
        let consumer = &mut self.streams[stream];
        if !consumer.parked.is_empty() && !std::mem::replace(&mut consumer.is_resumed, true) {
            self.resumed.push_back(stream);
        }
    }

    /// Takes up to `limit` watchers that need about the same part of the history. Visits at most twice as many.
    pub(crate) fn take_ready(&mut self, limit: usize) -> Vec<Reader> {
        self.unpark(limit);
        let mut taken = Vec::new();
        for key in self.ready.take(limit) {
            if self.has_space(key)
                && let Some(watcher) = self.get_mut(key)
            {
                watcher.state = State::Reading;
                taken.push(Reader { key, spec: Arc::clone(&watcher.spec), next: watcher.next });
            }
        }
        taken
    }

    /// Moves up to `limit` parked watchers to `ready`. The others stay parked, because their stream may be full again
    /// before it is their turn.
    fn unpark(&mut self, limit: usize) {
        for _ in 0..limit {
            let Some(stream) = self.resumed.front().copied() else { return };
            let next = self.streams.get_mut(stream).and_then(|consumer| {
                let next = if consumer.outbox.is_full() { None } else { consumer.parked.pop_front() };
                consumer.is_resumed = next.is_some();
                next
            });
            let Some(key) = next else {
                self.resumed.pop_front();
                continue;
            };
            if let Some(watcher) = self.get_mut(key) {
                watcher.state = State::Ready;
                let next = watcher.next;
                self.ready.push(key, next);
            }
        }
    }

    /// Returns whether the stream of a watcher that is catching up accepts events. If not, parks the watcher.
    pub(crate) fn has_space(&mut self, key: Key) -> bool {
        let Some(watcher) = self.watchers.get(key.slot).filter(|watcher| watcher.serial == key.serial) else {
            return false;
        };
        let has_space = !self.streams[watcher.stream].outbox.is_full();
        if !has_space {
            self.park(key);
        }
        has_space
    }

    /// Gives a watcher the events that were read for it, which are all before revision `next`.
    pub(crate) fn caught_up(&mut self, key: Key, next: i64, selected: &Selected) {
        let (revision, newest) = (next - 1, self.revision);
        self.newest = self.newest.max(revision);
        let Some(watcher) = self.get_mut(key) else { return };
        if !selected.events.is_empty() {
            let stream = watcher.stream;
            let (response, count) = events_response(&watcher.spec, revision, Arc::clone(&selected.events));
            match self.streams[stream].outbox.push_events(response, count, selected.cost) {
                Pushed::Taken(waker) => self.wakers.extend(waker),
                Pushed::Full => return self.park(key),
            }
        }
        let Some(watcher) = self.get_mut(key) else { return };
        watcher.next = watcher.next.max(next);
        if watcher.next <= newest {
            self.retry(key);
            return;
        }
        watcher.state = State::Synced;
        let stream = watcher.stream;
        self.mark_synced(stream);
    }

    /// Lets a watcher wait for another round.
    pub(crate) fn retry(&mut self, key: Key) {
        if let Some(watcher) = self.get_mut(key) {
            watcher.state = State::Ready;
            let next = watcher.next;
            self.ready.push(key, next);
        }
    }

    /// Ends a watcher whose next revision is compacted.
    pub(crate) fn compacted(&mut self, key: Key, compact_revision: i64) {
        let Some(watcher) = self.get_mut(key) else { return };
        let (stream, id) = (watcher.stream, watcher.spec.id);
        self.respond(stream, Response::Compacted { id, compact_revision });
        self.streams[stream].compacted.insert(id);
        self.remove(key.slot);
    }

    /// Ends the stream of a watcher whose next events cannot be read. The watcher stays behind, so that no progress
    /// notification skips these events.
    pub(crate) fn fail(&mut self, key: Key) {
        let Some(stream) = self.get_mut(key).map(|watcher| watcher.stream) else { return };
        self.wakers.extend(self.streams[stream].outbox.end(End::Unreadable));
    }

    fn park(&mut self, key: Key) {
        let Some(watcher) = self.get_mut(key) else { return };
        watcher.state = State::Parked;
        let stream = watcher.stream;
        self.streams[stream].parked.push_back(key);
    }
}
