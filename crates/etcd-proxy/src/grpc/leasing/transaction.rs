//! Transactions that check leasing keys.

use bytes::Bytes;
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    Compare, DeleteRangeResponse, PutResponse, RangeRequest, RangeResponse, RequestOp, ResponseHeader,
    ResponseOp, TxnRequest, TxnResponse,
};

use crate::grpc::cache::Span;
use crate::grpc::frame::encode;

/// The path of the call.
pub(super) const PATH: &str = "/etcdserverpb.KV/Txn";

/// A transaction that is being put together.
#[derive(Debug, Default)]
pub(super) struct Transaction(TxnRequest);

impl Transaction {
    /// Requires that all keys in a range were created at this revision. For 0, there must be no key.
    pub(super) fn if_created_at(self, span: &Span, revision: i64) -> Self {
        self.with(span, CompareTarget::Create, TargetUnion::CreateRevision(revision))
    }

    /// Requires that a key is not attached to a lease.
    pub(super) fn if_without_lease(self, span: &Span) -> Self {
        self.with(span, CompareTarget::Lease, TargetUnion::Lease(0))
    }

    fn with(mut self, span: &Span, target: CompareTarget, value: TargetUnion) -> Self {
        self.0.compare.push(Compare {
            result: CompareResult::Equal as i32,
            target: target as i32,
            key: span.key.clone(),
            range_end: span.end.clone(),
            target_union: Some(value),
        });
        self
    }

    /// Adds an operation for the case that all conditions are true.
    pub(super) fn then(mut self, operation: Request) -> Self {
        self.0.success.push(RequestOp { request: Some(operation) });
        self
    }

    /// Adds an operation for the other case.
    pub(super) fn otherwise(mut self, operation: Request) -> Self {
        self.0.failure.push(RequestOp { request: Some(operation) });
        self
    }

    pub(super) const fn request(&self) -> &TxnRequest {
        &self.0
    }
}

/// Returns a request for all keys in a range.
pub(super) fn range(span: &Span) -> Request {
    let (key, range_end) = (span.key.clone(), span.end.clone());
    Request::RequestRange(RangeRequest { key, range_end, ..RangeRequest::default() })
}

/// Returns the responses of ranges, with the header of their transaction.
pub(super) fn ranges(
    header: Option<ResponseHeader>,
    responses: impl IntoIterator<Item = ResponseOp>,
) -> impl Iterator<Item = RangeResponse> {
    responses.into_iter().filter_map(move |operation| match operation.response {
        Some(Response::ResponseRange(response)) => Some(RangeResponse { header, ..response }),
        _ => None,
    })
}

/// Returns the encoded response of an operation, as if it were a call of its own.
pub(super) fn encode_response(header: Option<ResponseHeader>, operation: ResponseOp) -> Option<Bytes> {
    Some(match operation.response? {
        Response::ResponseRange(response) => encode(&RangeResponse { header, ..response }),
        Response::ResponsePut(response) => encode(&PutResponse { header, ..response }),
        Response::ResponseDeleteRange(response) => encode(&DeleteRangeResponse { header, ..response }),
        Response::ResponseTxn(response) => encode(&TxnResponse { header, ..response }),
    })
}
