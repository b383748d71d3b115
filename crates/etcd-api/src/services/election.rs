//! The service `v3electionpb.Election`.

mod observe;

use bytes::Bytes;
use etcd_proto::etcdserverpb::range_request::SortOrder;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{
    DeleteRangeRequest, PutRequest, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};
use etcd_proto::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};

use crate::grpc::{Call, Unary};
use crate::services::candidate::{Candidate, WaitError, by_creation, created_at, lease_or_new, op, prefix};
use crate::{Error, validate};

pub(crate) use observe::observe;

/// The given key does not belong to the current leader.
const NOT_LEADER: &str = "election: not leader";
/// There is no leader.
const NO_LEADER: &str = "election: no leader";
const MISSING_LEADER_KEY: &str = r#""leader" field must be provided"#;

impl Unary for CampaignRequest {
    const WAITS: bool = true;
    type Reply = CampaignResponse;

    async fn run(self, call: &Call) -> Result<CampaignResponse, Error> {
        // Boxed, because it would increase the future of all other calls.
        Box::pin(campaign(call, self)).await
    }
}

async fn campaign(call: &Call, request: CampaignRequest) -> Result<CampaignResponse, Error> {
    let CampaignRequest { name, lease, value } = request;
    let entered = Candidate::enter(call, &name, lease, value.clone()).await;
    let candidate = entered.map_err(Error::through_client)?;
    if let Err(error) = wait_until_elected(call, &candidate, value).await {
        candidate.withdraw().await;
        return Err(error.into_error(NOT_LEADER));
    }
    let (header, rev, lease) = (Some(candidate.header), candidate.revision, candidate.lease);
    // The name shares the buffer of the request, which is released with the response.
    let leader = LeaderKey { name, key: candidate.keep(), rev, lease };
    Ok(CampaignResponse { header, leader: Some(leader) })
}

/// Waits until the candidate is the leader. `value` is the value that it proclaims.
async fn wait_until_elected(call: &Call, candidate: &Candidate, value: Bytes) -> Result<(), WaitError> {
    if candidate.found.as_ref().is_some_and(|found| found.value != value) {
        let request = proclamation(candidate.key.clone(), candidate.revision, value, candidate.lease);
        let changed = call.complete(call.replica.txn(&call.caller, request)).await;
        if !changed.map_err(Error::through_client)?.succeeded {
            return Err(WaitError::Gone);
        }
    }
    candidate.wait_until_first(call).await
}

impl Unary for ProclaimRequest {
    type Reply = ProclaimResponse;

    async fn run(self, call: &Call) -> Result<ProclaimResponse, Error> {
        let Some(LeaderKey { key, rev, lease, .. }) = self.leader else { return Err(missing()) };
        let lease = lease_or_new(&*call.replica, &call.caller, lease).await.map_err(Error::through_client)?;
        // Boxed, because it would increase the future of all other calls.
        let response = Box::pin(transact(call, proclamation(key, rev, self.value, lease))).await?;
        if !response.succeeded {
            return Err(Error::Unknown(NOT_LEADER.into()));
        }
        Ok(ProclaimResponse { header: response.header })
    }
}

fn proclamation(key: Bytes, revision: i64, value: Bytes, lease: i64) -> TxnRequest {
    let put = PutRequest { key: key.clone(), value, lease, ..PutRequest::default() };
    TxnRequest {
        compare: vec![created_at(key, revision)],
        success: vec![op(Request::RequestPut(put))],
        failure: Vec::new(),
    }
}

impl Unary for ResignRequest {
    type Reply = ResignResponse;

    /// Also succeeds if the client is no longer the leader.
    async fn run(self, call: &Call) -> Result<ResignResponse, Error> {
        let Some(LeaderKey { key, rev, .. }) = self.leader else { return Err(missing()) };
        let delete = DeleteRangeRequest { key: key.clone(), ..DeleteRangeRequest::default() };
        let request = TxnRequest {
            compare: vec![created_at(key, rev)],
            success: vec![op(Request::RequestDeleteRange(delete))],
            failure: Vec::new(),
        };
        Ok(ResignResponse { header: Box::pin(transact(call, request)).await?.header })
    }
}

/// Executes a transaction with a key from the client. The response has a complete header.
async fn transact(call: &Call, request: TxnRequest) -> Result<TxnResponse, Error> {
    validate::txn(&request, 1).map_err(Error::through_client)?;
    let response = call.complete(call.replica.txn(&call.caller, request)).await;
    let mut response = response.map_err(Error::through_client)?;
    call.fill(&mut response.header);
    Ok(response)
}

impl Unary for LeaderRequest {
    type Reply = LeaderResponse;

    async fn run(self, call: &Call) -> Result<LeaderResponse, Error> {
        let RangeResponse { header, kvs, .. } = leader(call, &prefix(&self.name), false).await?;
        match kvs.into_iter().next() {
            Some(kv) => Ok(LeaderResponse { header, kv: Some(kv) }),
            None => Err(Error::Unknown(NO_LEADER.into())),
        }
    }
}

/// Reads the key of the leader. The response has a complete header.
async fn leader(call: &Call, prefix: &Bytes, serializable: bool) -> Result<RangeResponse, Error> {
    let request = RangeRequest { serializable, ..by_creation(prefix, SortOrder::Ascend) };
    let mut found = call.read_range(request).await.map_err(Error::through_client)?;
    call.fill(&mut found.header);
    Ok(found)
}

fn missing() -> Error {
    Error::Unknown(MISSING_LEADER_KEY.into())
}
