//! Serves requests for leases: the leader directly, and other members with a request to the leader.

mod authorize;
mod expiry;
mod list;
mod metrics;
mod peers;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use etcd_api::{Caller, Error, RequestTimings, Wait};
use etcd_apply::{Leases, Request};
use etcd_auth::{Identity, ROOT};
use etcd_consensus::Role;
use etcd_failpoints::{Failpoint, reach_async};
use etcd_lease::{LeaseId, RenewError, Renewed};
use etcd_proto::etcdserverpb::{
    LeaseCheckpoint, LeaseCheckpointRequest, LeaseGrantRequest, LeaseTimeToLiveResponse,
};
use etcd_transport::LeaseClient;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::auth::Authenticator;
use crate::log::{LEADER_RETRY, Leader, ReplicatedLog};

/// The maximum time that a request waits until all entries that were committed before it are applied.
///
/// Source: etcd `server/etcdserver/v3_server.go` `applyTimeout`.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// Options for leases.
#[derive(Debug, Clone)]
pub(crate) struct LeaseOptions {
    /// The minimum TTL in seconds. Grants with a shorter TTL get this one.
    pub(crate) min_ttl: i64,
    /// The time that is added to all leases when a new leader starts to measure their time.
    pub(crate) extend: Duration,
    /// Whether the renewal of a known lease does not wait until all committed entries are applied.
    pub(crate) fast_keep_alive: bool,
}

/// The leases of this member, and their clock.
pub(crate) struct LeaseManager {
    log: Arc<ReplicatedLog>,
    auth: Arc<Authenticator>,
    pub(crate) lessor: Leases,
    /// Notified when a lease is granted or revoked.
    changed: Arc<Notify>,
    client: LeaseClient,
    options: LeaseOptions,
    /// The start of the clock for the times of leases.
    origin: Instant,
    /// The term in which this member measures the time of leases, or 0 if it does not.
    measured_term: AtomicU64,
    /// The number of leases that this member has revoked because they expired.
    expired: AtomicU64,
}

/// The reason why the leader did not handle a request for a lease.
enum LeaderError {
    NotFound,
    NotPrimary,
    /// The member has not applied all committed entries, or could not confirm in time that it is still the leader.
    Behind,
    /// A checkpoint could not be reset.
    Other(Error),
}

impl LeaseManager {
    pub(crate) fn new(
        log: Arc<ReplicatedLog>,
        auth: Arc<Authenticator>,
        lessor: Leases,
        changed: Arc<Notify>,
        options: LeaseOptions,
    ) -> Self {
        let (client, origin) = (log.transport.lease_client(), Instant::now());
        Self {
            log,
            auth,
            lessor,
            changed,
            client,
            options,
            origin,
            measured_term: AtomicU64::new(0),
            expired: AtomicU64::new(0),
        }
    }

    /// Returns the log entry for a grant. It has an id, and at least the minimum TTL.
    pub(crate) fn grant_entry(&self, mut request: LeaseGrantRequest) -> Request {
        while request.id == LeaseId::NONE.get() {
            request.id = (self.log.ids.next() & (u64::MAX >> 1)).cast_signed();
        }
        request.ttl = request.ttl.max(self.options.min_ttl);
        Request::LeaseGrant(request)
    }

    /// Renews a lease, and returns its TTL in seconds.
    pub(crate) async fn renew(&self, caller: &Caller, id: i64) -> Result<i64, Error> {
        self.authorize_renewal(caller, id).await?;
        // Most renewals end here. The leader renews a lease without any other member.
        if let Some(ttl) = self.renew_at_once(id).await {
            return Ok(ttl);
        }
        let attempt = || async move {
            match self.log.leader() {
                // Boxed, because it is rare and large.
                Leader::Here => Box::pin(self.renew_here(id)).await,
                Leader::At(urls) => self.renew_there(&urls, id).await,
                Leader::None => Err(LeaderError::NotPrimary),
            }
        };
        Box::pin(self.retry(attempt)).await
    }

    /// Returns the remaining time of a lease, which only the leader knows. The response has no keys.
    pub(crate) async fn time_to_live(&self, id: i64) -> Result<LeaseTimeToLiveResponse, Error> {
        let began = Instant::now();
        Wait::Leader.begin();
        let attempt = || async move {
            match self.log.leader() {
                Leader::Here => {
                    match self.time_to_live_here(id, Failpoint::BeforeLookupWhenLeaseTimeToLive).await {
                        Err(LeaderError::NotPrimary) => Err(LeaderError::Other(Error::LeaderChanged)),
                        outcome => outcome,
                    }
                }
                Leader::At(urls) => self.time_to_live_there(&urls, id).await,
                Leader::None => Err(LeaderError::NotPrimary),
            }
        };
        // Boxed, because the future of a request to another member is large, and would increase the size of all
        // calls.
        let found = Box::pin(self.retry(attempt)).await;
        if matches!(found, Ok(_) | Err(Error::LeaseNotFound)) {
            RequestTimings { confirm: began.elapsed().into(), ..RequestTimings::default() }.report();
        }
        found
    }

    /// Stores the remaining TTLs of leases in the log.
    async fn checkpoint(&self, leases: &[(LeaseId, i64)], term: u64) -> Result<(), Error> {
        let checkpoints = leases
            .iter()
            .map(|(id, remaining_ttl)| LeaseCheckpoint { id: id.get(), remaining_ttl: *remaining_ttl })
            .collect();
        let request = Request::LeaseCheckpoint(LeaseCheckpointRequest { checkpoints });
        self.propose_as_leader(request, term).await
    }

    async fn renew_at_once(&self, id: i64) -> Option<i64> {
        if !self.options.fast_keep_alive || self.leader_term().is_none() || !self.log.raft.is_ticking() {
            return None;
        }
        reach_async(Failpoint::BeforeCheckpointInLeaseRenew).await;
        let renewed = self.lessor.lock().renew(LeaseId::new(id), self.now());
        match renewed {
            Ok(Renewed { ttl, has_checkpoint: false }) => {
                self.lessor.count_renewal();
                Some(ttl)
            }
            _ => None,
        }
    }

    async fn renew_here(&self, id: i64) -> Result<i64, LeaderError> {
        let term = self.caught_up().await?;
        loop {
            // Registered before the lookup, so that no change is missed.
            let mut changed = std::pin::pin!(self.changed.notified());
            changed.as_mut().enable();
            reach_async(Failpoint::BeforeCheckpointInLeaseRenew).await;
            if self.leader_term() != Some(term) {
                return Err(LeaderError::NotPrimary);
            }
            let renewed = self.lessor.lock().renew(LeaseId::new(id), self.now());
            match renewed {
                Ok(renewed) => {
                    if renewed.has_checkpoint {
                        self.checkpoint(&[(LeaseId::new(id), 0)], term).await.map_err(LeaderError::Other)?;
                    }
                    self.lessor.count_renewal();
                    return Ok(renewed.ttl);
                }
                // Waits until the lease and its keys are deleted.
                Err(RenewError::Expired) => changed.await,
                Err(RenewError::NotFound) => return Err(LeaderError::NotFound),
                Err(_) => return Err(LeaderError::NotPrimary),
            }
        }
    }

    /// Looks up a lease on the leader. `failpoint` is the failpoint before the lookup.
    async fn time_to_live_here(
        &self,
        id: i64,
        failpoint: Failpoint,
    ) -> Result<LeaseTimeToLiveResponse, LeaderError> {
        self.caught_up().await?;
        reach_async(failpoint).await;
        let found = self.lessor.lock().time_to_live(LeaseId::new(id), self.now());
        let found = found.ok_or(LeaderError::NotFound)?;
        let ttl = found.remaining.ok_or(LeaderError::NotPrimary)?;
        Ok(LeaseTimeToLiveResponse { header: None, id, ttl, granted_ttl: found.granted, keys: Vec::new() })
    }

    /// Waits until all committed entries are applied. Returns the term if this member is the leader and measures the
    /// time of leases.
    async fn caught_up(&self) -> Result<u64, LeaderError> {
        match timeout(APPLY_TIMEOUT, self.log.raft.read_index()).await {
            Ok(Ok(_)) => self.leader_term().ok_or(LeaderError::NotPrimary),
            Ok(Err(_)) => Err(LeaderError::Other(Error::Stopped)),
            Err(_) => Err(LeaderError::Behind),
        }
    }

    /// Returns the term if this member is the leader and measures the time of leases.
    fn leader_term(&self) -> Option<u64> {
        let measured = self.measured_term.load(Ordering::Acquire);
        let status = self.log.raft.status();
        (measured != 0 && status.role == Role::Leader && status.term == measured).then_some(measured)
    }

    /// Repeats a request until a leader handles it, or until it times out.
    async fn retry<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, LeaderError>>,
    {
        let attempts = async {
            loop {
                match attempt().await {
                    Ok(response) => return Ok(response),
                    Err(LeaderError::NotFound) => return Err(Error::LeaseNotFound),
                    Err(LeaderError::Behind) => return Err(Error::TimeoutWaitAppliedIndex),
                    Err(LeaderError::Other(error)) => return Err(error),
                    Err(LeaderError::NotPrimary) => {}
                }
                sleep(LEADER_RETRY).await;
            }
        };
        match timeout(self.log.request_timeout, attempts).await {
            Ok(outcome) => outcome,
            Err(_) if self.log.raft.status().leader == 0 => Err(Error::NoLeader),
            Err(_) => Err(Error::Timeout),
        }
    }

    /// Proposes a request of the member itself, as the leader of `term`.
    async fn propose_as_leader(&self, request: Request, term: u64) -> Result<(), Error> {
        let users = &self.auth.state;
        let who = users.is_enabled().then(|| Identity::new(ROOT, users.revision()));
        self.log.propose_as_leader(who, request, term).await.map(drop)
    }

    fn now(&self) -> Duration {
        self.origin.elapsed()
    }
}
