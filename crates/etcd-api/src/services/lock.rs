//! The service `v3lockpb.Lock`.

use bytes::Bytes;
use etcd_proto::etcdserverpb::{DeleteRangeRequest, ResponseHeader};
use etcd_proto::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};

use crate::grpc::{Call, Unary};
use crate::services::candidate::{Candidate, WaitError};
use crate::{Error, validate};

/// The lease of the client has expired while it waited, or its key was deleted.
const SESSION_EXPIRED: &str = "mutex: session is expired";

impl Unary for LockRequest {
    const WAITS: bool = true;
    type Reply = LockResponse;

    async fn run(self, call: &Call) -> Result<LockResponse, Error> {
        // Boxed, because it would increase the future of all other calls.
        Box::pin(lock(call, self)).await
    }
}

async fn lock(call: &Call, LockRequest { name, lease }: LockRequest) -> Result<LockResponse, Error> {
    let entered = Candidate::enter(call, &name, lease, Bytes::new()).await;
    let candidate = entered.map_err(Error::through_client)?;
    match acquire(call, &candidate).await {
        Ok(header) => Ok(LockResponse { header: Some(header), key: candidate.keep() }),
        Err(error) => {
            candidate.withdraw().await;
            Err(error.into_error(SESSION_EXPIRED))
        }
    }
}

/// Waits until the candidate has the lock.
async fn acquire(call: &Call, candidate: &Candidate) -> Result<ResponseHeader, WaitError> {
    if candidate.is_first {
        return Ok(candidate.header);
    }
    candidate.wait_until_first(call).await?;
    // This member may not know yet that the lease has expired.
    let mut header = candidate.confirm().await?;
    call.fill(&mut header);
    Ok(header.unwrap_or_default())
}

impl Unary for UnlockRequest {
    type Reply = UnlockResponse;

    async fn run(self, call: &Call) -> Result<UnlockResponse, Error> {
        let request = DeleteRangeRequest { key: self.key, ..DeleteRangeRequest::default() };
        validate::delete_range(&request).map_err(Error::through_client)?;
        let deleted = call.complete(call.replica.delete_range(&call.caller, request));
        let deleted = deleted.await.map_err(Error::through_client)?;
        let mut header = deleted.header;
        call.fill(&mut header);
        Ok(UnlockResponse { header })
    }
}
