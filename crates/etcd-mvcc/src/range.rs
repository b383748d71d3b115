//! Range requests with a complete response in memory.

use std::ops::ControlFlow;

use bytes::Bytes;
use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse, ResponseHeader};
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::prost::Message as _;

use crate::revision::Revision;
use crate::selection::{FoundKey, Order, Selection, has_filter};
use crate::view::View;
use crate::{Budget, RangeError};

/// The maximum memory that is reserved for rows that are not read yet.
const MAX_RESERVED: usize = 1 << 20;

impl View<'_> {
    /// Executes a range request.
    ///
    /// # Source
    /// etcd `server/etcdserver/txn/range.go` executeRange.
    pub(crate) fn range(
        &self,
        request: &RangeRequest,
        budget: &mut Budget<'_>,
    ) -> Result<RangeResponse, RangeError> {
        let at = Revision::end_of(self.check(request.revision)?);
        let reply = self.range_at(request, at, budget)?;
        Ok(RangeResponse { header: Some(header(self.revision)), ..reply })
    }

    /// Like [`View::range`], but rows are only decoded if the request needs it.
    pub(crate) fn encoded_range(
        &self,
        request: &RangeRequest,
        budget: &mut Budget<'_>,
    ) -> Result<EncodedRange, RangeError> {
        if request.keys_only || Order::of(request).is_by_value() {
            return self.range(request, budget).map(EncodedRange::from);
        }
        let at = Revision::end_of(self.check(request.revision)?);
        let mut response = EncodedRange::default();
        response.header = Some(header(self.revision));
        if !is_one_row(request) {
            let Selection { found, more, count } = self.select(request, at, budget)?;
            (response.more, response.count) = (more, count);
            self.copy_rows(&found, budget, &mut response)?;
        } else if let Some(revision) = self.inner.index.modified_at(&request.key, at) {
            let row = self.stored_row(revision)?;
            budget.count_pair(row.len())?;
            response.push(&row);
            response.count = 1;
        }
        self.check_complete(at)?;
        Ok(response)
    }

    fn copy_rows(
        &self,
        found: &[FoundKey],
        budget: &mut Budget<'_>,
        response: &mut EncodedRange,
    ) -> Result<(), RangeError> {
        let (mut copied, mut counted, mut buffer) = (0, 0, Vec::new());
        let _all = self.stored_rows(found, |_, row| {
            let len = row.value_len();
            if counted == copied {
                budget.count_pair(len)?;
                counted += 1;
                // Decompressing values is the main cost, so a response that is too large should fail before it.
                if !budget.has_room(found.len() - counted, len) {
                    let _all = self.stored_rows(&found[counted..], |_, row| {
                        budget.count_pair(row.value_len()).map(ControlFlow::Continue)
                    })?;
                    counted = found.len();
                }
            }
            if copied == 0 {
                // The rows of a range often have similar sizes.
                response.reserve((len + len / 8).saturating_mul(found.len()).min(MAX_RESERVED));
            }
            response.push(row.value(&mut buffer)?);
            copied += 1;
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(())
    }

    /// Executes a range request at the revision `at` instead of the requested one. The response has no
    /// header.
    pub(crate) fn range_at(
        &self,
        request: &RangeRequest,
        at: Revision,
        budget: &mut Budget<'_>,
    ) -> Result<RangeResponse, RangeError> {
        if is_one_row(request) {
            return self.one_row(&request.key, at, budget);
        }
        let Selection { found, more, count } = self.select(request, at, budget)?;
        let order = Order::of(request);
        let mut kvs = if request.keys_only && !order.is_by_value() {
            found.iter().map(|found| counted(found.without_value(), budget)).collect::<Result<_, _>>()?
        } else {
            self.pairs(&found, budget)?
        };
        self.check_complete(at)?;
        if order.is_by_value() {
            order.sort_by_value(&mut kvs);
            kvs.truncate(
                usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX),
            );
            if request.keys_only {
                kvs.iter_mut().for_each(|kv| kv.value.clear());
            }
        }
        Ok(RangeResponse { header: None, kvs, more, count })
    }

    /// Reads a single row. This is the most common request.
    fn one_row(
        &self,
        key: &[u8],
        at: Revision,
        budget: &mut Budget<'_>,
    ) -> Result<RangeResponse, RangeError> {
        let kvs = match self.inner.index.modified_at(key, at) {
            Some(revision) => vec![counted(self.value(revision)?, budget)?],
            None => Vec::new(),
        };
        self.check_complete(at)?;
        Ok(RangeResponse { count: i64::from(!kvs.is_empty()), kvs, ..RangeResponse::default() })
    }

    fn pairs(&self, found: &[FoundKey], budget: &mut Budget<'_>) -> Result<Vec<KeyValue>, RangeError> {
        let mut pairs = Vec::with_capacity(found.len());
        let _all = self.rows(found, |found, row| {
            budget.count_pair(row.len())?;
            let row = Bytes::copy_from_slice(row);
            pairs.push(KeyValue::decode(row).map_err(|_| self.mark_corrupt(found.version.modified))?);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(pairs)
    }
}

/// Returns a response header that only contains the revision.
pub(crate) fn header(revision: i64) -> ResponseHeader {
    ResponseHeader { revision, ..ResponseHeader::default() }
}

fn is_one_row(request: &RangeRequest) -> bool {
    request.range_end.is_empty() && !request.count_only && !request.keys_only && !has_filter(request)
}

/// Counts a pair in the budget and returns it.
fn counted(pair: KeyValue, budget: &mut Budget<'_>) -> Result<KeyValue, RangeError> {
    budget.count_pair(pair.key.len() + pair.value.len())?;
    Ok(pair)
}
