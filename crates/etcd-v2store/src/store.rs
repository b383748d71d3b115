//! The store: executes one write after the other, each with an index and an event.

mod read;
mod write;

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::error::{Code, Error};
use crate::event::Event;
use crate::history::History;
use crate::hub::{Hub, Sink, Watch, WatchId, WatchOptions};
use crate::limits::Limits;
use crate::node::Node;
use crate::rows::{self, Change, RestoreError, Row};
use crate::stats::Stats;
use crate::{clean, path};

pub use read::View;

/// The index of the first write. A single member of etcd 3.4 has used three indexes for itself by then, and
/// clients of the discovery protocol treat 1 as "no index".
pub const FIRST_INDEX: u64 = 4;

/// The expiry of a node, and whether a write changes only that.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Expiry {
    /// Time in nanoseconds since 1970. `None` if the node does not expire.
    pub at: Option<i64>,
    /// Keep the value, and do not notify watchers.
    pub refresh: bool,
}

impl Expiry {
    /// The node does not expire.
    pub const NEVER: Self = Self { at: None, refresh: false };

    /// Returns an expiry at this time.
    pub const fn at(nanos: i64) -> Self {
        Self { at: Some(nanos), refresh: false }
    }
}

/// The key tree.
#[derive(Debug)]
pub struct Store {
    limits: Limits,
    root: Arc<Node>,
    index: u64,
    usage: Usage,
    /// Nodes with an expiry, ordered by time.
    expiring: BTreeSet<(i64, String)>,
    history: History,
    hub: Hub,
    stats: Arc<Stats>,
    changes: Vec<Change>,
}

/// The values that are compared with the limits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Usage {
    nodes: usize,
    bytes: usize,
}

impl Store {
    /// Creates an empty store.
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            root: Arc::new(Node::dir(0, None)),
            index: FIRST_INDEX - 1,
            usage: Usage::default(),
            expiring: BTreeSet::new(),
            history: History::new(),
            hub: Hub::default(),
            stats: Arc::default(),
            changes: Vec::new(),
        }
    }

    /// Builds a store from all the rows that it has written. `limits` must be the same.
    ///
    /// Shape: a directory must come before its entries, as in byte order.
    ///
    /// # Errors
    /// [`RestoreError`] if the rows were not written by a store.
    pub fn restore<'a>(
        limits: Limits,
        rows: impl IntoIterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<Self, RestoreError> {
        let mut store = Self::new(limits);
        let mut events = Vec::new();
        for (key, value) in rows {
            let malformed = || RestoreError::Malformed { key: String::from_utf8_lossy(key).into_owned() };
            match Row::parse(key, value).ok_or_else(malformed)? {
                Row::Node(path, node) if store.is_valid_path(&path) => store.restore_node(path, node)?,
                // An event must be in its own slot. Otherwise, later events would not overwrite it.
                Row::Event(event) if rows::event_key(event.index(), limits.history) == key => {
                    events.push(Arc::new(event));
                }
                Row::Node(..) | Row::Event(_) => return Err(malformed()),
            }
        }
        events.sort_by_key(|event| event.index());
        store.index = events.last().map_or(FIRST_INDEX - 1, |event| event.index());
        store.history = History::restore(events, FIRST_INDEX).ok_or(RestoreError::Gap)?;
        Ok(store)
    }

    /// Replaces the state by that of `other`. Watchers continue: they get the events they missed from its
    /// history, or end if it no longer has them.
    pub fn replace_with(&mut self, other: Self) {
        let Self { limits, root, index, usage, expiring, history, .. } = other;
        self.hub.catch_up(&history, index);
        let (hub, stats) = (std::mem::take(&mut self.hub), Arc::clone(&self.stats));
        *self = Self { limits, root, index, usage, expiring, history, hub, stats, changes: Vec::new() };
    }

    /// Returns the index of the last write.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Returns the current tree. Later writes to the store do not change it.
    pub fn view(&self) -> View {
        View::new(Arc::clone(&self.root), self.index, Arc::clone(&self.stats))
    }

    /// Returns the counters.
    pub fn stats(&self) -> &Arc<Stats> {
        &self.stats
    }

    /// Returns the number of files and directories, without the root.
    pub fn nodes(&self) -> usize {
        self.usage.nodes
    }

    /// Returns the time at which the next node expires, if any.
    pub fn next_expiry(&self) -> Option<i64> {
        self.expiring.first().map(|(at, _)| *at)
    }

    /// Returns the rows that changed since the last call, oldest change first.
    pub fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    /// Returns the number of watchers.
    pub fn watchers(&self) -> usize {
        self.hub.len()
    }

    /// Sends the events of `path` to `sink`: only the first one, or all of them.
    ///
    /// # Errors
    /// If the history no longer has the first index, or there are too many watchers.
    pub fn watch(
        &mut self,
        path: &str,
        mut options: WatchOptions,
        sink: Box<dyn Sink>,
    ) -> Result<Watch, Error> {
        self.stats.count_watch();
        let path = clean(path);
        if options.since == 0 {
            options.since = self.index + 1;
        }
        let past = self.history.scan(&path, options.recursive, options.since, self.index)?;
        if self.hub.len() >= self.limits.watchers {
            return Err(Error::new(Code::RaftInternal, "etcdserver: too many watchers", self.index));
        }
        let id = self.hub.add(&path, options, past, sink);
        Ok(Watch { id, start_index: self.index })
    }

    /// Removes a watcher. Does nothing if it has already ended.
    pub fn unwatch(&mut self, id: &WatchId) {
        self.hub.remove(id);
    }

    /// Removes all watchers.
    pub fn end_watches(&mut self) {
        self.hub.clear();
    }

    fn error(&self, code: Code, cause: impl Into<String>) -> Error {
        Error::new(code, cause, self.index)
    }

    /// Adds the event to the history, and notifies watchers.
    fn publish(&mut self, event: Event, removed: &[String]) -> Arc<Event> {
        let event = Arc::new(event);
        self.index = event.index();
        self.changes.push(rows::put_event(&event, self.limits.history));
        let dropped = self.history.push(Arc::clone(&event), &self.limits);
        // In the rows, the newest event may already have replaced the oldest one.
        let replaced = event.index().saturating_sub(self.limits.history as u64);
        let gone = dropped.filter(|index| *index > replaced);
        self.changes.extend(gone.map(|index| rows::delete_event(index, self.limits.history)));
        if !event.refresh {
            self.hub.notify(&event, removed);
        }
        event
    }

    /// Returns whether a store could have written a node with this path.
    fn is_valid_path(&self, path: &str) -> bool {
        path.len() <= self.limits.path_bytes
            && path::names(path).count() <= self.limits.depth
            && clean(path) == path
    }

    fn restore_node(&mut self, path: String, node: Node) -> Result<(), RestoreError> {
        let (parent, name) = path::split(&path);
        self.usage.nodes += 1;
        self.usage.bytes += size(&path, &node);
        if let Some(at) = node.expires {
            self.expiring.insert((at, path.clone()));
        }
        let root = Arc::make_mut(&mut self.root);
        match root.find_mut(parent).and_then(Node::children_mut) {
            Some(children) if !name.is_empty() => {
                children.insert(name.into(), Arc::new(node));
                Ok(())
            }
            _ => Err(RestoreError::Orphan { path }),
        }
    }
}

/// Returns the size of a node, for the limits.
fn size(path: &str, node: &Node) -> usize {
    path.len() + node.value().map_or(0, |value| value.len())
}
