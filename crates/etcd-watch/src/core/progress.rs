//! Progress notifications.
//!
//! A client resumes a broken watch after the revision of its last notification. So this revision must not be below the start
//! of the watcher, or below a revision that the watcher has got.
//!
//! # Source
//! etcd 3.7.1 `server/storage/mvcc/watchable_store.go` progressIfSync.

use std::mem;

use super::{Core, State};
use crate::response::{ALL_WATCHERS, Response};

impl Core {
    /// Queues the progress of a watcher if it is synced, and the store has reached its start.
    pub(crate) fn progress(&mut self, stream: usize, id: i64) {
        let Some(&slot) = self.streams[stream].ids.get(&id) else { return };
        let watcher = &self.watchers[slot];
        let is_reached = watcher.start.max(watcher.next - 1) <= self.revision;
        if is_reached && watcher.state == State::Synced && !self.is_postponed(slot) {
            self.respond(stream, Response::Progress { id, revision: self.revision });
        }
    }

    /// Queues the progress of a stream as soon as all its watchers are synced. Drops the request if the store is below the
    /// start of one of them at that time.
    pub(crate) fn progress_all(&mut self, stream: usize) {
        let consumer = &mut self.streams[stream];
        if consumer.ids.is_empty() {
            return;
        }
        let last_start = consumer.future_starts.last().map_or(0, |(start, _)| *start);
        if consumer.lagging > 0 {
            consumer.wants_progress = true;
        } else if self.revision < self.newest {
            if !mem::replace(&mut consumer.wants_progress, true) {
                self.commit_waits.push(stream);
            }
        } else if self.has_postponed(stream) {
            if !mem::replace(&mut self.streams[stream].wants_progress, true) {
                self.progress_waits.push_back(stream);
            }
        } else if last_start <= self.revision {
            self.respond(stream, Response::Progress { id: ALL_WATCHERS, revision: self.revision });
        }
    }

    /// Answers the requests that waited for the hub to reach the revision of the store.
    pub(super) fn complete_commit_waits(&mut self) {
        for stream in mem::take(&mut self.commit_waits) {
            self.retry_progress(stream);
        }
    }

    /// Handles the waiting request of a stream again, if the stream still exists.
    pub(super) fn retry_progress(&mut self, stream: usize) {
        let Some(consumer) = self.streams.get_mut(stream) else { return };
        // If some watchers are catching up, progress is sent when the last one is synced.
        if consumer.lagging == 0 && mem::take(&mut consumer.wants_progress) {
            self.progress_all(stream);
        }
    }
}
