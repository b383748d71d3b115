//! The key space at one revision.

use std::convert::Infallible;
use std::ops::ControlFlow;

use bytes::Bytes;
use etcd_proto::mvccpb::{Event, KeyValue};
use etcd_proto::prost::Message as _;
use etcd_storage::{Bucket, Row};

use crate::RangeError;
use crate::index::Span;
use crate::revision::{ROW_KEY_BYTES, Revision};
use crate::selection::FoundKey;
use crate::store::Inner;

/// The number of rows that are read together.
const ROWS_AT_ONCE: usize = 32;

/// The key space up to a revision. This can include the changes of an open transaction, which then has this
/// revision.
pub(crate) struct View<'a> {
    pub(crate) inner: &'a Inner,
    /// The latest visible revision.
    pub(crate) revision: i64,
    /// The changes of the open transaction, with the sub revision as index. They are already in the index,
    /// but not in the storage.
    pending: &'a [Event],
}

impl<'a> View<'a> {
    pub(crate) fn new(inner: &'a Inner, revision: i64, pending: &'a [Event]) -> Self {
        Self { inner, revision, pending }
    }

    /// Returns the revision at the end of this view.
    pub(crate) fn now(&self) -> Revision {
        Revision::end_of(self.revision)
    }

    /// Returns the revision to read for a request, if it is available.
    pub(crate) fn check(&self, requested: i64) -> Result<i64, RangeError> {
        if requested > self.revision {
            Err(RangeError::FutureRevision)
        } else if requested <= 0 {
            Ok(self.revision)
        } else if requested < self.inner.compacted() {
            Err(RangeError::Compacted)
        } else {
            Ok(requested)
        }
    }

    /// Fails if a read at `at` may be incomplete because a compaction has not waited for it. A retry then
    /// reads a newer revision, or reports that the requested one is compacted.
    pub(crate) fn check_complete(&self, at: Revision) -> Result<(), RangeError> {
        let main = at.last_complete();
        if main < self.inner.trimmed() { Err(RangeError::Missing { main, sub: 0 }) } else { Ok(()) }
    }

    /// Returns the latest version of a key.
    pub(crate) fn latest(&self, key: &[u8]) -> Result<Option<KeyValue>, RangeError> {
        let revision = self.inner.index.modified_at(key, self.now());
        revision.map(|revision| self.value(revision)).transpose()
    }

    /// Returns whether the key exists.
    pub(crate) fn exists(&self, key: &[u8]) -> bool {
        self.inner.index.modified_at(key, self.now()).is_some()
    }

    /// Returns the existing keys of `span`.
    pub(crate) fn keys(&self, span: Span<'_>) -> Vec<Bytes> {
        let mut keys = Vec::new();
        let Ok(()) = self.inner.index.walk::<Infallible>(
            span,
            |key, index| {
                if index.modified_at(self.now()).is_some() {
                    keys.push(Bytes::copy_from_slice(key));
                }
            },
            || Ok(true),
        );
        keys
    }

    /// Returns the pair that was written at `revision`.
    pub(crate) fn value(&self, revision: Revision) -> Result<KeyValue, RangeError> {
        if let Some(pair) = self.pending(revision) {
            return Ok(pair.clone());
        }
        KeyValue::decode(self.stored_row(revision)?).map_err(|_| self.mark_corrupt(revision))
    }

    /// Stops the storage because the row of `revision` cannot be decoded.
    ///
    /// A missing row is no such proof: a compaction or a received database can remove it during a read.
    pub(crate) fn mark_corrupt(&self, revision: Revision) -> RangeError {
        self.inner.storage.mark_row_corrupt(Bucket::KEY, &revision.row_key()).into()
    }

    /// Returns the row that was written at `revision`. The changes of an open transaction have no rows yet.
    pub(crate) fn stored_row(&self, revision: Revision) -> Result<Bytes, RangeError> {
        let Revision { main, sub } = revision;
        self.inner.storage.get(Bucket::KEY, &revision.row_key())?.ok_or(RangeError::Missing { main, sub })
    }

    /// Calls `visit` with the rows of the keys until it returns `Break` or an error. The rows are not copied.
    pub(crate) fn rows(
        &self,
        found: &[FoundKey],
        mut visit: impl FnMut(&FoundKey, &[u8]) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<ControlFlow<()>, RangeError> {
        if !self.pending.is_empty() {
            return self.rows_of_open_txn(found, visit);
        }
        let mut buffer = Vec::new();
        self.stored_rows(found, |found, row| visit(found, row.value(&mut buffer)?))
    }

    /// Like [`Self::rows`], but large values are only read if `visit` asks for them. The changes of an open
    /// transaction have no rows yet.
    pub(crate) fn stored_rows(
        &self,
        found: &[FoundKey],
        mut visit: impl FnMut(&FoundKey, &Row<'_>) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<ControlFlow<()>, RangeError> {
        for found in found.chunks(ROWS_AT_ONCE) {
            let keys: Vec<[u8; ROW_KEY_BYTES]> =
                found.iter().map(|found| found.version.modified.row_key()).collect();
            let mut found = found.iter();
            let flow = self.inner.storage.visit_many(Bucket::KEY, &keys, |row| {
                let Some(found) = found.next() else { return Ok(ControlFlow::Break(())) };
                let Revision { main, sub } = found.version.modified;
                row.ok_or(RangeError::Missing { main, sub }).and_then(|row| visit(found, row))
            })?;
            if flow.is_break() {
                return Ok(flow);
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn rows_of_open_txn(
        &self,
        found: &[FoundKey],
        mut visit: impl FnMut(&FoundKey, &[u8]) -> Result<ControlFlow<()>, RangeError>,
    ) -> Result<ControlFlow<()>, RangeError> {
        for found in found {
            let row = self.value(found.version.modified)?.encode_to_vec();
            if visit(found, &row)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn pending(&self, revision: Revision) -> Option<&KeyValue> {
        if self.pending.is_empty() || revision.main != self.revision {
            return None;
        }
        self.pending.get(revision.sub as usize)?.kv.as_ref()
    }
}
