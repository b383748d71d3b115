//! Reads missed changes from the store, for watchers that are catching up.

use std::ops::ControlFlow;

use etcd_failpoints::{Failpoint, reach};
use etcd_mvcc::{History, HistoryLimit, RangeError};
use tracing::warn;

use crate::core::{Core, Reader};
use crate::hub::Inner;
use crate::index::Index;
use crate::selection::Selector;

/// A round gives the events to the watchers in parts, because commits wait meanwhile. This is the number of parts if
/// the round has the maximum number of events.
const PARTS: usize = 64;

/// The result of one round.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Round {
    /// There was nothing to do.
    Idle,
    Done,
    /// The store could not be read.
    Failed,
}

/// Marks some watchers that have missed a commit, and removes some of closed streams. Then reads one part of the history
/// for the watcher that has waited longest, and for others that need about the same part.
///
/// Reads the store and assigns the events without holding the hub's lock.
pub(crate) fn round(hub: &Inner) -> Round {
    reach(Failpoint::BeforeSyncWatchers);
    let work = |core: &mut Core| {
        core.has_work().then(|| {
            core.add_postponed();
            core.complete_progress_waits();
            core.remove_closed()
        })
    };
    let Some(removed) = hub.locked(work) else { return Round::Idle };
    hub.forget(removed);
    let readers = hub.locked(|core| core.take_ready(hub.options.catch_up_watchers));
    read_for(hub, readers)
}

fn read_for(hub: &Inner, readers: Vec<Reader>) -> Round {
    let Some(from) = readers.iter().map(|reader| reader.next).min() else { return Round::Done };
    let mut index = Index::default();
    for (number, reader) in readers.iter().enumerate() {
        index.insert(&reader.spec.range, number);
    }
    let limit = HistoryLimit { rows: hub.options.catch_up_rows, bytes: hub.options.catch_up_bytes };
    let is_watched = |key: &[u8]| index.visit_watchers(&[key], &mut |_| ControlFlow::Break(())).is_break();
    match hub.store.history(from, limit, is_watched) {
        Ok(history) => {
            deliver(hub, readers, history);
            Round::Done
        }
        Err(RangeError::Compacted) => {
            cancel_compacted(hub, &readers);
            Round::Done
        }
        Err(error) if error.is_unreadable() => {
            warn!(%error, revision = from, "could not read the history for watchers, whose streams end");
            hub.locked(|core| readers.iter().for_each(|reader| core.fail(reader.key)));
            Round::Done
        }
        Err(error) => {
            if !matches!(error, RangeError::Missing { .. }) {
                warn!(%error, revision = from, "could not read the history for watchers, will try again");
            }
            hub.locked(|core| readers.iter().for_each(|reader| core.retry(reader.key)));
            Round::Failed
        }
    }
}

/// Gives the events to the readers that want them. If there are too many, the last readers have to wait for another
/// round.
fn deliver(hub: &Inner, mut readers: Vec<Reader>, history: History) {
    let limit = hub.options.catch_up_events;
    let mut selector = Selector::new(history.events);
    let mut listed = 0;
    while !readers.is_empty() && listed < limit {
        let (found, new) = selector.select(&readers, limit.div_ceil(PARTS));
        listed += new;
        let mut others = readers.split_off(found.len());
        hub.locked(|core| {
            for (reader, selected) in readers.iter().zip(&found) {
                core.caught_up(reader.key, history.next, selected);
            }
            // No lists are created for streams that are full now.
            others.retain(|reader| core.has_space(reader.key));
        });
        readers = others;
    }
    hub.locked(|core| readers.iter().for_each(|reader| core.retry(reader.key)));
}

fn cancel_compacted(hub: &Inner, readers: &[Reader]) {
    let compact_revision = hub.store.compact_revision();
    hub.locked(|core| {
        for reader in readers {
            if reader.next < compact_revision {
                core.compacted(reader.key, compact_revision);
            } else {
                core.retry(reader.key);
            }
        }
    });
}

/// Lets watchers catch up until the hub is closed.
pub(crate) fn run(hub: &Inner) {
    while hub.wait_for_work().is_continue() {
        if round(hub) == Round::Failed && hub.pause().is_break() {
            return;
        }
    }
}
