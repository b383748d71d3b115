//! Keeps leases alive.

use std::time::Duration;

use etcd_proto::etcdserverpb::{LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse};
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;

use crate::table::Kind;
use crate::{Call, CallError, Client, calls};

const KEEP_ALIVE: Call<LeaseKeepAliveRequest, LeaseKeepAliveResponse> =
    Call::new("/etcdserverpb.Lease/LeaseKeepAlive", Kind::Stream);

/// The pause after a failed renewal.
const PAUSE: Duration = Duration::from_millis(500);

/// The time that a member gets for a renewal even if the lease expires soon.
const MIN_ATTEMPT: Duration = Duration::from_secs(1);

impl Client {
    /// Renews a lease once. If the lease does not exist, the TTL in the response is 0.
    ///
    /// # Errors
    /// As [`Client::stream`].
    pub async fn renew(&self, id: i64) -> Result<LeaseKeepAliveResponse, CallError> {
        self.call_without_limit(&KEEP_ALIVE, LeaseKeepAliveRequest { id }).await
    }
}

/// A lease that a task keeps alive until this is dropped. It then expires after its TTL, with its keys.
#[derive(Debug)]
pub struct Session {
    lease: i64,
    renewals: AbortOnDropHandle<()>,
}

impl Session {
    /// Grants a lease with a TTL in seconds. The TTL should be longer than the election of a leader takes.
    ///
    /// # Errors
    /// As [`Client::call_without_limit`].
    pub async fn open(client: &Client, ttl: i64) -> Result<Self, CallError> {
        // The server counts from the grant, not from the arrival of its response.
        let sent = Instant::now();
        let granted =
            client.call_without_limit(&calls::LEASE_GRANT, LeaseGrantRequest { ttl, id: 0 }).await?;
        let mut renewals = KeepAlive::new(client.clone(), granted.id);
        renewals.extend(sent, granted.ttl);
        let task = tokio::spawn(async move { while renewals.next().await.is_some() {} });
        Ok(Self { lease: granted.id, renewals: AbortOnDropHandle::new(task) })
    }

    /// Returns the id of the lease, for the keys that are attached to it.
    pub const fn lease(&self) -> i64 {
        self.lease
    }

    /// Waits until the lease was revoked, or could not be renewed within its TTL.
    ///
    /// Cancel safety: it can be called again.
    pub async fn lost(&mut self) {
        if !self.renewals.is_finished() {
            // The task is only aborted when this is dropped.
            let _ended = (&mut self.renewals).await;
        }
    }
}

/// Renews an existing lease after each third of its TTL, while [`KeepAlive::next`] is called.
#[derive(Debug)]
pub struct KeepAlive {
    client: Client,
    id: i64,
    next: Instant,
    /// The time at which the lease expires without a further renewal.
    deadline: Instant,
}

impl KeepAlive {
    /// Begins with a renewal. The TTL is not known before it, so its time limit is `dial_timeout` and a second.
    #[must_use]
    pub fn new(client: Client, id: i64) -> Self {
        let now = Instant::now();
        let deadline = now + client.settings.dial_timeout + Duration::from_secs(1);
        Self { client, id, next: now, deadline }
    }

    /// Waits for the next renewal and returns its response. Returns `None` if the lease has expired or was
    /// revoked. Failed renewals are repeated until then.
    pub async fn next(&mut self) -> Option<LeaseKeepAliveResponse> {
        loop {
            sleep_until(self.next).await;
            let sent = Instant::now();
            let left = self.deadline.saturating_duration_since(sent);
            // A frozen member must leave time for another one.
            let limit =
                if self.client.has_alternatives() { (left / 2).max(MIN_ATTEMPT).min(left) } else { left };
            match self.client.within(limit, self.client.renew(self.id)).await {
                Ok(response) if response.ttl <= 0 => return None,
                Ok(response) => {
                    self.extend(sent, response.ttl);
                    return Some(response);
                }
                Err(_) if Instant::now() >= self.deadline => return None,
                Err(_) => self.next = self.deadline.min(Instant::now() + PAUSE),
            }
        }
    }

    fn extend(&mut self, since: Instant, ttl: i64) {
        let ttl = Duration::from_secs(u32::try_from(ttl).unwrap_or(u32::MAX).into());
        (self.next, self.deadline) = (since + ttl / 3, since + ttl);
    }
}
