//! Responses whose rows are read later.
//!
//! The thread that applies the log must be fast. So it does not read the rows of responses. It only records
//! the ranges and the revisions to read. If a client is waiting for the response, its own call reads the rows
//! later. Otherwise, for example on other members or after a restart, they are never read.

use std::collections::VecDeque;
use std::fmt;

use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RangeRequest, RangeResponse,
    TxnResponse,
};

use crate::revision::Revision;
use crate::view::View;
use crate::{Budget, RangeError, Store};

/// A response, and the ranges that must be read to complete it.
///
/// Read it after the transaction has committed. Most responses have nothing to read and are already complete.
/// Compactions wait for the others, like for a [`crate::RangeReader`].
pub struct LazyResponse<T> {
    reply: T,
    fill: Fill<T>,
    reads: Option<Box<Reads>>,
}

/// Ranges to read. Compactions wait until this is dropped.
struct Reads {
    store: Store,
    pinned: i64,
    left: VecDeque<Read>,
}

/// A range to read.
struct Read {
    /// The number of the operation with this range, counted from 1 in the order in which the operations run.
    operation: usize,
    request: RangeRequest,
    at: Revision,
}

impl<T: Default> LazyResponse<T> {
    /// Reads the missing rows and returns the response. After that, the response is empty.
    ///
    /// # Errors
    /// If the budget is exceeded or the rows could not be read. After an exceeded budget, another call with a
    /// new budget continues at the same position.
    pub fn read(&mut self, budget: &mut Budget<'_>) -> Result<T, RangeError> {
        if let Some(reads) = &mut self.reads {
            reads.read(&mut self.reply, self.fill, budget)?;
        }
        self.reads = None;
        Ok(std::mem::take(&mut self.reply))
    }
}

impl<T> LazyResponse<T> {
    /// Returns whether there are rows to read.
    pub const fn has_reads(&self) -> bool {
        self.reads.is_some()
    }
}

impl Reads {
    fn read<T>(&mut self, reply: &mut T, fill: Fill<T>, budget: &mut Budget<'_>) -> Result<(), RangeError> {
        let view = View::new(self.store.inner(), self.pinned, &[]);
        let left = &mut self.left;
        let mut operation = 0;
        fill(reply, &mut || {
            operation += 1;
            let Some(read) = left.front().filter(|read| read.operation == operation) else { return Ok(None) };
            let found = view.range_at(&read.request, read.at, budget)?;
            left.pop_front();
            Ok(Some(found))
        })
    }
}

impl Drop for Reads {
    fn drop(&mut self) {
        self.store.inner().pins.release(self.pinned);
    }
}

impl<T: fmt::Debug> fmt::Debug for LazyResponse<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let left = self.reads.as_ref().map_or(0, |reads| reads.left.len());
        f.debug_struct("LazyResponse").field("reply", &self.reply).field("left", &left).finish()
    }
}

/// The ranges to read for a response. They are collected while the operations run.
#[derive(Default)]
pub(crate) struct PendingReads {
    operations: usize,
    reads: VecDeque<Read>,
}

impl PendingReads {
    /// Starts the next operation.
    pub(crate) fn next_operation(&mut self) {
        self.operations += 1;
    }

    /// Adds a range for the response of the current operation.
    pub(crate) fn read(&mut self, request: RangeRequest, at: Revision) {
        self.reads.push_back(Read { operation: self.operations, request, at });
    }

    /// Combines the response with its missing ranges. There must be no new compaction since the first range
    /// was added.
    pub(crate) fn finish<T>(self, reply: T, fill: Fill<T>, store: &Store) -> LazyResponse<T> {
        let pinned = self.reads.iter().map(|read| read.at.last_complete()).min();
        let reads = pinned.map(|pinned| {
            // The pin is released when the reads are dropped.
            std::mem::forget(store.inner().pins.pin(pinned));
            Box::new(Reads { store: store.clone(), pinned, left: self.reads })
        });
        LazyResponse { reply, fill, reads }
    }
}

/// Returns the range that an operation of a transaction must read, either for its response or to write the
/// old value again.
pub(crate) fn range_to_read(operation: &Request) -> Option<RangeRequest> {
    match operation {
        Request::RequestRange(range) => Some(range.clone()),
        Request::RequestPut(put) if put.ignore_value => {
            Some(RangeRequest { key: put.key.clone(), ..RangeRequest::default() })
        }
        Request::RequestPut(put) => previous_of_put(put),
        Request::RequestDeleteRange(delete) => previous_of_delete(delete),
        Request::RequestTxn(_) => None,
    }
}

/// Returns the range for `prev_kv` of a put.
pub(crate) fn previous_of_put(request: &PutRequest) -> Option<RangeRequest> {
    request.prev_kv.then(|| RangeRequest { key: request.key.clone(), ..RangeRequest::default() })
}

/// Returns the range for `prev_kv` of a delete.
pub(crate) fn previous_of_delete(request: &DeleteRangeRequest) -> Option<RangeRequest> {
    let (key, range_end) = (request.key.clone(), request.range_end.clone());
    request.prev_kv.then(|| RangeRequest { key, range_end, ..RangeRequest::default() })
}

/// Adds the missing pairs to the response of each operation, in order.
pub(crate) type Fill<T> = fn(&mut T, &mut NextRange<'_>) -> Result<(), RangeError>;

/// Reads the range of the next operation. Returns `None` if it has none or was already read.
pub(crate) type NextRange<'a> = dyn FnMut() -> Result<Option<RangeResponse>, RangeError> + 'a;

pub(crate) fn fill_put(reply: &mut PutResponse, next: &mut NextRange<'_>) -> Result<(), RangeError> {
    if let Some(mut found) = next()? {
        reply.prev_kv = found.kvs.pop();
    }
    Ok(())
}

pub(crate) fn fill_delete(
    reply: &mut DeleteRangeResponse,
    next: &mut NextRange<'_>,
) -> Result<(), RangeError> {
    if let Some(found) = next()? {
        reply.prev_kvs = found.kvs;
    }
    Ok(())
}

pub(crate) fn fill_txn(reply: &mut TxnResponse, next: &mut NextRange<'_>) -> Result<(), RangeError> {
    for response in reply.responses.iter_mut().filter_map(|op| op.response.as_mut()) {
        match response {
            Response::ResponseRange(range) => {
                if let Some(found) = next()? {
                    *range = RangeResponse { header: range.header.take(), ..found };
                }
            }
            Response::ResponsePut(put) => fill_put(put, next)?,
            Response::ResponseDeleteRange(delete) => fill_delete(delete, next)?,
            Response::ResponseTxn(txn) => fill_txn(txn, next)?,
        }
    }
    Ok(())
}
