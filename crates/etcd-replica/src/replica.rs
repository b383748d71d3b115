//! Implements the traits of the API for this member: proposals, reads and status.

mod backup;
mod cursor;
pub(crate) mod errors;
pub(crate) mod maintenance;
mod proposals;
mod ranges;
pub(crate) mod request_id;
pub(crate) mod responses;
mod timed_out;
pub(crate) mod waiters;

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use etcd_api::{
    Caller, Error, KeyspaceHash, MemberView, RangeCursor, Replica, ReplicaStatus, Reply, RequestTimings, Wait,
};
use etcd_apply::{
    AlarmState, ClusterState, DowngradeState, Request, Response, has_ranges, leaves_out_ranges,
};
use etcd_consensus::Raft;
use etcd_http::in_batch;
use etcd_membership::{ClusterId, ClusterVersion, Member, MemberId};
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
use etcd_transport::{PeerClient, Transport};
use etcd_watch::Hub;
use opentelemetry::KeyValue;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use crate::API_VERSION;
use crate::auth::Authenticator;
use crate::engine::metrics::HashTimes;
use crate::leases::LeaseDeps;
use crate::membership::metrics::Promotions;
use crate::peers::node::Mismatch;
use crate::quota::limit::Quota;
use crate::quota::rewrites::Rewrites;
use crate::replica::cursor::Cursor;
use crate::replica::errors::{range_error, submit_error, unexpected};
use crate::replica::ranges::is_serializable;
use crate::replica::request_id::RequestIds;
use crate::replica::responses::{Rows, wait_for_capacity};
use crate::replica::waiters::{Applied, Waiters};
use crate::spans;

/// The first cluster version with a storage version.
const FIRST_STORAGE_VERSION: ClusterVersion = ClusterVersion::new(3, 6);

/// The maximum number of concurrent hashes of the key space. Each of them reads all keys.
const HASHES_AT_ONCE: usize = 2;

/// The span event that marks the end of the wait in a linearizable read. The text is etcd's.
const UP_TO_DATE: &str = "agreement among raft nodes before linearized reading";

/// Options of a replica.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaOptions {
    pub(crate) max_request_bytes: usize,
    /// The maximum duration of a proposal: 5 seconds and two election timeouts.
    pub(crate) request_timeout: Duration,
    pub(crate) election_timeout: Duration,
    pub(crate) quota: Quota,
    /// Whether a quorum of started and connected members must remain after a membership change.
    pub(crate) strict_reconfig_check: bool,
    /// The gate `PriorityRequest`.
    pub(crate) prefers_revocations: bool,
}

/// The API's access to this member. Clones share it.
#[derive(Clone)]
pub(crate) struct ServerReplica(pub(crate) Arc<Inner>);

pub(crate) struct Inner {
    deps: ReplicaDeps,
    hashes: Semaphore,
    /// The duration of reading ranges that are sent in one message: first the failed ones, then the successful ones.
    range_times: [Histogram; 2],
    pub(crate) hash_times: HashTimes,
    pub(crate) promotions: Promotions,
    /// Set when this member has raised its `NOSPACE` alarm. The periodic task in `space` resets it.
    pub(crate) has_raised_alarm: AtomicBool,
    /// Each large response that is waiting or being read holds a reference.
    pub(crate) deferred: Arc<()>,
    /// The sizes of values that are stored again.
    pub(crate) rewrites: Rewrites,
    pub(crate) options: ReplicaOptions,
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
    pub(crate) member_id: MemberId,
    pub(crate) raft: Raft,
    pub(crate) store: Store,
    pub(crate) hub: Hub,
    pub(crate) storage: Storage,
    pub(crate) cluster: ClusterState,
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) alarms: AlarmState,
    pub(crate) downgrade: DowngradeState,
    pub(crate) waiters: Arc<Waiters<Applied>>,
    pub(crate) ids: Arc<RequestIds>,
    pub(crate) leases: LeaseDeps,
    pub(crate) transport: Transport,
    pub(crate) peer_client: PeerClient,
    /// The latest reason why the cluster may refuse this member, such as its removal.
    pub(crate) mismatch: watch::Receiver<Option<Mismatch>>,
}

impl ServerReplica {
    pub(crate) fn new(deps: ReplicaDeps, options: ReplicaOptions) -> Self {
        let hashes = Semaphore::new(HASHES_AT_ONCE);
        let range_times = [false, true].map(|_| Histogram::new(&FROM_100_US));
        let has_raised_alarm = AtomicBool::new(false);
        let inner = Inner {
            deps,
            hashes,
            range_times,
            hash_times: HashTimes::default(),
            promotions: Promotions::default(),
            has_raised_alarm,
            deferred: Arc::default(),
            rewrites: Rewrites::default(),
            options,
        };
        Self(Arc::new(inner))
    }

    pub(crate) fn authenticator(&self) -> &Arc<Authenticator> {
        &self.0.authenticator
    }

    pub(crate) fn request_timeout(&self) -> Duration {
        self.0.options.request_timeout
    }

    /// Returns the durations of reading ranges: first the failed ones, then the successful ones.
    pub(crate) fn range_times(&self) -> &[Histogram; 2] {
        &self.0.range_times
    }

    /// Waits until this member is up to date, unless the read is `serializable`. Then waits until the client has read
    /// most of its previous responses.
    pub(crate) async fn barrier(&self, serializable: bool) -> Result<(), Error> {
        if !serializable {
            let began = Instant::now();
            Wait::ReadIndex.begin();
            match timeout(self.0.options.request_timeout, in_batch(self.0.raft.read_index())).await {
                Ok(Ok(_index)) => {
                    RequestTimings { confirm: began.elapsed().into(), ..RequestTimings::default() }.report()
                }
                Ok(Err(error)) => return Err(submit_error(error)),
                Err(_elapsed) => return Err(Error::Timeout),
            }
        }
        wait_for_capacity().await
    }

    async fn read_txn(&self, caller: &Caller, request: TxnRequest) -> Result<Reply<TxnResponse>, Error> {
        let mut step = spans::txn(&request, true);
        self.barrier(is_serializable(&request)).await?;
        if !is_serializable(&request) {
            step.event(UP_TO_DATE);
        }
        let state = &self.authenticator().state;
        let who = self.check(caller, |_, who| state.authorize_txn(who, &request, &|_, _| None)).await?;
        let mut decided = None;
        self.read(who, move |replica, budget| {
            let response = match &mut decided {
                Some(response) => response,
                none => none.insert(replica.0.store.read_txn(&request, budget)?),
            };
            response.read(budget)
        })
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
        self.barrier(request.serializable).await?;
        if !request.serializable {
            step.event(UP_TO_DATE);
        }
        let who =
            self.check(caller, |users, who| users.may_read(who, &request.key, &request.range_end)).await?;
        self.read(who, move |replica, budget| replica.read_range(&request, budget))
    }

    async fn authorize_range(&self, caller: &Caller, request: &RangeRequest) -> Result<(), Error> {
        let mut step = spans::range(request);
        self.barrier(request.serializable).await?;
        if !request.serializable {
            step.event(UP_TO_DATE);
        }
        self.check(caller, |users, who| users.may_read(who, &request.key, &request.range_end)).await.map(drop)
    }

    async fn open_range(
        &self,
        caller: &Caller,
        request: RangeRequest,
    ) -> Result<Option<Box<dyn RangeCursor>>, Error> {
        let mut step = spans::range(&request);
        self.barrier(request.serializable).await?;
        if !request.serializable {
            step.event(UP_TO_DATE);
        }
        let who =
            self.check(caller, |users, who| users.may_read(who, &request.key, &request.range_end)).await?;
        let reader = self.0.store.range_reader(request).map_err(range_error)?;
        // The revision to read is fixed now, so later changes of users have no effect.
        self.check_auth_revision(who.as_ref())?;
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
        let unread = |response| match response {
            Response::DeleteRange(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        };
        if request.prev_kv {
            let op = RequestOp { request: Some(request_op::Request::RequestDeleteRange(request.clone())) };
            let reads = TxnRequest { success: vec![op], ..TxnRequest::default() };
            let rows = Box::pin(self.rows(caller, &reads)).await?;
            if rows != Rows::Few {
                return Ok(self.write_later(caller, rows, reads, Request::DeleteRange(request), unread));
            }
        }
        self.read_after_write(unread(self.propose(caller, Request::DeleteRange(request)).await?)?).await
    }

    async fn txn(&self, caller: &Caller, request: TxnRequest) -> Result<Reply<TxnResponse>, Error> {
        if etcd_mvcc::is_read_only(&request) {
            return self.read_txn(caller, request).await;
        }
        if leaves_out_ranges(self.0.cluster.get().version()) && has_ranges(&request) {
            Box::pin(self.check_ranges(caller, &request)).await?;
        }
        let unread = |response| match response {
            Response::Txn(reply) => Ok(reply),
            other => Err(unexpected(&other)),
        };
        let rows = self.rows(caller, &request).await?;
        if rows != Rows::Few {
            return Ok(self.write_later(caller, rows, request.clone(), Request::Txn(request), unread));
        }
        self.read_after_write(unread(self.propose(caller, Request::Txn(request)).await?)?).await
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
        self.grant(caller, request).await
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
        self.authorize_renewal(caller, id).await?;
        self.renew(id).await
    }

    async fn lease_time_to_live(
        &self,
        caller: &Caller,
        request: LeaseTimeToLiveRequest,
    ) -> Result<Reply<LeaseTimeToLiveResponse>, Error> {
        let found = self.time_to_live(request.id).await?;
        if request.keys { self.with_keys(caller, found).await } else { Ok(found.into()) }
    }

    async fn leases(&self, caller: &Caller) -> Result<Reply<Vec<i64>>, Error> {
        self.list_leases(caller).await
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
        self.barrier(false).await
    }

    fn watch(&self) -> Result<etcd_watch::Stream, Error> {
        Ok(self.0.hub.stream())
    }

    fn members(&self) -> Vec<Member> {
        self.0.cluster.members()
    }

    fn member_view(&self) -> MemberView {
        let status = self.0.raft.status();
        MemberView {
            cluster_id: self.0.cluster_id,
            member_id: self.0.member_id,
            leader: status.leader,
            term: status.term,
            revision: self.0.store.revision(),
            is_learner: self.0.cluster.get().member(self.0.member_id).is_some_and(|member| member.is_learner),
        }
    }

    fn status(&self) -> ReplicaStatus {
        let raft = self.0.raft.status();
        let size = self.0.storage.size();
        let cluster_version = self.0.cluster.get().version();
        ReplicaStatus {
            version: API_VERSION.to_owned(),
            cluster_version: cluster_version.map(|version| version.to_string()),
            storage_version: storage_version(cluster_version),
            index: raft.commit,
            applied_index: raft.applied,
            // The size that counts for the quota. The size of the file would be too high for a small database.
            db_size: i64::try_from(size.counted()).unwrap_or(i64::MAX),
            db_in_use: i64::try_from(size.counted_in_use()).unwrap_or(i64::MAX),
            quota: self.0.options.quota.reported(),
            downgrade_target: self.0.downgrade.get().target().map(|version| version.to_string()),
            errors: Vec::new(),
        }
    }

    fn alarms(&self) -> Vec<AlarmMember> {
        self.0.alarms.get()
    }
}

/// Returns the storage version. It is the same as the cluster version. Below 3.6 there is none, as in etcd.
pub(crate) fn storage_version(cluster: Option<ClusterVersion>) -> Option<String> {
    cluster.filter(|version| *version >= FIRST_STORAGE_VERSION).map(|version| version.to_string())
}

fn header(revision: i64) -> Option<ResponseHeader> {
    Some(ResponseHeader { revision, ..ResponseHeader::default() })
}
