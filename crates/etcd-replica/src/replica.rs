//! Implements the traits of the API for this member: proposals, reads and status.

mod accounts;
mod backup;
mod cursor;
mod maintenance;
mod proposals;
mod ranges;
mod responses;

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use async_trait::async_trait;
use etcd_api::{
    Caller, Error, KeyspaceHash, MemberView, MembersError, Membership, RangeCursor, Replica, ReplicaStatus,
    Reply,
};
use etcd_apply::{AlarmState, Request, Response, has_ranges, leaves_out_ranges};
use etcd_auth::Identity;
use etcd_lease::LeaseId;
use etcd_membership::{Change, ClusterId, Member};
use etcd_metrics::{FROM_100_US, Histogram};
use etcd_mvcc::{Budget, RangeError, Store};
use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{
    AlarmMember, CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
    LeaseGrantRequest, LeaseGrantResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse, PutRequest, PutResponse, RangeRequest, RequestOp, ResponseHeader, TxnRequest,
    TxnResponse, request_op,
};
use etcd_storage::Storage;
use etcd_telemetry::traces::Step;
use etcd_watch::Hub;
use opentelemetry::KeyValue;
use prometheus_client::registry::Registry;
use tokio::sync::Semaphore;

use crate::auth::Authenticator;
use crate::autopilot::monitor::AutopilotMonitor;
use crate::engine::metrics::HashTimes;
use crate::errors::{range_error, unexpected};
use crate::leases::LeaseManager;
use crate::log::ReplicatedLog;
use crate::membership::MembershipManager;
use crate::quota::limit::Quota;
use crate::quota::rewrites::Rewrites;
use crate::replica::cursor::Cursor;
use crate::replica::ranges::is_serializable;
use crate::replica::responses::Rows;
use crate::response_limits::wait_for_capacity;
use crate::versions::{VersionManager, storage_version};
use crate::{API_VERSION, spans};

/// The maximum number of concurrent hashes of the key space. Each of them reads all keys.
const HASHES_AT_ONCE: usize = 2;

/// The span event that marks the end of the wait in a linearizable read. The text is etcd's.
const UP_TO_DATE: &str = "agreement among raft nodes before linearized reading";

/// The API's access to this member. It handles keys itself, and passes other subjects to their managers. Clones share it.
#[derive(Clone)]
pub(crate) struct ServerReplica(Arc<Inner>);

struct Inner {
    deps: ReplicaDeps,
    hashes: Semaphore,
    /// Allows one count of the usage at a time, which limits its memory.
    usage: Arc<Semaphore>,
    /// The duration of reading ranges that are sent in one message: first the failed ones, then the successful ones.
    range_times: [Histogram; 2],
    hash_times: HashTimes,
    /// Set when this member has raised its `NOSPACE` alarm. The periodic task in `quota` resets it.
    has_raised_alarm: AtomicBool,
    /// Each large response that is waiting or being read holds a reference.
    deferred: Arc<()>,
    /// The sizes of values that are stored again.
    rewrites: Rewrites,
}

impl Deref for Inner {
    type Target = ReplicaDeps;

    fn deref(&self) -> &ReplicaDeps {
        &self.deps
    }
}

/// The parts of a member that a replica uses.
pub(crate) struct ReplicaDeps {
    pub(crate) cluster_id: ClusterId,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) auth: Arc<Authenticator>,
    pub(crate) leases: Arc<LeaseManager>,
    pub(crate) membership: Arc<MembershipManager>,
    pub(crate) versions: Arc<VersionManager>,
    pub(crate) store: Store,
    pub(crate) hub: Hub,
    pub(crate) storage: Storage,
    pub(crate) alarms: AlarmState,
    pub(crate) quota: Quota,
    pub(crate) monitor: Option<AutopilotMonitor>,
}

impl ServerReplica {
    pub(crate) fn new(deps: ReplicaDeps, registry: &mut Registry) -> Self {
        let hashes = Semaphore::new(HASHES_AT_ONCE);
        let range_times = [false, true].map(|_| Histogram::new(&FROM_100_US));
        let has_raised_alarm = AtomicBool::new(false);
        let inner = Inner {
            deps,
            hashes,
            usage: Arc::new(Semaphore::new(1)),
            range_times,
            hash_times: HashTimes::default(),
            has_raised_alarm,
            deferred: Arc::default(),
            rewrites: Rewrites::default(),
        };
        inner.hash_times.register(registry);
        Self(Arc::new(inner))
    }

    /// Returns the durations of reading ranges: first the failed ones, then the successful ones.
    pub(crate) fn range_times(&self) -> &[Histogram; 2] {
        &self.0.range_times
    }

    async fn read_txn(&self, caller: &Caller, request: TxnRequest) -> Result<Reply<TxnResponse>, Error> {
        let mut step = spans::txn(&request, true);
        self.0.log.barrier(is_serializable(&request)).await?;
        if !is_serializable(&request) {
            step.event(UP_TO_DATE);
        }
        let state = &self.0.auth.state;
        let who =
            self.0.auth.check(caller, |_, who| state.authorize_txn(who, &request, &|_, _| None)).await?;
        let mut decided = None;
        self.read(who, move |replica, budget| {
            let response = match &mut decided {
                Some(response) => response,
                none => none.insert(replica.0.store.read_txn(&request, budget)?),
            };
            response.read(budget)
        })
    }

    /// Adds the keys of the lease to a response of the leader. All members know the keys, so the leader does not send
    /// them.
    async fn with_keys(
        &self,
        caller: &Caller,
        found: LeaseTimeToLiveResponse,
    ) -> Result<Reply<LeaseTimeToLiveResponse>, Error> {
        let who = self.0.leases.authorize_keys(caller, found.id).await?;
        self.read(who, move |replica, budget| {
            let id = found.id;
            Ok(match replica.0.leases.keys(LeaseId::new(id), budget)? {
                Some(keys) => LeaseTimeToLiveResponse { keys, ..found.clone() },
                // The lease has ended meanwhile.
                None => LeaseTimeToLiveResponse { id, ttl: -1, ..LeaseTimeToLiveResponse::default() },
            })
        })
    }

    /// Waits until a range can be read, and checks the permission. Returns the user.
    async fn prepare_range(
        &self,
        caller: &Caller,
        request: &RangeRequest,
        step: &mut Step,
    ) -> Result<Option<Identity>, Error> {
        self.0.log.barrier(request.serializable).await?;
        if !request.serializable {
            step.event(UP_TO_DATE);
        }
        self.0.auth.check(caller, |users, who| users.may_read(who, &request.key, &request.range_end)).await
    }

    /// Reads a range and records the duration.
    fn read_range(
        &self,
        request: &RangeRequest,
        budget: &mut Budget<'_>,
    ) -> Result<EncodedRange, RangeError> {
        let begun = Instant::now();
        let read = self.0.store.range_within(request, budget);
        // An `OverBudget` range is read again with a larger budget.
        if !matches!(read, Err(RangeError::OverBudget)) {
            self.0.range_times[usize::from(read.is_ok())].observe(begun.elapsed());
        }
        read
    }
}

#[async_trait]
impl Replica for ServerReplica {
    async fn range(&self, caller: &Caller, request: RangeRequest) -> Result<Reply<EncodedRange>, Error> {
        let mut step = spans::range(&request);
        let who = self.prepare_range(caller, &request, &mut step).await?;
        self.read(who, move |replica, budget| replica.read_range(&request, budget))
    }

    async fn authorize_range(&self, caller: &Caller, request: &RangeRequest) -> Result<(), Error> {
        self.prepare_range(caller, request, &mut spans::range(request)).await.map(drop)
    }

    async fn open_range(
        &self,
        caller: &Caller,
        request: RangeRequest,
    ) -> Result<Option<Box<dyn RangeCursor>>, Error> {
        let mut step = spans::range(&request);
        let who = self.prepare_range(caller, &request, &mut step).await?;
        let reader = self.0.store.range_reader(request).map_err(range_error)?;
        // The revision to read is fixed now, so later changes of users have no effect.
        self.0.auth.check_auth_revision(who.as_ref())?;
        Ok(reader.map(|reader| -> Box<dyn RangeCursor> { Box::new(Cursor(reader)) }))
    }

    async fn put(&self, caller: &Caller, request: PutRequest) -> Result<PutResponse, Error> {
        match self.propose(caller, Request::Put(request)).await? {
            // The response contains at most one row.
            Response::Put(mut response) => {
                if response.has_reads() {
                    wait_for_capacity().await.map_err(Error::after_a_change)?;
                }
                response.read(&mut Budget::unlimited()).map_err(|error| range_error(error).after_a_change())
            }
            other => Err(unexpected(&other)),
        }
    }

    async fn delete_range(
        &self,
        caller: &Caller,
        request: DeleteRangeRequest,
    ) -> Result<Reply<DeleteRangeResponse>, Error> {
        let lazy = |response| match response {
            Response::DeleteRange(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        };
        if request.prev_kv {
            let op = RequestOp { request: Some(request_op::Request::RequestDeleteRange(request.clone())) };
            let reads = TxnRequest { success: vec![op], ..TxnRequest::default() };
            let rows = Box::pin(self.rows(caller, &reads)).await?;
            if rows != Rows::Few {
                return Ok(self.write_later(caller, rows, reads, Request::DeleteRange(request), lazy));
            }
        }
        self.read_after_write(lazy(self.propose(caller, Request::DeleteRange(request)).await?)?).await
    }

    async fn txn(&self, caller: &Caller, request: TxnRequest) -> Result<Reply<TxnResponse>, Error> {
        if etcd_mvcc::is_read_only(&request) {
            return self.read_txn(caller, request).await;
        }
        if leaves_out_ranges(self.0.log.cluster.get().version()) && has_ranges(&request) {
            Box::pin(self.check_ranges(caller, &request)).await?;
        }
        let lazy = |response| match response {
            Response::Txn(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        };
        let rows = self.rows(caller, &request).await?;
        if rows != Rows::Few {
            return Ok(self.write_later(caller, rows, request.clone(), Request::Txn(request), lazy));
        }
        self.read_after_write(lazy(self.propose(caller, Request::Txn(request)).await?)?).await
    }

    async fn compact(
        &self,
        caller: &Caller,
        request: CompactionRequest,
    ) -> Result<CompactionResponse, Error> {
        let physical = request.physical;
        match self.propose(caller, Request::Compaction(request)).await? {
            Response::Compaction { mut response, progress } => {
                if physical {
                    let (done, ended) = tokio::sync::oneshot::channel();
                    progress.on_end(move || _ = done.send(()));
                    ended.await.map_err(|_| Error::Stopped)?;
                }
                response.header = header(self.0.store.revision());
                Ok(response)
            }
            other => Err(unexpected(&other)),
        }
    }

    async fn lease_grant(
        &self,
        caller: &Caller,
        request: LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, Error> {
        match self.propose(caller, self.0.leases.grant_entry(request)).await? {
            Response::LeaseGrant(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    async fn lease_revoke(
        &self,
        caller: &Caller,
        request: LeaseRevokeRequest,
    ) -> Result<LeaseRevokeResponse, Error> {
        match self.propose(caller, Request::LeaseRevoke(request)).await? {
            Response::LeaseRevoke(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    async fn lease_renew(&self, caller: &Caller, id: i64) -> Result<i64, Error> {
        let _step = Step::begin("lease_renew", || vec![KeyValue::new("id", id)]);
        self.0.leases.renew(caller, id).await
    }

    async fn lease_time_to_live(
        &self,
        caller: &Caller,
        request: LeaseTimeToLiveRequest,
    ) -> Result<Reply<LeaseTimeToLiveResponse>, Error> {
        let found = self.0.leases.time_to_live(request.id).await?;
        if request.keys { self.with_keys(caller, found).await } else { Ok(found.into()) }
    }

    async fn leases(&self, caller: &Caller) -> Result<Reply<Vec<i64>>, Error> {
        self.0.leases.list(caller).await
    }

    async fn hash_kv(&self, revision: i64) -> Result<KeyspaceHash, Error> {
        let _permit = self.0.hashes.acquire().await.map_err(|_| Error::Stopped)?;
        let store = self.0.store.clone();
        let begun = Instant::now();
        let hashing = tokio::task::spawn_blocking(move || store.hash_kv(revision));
        let hash = hashing.await.map_err(|_| Error::Stopped)?.map_err(range_error)?;
        self.0.hash_times.revision.observe(begun.elapsed());
        Ok(KeyspaceHash {
            hash: hash.hash,
            compact_revision: hash.compact_revision,
            hash_revision: hash.hash_revision,
            // If no revision was requested, clients use the revision in the header as that of the hash, as in etcd.
            revision: if revision > 0 { self.0.store.revision() } else { hash.hash_revision },
        })
    }

    async fn linearize(&self) -> Result<(), Error> {
        self.0.log.barrier(false).await
    }

    fn watch(&self) -> Result<etcd_watch::Stream, Error> {
        Ok(self.0.hub.stream())
    }

    fn members(&self) -> Vec<Member> {
        self.0.log.cluster.members()
    }

    fn member_view(&self) -> MemberView {
        let status = self.0.log.raft.status();
        MemberView {
            cluster_id: self.0.cluster_id,
            member_id: self.0.log.member_id,
            leader: status.leader,
            term: status.term,
            revision: self.0.store.revision(),
            is_learner: self
                .0
                .log
                .cluster
                .get()
                .member(self.0.log.member_id)
                .is_some_and(|member| member.is_learner),
        }
    }

    fn status(&self) -> ReplicaStatus {
        let raft = self.0.log.raft.status();
        let size = i64::try_from(self.database_size()).unwrap_or(i64::MAX);
        let cluster_version = self.0.log.cluster.get().version();
        ReplicaStatus {
            version: API_VERSION.to_owned(),
            cluster_version: cluster_version.map(|version| version.to_string()),
            storage_version: storage_version(cluster_version),
            index: raft.commit,
            applied_index: raft.applied,
            // The size that counts for the quota. It has no free space, so no tool will ask for a defragmentation.
            db_size: size,
            db_in_use: size,
            quota: self.0.quota.reported(),
            downgrade_target: self.0.versions.downgrade.get().target().map(|version| version.to_string()),
        }
    }

    fn alarms(&self) -> Vec<AlarmMember> {
        self.0.alarms.get()
    }

    fn diagnosis(&self) -> Option<String> {
        self.0.monitor.as_ref().map(|monitor| format!("autopilot: {}", monitor.status()))
    }
}

#[async_trait]
impl Membership for ServerReplica {
    async fn change_members(&self, caller: &Caller, change: Change) -> Result<Vec<Member>, MembersError> {
        self.0.membership.change(caller, change).await
    }
}

fn header(revision: i64) -> Option<ResponseHeader> {
    Some(ResponseHeader { revision, ..ResponseHeader::default() })
}
