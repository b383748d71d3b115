//! The service `etcdserverpb.KV`.

use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse,
    RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse, request_op,
};

use crate::api::Call;
use crate::grpc::{RequestSummary, Unary};
use crate::{Answer, Error, validate};

impl Unary for RangeRequest {
    type Answer = Answer<EncodedRange>;

    fn for_learner(&self) -> bool {
        self.serializable
    }

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 0 }
    }

    fn count(answer: &EncodedRange) -> i64 {
        answer.count
    }

    async fn run(self, call: &Call) -> Result<Answer<EncodedRange>, Error> {
        validate::range(&self)?;
        let answer = call.replica.range(&call.caller, self).await?;
        Ok(call.fill_answer(answer, |answer| &mut answer.header))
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
    type Answer = PutResponse;

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 1 }
    }

    fn count(_answer: &PutResponse) -> i64 {
        0
    }

    async fn run(self, call: &Call) -> Result<PutResponse, Error> {
        validate::put(&self)?;
        let mut answer = call.replica.put(&call.caller, self).await?;
        call.fill(&mut answer.header);
        Ok(answer)
    }
}

impl Unary for DeleteRangeRequest {
    type Answer = Answer<DeleteRangeResponse>;

    fn summary(&self) -> RequestSummary {
        RequestSummary { key: self.key.clone(), count: 0 }
    }

    fn count(answer: &DeleteRangeResponse) -> i64 {
        answer.deleted
    }

    async fn run(self, call: &Call) -> Result<Answer<DeleteRangeResponse>, Error> {
        validate::delete_range(&self)?;
        let answer = call.replica.delete_range(&call.caller, self).await?;
        Ok(call.fill_answer(answer, |answer| &mut answer.header))
    }
}

impl Unary for TxnRequest {
    type Answer = Answer<TxnResponse>;

    fn summary(&self) -> RequestSummary {
        let key = self.compare.first().map(|compare| compare.key.clone()).unwrap_or_default();
        RequestSummary { key, count: self.success.len().max(self.failure.len()) as i64 }
    }

    fn is_read_only_txn(&self) -> bool {
        let is_range = |op: &RequestOp| matches!(op.request, Some(request_op::Request::RequestRange(_)));
        self.success.iter().chain(&self.failure).all(is_range)
    }

    fn count(_answer: &TxnResponse) -> i64 {
        0
    }

    async fn run(self, call: &Call) -> Result<Answer<TxnResponse>, Error> {
        validate::txn(&self, call.options.max_txn_ops)?;
        let answer = call.replica.txn(&call.caller, self).await?;
        Ok(call.fill_answer(answer, |answer| &mut answer.header))
    }
}

impl Unary for CompactionRequest {
    type Answer = CompactionResponse;

    async fn run(self, call: &Call) -> Result<CompactionResponse, Error> {
        let mut answer = call.replica.compact(&call.caller, self).await?;
        call.fill(&mut answer.header);
        Ok(answer)
    }
}
