//! Reads a range in parts, at the speed of the client.

use std::cell::{OnceCell, RefCell};
use std::ops::ControlFlow;

use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeRequest;
use etcd_proto::prost::Message as _;

use crate::index::{CHUNK_KEYS, Span};
use crate::restore::StoredPair;
use crate::revision::Revision;
use crate::selection::{FoundKey, Order, Selection, has_filter};
use crate::view::View;
use crate::{Budget, RangeError, Store, stats};

/// A range at a fixed revision that is never completely in memory.
///
/// Compactions wait for it, but at most for [`crate::Options::compaction_reader_wait`]. After that, reads
/// fail because the revision is compacted. The range can be read several times.
pub struct RangeReader {
    store: Store,
    request: RangeRequest,
    /// The revision to read.
    at: i64,
    /// The latest revision when the reader was created.
    current: i64,
    /// The selected keys, if the range is sorted or filtered. Set by the first read.
    selection: OnceCell<Selection>,
}

/// The position of a reader.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Progress {
    /// The last key that was read.
    pub after: Bytes,
    /// The number of keys that were read.
    pub shown: usize,
}

/// The fields of a range response in addition to its pairs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RangeEnd {
    /// Whether there are more keys than the limit allows.
    pub more: bool,
    /// The number of keys after the start position, regardless of the limit.
    pub count: i64,
}

impl Store {
    /// Opens the range of `request`. Returns `None` if the whole response must be in memory, because it is
    /// sorted by value, or if only the count is requested.
    ///
    /// # Errors
    /// If the requested revision is compacted or does not exist yet.
    pub fn range_reader(&self, request: RangeRequest) -> Result<Option<RangeReader>, RangeError> {
        if Order::of(&request).is_by_value() || request.count_only {
            return Ok(None);
        }
        let inner = self.inner();
        let (view, pin) = inner.pinned(request.revision);
        let at = view.check(request.revision)?;
        let current = view.revision;
        stats::add(&inner.counters.ranges, 1);
        // The pin is released when the reader is dropped.
        std::mem::forget(pin);
        Ok(Some(RangeReader { store: self.clone(), request, at, current, selection: OnceCell::new() }))
    }
}

impl RangeReader {
    /// Returns the latest revision when the reader was created. It belongs in the response header.
    pub fn revision(&self) -> i64 {
        self.current
    }

    /// Calls `visit` with the pairs after `from`, encoded as in a response, until it returns `Break`.
    ///
    /// Returns the position of the break, or the remaining fields of the response at the end.
    ///
    /// # Errors
    /// If the range was compacted during the read, or the storage could not be read.
    pub fn read(
        &self,
        from: &Progress,
        mut visit: impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeEnd, Progress>, RangeError> {
        let mut progress = from.clone();
        let end = self.walk(from, |view, found| self.show(view, found, &mut progress, &mut visit))?;
        Ok(end.ok_or(progress))
    }

    /// Like [`Self::read`], but `visit` only gets the length of each pair in bytes, so large values are not read.
    /// Returns `None` after a break.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn measure(
        &self,
        from: &Progress,
        mut visit: impl FnMut(usize) -> ControlFlow<()>,
    ) -> Result<Option<RangeEnd>, RangeError> {
        self.walk(from, |view, found| {
            if self.request.keys_only {
                return Ok(found.iter().try_for_each(|found| visit(found.without_value().encoded_len())));
            }
            view.stored_rows(found, |_, row| Ok(visit(row.value_len())))
        })
    }

    /// Calls `visit` with the keys after `from`, in chunks. Returns `None` if it breaks.
    fn walk(
        &self,
        from: &Progress,
        mut visit: impl FnMut(&View<'_>, &[FoundKey]) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<Option<RangeEnd>, RangeError> {
        self.store.inner().storage.check_not_corrupt()?;
        let view = View::new(self.store.inner(), self.current, &[]);
        let visit = |found: &[FoundKey]| visit(&view, found);
        let end = if Order::of(&self.request).is_by_key() && !has_filter(&self.request) {
            self.walk_index(&view, from, visit)
        } else {
            self.walk_selection(&view, from, visit)
        };
        end.map_err(|error| match error {
            RangeError::Missing { .. } => RangeError::Compacted,
            other => other,
        })
    }

    /// Visits the keys in the order of the index.
    fn walk_index(
        &self,
        view: &View<'_>,
        from: &Progress,
        mut visit: impl FnMut(&[FoundKey]) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<Option<RangeEnd>, RangeError> {
        let limit = usize::try_from(self.request.limit).ok().filter(|limit| *limit > 0);
        let first = if from.shown == 0 { self.request.key.to_vec() } else { after(&from.after) };
        let span = match Span::new(&self.request.key, &self.request.range_end) {
            // The only key was already read.
            Span::Key(_) if from.shown > 0 => return Ok(Some(RangeEnd { more: false, count: 0 })),
            Span::Key(key) => Span::Key(key),
            Span::Range(_, end) => Span::Range(&first, end),
        };
        let mut taken = from.shown;
        let mut is_broken = false;
        // Filled while the index is locked. The rows are read without the lock.
        let chunk: RefCell<Vec<FoundKey>> = RefCell::new(Vec::with_capacity(CHUNK_KEYS));
        let count = self.store.inner().index.page(
            span,
            self.at(),
            |key, version| {
                let has_room = limit.is_none_or(|limit| taken < limit);
                if has_room {
                    taken += 1;
                    let key = if self.request.keys_only { key.into() } else { Box::default() };
                    chunk.borrow_mut().push(FoundKey::new(version, key));
                }
                has_room
            },
            |_| {
                let flow = visit(&chunk.borrow())?;
                chunk.borrow_mut().clear();
                is_broken = flow.is_break();
                Ok::<bool, RangeError>(!is_broken)
            },
        )?;
        if is_broken {
            return Ok(None);
        }
        view.check_complete(self.at())?;
        let all = i64::try_from(from.shown).unwrap_or(i64::MAX).saturating_add(count);
        let more = limit.is_some_and(|limit| i64::try_from(limit).is_ok_and(|limit| all > limit));
        Ok(Some(RangeEnd { more, count }))
    }

    /// Visits the sorted or filtered keys.
    fn walk_selection(
        &self,
        view: &View<'_>,
        from: &Progress,
        visit: impl FnOnce(&[FoundKey]) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<Option<RangeEnd>, RangeError> {
        let Selection { found, more, count } = match self.selection.get() {
            Some(selection) => selection,
            None => {
                let selection = view.select(&self.request, self.at(), &mut Budget::unlimited())?;
                view.check_complete(self.at())?;
                self.selection.get_or_init(|| selection)
            }
        };
        if visit(found.get(from.shown..).unwrap_or_default())?.is_break() {
            return Ok(None);
        }
        let shown = i64::try_from(from.shown).unwrap_or(i64::MAX);
        Ok(Some(RangeEnd { more: *more, count: count - shown }))
    }

    fn at(&self) -> Revision {
        Revision::end_of(self.at)
    }

    fn show(
        &self,
        view: &View<'_>,
        found: &[FoundKey],
        progress: &mut Progress,
        visit: &mut impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, RangeError> {
        if !self.request.keys_only {
            return view.rows(found, |found, row| {
                let flow = visit(row);
                progress.shown += 1;
                if flow.is_break() {
                    let head =
                        StoredPair::read(row).ok_or_else(|| view.mark_corrupt(found.version.modified))?;
                    progress.after = Bytes::copy_from_slice(head.key);
                }
                Ok(flow)
            });
        }
        for found in found {
            let flow = visit(&found.without_value().encode_to_vec());
            progress.shown += 1;
            if flow.is_break() {
                progress.after = Bytes::copy_from_slice(&found.key);
                return Ok(flow);
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

impl Drop for RangeReader {
    fn drop(&mut self) {
        self.store.inner().pins.release(self.at);
    }
}

/// Returns the next possible key after `key`.
fn after(key: &[u8]) -> Vec<u8> {
    let mut next = Vec::with_capacity(key.len() + 1);
    next.extend_from_slice(key);
    next.push(0);
    next
}
