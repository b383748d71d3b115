//! The responses of a stream.

use std::borrow::Cow;
use std::sync::Arc;

use crate::Event;

/// The id in a response that concerns all watchers of a stream, or a watcher that does not exist.
pub const ALL_WATCHERS: i64 = -1;

/// A response to the consumer of a stream. Responses are in the order in which they happened.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Response {
    /// A watcher was created. This is its first response.
    Created {
        /// Id of the watcher.
        id: i64,
        /// Revision of the store. Without a start revision, the watcher gets the changes after it.
        revision: i64,
    },
    /// A watcher was refused.
    Refused {
        /// The reason, with etcd's text.
        reason: Cow<'static, str>,
        /// Revision of the store.
        revision: i64,
    },
    /// A watcher was canceled by the consumer.
    Canceled {
        /// Id of the watcher.
        id: i64,
        /// Revision of the store.
        revision: i64,
    },
    /// A watcher has ended, because it has no permission for its keys any more: see
    /// [`Stream::cancel_unauthorized`](crate::Stream::cancel_unauthorized).
    Revoked {
        /// The watcher.
        id: i64,
        /// The reason.
        reason: Cow<'static, str>,
        /// The revision of the store.
        revision: i64,
    },
    /// A watcher has ended, because changes that it needs are compacted. Its id stays in use until it is
    /// canceled or the stream ends.
    Compacted {
        /// Id of the watcher.
        id: i64,
        /// The oldest revision at which a watcher can start now.
        compact_revision: i64,
    },
    /// Changes.
    Events(Events),
    /// The watcher has received all changes up to a revision.
    Progress {
        /// Id of the watcher, or [`ALL_WATCHERS`].
        id: i64,
        /// The revision.
        revision: i64,
    },
}

/// Changes for one watcher, in one or more whole revisions.
#[derive(Debug, Clone)]
pub struct Events {
    /// Id of the watcher.
    pub id: i64,
    /// The watcher has now received all changes up to this revision.
    pub revision: i64,
    /// Whether the watcher wants the previous key-value pairs.
    pub previous: bool,
    /// Whether the watcher accepts a revision in several messages.
    pub fragment: bool,
    /// The changes, in order, at least one.
    pub events: Arc<[Arc<Event>]>,
}
