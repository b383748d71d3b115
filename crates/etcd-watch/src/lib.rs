//! Watchers: they receive the changes of keys, from now on or from a past revision.
//!
//! A [`Hub`] listens to one [`etcd_mvcc::Store`]. A [`Stream`] is one consumer with any number of watchers;
//! [`Stream::poll_batch`] returns all their responses in one order. A watcher is either *synced*: it gets
//! each commit at once. Or it is *catching up*: a thread of the hub reads older revisions for it, because it
//! started in the past, because the store was replaced, or because its stream was full.
//!
//! Invariants:
//! - A watcher gets every change in its range from its first revision on: once, in order, and all changes
//!   of a revision together.
//! - [`Response::Progress`] for a revision comes after all changes up to it, because both use the same
//!   queue. Its revision is never below the start of a watcher, or below a revision that the watcher has got.
//! - The size of a stream's queue is limited. If it is full, its watchers skip commits, and read them from
//!   the store later. A slow consumer delays no other watcher.
//! - An event is encoded once, however many watchers get it.
//! - A consumer that is behind gets the waiting changes of a watcher in one response.
//! - The work of a commit is limited. If it has too many changes for too many watchers, they read it from the
//!   store.
//! - For each change, a commit needs two look-ups and a short critical section, and one push for each
//!   watcher that gets the change. Without watchers it costs nothing.
//!
//! This crate does not know permissions, response headers (except the revision) or protocols.
//!
//! ```
//! use etcd_mvcc::Store;
//! use etcd_proto::etcdserverpb::PutRequest;
//! use etcd_storage::Storage;
//! use etcd_watch::{Hub, Options, Response, Watch};
//!
//! let dir = tempfile::tempdir()?;
//! let storage = Storage::open(etcd_storage::Options::new(dir.path().join("db")))?;
//! let (store, mut writer) = Store::open(storage, etcd_mvcc::Options::default())?;
//! let hub = Hub::start(store, Options::default())?;
//!
//! let stream = hub.stream();
//! let id = stream.watch(Watch { key: "foo".into(), ..Watch::default() })?;
//! let mut txn = writer.begin(1);
//! txn.put(&PutRequest { key: "foo".into(), value: "bar".into(), ..PutRequest::default() })?;
//! txn.commit()?;
//!
//! let responses = futures_util::future::FutureExt::now_or_never(stream.batch()).expect("it is there")?;
//! let [Response::Created { .. }, Response::Events(events)] = responses.as_slices().0 else { panic!("{responses:?}") };
//! assert_eq!((events.id, events.revision, events.events.len()), (id, 2, 1));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod catch_up;
mod consumer;
mod core;
mod event;
mod hub;
mod index;
mod merge;
mod outbox;
mod ready;
mod response;
mod selection;
mod stream;
mod watch;

#[cfg(test)]
mod tests;

pub use event::Event;
pub use hub::{Hub, Options, StartError, Stats};
pub use outbox::End;
pub use response::{ALL_WATCHERS, Events, Response};
pub use stream::Stream;
pub use watch::{Filters, Watch, WatchError};
