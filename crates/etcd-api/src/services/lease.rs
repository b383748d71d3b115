//! The service `etcdserverpb.Lease`.

mod keep_alive;

use etcd_proto::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest,
    LeaseRevokeResponse, LeaseStatus, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};

use crate::grpc::{Call, Unary};
use crate::{Error, Reply};

pub(crate) use keep_alive::keep_alive;

impl Unary for LeaseGrantRequest {
    type Reply = LeaseGrantResponse;

    async fn run(self, call: &Call) -> Result<LeaseGrantResponse, Error> {
        let mut response = call.replica.lease_grant(&call.caller, self).await?;
        call.fill(&mut response.header);
        Ok(response)
    }
}

impl Unary for LeaseRevokeRequest {
    type Reply = LeaseRevokeResponse;

    async fn run(self, call: &Call) -> Result<LeaseRevokeResponse, Error> {
        let mut response = call.replica.lease_revoke(&call.caller, self).await?;
        call.fill(&mut response.header);
        Ok(response)
    }
}

impl Unary for LeaseTimeToLiveRequest {
    type Reply = Reply<LeaseTimeToLiveResponse>;

    /// If the lease does not exist, the TTL in the response is -1.
    async fn run(self, call: &Call) -> Result<Self::Reply, Error> {
        let id = self.id;
        let response = match call.replica.lease_time_to_live(&call.caller, self).await {
            Err(Error::LeaseNotFound) => {
                LeaseTimeToLiveResponse { id, ttl: -1, ..LeaseTimeToLiveResponse::default() }.into()
            }
            outcome => outcome?,
        };
        // The response of the leader has no header, or the header of the leader.
        let response = response.map(|response| LeaseTimeToLiveResponse { header: None, ..response });
        Ok(call.fill_response(response, |response| &mut response.header))
    }
}

impl Unary for LeaseLeasesRequest {
    type Reply = Reply<LeaseLeasesResponse>;

    async fn run(self, call: &Call) -> Result<Self::Reply, Error> {
        let response = call.replica.leases(&call.caller).await?.map(|ids| LeaseLeasesResponse {
            header: None,
            leases: ids.into_iter().map(|id| LeaseStatus { id }).collect(),
        });
        Ok(call.fill_response(response, |response| &mut response.header))
    }
}
