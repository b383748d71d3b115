//! Serves requests for leases: the leader directly, and other members with a request to the leader.

mod authorize;
pub(crate) mod expiry;
mod list;
pub(crate) mod metrics;
mod parts;
mod peers;

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use etcd_api::{Caller, Error, RequestTimings, Wait};
use etcd_apply::{Request, Response};
use etcd_consensus::Role;
use etcd_failpoints::{Failpoint, reach_async};
use etcd_lease::{LeaseId, Renewed};
use etcd_proto::etcdserverpb::{
    LeaseCheckpoint, LeaseCheckpointRequest, LeaseGrantRequest, LeaseGrantResponse, LeaseRevokeRequest,
    LeaseTimeToLiveResponse,
};
use tokio::time::{sleep, timeout};

pub(crate) use crate::leases::parts::{LeaseDeps, LeaseOptions};
use crate::replica::ServerReplica;
use crate::replica::errors::unexpected;

/// The maximum time that a request waits until all entries that were committed before it are applied.
///
/// Source: etcd `server/etcdserver/v3_server.go` `applyTimeout`.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause between two attempts to reach the leader.
const PAUSE: Duration = Duration::from_millis(50);

/// The reason why the leader did not answer a request for a lease.
pub(crate) enum RenewError {
    NotFound,
    NotPrimary,
    /// The member has not applied all committed entries, or could not confirm in time that it is still the leader.
    Behind,
    /// A checkpoint could not be reset.
    Other(Error),
}

impl ServerReplica {
    pub(crate) fn leases(&self) -> &LeaseDeps {
        &self.0.leases
    }

    pub(crate) async fn grant(
        &self,
        caller: &Caller,
        mut request: LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, Error> {
        while request.id == LeaseId::NONE.get() {
            request.id = (self.0.ids.next() & (u64::MAX >> 1)).cast_signed();
        }
        request.ttl = request.ttl.max(self.leases().options.min_ttl);
        match self.propose(caller, Request::LeaseGrant(request)).await? {
            Response::LeaseGrant(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    pub(crate) async fn renew(&self, id: i64) -> Result<i64, Error> {
        // Most renewals end here. The leader renews a lease without any other member.
        if let Some(ttl) = self.renew_at_once(id).await {
            return Ok(ttl);
        }
        let renew = async {
            loop {
                let outcome = match self.leader() {
                    // Boxed, because it is rare and large.
                    Leader::Here => Box::pin(self.renew_here(id)).await,
                    Leader::At(urls) => self.renew_there(&urls, id).await,
                    Leader::None => Err(RenewError::NotPrimary),
                };
                match outcome {
                    Ok(ttl) => return Ok(ttl),
                    Err(RenewError::NotFound) => return Err(Error::LeaseNotFound),
                    Err(RenewError::Behind) => return Err(Error::TimeoutWaitAppliedIndex),
                    Err(RenewError::Other(error)) => return Err(error),
                    Err(RenewError::NotPrimary) => self.await_leader().await,
                }
            }
        };
        Box::pin(self.within_request_time(renew)).await
    }

    /// Returns the remaining time of a lease, which only the leader knows. The response has no keys.
    pub(crate) async fn time_to_live(&self, id: i64) -> Result<LeaseTimeToLiveResponse, Error> {
        let began = Instant::now();
        Wait::Leader.begin();
        let ask = async {
            loop {
                let outcome = match self.leader() {
                    Leader::Here => {
                        match self.time_to_live_here(id, Failpoint::BeforeLookupWhenLeaseTimeToLive).await {
                            Err(RenewError::NotPrimary) => return Err(Error::LeaderChanged),
                            outcome => outcome,
                        }
                    }
                    Leader::At(urls) => self.time_to_live_there(&urls, id).await,
                    Leader::None => Err(RenewError::NotPrimary),
                };
                match outcome {
                    Ok(found) => return Ok(found),
                    Err(RenewError::NotFound) => return Err(Error::LeaseNotFound),
                    Err(RenewError::Behind) => return Err(Error::TimeoutWaitAppliedIndex),
                    Err(RenewError::Other(error)) => return Err(error),
                    Err(RenewError::NotPrimary) => self.await_leader().await,
                }
            }
        };
        // Boxed, because the future of a request to another member is large, and would increase the size of all
        // calls.
        let found = Box::pin(self.within_request_time(ask)).await;
        if matches!(found, Ok(_) | Err(Error::LeaseNotFound)) {
            RequestTimings { confirm: began.elapsed().into(), ..RequestTimings::default() }.report();
        }
        found
    }

    /// Revokes an expired lease. Only the leader of `term` can do this: after a new election, the new leader may have
    /// renewed the lease.
    pub(crate) async fn revoke_expired(&self, id: LeaseId, term: u64) -> Result<(), Error> {
        let request = Request::LeaseRevoke(LeaseRevokeRequest { id: id.get() });
        match self.propose_as_leader(request, term).await {
            Ok(_) => self.leases().count_expired(),
            // A client has already revoked the lease.
            Err(Error::LeaseNotFound) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Stores the remaining TTLs of leases in the log.
    pub(crate) async fn checkpoint(&self, leases: &[(LeaseId, i64)], term: u64) -> Result<(), Error> {
        let checkpoints = leases
            .iter()
            .map(|(id, remaining_ttl)| LeaseCheckpoint { id: id.get(), remaining_ttl: *remaining_ttl })
            .collect();
        let request = Request::LeaseCheckpoint(LeaseCheckpointRequest { checkpoints });
        self.propose_as_leader(request, term).await.map(drop)
    }

    async fn renew_at_once(&self, id: i64) -> Option<i64> {
        let leases = self.leases();
        if !leases.options.fast_keep_alive || self.leader_term().is_none() || !self.0.raft.is_ticking() {
            return None;
        }
        reach_async(Failpoint::BeforeCheckpointInLeaseRenew).await;
        let renewed = leases.lessor.lock().renew(LeaseId::new(id), leases.now());
        match renewed {
            Ok(Renewed { ttl, has_checkpoint: false }) => {
                leases.lessor.count_renewal();
                Some(ttl)
            }
            _ => None,
        }
    }

    async fn renew_here(&self, id: i64) -> Result<i64, RenewError> {
        let term = self.caught_up().await?;
        let leases = self.leases();
        loop {
            // Registered before the lookup, so that no change is missed.
            let mut changed = std::pin::pin!(leases.changed.notified());
            changed.as_mut().enable();
            reach_async(Failpoint::BeforeCheckpointInLeaseRenew).await;
            if self.leader_term() != Some(term) {
                return Err(RenewError::NotPrimary);
            }
            let renewed = leases.lessor.lock().renew(LeaseId::new(id), leases.now());
            match renewed {
                Ok(renewed) => {
                    if renewed.has_checkpoint {
                        self.checkpoint(&[(LeaseId::new(id), 0)], term).await.map_err(RenewError::Other)?;
                    }
                    leases.lessor.count_renewal();
                    return Ok(renewed.ttl);
                }
                // Waits until the lease and its keys are deleted.
                Err(etcd_lease::RenewError::Expired) => changed.await,
                Err(etcd_lease::RenewError::NotFound) => return Err(RenewError::NotFound),
                Err(_) => return Err(RenewError::NotPrimary),
            }
        }
    }

    /// Looks up a lease on the leader. `place` is the failpoint before the lookup.
    async fn time_to_live_here(
        &self,
        id: i64,
        place: Failpoint,
    ) -> Result<LeaseTimeToLiveResponse, RenewError> {
        self.caught_up().await?;
        reach_async(place).await;
        let leases = self.leases();
        let found = leases.lessor.lock().time_to_live(LeaseId::new(id), leases.now());
        let found = found.ok_or(RenewError::NotFound)?;
        let ttl = found.remaining.ok_or(RenewError::NotPrimary)?;
        Ok(LeaseTimeToLiveResponse { header: None, id, ttl, granted_ttl: found.granted, keys: Vec::new() })
    }

    /// Waits until all committed entries are applied. Returns the term if this member is the leader and measures the
    /// time of leases.
    async fn caught_up(&self) -> Result<u64, RenewError> {
        match timeout(APPLY_TIMEOUT, self.0.raft.read_index()).await {
            Ok(Ok(_)) => self.leader_term().ok_or(RenewError::NotPrimary),
            Ok(Err(_)) => Err(RenewError::Other(Error::Stopped)),
            Err(_) => Err(RenewError::Behind),
        }
    }

    /// Returns the term if this member is the leader and measures the time of leases.
    fn leader_term(&self) -> Option<u64> {
        let measured = self.leases().measured_term.load(Ordering::Acquire);
        let status = self.0.raft.status();
        (measured != 0 && status.role == Role::Leader && status.term == measured).then_some(measured)
    }

    pub(crate) fn leader(&self) -> Leader {
        let leader = self.0.raft.status().leader;
        if leader == self.0.member_id.get() {
            return Leader::Here;
        }
        match self.0.cluster.get().member(etcd_membership::MemberId::new(leader)) {
            Some(member) => Leader::At(member.peer_urls.clone()),
            None => Leader::None,
        }
    }

    /// Waits a short time for a new leader, or until the leader measures the time of leases.
    pub(crate) async fn await_leader(&self) {
        sleep(PAUSE).await;
    }

    async fn within_request_time<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        match timeout(self.0.options.request_timeout, work).await {
            Ok(outcome) => outcome,
            Err(_) if self.0.raft.status().leader == 0 => Err(Error::NoLeader),
            Err(_) => Err(Error::Timeout),
        }
    }
}

/// The current leader.
pub(crate) enum Leader {
    Here,
    /// Another member, with these peer URLs.
    At(Vec<String>),
    /// The leader is not known.
    None,
}
