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
        visit: impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeEnd, Progress>, RangeError> {
        let view = View::new(self.store.inner(), self.current, &[]);
        let read = if Order::of(&self.request).is_by_key() && !has_filter(&self.request) {
            self.read_index(&view, from, visit)
        } else {
            self.read_selection(&view, from, visit)
        };
        read.map_err(|error| match error {
            RangeError::Missing { .. } => RangeError::Compacted,
            other => other,
        })
    }

    /// Reads the keys in the order of the index.
    fn read_index(
        &self,
        view: &View<'_>,
        from: &Progress,
        mut visit: impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeEnd, Progress>, RangeError> {
        let limit = usize::try_from(self.request.limit).ok().filter(|limit| *limit > 0);
        let first = if from.shown == 0 { self.request.key.to_vec() } else { after(&from.after) };
        let span = match Span::new(&self.request.key, &self.request.range_end) {
            // The only key was already read.
            Span::Key(_) if from.shown > 0 => return Ok(Ok(RangeEnd { more: false, count: 0 })),
            Span::Key(key) => Span::Key(key),
            Span::Range(_, end) => Span::Range(&first, end),
        };
        let mut taken = from.shown;
        let mut progress = from.clone();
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
                let flow = self.show(view, &chunk.borrow(), &mut progress, &mut visit)?;
                chunk.borrow_mut().clear();
                is_broken = flow.is_break();
                Ok::<bool, RangeError>(!is_broken)
            },
        )?;
        if is_broken {
            return Ok(Err(progress));
        }
        view.check_complete(self.at())?;
        let all = i64::try_from(from.shown).unwrap_or(i64::MAX).saturating_add(count);
        let more = limit.is_some_and(|limit| i64::try_from(limit).is_ok_and(|limit| all > limit));
        Ok(Ok(RangeEnd { more, count }))
    }

    /// Reads the sorted or filtered keys.
    fn read_selection(
        &self,
        view: &View<'_>,
        from: &Progress,
        mut visit: impl FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<Result<RangeEnd, Progress>, RangeError> {
        let Selection { found, more, count } = match self.selection.get() {
            Some(selection) => selection,
            None => {
                let selection = view.select(&self.request, self.at(), &mut Budget::unlimited())?;
                view.check_complete(self.at())?;
                self.selection.get_or_init(|| selection)
            }
        };
        let mut progress = from.clone();
        let left = found.get(from.shown..).unwrap_or_default();
        if self.show(view, left, &mut progress, &mut visit)?.is_break() {
            return Ok(Err(progress));
        }
        let shown = i64::try_from(from.shown).unwrap_or(i64::MAX);
        Ok(Ok(RangeEnd { more: *more, count: count - shown }))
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
                    let Revision { main, sub } = found.version.modified;
                    let head = StoredPair::read(row).ok_or(RangeError::Damaged { main, sub })?;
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
