//! Writes the key space. Each log entry is one transaction.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use etcd_failpoints::{Failpoint, reach};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RangeRequest, RangeResponse,
    TxnRequest, TxnResponse,
};
use etcd_proto::mvccpb::event::EventType;
use etcd_proto::mvccpb::{Event, KeyValue};
use etcd_storage::{Batch, Bucket};

use crate::compare::holds;
use crate::compares::ComparedRanges;
use crate::deleted_ranges::DeletedRanges;
use crate::index::Span;
use crate::lazy_response::{
    LazyResponse, PendingReads, fill_delete, fill_put, fill_txn, previous_of_delete, previous_of_put,
};
use crate::range::header;
use crate::restore::{SCHEDULED, compaction_row};
use crate::revision::{Change, Revision};
use crate::store::Inner;
use crate::view::View;
use crate::{Budget, CommitError, CompactError, Compaction, Store, WriteError, stats, txn};

/// The only way to change a [`Store`]. It belongs to the thread that applies the log.
pub struct Writer {
    store: Store,
}

/// The changes of a log entry. Its own operations see them immediately. Others see them after the commit.
///
/// It only reads rows that affect what is written. The other rows of a response are read after the commit, by
/// the caller: see [`LazyResponse`].
///
/// If it is dropped without a commit, all changes are undone.
pub struct WriteTxn<'a> {
    store: &'a Store,
    inner: &'a Inner,
    batch: Batch,
    /// The changes so far. The index of an event is its sub revision.
    events: Vec<Event>,
    deleted_ranges: DeletedRanges,
    compaction: Option<Compaction>,
    is_committed: bool,
}

/// The result of a transaction.
#[derive(Debug, Clone, PartialEq)]
pub struct Committed {
    /// The revision of the store after the transaction. It only increases if a key has changed.
    pub revision: i64,
    /// The changes in order, without previous pairs. For a delete, the pair only contains the key and the
    /// revision.
    pub events: Vec<Event>,
}

impl Writer {
    pub(crate) fn new(store: Store) -> Self {
        Self { store }
    }

    /// Returns the store.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Starts the transaction of the log entry with the index `consistent_index`, which is stored together with the
    /// changes.
    pub fn begin(&mut self, consistent_index: u64) -> WriteTxn<'_> {
        WriteTxn {
            store: &self.store,
            inner: self.store.inner(),
            batch: Batch::new(consistent_index),
            events: Vec::new(),
            deleted_ranges: DeletedRanges::default(),
            compaction: None,
            is_committed: false,
        }
    }
}

impl WriteTxn<'_> {
    /// Puts a pair. The caller must check that the lease exists.
    ///
    /// # Errors
    /// [`WriteError::KeyNotFound`] if the old value or lease should be kept, but the key does not exist.
    /// Nothing changes then.
    pub fn put(&mut self, request: &PutRequest) -> Result<LazyResponse<PutResponse>, WriteError> {
        let mut pending_reads = PendingReads::default();
        let response = self.run_put(request, &mut pending_reads)?;
        Ok(pending_reads.finish(response, fill_put, self.store))
    }

    /// Deletes the keys of a range. The response contains their number.
    pub fn delete_range(&mut self, request: &DeleteRangeRequest) -> LazyResponse<DeleteRangeResponse> {
        let mut pending_reads = PendingReads::default();
        let response = self.run_delete_range(request, &mut pending_reads);
        pending_reads.finish(response, fill_delete, self.store)
    }

    /// Runs a transaction. It evaluates all compares and checks all operations before the first operation
    /// runs. `has_lease` returns whether a lease exists.
    ///
    /// # Errors
    /// If a requested revision, a lease, or the old pair for a put does not exist. Nothing changes then.
    ///
    /// # Source
    /// etcd `server/etcdserver/txn/txn.go`.
    pub fn txn(
        &mut self,
        request: &TxnRequest,
        has_lease: &dyn Fn(i64) -> bool,
    ) -> Result<LazyResponse<TxnResponse>, WriteError> {
        let mut path = txn::Path::new();
        let view = self.view();
        let ranges = ComparedRanges::read(&view, request)?;
        txn::decide(request, &mut path, &mut |compare| match &ranges {
            Some(ranges) if !compare.range_end.is_empty() => Ok(ranges.holds(compare)),
            _ => holds(&view, compare, &mut Budget::unlimited()),
        })?;
        txn::check(&view, request, &path, has_lease)?;
        let (events, ops) = (self.events.len(), self.batch.len());
        let mut pending_reads = PendingReads::default();
        let response = txn::run(request, &mut path.into_iter(), &mut |operation| {
            self.run(operation, &mut pending_reads)
        });
        match response {
            Ok(mut response) => {
                response.header = Some(header(self.revision()));
                Ok(pending_reads.finish(response, fill_txn, self.store))
            }
            Err(error) => {
                self.undo(events);
                self.deleted_ranges = DeletedRanges::default();
                self.batch.truncate(ops);
                Err(error)
            }
        }
    }

    /// Schedules a compaction. After the commit, reads below `revision` fail, and the rows are removed in the
    /// background.
    ///
    /// # Errors
    /// If the revision is already compacted or does not exist yet. Nothing changes then.
    pub fn compact(&mut self, revision: i64) -> Result<Compaction, CompactError> {
        let compacted = match &self.compaction {
            Some(compaction) => compaction.revision(),
            None => self.inner.compacted(),
        };
        if revision <= compacted {
            return Err(CompactError::Compacted);
        }
        if revision > self.inner.current() {
            return Err(CompactError::FutureRevision);
        }
        let compaction = Compaction::new(revision);
        self.batch.put(Bucket::META, SCHEDULED, compaction_row(revision));
        reach(Failpoint::CompactBeforeCommitScheduledCompact);
        self.compaction = Some(compaction.clone());
        Ok(compaction)
    }

    /// Returns the other changes of the log entry in the storage. They are written atomically with the keys.
    pub fn batch(&mut self) -> &mut Batch {
        &mut self.batch
    }

    /// Returns the revision that this transaction sees. It is the next revision after the first change.
    pub fn revision(&self) -> i64 {
        self.inner.current() + i64::from(!self.events.is_empty())
    }

    /// Returns the changes so far.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Writes all changes to the storage and then makes them visible.
    ///
    /// # Errors
    /// If the storage has stopped. Nothing changes then.
    pub fn commit(mut self) -> Result<Committed, CommitError> {
        let inner = self.inner;
        let revision = self.revision();
        let batch = std::mem::take(&mut self.batch);
        inner.storage.write(batch).map_err(|source| CommitError { revision, source })?;
        self.is_committed = true;
        let events = std::mem::take(&mut self.events);
        if !events.is_empty() {
            inner.current.store(revision, Ordering::SeqCst);
            count(inner, &events);
            if let Some(listener) = inner.listener.get() {
                listener.committed(revision, &events);
            }
        }
        if let Some(compaction) = self.compaction.take() {
            reach(Failpoint::CompactAfterCommitScheduledCompact);
            inner.compacted.store(compaction.revision(), Ordering::SeqCst);
            inner.queue.push(compaction);
        }
        Ok(Committed { revision, events })
    }

    /// Runs an operation of a transaction.
    fn run(&mut self, operation: &Request, pending_reads: &mut PendingReads) -> Result<Response, WriteError> {
        Ok(match operation {
            Request::RequestRange(range) => Response::ResponseRange(self.run_range(range, pending_reads)),
            Request::RequestPut(put) => Response::ResponsePut(self.run_put(put, pending_reads)?),
            Request::RequestDeleteRange(delete) => {
                Response::ResponseDeleteRange(self.run_delete_range(delete, pending_reads))
            }
            Request::RequestTxn(_) => {
                unreachable!("the operations of nested transactions are run one by one")
            }
        })
    }

    fn run_range(&self, request: &RangeRequest, pending_reads: &mut PendingReads) -> RangeResponse {
        stats::add(&self.inner.counters.ranges, 1);
        pending_reads.next_operation();
        let at = if request.revision > 0 { Revision::end_of(request.revision) } else { self.now() };
        pending_reads.read(request.clone(), at);
        RangeResponse { header: Some(header(self.revision())), ..RangeResponse::default() }
    }

    fn run_put(
        &mut self,
        request: &PutRequest,
        pending_reads: &mut PendingReads,
    ) -> Result<PutResponse, WriteError> {
        let view = self.view();
        txn::check_put(&view, request)?;
        let needs_old = request.ignore_value || request.ignore_lease;
        let old = if needs_old { view.latest(&request.key)? } else { None };
        pending_reads.next_operation();
        if let Some(previous) = previous_of_put(request) {
            pending_reads.read(previous, self.now());
        }
        let (mut value, mut lease) = (&request.value, request.lease);
        if let Some(old) = &old {
            if request.ignore_value {
                value = &old.value;
            }
            if request.ignore_lease {
                lease = old.lease;
            }
        }
        let revision = self.next();
        let version = self.inner.index.put(&request.key, revision);
        self.deleted_ranges.put(&request.key);
        let pair = KeyValue {
            key: request.key.clone(),
            create_revision: version.created,
            mod_revision: revision.main,
            version: version.version,
            value: value.clone(),
            lease,
        };
        let (row_key, row) = Change::new(revision, false).row(&pair);
        self.batch.put(Bucket::KEY, row_key, row);
        self.record(EventType::Put, pair);
        Ok(PutResponse { header: Some(header(revision.main)), prev_kv: None })
    }

    fn run_delete_range(
        &mut self,
        request: &DeleteRangeRequest,
        pending_reads: &mut PendingReads,
    ) -> DeleteRangeResponse {
        pending_reads.next_operation();
        let keys = self.keys(Span::new(&request.key, &request.range_end));
        if let Some(previous) = previous_of_delete(request).filter(|_| !keys.is_empty()) {
            pending_reads.read(previous, self.now());
        }
        let deleted = i64::try_from(keys.len()).unwrap_or(i64::MAX);
        for key in keys {
            self.delete(key);
        }
        DeleteRangeResponse { header: Some(header(self.revision())), deleted, prev_kvs: Vec::new() }
    }

    /// Returns the keys to delete.
    fn keys(&mut self, span: Span<'_>) -> Vec<Bytes> {
        let (first, end) = match span {
            Span::Range(first, end) if end.is_none_or(|end| first < end) => (first, end),
            span => return self.view().keys(span),
        };
        let (parts, put) = self.deleted_ranges.add(first, end);
        let view = self.view();
        let mut keys: Vec<Bytes> =
            parts.iter().flat_map(|(first, end)| view.keys(Span::Range(first, end.as_deref()))).collect();
        if !put.is_empty() {
            keys.extend(put.into_iter().filter(|key| view.exists(key)));
            keys.sort_unstable();
        }
        keys
    }

    fn delete(&mut self, key: Bytes) {
        let revision = self.next();
        if !self.inner.index.tombstone(&key, revision) {
            return;
        }
        let stored = KeyValue { key: key.clone(), ..KeyValue::default() };
        let (row_key, row) = Change::new(revision, true).row(&stored);
        self.batch.put(Bucket::KEY, row_key, row);
        let pair = KeyValue { key, mod_revision: revision.main, ..KeyValue::default() };
        self.record(EventType::Delete, pair);
    }

    fn record(&mut self, kind: EventType, pair: KeyValue) {
        self.events.push(Event { r#type: kind as i32, kv: Some(pair), prev_kv: None });
    }

    /// Returns the revision of the next change.
    fn next(&self) -> Revision {
        let sub = u32::try_from(self.events.len()).expect("a transaction has fewer than 2^32 changes");
        Revision { main: self.inner.current() + 1, sub }
    }

    /// Returns the revision of the latest change. Reads after the commit use it to see the same state as now.
    fn now(&self) -> Revision {
        match self.next() {
            Revision { main, sub: 0 } => Revision::end_of(main - 1),
            Revision { main, sub } => Revision { main, sub: sub - 1 },
        }
    }

    fn view(&self) -> View<'_> {
        View::new(self.inner, self.revision(), &self.events)
    }

    /// Undoes all changes after the first `keep` ones.
    fn undo(&mut self, keep: usize) {
        for event in self.events.drain(keep..).rev() {
            if let Some(pair) = event.kv {
                self.inner.index.undo(&pair.key);
            }
        }
    }
}

impl Drop for WriteTxn<'_> {
    fn drop(&mut self) {
        if !self.is_committed {
            self.undo(0);
        }
    }
}

fn count(inner: &Inner, events: &[Event]) {
    let counters = &inner.counters;
    let (mut puts, mut bytes) = (0, 0);
    for event in events {
        if event.r#type == EventType::Put as i32 {
            puts += 1;
            bytes += event.kv.as_ref().map_or(0, |pair| pair.key.len() + pair.value.len());
        }
    }
    stats::add(&counters.puts, puts);
    stats::add(&counters.put_bytes, bytes);
    stats::add(&counters.deletes, events.len() - puts);
    stats::add(&counters.txns, usize::from(events.len() > 1));
}
