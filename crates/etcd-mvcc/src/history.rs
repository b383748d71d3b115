//! Reads past changes in their original order.

use std::ops::{Bound, ControlFlow};

use bytes::Bytes;
use etcd_proto::mvccpb::event::EventType;
use etcd_proto::mvccpb::{Event, KeyValue};
use etcd_proto::prost::Message as _;
use etcd_storage::{Bucket, Row};

use crate::restore::StoredPair;
use crate::revision::{Change, Revision};
use crate::store::Inner;
use crate::{RangeError, Store};

/// The number of revisions in the first read. If there are no rows, for example after a compaction, the next
/// read is larger.
const FIRST_WINDOW: i64 = 256;

/// The maximum number of revisions in a read.
const MAX_WINDOW: i64 = 1 << 20;

/// A part of the history.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub struct History {
    /// The selected changes in their original order. All changes of a revision are included together. For a
    /// delete, the pair only contains the key and the revision. The events have no previous pairs.
    pub events: Vec<Event>,
    /// The first revision that was not read. If all revisions were read, it is higher than the store's
    /// revision.
    pub next: i64,
}

/// The limits for reading a part of the history. A revision is always read completely, even if this exceeds
/// the limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HistoryLimit {
    /// The maximum number of changes to read.
    pub rows: usize,
    /// The maximum number of bytes in the selected changes.
    pub bytes: usize,
}

impl Store {
    /// Reads the changes since revision `from`, up to a limit. Only includes keys for which `wanted` returns
    /// `true`.
    ///
    /// # Errors
    /// [`RangeError::Compacted`] if some of the changes may have been compacted. Other errors if the storage
    /// could not be read.
    pub fn history(
        &self,
        from: i64,
        limit: HistoryLimit,
        wanted: impl FnMut(&[u8]) -> bool,
    ) -> Result<History, RangeError> {
        let inner = self.inner();
        let from = from.max(1);
        // The pin delays later compactions. An earlier one is detected by the check below.
        let (view, _pin) = inner.pinned(from);
        if from < inner.compacted() {
            return Err(RangeError::Compacted);
        }
        let mut reader = Reader { limit, wanted, rows: 0, bytes: 0, last: 0, events: Vec::new() };
        let next = reader.read(inner, from, view.revision)?;
        if from < inner.trimmed() {
            return Err(RangeError::Compacted);
        }
        Ok(History { events: reader.events, next })
    }
}

struct Reader<F> {
    limit: HistoryLimit,
    wanted: F,
    rows: usize,
    bytes: usize,
    /// The revision of the last row.
    last: i64,
    events: Vec<Event>,
}

impl<F: FnMut(&[u8]) -> bool> Reader<F> {
    /// Reads the revisions from `from` to `current`. Returns the first revision that was not read.
    fn read(&mut self, inner: &Inner, from: i64, current: i64) -> Result<i64, RangeError> {
        let mut start = from;
        let mut window = FIRST_WINDOW;
        while start <= current {
            let end = start.saturating_add(window).min(current + 1);
            let before = self.rows;
            if let Some(left) = self.read_window(inner, start, end)? {
                return Ok(left);
            }
            window = if self.rows == before { (window * 8).min(MAX_WINDOW) } else { FIRST_WINDOW };
            start = end;
            if self.is_full() {
                break;
            }
        }
        Ok(start)
    }

    /// Reads the revisions below `end`. If the limit was reached, returns the first revision that was not
    /// read.
    fn read_window(&mut self, inner: &Inner, start: i64, end: i64) -> Result<Option<i64>, RangeError> {
        let row_key = |main| Revision { main, sub: 0 }.row_key();
        let (first, end) = (row_key(start), row_key(end));
        let mut left = None;
        inner.storage.scan(Bucket::KEY, Bound::Included(&first), Bound::Excluded(&end), |row| {
            let Some(change) = Change::from_row_key(row.key()) else { return Ok(ControlFlow::Continue(())) };
            if change.main != self.last && self.is_full() {
                left = Some(change.main);
                return Ok(ControlFlow::Break(()));
            }
            self.last = change.main;
            self.rows += 1;
            self.take(change, row).map(ControlFlow::Continue)
        })?;
        Ok(left)
    }

    /// Adds the event of a row if its key is wanted. Only then is a large value read.
    fn take(&mut self, change: Change, row: &Row<'_>) -> Result<(), RangeError> {
        let head = StoredPair::read(row.head()).ok_or_else(|| row.mark_corrupt())?;
        if !(self.wanted)(head.key) {
            return Ok(());
        }
        self.bytes += row.value_len();
        let event = if change.tombstone {
            let key = Bytes::copy_from_slice(head.key);
            let pair = KeyValue { key, mod_revision: change.main, ..KeyValue::default() };
            Event { r#type: EventType::Delete as i32, kv: Some(pair), prev_kv: None }
        } else {
            let pair = KeyValue::decode(row.to_bytes()?).map_err(|_| row.mark_corrupt())?;
            Event { r#type: EventType::Put as i32, kv: Some(pair), prev_kv: None }
        };
        self.events.push(event);
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.rows >= self.limit.rows || self.bytes >= self.limit.bytes
    }
}
