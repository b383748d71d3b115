//! Keeps leases alive.

use std::time::Duration;

use etcd_proto::etcdserverpb::{LeaseKeepAliveRequest, LeaseKeepAliveResponse};
use tokio::time::{Instant, sleep_until};

use super::{CallError, Client};

/// The pause after a failed renewal.
const PAUSE: Duration = Duration::from_millis(500);

impl Client {
    /// Renews a lease once. If the lease does not exist, the TTL in the response is 0.
    pub(crate) async fn renew(&self, id: i64) -> Result<LeaseKeepAliveResponse, CallError> {
        let request = tokio_stream::once(LeaseKeepAliveRequest { id });
        let mut responses = self.stream("/etcdserverpb.Lease/LeaseKeepAlive", request).await?;
        let response = responses.message().await?;
        response.ok_or_else(|| tonic::Status::unavailable("the server closed the stream").into())
    }
}

/// Renews a lease after each third of its TTL.
pub(crate) struct KeepAlive {
    client: Client,
    id: i64,
    next: Instant,
    /// The time at which the lease expires without a further renewal.
    deadline: Instant,
}

impl KeepAlive {
    pub(crate) fn new(client: Client, id: i64) -> Self {
        let now = Instant::now();
        let deadline = now + client.settings.dial_timeout + Duration::from_secs(1);
        Self { client, id, next: now, deadline }
    }

    /// Waits for the next renewal and returns its response. Returns `None` if the lease has expired or was
    /// revoked.
    pub(crate) async fn next(&mut self) -> Option<LeaseKeepAliveResponse> {
        loop {
            sleep_until(self.next).await;
            let left = self.deadline.saturating_duration_since(Instant::now());
            match self.client.within(left, self.client.renew(self.id)).await {
                Ok(response) if response.ttl <= 0 => return None,
                Ok(response) => {
                    let time = Duration::from_secs(response.ttl.unsigned_abs());
                    self.next = Instant::now() + time / 3;
                    self.deadline = Instant::now() + time;
                    return Some(response);
                }
                Err(_) if Instant::now() >= self.deadline => return None,
                Err(_) => self.next = Instant::now() + PAUSE,
            }
        }
    }

    /// Waits until the lease is lost.
    pub(crate) async fn until_lost(mut self) {
        while self.next().await.is_some() {}
    }
}
