//! The index: all keys in order, with the revisions of their versions.

mod loader;
mod tree;

use std::cell::Cell;
use std::convert::Infallible;
use std::ops::ControlFlow;
#[cfg(test)]
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;

use crate::key_index::{KeyIndex, Version};
use crate::revision::{Change, Revision};
pub(crate) use loader::Loader;
pub(crate) use tree::Tree;
use tree::{Key, Summary};

/// The number of keys that are visited while the lock is held. Writers have to wait that long.
pub(crate) const CHUNK_KEYS: usize = 1000;

/// The index of the key space. The values are in the storage, with the revision as key.
#[derive(Debug, Default)]
pub(crate) struct Index {
    tree: RwLock<Tree>,
    /// The number of keys that were visited in ranges.
    #[cfg(test)]
    pub(crate) visited: AtomicU64,
    /// The number of summaries that were read for them.
    #[cfg(test)]
    pub(crate) visited_nodes: AtomicU64,
}

/// The keys of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Span<'a> {
    /// One key.
    Key(&'a [u8]),
    /// All keys from the first one up to the second one, which is excluded. `None` means no upper bound.
    Range(&'a [u8], Option<&'a [u8]>),
}

impl<'a> Span<'a> {
    /// Parses `key` and `range_end` of a request. Without an end, it is one key. The end `\0` means all keys
    /// from `key` on.
    pub(crate) fn new(key: &'a [u8], range_end: &'a [u8]) -> Self {
        match range_end {
            [] => Self::Key(key),
            [0] => Self::Range(key, None),
            end => Self::Range(key, Some(end)),
        }
    }
}

impl Index {
    /// Returns the version of `key` at the revision `at`.
    pub(crate) fn at(&self, key: &[u8], at: Revision) -> Option<Version> {
        self.tree.read().get(key)?.at(at)
    }

    /// Returns the revision of the version of `key` at the revision `at`.
    pub(crate) fn modified_at(&self, key: &[u8], at: Revision) -> Option<Revision> {
        self.tree.read().get(key)?.modified_at(at)
    }

    /// Visits the keys of `span` in order, in chunks. After each chunk, it releases the lock, so that writers
    /// can continue, and calls `between`, which returns whether to continue.
    pub(crate) fn walk<E>(
        &self,
        span: Span<'_>,
        visit: impl FnMut(&[u8], &KeyIndex),
        mut between: impl FnMut() -> Result<bool, E>,
    ) -> Result<(), E> {
        self.scan(span, |_| false, visit, |_| between())
    }

    /// Passes the keys of `span` that exist at the revision `at` to `take`, as long as it returns `true`. Returns the number
    /// of all such keys. `between` is called as in [`Index::walk`], with the number of keys that the chunk has visited.
    ///
    /// The keys after the page are only visited near the ends of the span, and near keys that were created or deleted after
    /// `at`.
    pub(crate) fn page<E>(
        &self,
        span: Span<'_>,
        at: Revision,
        mut take: impl FnMut(&[u8], Version) -> bool,
        between: impl FnMut(usize) -> Result<bool, E>,
    ) -> Result<i64, E> {
        let is_full = Cell::new(false);
        let (mut skipped, mut visited) = (0, 0);
        let skip = |node: Summary| {
            let skips = node.since <= at.last_complete() && (is_full.get() || node.live == 0);
            if skips {
                skipped += node.live.cast_signed();
            }
            skips
        };
        let visit = |key: &[u8], index: &KeyIndex| {
            let Some(version) = index.at(at) else { return };
            visited += 1;
            is_full.set(is_full.get() || !take(key, version));
        };
        self.scan(span, skip, visit, between)?;
        Ok(skipped + visited)
    }

    /// Adds a version of `key`.
    pub(crate) fn put(&self, key: &[u8], revision: Revision) -> Version {
        let new = Some(KeyIndex::created_by(revision));
        let updated = self.tree.write().update(key, new, |index| index.put(revision));
        updated.unwrap_or(Version { modified: revision, created: revision.main, version: 1 })
    }

    /// Adds a tombstone if `key` exists. Returns whether it existed.
    pub(crate) fn tombstone(&self, key: &[u8], revision: Revision) -> bool {
        self.tree.write().update(key, None, |index| index.tombstone(revision)) == Some(true)
    }

    /// Removes the latest change of `key`.
    pub(crate) fn undo(&self, key: &[u8]) {
        let mut tree = self.tree.write();
        if tree.get(key).is_some() {
            tree.retain(key, 1, |index| !index.undo());
        }
    }

    /// Removes old versions from the chunk of keys that begins at `first`, or from the first chunk. Readers at `main` or
    /// later do not need them.
    ///
    /// Adds the removed versions to `dropped`. Returns the first key of the next chunk, if there is one, and whether a
    /// version at or below `main` was kept.
    pub(crate) fn compact_chunk(
        &self,
        first: Option<&[u8]>,
        main: i64,
        dropped: &mut Vec<Change>,
    ) -> (Option<Key>, bool) {
        let mut any_kept = false;
        let next = self.tree.write().retain(first.unwrap_or_default(), CHUNK_KEYS, |index| {
            let compacted = index.compact(main, dropped);
            any_kept |= compacted.kept;
            !compacted.is_empty
        });
        (next, any_kept)
    }

    /// Returns whether any key exists at `main`.
    pub(crate) fn any_at(&self, main: i64) -> bool {
        let all = Span::Range(&[], None);
        let Ok(count) = self.page::<Infallible>(all, Revision::end_of(main), |_, _| false, |_| Ok(true));
        count > 0
    }

    /// Returns the number of existing keys.
    pub(crate) fn live(&self) -> u64 {
        self.tree.read().live()
    }

    /// Replaces the whole index. Returns the old one, because freeing it takes some time.
    pub(crate) fn replace(&self, tree: Tree) -> Tree {
        std::mem::replace(&mut *self.tree.write(), tree)
    }

    /// Runs [`Tree::scan`] in chunks.
    fn scan<E>(
        &self,
        span: Span<'_>,
        mut skip: impl FnMut(Summary) -> bool,
        mut visit: impl FnMut(&[u8], &KeyIndex),
        mut between: impl FnMut(usize) -> Result<bool, E>,
    ) -> Result<(), E> {
        let (first, end) = match span {
            Span::Key(key) => {
                let found = self.tree.read().get(key).map(|index| visit(key, index));
                return between(usize::from(found.is_some())).map(|_| ());
            }
            Span::Range(key, Some(end)) if end <= key => return between(0).map(|_| ()),
            Span::Range(key, end) => (key, end),
        };
        let mut next: Option<Key> = None;
        loop {
            let mut keys = 0;
            let chunk = self.tree.read().scan(
                next.as_deref().unwrap_or(first),
                end,
                &mut |node| {
                    #[cfg(test)]
                    self.visited_nodes.fetch_add(1, Ordering::Relaxed);
                    skip(node)
                },
                &mut |key, index| {
                    if keys == CHUNK_KEYS {
                        return ControlFlow::Break(Key::from(key));
                    }
                    keys += 1;
                    #[cfg(test)]
                    self.visited.fetch_add(1, Ordering::Relaxed);
                    visit(key, index);
                    ControlFlow::Continue(())
                },
            );
            next = chunk.break_value();
            if !between(keys)? || next.is_none() {
                return Ok(());
            }
        }
    }

    #[cfg(test)]
    pub(crate) fn tree(&self) -> std::collections::BTreeMap<Key, KeyIndex> {
        let mut keys = std::collections::BTreeMap::new();
        let _all = self.tree.read().scan(&[], None, &mut |_| false, &mut |key, index| {
            keys.insert(key.into(), index.clone());
            ControlFlow::<()>::Continue(())
        });
        keys
    }
}
