//! Checks the messages of a watch.
//!
//! # Source
//! "Watch APIs" in etcd's documentation of its API guarantees. The lowest revision of a progress notification is that of
//! etcd 3.7.1, `server/storage/mvcc/watchable_store.go` progressIfSync.

#[cfg(test)]
mod tests;

use std::fmt::Debug;

/// A message that a client has got for a watch. `C` is the change of one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message<C> {
    /// A member has confirmed the watcher. If this is not the first message, the client has resumed its watch.
    Created {
        /// The start revision of the request; 0 for changes from now on.
        start: i64,
        /// The revision of the member.
        revision: i64,
    },
    /// The events of one response, each with its revision. Fragments must be joined.
    Events(Vec<(i64, C)>),
    /// A progress notification with this revision, for the watcher or for its whole stream.
    Progress(i64),
    /// The watcher has ended, because the revisions before this one are compacted.
    Compacted(i64),
}

/// A guarantee of etcd for watches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Guarantee {
    /// No event follows one with a higher revision.
    Ordered,
    /// No event arrives twice.
    Unique,
    /// The events are those of the store, without a gap.
    Reliable,
    /// The events of one revision are in one response.
    Atomic,
    /// A watch begins exactly at its start revision, unless that is compacted.
    Resumable,
    /// A progress notification follows all events up to its revision and no later ones, and is not below the start.
    Bookmarkable,
}

/// The first message that breaks a guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The index of the message.
    pub message: usize,
    /// The details, for people.
    pub reason: String,
}

/// Checks all messages of one watch.
///
/// `changes` has all changes of the watched keys with their revisions, in the order of the store. No two are equal. `newest`
/// is the last revision of the store. The messages may end at any point: the caller decides how long to wait for more.
///
/// # Errors
/// If a message breaks a guarantee.
///
/// # Panics
/// If the first message is not [`Message::Created`].
pub fn check_watch<C: Eq + Debug>(
    changes: &[(i64, C)],
    newest: i64,
    messages: &[Message<C>],
) -> Result<(), Violation> {
    let first = match messages.first() {
        None => return Ok(()),
        Some(Message::Created { start: 0, revision }) => revision + 1,
        Some(Message::Created { start, .. }) => *start,
        Some(other) => panic!("a watch begins with {other:?}"),
    };
    let changes = &changes[changes.partition_point(|(revision, _)| *revision < first)..];
    let mut watch = Watch { changes, newest, received: 0, start: first, least: 0, bookmark: 0, is_new: true };
    for (index, message) in messages.iter().enumerate() {
        let judged = watch.receive(message);
        judged.map_err(|(guarantee, reason)| Violation { guarantee, message: index, reason })?;
    }
    Ok(())
}

type Judged = Result<(), (Guarantee, String)>;

/// The state of a watch after some correct messages.
struct Watch<'a, C> {
    /// The changes from the first revision of the watch on.
    changes: &'a [(i64, C)],
    newest: i64,
    /// The number of changes that have arrived.
    received: usize,
    /// The first revision of the current watcher.
    start: i64,
    /// The lowest revision that a progress notification may have.
    least: i64,
    /// The revision of the last progress notification.
    bookmark: i64,
    /// Whether the current watcher has got no event yet.
    is_new: bool,
}

impl<C: Eq + Debug> Watch<'_, C> {
    fn receive(&mut self, message: &Message<C>) -> Judged {
        match *message {
            Message::Created { start, revision } => {
                self.start = if start == 0 { revision + 1 } else { start };
                self.least = self.least.max(if start == 0 { revision } else { start });
                self.is_new = true;
                Ok(())
            }
            Message::Events(ref events) => self.events(events),
            Message::Progress(revision) => self.progress(revision),
            Message::Compacted(revision) if revision <= self.start => {
                Err((Guarantee::Resumable, format!("revision {} is not compacted", self.start)))
            }
            Message::Compacted(_) => Ok(()),
        }
    }

    fn events(&mut self, events: &[(i64, C)]) -> Judged {
        if !events.is_sorted_by_key(|(revision, _)| *revision) {
            return Err((Guarantee::Ordered, "the revisions in the response decrease".to_owned()));
        }
        events.iter().try_for_each(|event| self.event(event))?;
        match (events.last(), self.changes.get(self.received)) {
            (Some(last), Some(next)) if last.0 == next.0 => {
                Err((Guarantee::Atomic, format!("the response ends before {next:?}")))
            }
            _ => Ok(()),
        }
    }

    fn event(&mut self, event: &(i64, C)) -> Judged {
        let (received, rest) = self.changes.split_at(self.received);
        let (revision, expected) = (event.0, rest.first());
        if expected == Some(event) && revision >= self.start {
            self.received += 1;
            self.least = self.least.max(revision);
            self.is_new = false;
            return Ok(());
        }
        let is_in_revision = |next: &(i64, C)| next.0 == revision && rest.contains(event);
        Err(if received.contains(event) {
            (Guarantee::Unique, format!("{event:?} has arrived before"))
        } else if received.last().is_some_and(|last| last.0 > revision) {
            (Guarantee::Ordered, format!("{event:?} follows a higher revision"))
        } else if revision <= self.bookmark {
            (Guarantee::Bookmarkable, format!("{event:?} follows progress {}", self.bookmark))
        } else if revision < self.start {
            (Guarantee::Resumable, format!("{event:?} is before the start {}", self.start))
        } else if self.is_new && rest.contains(event) && !expected.is_some_and(is_in_revision) {
            (Guarantee::Resumable, format!("the watcher begins with {event:?} instead of {expected:?}"))
        } else {
            (Guarantee::Reliable, format!("{event:?} arrives instead of {expected:?}"))
        })
    }

    fn progress(&mut self, revision: i64) -> Judged {
        let reason = match self.changes.get(self.received) {
            Some(next) if next.0 <= revision => format!("progress {revision} arrives before {next:?}"),
            _ if revision < self.least => format!("progress {revision} for a watcher at {}", self.least),
            _ if revision > self.newest => format!("progress {revision} in a store at {}", self.newest),
            _ => {
                (self.least, self.bookmark) = (revision, revision);
                return Ok(());
            }
        };
        Err((Guarantee::Bookmarkable, reason))
    }
}
