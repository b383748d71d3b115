//! Requests for leases between members. Only the leader measures the time of leases.

use async_trait::async_trait;
use etcd_failpoints::{Failpoint, reach_async};
use etcd_lease::LeaseId;
use etcd_mvcc::Budget;
use etcd_proto::etcdserverpb::LeaseTimeToLiveResponse;
use etcd_transport::{LeaderLeaseError, LeaseNode, LeaseRequestError};
use tokio::time::timeout;
use tracing::debug;

use super::{LeaderError, LeaseManager};

impl LeaseManager {
    pub(super) async fn renew_there(&self, urls: &[String], id: i64) -> Result<i64, LeaderError> {
        let timeout = self.log.request_timeout;
        for url in urls {
            // Without the gate, each renewal waits for a quorum, so the leader cannot renew a batch.
            let renewed = match self.options.fast_keep_alive {
                true => self.client.renew(url, id, timeout).await,
                false => self.client.renew_alone(url, id, timeout).await,
            };
            match renewed {
                Ok(ttl) => return Ok(ttl),
                Err(error) => check_final(url, &error)?,
            }
        }
        Err(LeaderError::NotPrimary)
    }

    pub(super) async fn time_to_live_there(
        &self,
        urls: &[String],
        id: i64,
    ) -> Result<LeaseTimeToLiveResponse, LeaderError> {
        for url in urls {
            match self.client.time_to_live(url, id, self.log.request_timeout).await {
                Ok(found) => return Ok(found),
                Err(error) => check_final(url, &error)?,
            }
        }
        Err(LeaderError::NotPrimary)
    }
}

/// Returns an error if the response of the leader is final. Otherwise, the request can be repeated.
fn check_final(url: &str, error: &LeaseRequestError) -> Result<(), LeaderError> {
    match error {
        LeaseRequestError::Refused(LeaderLeaseError::NotFound) => Err(LeaderError::NotFound),
        _ => {
            debug!(url, %error, "the leader did not answer a lease request");
            Ok(())
        }
    }
}

/// Serves other members if this member is the leader.
#[async_trait]
impl LeaseNode for LeaseManager {
    async fn renew(&self, id: i64) -> Result<i64, LeaderLeaseError> {
        if let Some(ttl) = self.try_renew(id).await {
            return Ok(ttl);
        }
        // Boxed, because it is rare and large.
        let renewed = Box::pin(timeout(self.log.request_timeout, self.renew_here(id))).await;
        renewed.unwrap_or(Err(LeaderError::Behind)).map_err(LeaderLeaseError::from)
    }

    async fn try_renew(&self, id: i64) -> Option<i64> {
        reach_async(Failpoint::BeforeServeHTTPLeaseRenew).await;
        self.renew_at_once(id).await
    }

    async fn time_to_live(&self, id: i64, keys: bool) -> Result<LeaseTimeToLiveResponse, LeaderLeaseError> {
        let mut found = self.time_to_live_here(id, Failpoint::BeforeLookupWhenForwardLeaseTimeToLive).await?;
        if keys {
            let keys = self.keys(LeaseId::new(id), &mut Budget::unlimited());
            found.keys =
                keys.map_err(|_unlimited| LeaderLeaseError::Behind)?.ok_or(LeaderLeaseError::NotFound)?;
        }
        Ok(found)
    }
}

impl From<LeaderError> for LeaderLeaseError {
    fn from(error: LeaderError) -> Self {
        match error {
            LeaderError::NotFound => Self::NotFound,
            LeaderError::NotPrimary => Self::NotPrimary,
            LeaderError::Behind | LeaderError::Other(_) => Self::Behind,
        }
    }
}
