//! Merges the waiting responses of a consumer that is behind.
//!
//! Most of the cost of an event is that of its message: a frame, a header, and the consumer's work for each.
//! So if the consumer is slower than the commits, each watcher gets its waiting changes in one response.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::event::Event;
use crate::response::{Events, Response};

/// Responses are merged if at least this many are waiting. With fewer, the consumer is not behind, and gets
/// a response for each commit.
const MIN_WAITING: usize = 64;

/// Maximum size of the events in a merged response, in bytes. Above this, a message costs little compared with
/// its content.
const MAX_BYTES: usize = 32 << 10;

/// Merges the events of each watcher, if many responses are waiting. Events stay in order with all other
/// responses, but not with events of other watchers.
pub(crate) fn merge(batch: &mut VecDeque<Response>) {
    if batch.len() < MIN_WAITING || !has_repeated_watcher(batch) {
        return;
    }
    let mut events = Vec::with_capacity(batch.len());
    for _ in 0..batch.len() {
        match batch.pop_front() {
            Some(Response::Events(some)) => events.push(some),
            other => {
                merge_events(&mut events, batch);
                batch.extend(other);
            }
        }
    }
    merge_events(&mut events, batch);
}

/// Returns whether the first watcher with events has more of them. If a commit has many watchers, but only one
/// commit is waiting, there is nothing to merge.
fn has_repeated_watcher(batch: &VecDeque<Response>) -> bool {
    let mut ids = batch.iter().filter_map(|response| match response {
        Response::Events(events) => Some(events.id),
        _ => None,
    });
    ids.next().is_some_and(|first| ids.any(|id| id == first))
}

fn merge_events(waiting: &mut Vec<Events>, merged: &mut VecDeque<Response>) {
    // The sort is stable, so the changes of a watcher stay in order.
    waiting.sort_by_key(|events| events.id);
    let mut waiting = waiting.drain(..).peekable();
    let mut run: Vec<Events> = Vec::new();
    // Watchers of the same keys share one list.
    let mut list: Arc<[Arc<Event>]> = Arc::new([]);
    while let Some(first) = waiting.next() {
        let (id, mut bytes) = (first.id, size(&first));
        run.push(first);
        while let Some(next) = waiting.next_if(|next| next.id == id && bytes + size(next) <= MAX_BYTES) {
            bytes += size(&next);
            run.push(next);
        }
        let all = || run.iter().flat_map(|events| events.events.iter());
        if run.len() > 1 && !all().map(Arc::as_ptr).eq(list.iter().map(Arc::as_ptr)) {
            list = all().cloned().collect();
        }
        let is_merged = run.len() > 1;
        if let Some(mut last) = run.pop() {
            if is_merged {
                last.events = Arc::clone(&list);
            }
            merged.push_back(Response::Events(last));
        }
        run.clear();
    }
}

fn size(events: &Events) -> usize {
    events.events.iter().map(|event| event.cost()).sum()
}
