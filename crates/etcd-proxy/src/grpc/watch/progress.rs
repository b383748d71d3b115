//! The progress of a whole stream, whose watchers get their events from different feeds.
//!
//! A client applies such a notification to all of its watchers, and resumes each of them after its revision. So all watchers
//! must have got their events up to this revision, and none may have started or got anything after it.

use std::collections::HashMap;
use std::sync::Arc;

use etcd_proto::etcdserverpb::{ResponseHeader, WatchResponse};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::{NO_ID, Output};
use crate::grpc::frame::encode;

/// The number of times that the members are asked for one request. If no revision fits all watchers then, the request has no
/// response, like one to a member whose watchers are not synced.
const ATTEMPTS: usize = 3;

/// The positions of the watchers of one stream. Clones share them.
#[derive(Clone)]
pub(super) struct Progress {
    table: Arc<Mutex<Table>>,
    /// Notifies the watchers that they must ask their members.
    asked: watch::Sender<()>,
    output: Output,
}

#[derive(Default)]
struct Table {
    watchers: HashMap<i64, Position>,
    /// The number of watchers with `is_asked`.
    missing: usize,
    /// The attempts that are left for the request of the client; 0 if there is none.
    attempts: usize,
    /// The header of the last report of a member.
    header: ResponseHeader,
}

struct Position {
    /// The client has got all events up to this revision.
    complete: i64,
    /// The lowest revision that a notification may have.
    least: i64,
    /// Whether the report of its member is missing.
    is_asked: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum Decision {
    Nothing,
    AskAgain,
    Reply(i64),
}

impl Progress {
    pub(super) fn new(output: Output) -> Self {
        Self { table: Arc::default(), asked: watch::Sender::new(()), output }
    }

    /// Adds a watcher, before the client knows it. `start` is the revision of its request, and `first` is the first one that
    /// it gets. The receiver is notified when the watcher must ask its member.
    pub(super) fn add(&self, id: i64, start: i64, first: i64) -> watch::Receiver<()> {
        self.table.lock().add(id, start, first);
        self.asked.subscribe()
    }

    /// Removes a watcher after its last response.
    pub(super) async fn remove(&self, id: i64) {
        self.table.lock().remove(id);
        self.respond().await;
    }

    /// Starts a request of the client.
    pub(super) fn request(&self) {
        self.table.lock().ask(ATTEMPTS);
        self.asked.send_replace(());
    }

    /// Records that a watcher is about to send an event or a notification with this revision.
    pub(super) fn sending(&self, id: i64, revision: i64) {
        self.table.lock().sending(id, revision);
    }

    /// Records that a watcher has sent all events up to this revision.
    pub(super) fn sent(&self, id: i64, revision: i64) {
        self.table.lock().sent(id, revision);
    }

    /// Records that the member of a watcher has answered. Responds to the client if it was the last one.
    pub(super) async fn report(&self, id: i64, header: ResponseHeader) {
        self.table.lock().report(id, header);
        self.respond().await;
    }

    async fn respond(&self) {
        if !self.table.lock().is_due() {
            return;
        }
        // The response is queued under the lock, so that no later event can pass it.
        let Ok(place) = self.output.reserve().await else { return };
        let mut table = self.table.lock();
        match table.decide() {
            Decision::Nothing => {}
            Decision::AskAgain => self.asked.send_replace(()),
            Decision::Reply(revision) => {
                let header = Some(ResponseHeader { revision, ..table.header });
                place.send(Ok(encode(&WatchResponse {
                    header,
                    watch_id: NO_ID,
                    ..WatchResponse::default()
                })));
            }
        }
    }
}

impl Table {
    fn add(&mut self, id: i64, start: i64, first: i64) {
        let position = Position { complete: first - 1, least: start.max(first - 1), is_asked: false };
        self.watchers.insert(id, position);
    }

    fn remove(&mut self, id: i64) {
        self.missing -= usize::from(self.watchers.remove(&id).is_some_and(|position| position.is_asked));
    }

    fn ask(&mut self, attempts: usize) {
        self.watchers.values_mut().for_each(|position| position.is_asked = true);
        self.missing = self.watchers.len();
        self.attempts = if self.missing == 0 { 0 } else { attempts };
    }

    fn sending(&mut self, id: i64, revision: i64) {
        self.watchers.entry(id).and_modify(|position| position.least = position.least.max(revision));
    }

    fn sent(&mut self, id: i64, revision: i64) {
        self.watchers.entry(id).and_modify(|position| position.complete = position.complete.max(revision));
    }

    fn report(&mut self, id: i64, header: ResponseHeader) {
        let Some(position) = self.watchers.get_mut(&id) else { return };
        self.missing -= usize::from(std::mem::take(&mut position.is_asked));
        self.header = header;
    }

    const fn is_due(&self) -> bool {
        self.attempts > 0 && self.missing == 0
    }

    fn decide(&mut self) -> Decision {
        if !self.is_due() {
            return Decision::Nothing;
        }
        let left = std::mem::take(&mut self.attempts) - 1;
        let Some(revision) = self.watchers.values().map(|position| position.complete).min() else {
            return Decision::Nothing;
        };
        if self.watchers.values().all(|position| position.least <= revision) {
            self.watchers.values_mut().for_each(|position| position.least = revision);
            Decision::Reply(revision)
        } else if left > 0 {
            self.ask(left);
            Decision::AskAgain
        } else {
            Decision::Nothing
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a table with two watchers that have started at revision 5, and a request of the client.
    fn asked() -> Table {
        let mut table = Table::default();
        table.add(0, 0, 5);
        table.add(1, 5, 5);
        table.ask(ATTEMPTS);
        table
    }

    fn report(table: &mut Table, id: i64, revision: i64) -> Decision {
        table.sent(id, revision);
        table.report(id, ResponseHeader::default());
        table.decide()
    }

    #[test]
    fn the_response_has_the_lowest_revision_of_all_watchers() {
        let mut table = asked();
        assert_eq!(report(&mut table, 0, 7), Decision::Nothing);
        assert_eq!(report(&mut table, 1, 9), Decision::Reply(7));
        assert_eq!(report(&mut table, 0, 9), Decision::Nothing, "there is one response");
    }

    /// The rule of etcd 3.7.1, `server/storage/mvcc/watchable_store.go` progressIfSync. Members of 3.4 do not have it.
    #[test]
    fn there_is_no_response_below_the_start_of_a_watcher() {
        let mut table = asked();
        for expected in [Decision::AskAgain, Decision::AskAgain, Decision::Nothing] {
            report(&mut table, 0, 4);
            assert_eq!(report(&mut table, 1, 4), expected);
        }
        assert!(!table.is_due());
    }

    #[test]
    fn there_is_no_response_below_an_event_of_another_watcher() {
        let mut table = asked();
        report(&mut table, 0, 7);
        table.sending(1, 8);
        assert_eq!(report(&mut table, 1, 8), Decision::AskAgain);
        report(&mut table, 0, 8);
        assert_eq!(report(&mut table, 1, 8), Decision::Reply(8));
    }

    #[test]
    fn a_watcher_that_is_added_after_the_request_counts() {
        let mut table = asked();
        table.add(2, 2, 2);
        report(&mut table, 0, 7);
        assert_eq!(report(&mut table, 1, 7), Decision::AskAgain, "it has not got its events");
    }

    #[test]
    fn a_watcher_that_has_ended_does_not_count() {
        let mut table = asked();
        report(&mut table, 0, 7);
        table.remove(1);
        assert_eq!(table.decide(), Decision::Reply(7));
    }
}
