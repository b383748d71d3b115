//! The state of all watchers and streams. The hub has one lock for it.

mod lagging;
mod postponed;
mod progress;

use std::borrow::Cow;
use std::collections::{HashSet, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::task::Waker;

use etcd_proto::mvccpb;
use slab::Slab;

use crate::consumer::Consumer;
use crate::event::{self, Event};
use crate::index::Index;
use crate::outbox::{Outbox, Pushed};
use crate::ready::{Key, Ready};
use crate::response::{Events, Response};
use crate::watch::{Spec, Watch, WatchError};

pub(crate) use self::lagging::Reader;
use self::postponed::Postponed;

/// Maximum number of watchers that are removed while commits wait.
pub(crate) const REMOVED_AT_ONCE: usize = 1000;

#[derive(Debug, Default)]
pub(crate) struct Core {
    /// All commits up to this revision were given to the synced watchers.
    pub(crate) revision: i64,
    /// The highest revision that a watcher has got from the store. The store shows a commit before it reports it to the hub,
    /// so this can be above `revision` for a moment.
    newest: i64,
    /// Streams that want a progress notification as soon as `revision` has reached `newest`. Some may have been removed.
    commit_waits: Vec<usize>,
    watchers: Slab<Watcher>,
    streams: Slab<Consumer>,
    index: Index,
    /// Streams that have no consumer any more, but still have watchers.
    closed: Vec<usize>,
    /// Watchers that wait to catch up.
    ready: Ready,
    /// Watchers that have missed a commit, and are not in the index until they are marked.
    postponed: VecDeque<Postponed>,
    /// Streams that want a progress notification as soon as none of their watchers is postponed. Some may have been
    /// removed.
    progress_waits: VecDeque<usize>,
    /// Streams with parked watchers and space for them. Some may have been removed.
    resumed: VecDeque<usize>,
    /// Number of watchers that are not synced.
    lagging: usize,
    /// A counter that distinguishes watchers that use the same slot one after the other.
    serial: u64,
    /// Tasks to wake after the lock is released.
    pub(crate) wakers: Vec<Waker>,
    /// Reused buffer: watcher and change number for each match in a commit.
    matched: Vec<(usize, usize)>,
    /// Maximum number of watchers that a commit visits, counted for each change.
    max_visits: usize,
}

#[derive(Debug)]
struct Watcher {
    serial: u64,
    spec: Arc<Spec>,
    stream: usize,
    /// The start revision of the request.
    start: i64,
    /// The first revision that the watcher has not received yet, or the first one that it wants.
    next: i64,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Gets every commit.
    Synced,
    /// Waits in `ready` to catch up.
    Ready,
    /// The hub's thread reads changes for it.
    Reading,
    /// Waits in `parked` of its stream for space.
    Parked,
}

impl Core {
    pub(crate) fn new(max_visits: usize) -> Self {
        Self { max_visits, ..Self::default() }
    }

    pub(crate) fn add_stream(&mut self, outbox: Arc<Outbox>) -> usize {
        self.streams.insert(Consumer::new(outbox))
    }

    /// Removes a stream. If it has many watchers, only removes some of them; [`Core::remove_closed`] removes the
    /// others. Returns the number of removed watchers.
    pub(crate) fn remove_stream(&mut self, stream: usize) -> usize {
        let slots: Vec<usize> = self.streams[stream].ids.values().copied().take(REMOVED_AT_ONCE).collect();
        slots.iter().for_each(|slot| self.remove(*slot));
        if self.streams[stream].ids.is_empty() {
            slots.len() + self.streams.remove(stream).compacted.len()
        } else {
            self.closed.push(stream);
            slots.len()
        }
    }

    /// Removes some watchers of streams without a consumer. Returns their number.
    pub(crate) fn remove_closed(&mut self) -> usize {
        self.closed.pop().map_or(0, |stream| self.remove_stream(stream))
    }

    pub(crate) fn outboxes(&self) -> impl Iterator<Item = &Arc<Outbox>> {
        self.streams.iter().map(|(_, stream)| &stream.outbox)
    }

    /// Adds a watcher, and queues `Created` as its first response. `current` is the revision of the store;
    /// the caller must read it under the lock and after it has counted the watcher.
    pub(crate) fn watch(&mut self, stream: usize, watch: &Watch, current: i64) -> Result<i64, WatchError> {
        let range = watch.range()?;
        let consumer = &mut self.streams[stream];
        let id = consumer.choose_id(watch.id)?;
        if self.watchers.is_empty() {
            // Without watchers, commits were not reported to the hub.
            self.revision = current;
        }
        self.newest = self.newest.max(current);
        let start = watch.start_revision;
        let is_past = start > 0 && start <= current;
        let next = if is_past { start } else { start.max(current + 1) };
        self.serial += 1;
        let spec = Arc::new(Spec::new(id, range, watch));
        let state = if is_past { State::Ready } else { State::Synced };
        let entry = self.watchers.vacant_entry();
        let slot = entry.key();
        self.index.insert(&spec.range, slot);
        entry.insert(Watcher { serial: self.serial, spec, stream, start, next, state });
        consumer.ids.insert(id, slot);
        if start > current {
            consumer.future_starts.insert((start, slot));
        }
        self.wakers.extend(consumer.outbox.push_response(Response::Created { id, revision: current }));
        if is_past {
            self.lagging += 1;
            consumer.lagging += 1;
            self.ready.push(Key { slot, serial: self.serial }, next);
        }
        Ok(id)
    }

    /// Removes a watcher, and queues a response. Returns false if there is no such watcher.
    pub(crate) fn cancel(&mut self, stream: usize, id: i64, current: i64) -> bool {
        let consumer = &mut self.streams[stream];
        if let Some(slot) = consumer.ids.get(&id).copied() {
            self.remove(slot);
        } else if !consumer.compacted.remove(&id) {
            return false;
        }
        self.respond(stream, Response::Canceled { id, revision: current });
        true
    }

    /// Removes the watchers of a stream for which `rejection` returns a reason. Drops their queued events, and queues the
    /// reasons.
    pub(crate) fn cancel_unauthorized(
        &mut self,
        stream: usize,
        rejection: impl Fn(&[u8], &[u8]) -> Option<Cow<'static, str>>,
        current: i64,
    ) -> HashSet<i64> {
        let refused: Vec<_> = self.streams[stream]
            .ids
            .iter()
            .filter_map(|(id, slot)| {
                let (key, end) = self.watchers[*slot].spec.range.bounds();
                Some((*id, *slot, rejection(key, end)?))
            })
            .collect();
        let ids: HashSet<i64> = refused.iter().map(|(id, ..)| *id).collect();
        if !ids.is_empty() {
            self.streams[stream].outbox.drop_events(&ids);
        }
        for (id, slot, reason) in refused {
            self.remove(slot);
            self.respond(stream, Response::Revoked { id, reason, revision: current });
        }
        ids
    }

    pub(crate) fn respond(&mut self, stream: usize, response: Response) {
        self.wakers.extend(self.streams[stream].outbox.push_response(response));
    }

    /// Gives a commit to the synced watchers. If that is too much work, they read it from the store later.
    pub(crate) fn commit(&mut self, revision: i64, events: &[mvccpb::Event]) {
        self.revision = revision;
        let mut matched = std::mem::take(&mut self.matched);
        if self.find_matches(revision, events, &mut matched).is_break() {
            self.postpone(revision, events);
        } else if !matched.is_empty() {
            let all: Arc<[Arc<Event>]> =
                events.iter().map(|event| Arc::new(Event::new(event.clone()))).collect();
            matched.sort_unstable();
            for part in matched.chunk_by(|a, b| a.0 == b.0) {
                let events = if part.len() == all.len() {
                    Arc::clone(&all)
                } else {
                    part.iter().map(|(_, number)| Arc::clone(&all[*number])).collect()
                };
                self.deliver(part[0].0, revision, events);
            }
        }
        matched.clear();
        self.matched = matched;
        self.complete_commit_waits();
    }

    /// Finds the watchers that want each event. Returns `Break` if there are too many to visit.
    fn find_matches(
        &self,
        revision: i64,
        events: &[mvccpb::Event],
        matched: &mut Vec<(usize, usize)>,
    ) -> ControlFlow<()> {
        let mut left = self.max_visits;
        for (number, event) in events.iter().enumerate() {
            self.index.visit_watchers(&[event::key(event)], &mut |slot| {
                if left == 0 {
                    return ControlFlow::Break(());
                }
                left -= 1;
                let watcher = &self.watchers[slot];
                if watcher.expects(revision) && watcher.spec.wants(event) {
                    matched.push((slot, number));
                }
                ControlFlow::Continue(())
            })?;
        }
        ControlFlow::Continue(())
    }

    /// Handles a replaced database; `current` is its revision.
    pub(crate) fn reload(&mut self, current: i64) {
        while !self.postponed.is_empty() {
            self.add_postponed();
        }
        let seen = self.revision;
        self.revision = current;
        for (slot, watcher) in &mut self.watchers {
            if watcher.state != State::Synced {
                continue;
            }
            watcher.next = watcher.next.max(seen + 1);
            if watcher.next <= current {
                watcher.state = State::Ready;
                self.ready.push(Key { slot, serial: watcher.serial }, watcher.next);
                self.lagging += 1;
                self.streams[watcher.stream].lagging += 1;
            }
        }
        self.complete_commit_waits();
    }

    /// Returns whether the hub's thread has something to do.
    pub(crate) fn has_work(&self) -> bool {
        let Self { ready, resumed, closed, postponed, progress_waits, .. } = self;
        let is_idle = ready.is_empty() && resumed.is_empty() && closed.is_empty();
        !(is_idle && postponed.is_empty() && progress_waits.is_empty())
    }

    /// Returns the number of watchers that are not synced.
    pub(crate) fn lagging(&self) -> usize {
        self.lagging + self.postponed.iter().map(Postponed::len).sum::<usize>()
    }

    /// Returns the number of watchers that are marked as not synced.
    #[cfg(test)]
    pub(crate) fn marked(&self) -> usize {
        self.lagging
    }

    fn deliver(&mut self, slot: usize, revision: i64, events: Arc<[Arc<Event>]>) {
        let watcher = &mut self.watchers[slot];
        let stream = &mut self.streams[watcher.stream];
        let cost = events.iter().map(|event| event.cost()).sum();
        let (response, count) = events_response(&watcher.spec, revision, events);
        match stream.outbox.push_events(response, count, cost) {
            Pushed::Taken(waker) => self.wakers.extend(waker),
            Pushed::Full => {
                watcher.next = revision;
                watcher.state = State::Parked;
                stream.parked.push_back(Key { slot, serial: watcher.serial });
                stream.lagging += 1;
                self.lagging += 1;
            }
        }
    }

    fn remove(&mut self, slot: usize) {
        let watcher = self.watchers.remove(slot);
        self.index.remove(&watcher.spec.range, slot);
        let consumer = &mut self.streams[watcher.stream];
        consumer.ids.remove(&watcher.spec.id);
        consumer.future_starts.remove(&(watcher.start, slot));
        if watcher.state != State::Synced {
            self.mark_synced(watcher.stream);
        }
    }

    /// Decrements the number of watchers that are not synced.
    fn mark_synced(&mut self, stream: usize) {
        self.lagging -= 1;
        let consumer = &mut self.streams[stream];
        consumer.lagging -= 1;
        if consumer.lagging == 0 && std::mem::take(&mut consumer.wants_progress) {
            self.progress_all(stream);
        }
    }

    fn get_mut(&mut self, key: Key) -> Option<&mut Watcher> {
        self.watchers.get_mut(key.slot).filter(|watcher| watcher.serial == key.serial)
    }
}

impl Watcher {
    /// Returns whether the watcher gets the commit with this revision at once.
    fn expects(&self, revision: i64) -> bool {
        self.state == State::Synced && self.next <= revision
    }
}

/// Returns the response, and the number of its events.
fn events_response(spec: &Spec, revision: i64, events: Arc<[Arc<Event>]>) -> (Response, usize) {
    let count = events.len();
    let Spec { id, previous, fragment, .. } = *spec;
    (Response::Events(Events { id, revision, previous, fragment, events }), count)
}
