//! The service `etcdserverpb.KV`.

use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse,
    RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse, request_op,
};

use crate::grpc::{Call, RequestSummary, Unary};
use crate::{Error, Reply, validate};

impl Unary for RangeRequest {
    type Reply = Reply<EncodedRange>;

    fn for_learner(&self) -> bool {
        self.serializable
    }

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 0 }
    }

    fn count(response: &EncodedRange) -> i64 {
        response.count
    }

    async fn run(self, call: &Call) -> Result<Reply<EncodedRange>, Error> {
        validate::range(&self)?;
        let response = call.replica.range(&call.caller, self).await?;
        Ok(call.fill_response(response, |response| &mut response.header))
    }
}

impl Call {
    /// Reads a small range for the server's own use, with the permissions of the caller.
    pub(crate) async fn read_range(&self, request: RangeRequest) -> Result<RangeResponse, Error> {
        decoded(self.complete(self.replica.range(&self.caller, request)).await?)
    }
}

/// Decodes the pairs of a range.
pub(crate) fn decoded(range: EncodedRange) -> Result<RangeResponse, Error> {
    range
        .try_into()
        .map_err(|error| Error::Unknown(format!("etcdserver: a stored pair is damaged: {error}").into()))
}

impl Unary for PutRequest {
    type Reply = PutResponse;

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 1 }
    }

    fn count(_response: &PutResponse) -> i64 {
        0
    }

    async fn run(self, call: &Call) -> Result<PutResponse, Error> {
        validate::put(&self)?;
        let mut response = call.replica.put(&call.caller, self).await?;
        call.fill(&mut response.header);
        Ok(response)
    }
}

impl Unary for DeleteRangeRequest {
    type Reply = Reply<DeleteRangeResponse>;

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 0 }
    }

    fn count(response: &DeleteRangeResponse) -> i64 {
        response.deleted
    }

    async fn run(self, call: &Call) -> Result<Reply<DeleteRangeResponse>, Error> {
        validate::delete_range(&self)?;
        let response = call.replica.delete_range(&call.caller, self).await?;
        Ok(call.fill_response(response, |response| &mut response.header))
    }
}

impl Unary for TxnRequest {
    type Reply = Reply<TxnResponse>;

    fn summary(&self) -> RequestSummary {
        let key = self.compare.first().map(|compare| compare.key.clone()).unwrap_or_default();
        RequestSummary { key, count: self.success.len().max(self.failure.len()) as i64 }
    }

    fn is_read_only_txn(&self) -> bool {
        let is_range = |op: &RequestOp| matches!(op.request, Some(request_op::Request::RequestRange(_)));
        self.success.iter().chain(&self.failure).all(is_range)
    }

    fn count(_response: &TxnResponse) -> i64 {
        0
    }

    async fn run(self, call: &Call) -> Result<Reply<TxnResponse>, Error> {
        validate::txn(&self, call.options.max_txn_ops)?;
        let response = call.replica.txn(&call.caller, self).await?;
        Ok(call.fill_response(response, |response| &mut response.header))
    }
}

impl Unary for CompactionRequest {
    type Reply = CompactionResponse;

    async fn run(self, call: &Call) -> Result<CompactionResponse, Error> {
        let mut response = call.replica.compact(&call.caller, self).await?;
        call.fill(&mut response.header);
        Ok(response)
    }
}
