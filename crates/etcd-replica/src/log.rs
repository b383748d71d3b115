//! The replicated log, as requests use it: proposals with their outcomes, read barriers, and the current leader.

pub(crate) mod request_id;
mod timed_out;
pub(crate) mod waiters;

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use etcd_api::{Error, MembersError, RequestTimings, Wait};
use etcd_apply::{ApplyError, ClusterState, Envelope, Outcome, Request, Response};
use etcd_auth::Identity;
use etcd_consensus::Raft;
use etcd_http::in_batch;
use etcd_membership::{Change, Member, MemberId};
use etcd_proto::raftpb::ConfChange;
use etcd_transport::Transport;
use tokio::time::timeout;

use crate::errors::{apply_error, submit_error, unexpected};
use crate::response_limits::wait_for_capacity;
use crate::spans;
use request_id::RequestIds;
use waiters::{Applied, Waiters, Waiting};

/// The pause between two attempts to reach the leader.
pub(crate) const LEADER_RETRY: Duration = Duration::from_millis(50);

/// This member's access to the log. It checks neither permissions nor the quota.
pub(crate) struct ReplicatedLog {
    pub(crate) member_id: MemberId,
    pub(crate) raft: Raft,
    pub(crate) cluster: ClusterState,
    pub(crate) transport: Transport,
    pub(crate) ids: Arc<RequestIds>,
    pub(crate) waiters: Arc<Waiters<Applied>>,
    pub(crate) max_request_bytes: usize,
    /// The maximum duration of a proposal or a read.
    pub(crate) request_timeout: Duration,
    pub(crate) election_timeout: Duration,
    /// The gate `PriorityRequest`.
    pub(crate) prefers_revocations: bool,
}

/// The current leader.
pub(crate) enum Leader {
    Here,
    /// Another member, with these peer URLs.
    At(Vec<String>),
    /// The leader is not known.
    None,
}

impl ReplicatedLog {
    /// Waits until this member is up to date, unless the read is `serializable`. Then waits until the client has read
    /// most of its previous responses.
    pub(crate) async fn barrier(&self, serializable: bool) -> Result<(), Error> {
        if !serializable {
            let began = Instant::now();
            Wait::ReadIndex.begin();
            match timeout(self.request_timeout, in_batch(self.raft.read_index())).await {
                Ok(Ok(_index)) => {
                    RequestTimings { confirm: began.elapsed().into(), ..RequestTimings::default() }.report()
                }
                Ok(Err(error)) => return Err(submit_error(error)),
                Err(_elapsed) => return Err(Error::Timeout),
            }
        }
        wait_for_capacity().await
    }

    /// Proposes a request of a user, or of the member itself, and waits until this member has applied it.
    pub(crate) async fn propose(&self, who: Option<Identity>, request: Request) -> Result<Response, Error> {
        self.submit(who, request).await?.map_err(apply_error)
    }

    /// Like [`Self::propose`], but does not convert the error of the state machine.
    pub(crate) async fn submit(&self, who: Option<Identity>, request: Request) -> Result<Outcome, Error> {
        let id = self.ids.next();
        let mut step = spans::proposal(&request);
        let has_priority = self.prefers_revocations && matches!(request, Request::LeaseRevoke(_));
        let entry = Envelope { id, who, request }.encode();
        if entry.len() > self.max_request_bytes {
            return Err(Error::RequestTooLarge);
        }
        let mut waiting = self.waiters.register_counted(id);
        step.event("Send raft proposal");
        let proposed = match has_priority {
            true => self.raft.propose_with_priority(entry),
            false => self.raft.propose(entry),
        };
        proposed.map_err(submit_error)?;
        let outcome = self.outcome(&mut waiting).await?;
        step.event("Receive raft result");
        Ok(outcome)
    }

    /// Proposes a request that only the leader of `term` may make. It is never forwarded.
    pub(crate) async fn propose_as_leader(
        &self,
        who: Option<Identity>,
        request: Request,
        term: u64,
    ) -> Result<Response, Error> {
        let id = self.ids.next();
        let entry = Envelope { id, who, request }.encode();
        let mut waiting = self.waiters.register_counted(id);
        self.raft.propose_as_leader(entry, term).map_err(submit_error)?;
        self.outcome(&mut waiting).await?.map_err(apply_error)
    }

    /// Proposes a membership change and waits until this member has applied it. Returns all members after it.
    pub(crate) async fn propose_change(&self, change: &Change) -> Result<Vec<Member>, MembersError> {
        let (id, (kind, context)) = (self.ids.next(), change.encode());
        let change =
            ConfChange { id, r#type: kind as i32, node_id: change.id().get(), context: context.into() };
        let mut waiting = self.waiters.register(id);
        self.raft.propose_conf_change(change).map_err(submit_error)?;
        match self.outcome(&mut waiting).await? {
            Ok(Response::Members(members)) => Ok(members),
            Ok(other) => Err(unexpected(&other).into()),
            Err(ApplyError::Membership(refused)) => Err(MembersError::Refused(refused)),
            Err(other) => Err(apply_error(other).into()),
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raft.status().leader == self.member_id.get()
    }

    pub(crate) fn leader(&self) -> Leader {
        let leader = MemberId::new(self.raft.status().leader);
        if leader == self.member_id {
            return Leader::Here;
        }
        self.cluster.get().member(leader).map_or(Leader::None, |member| Leader::At(member.peer_urls.clone()))
    }

    /// Returns the start of the connection to another member, or `None` if there is no connection.
    pub(crate) fn connected_since(&self, id: MemberId) -> Option<SystemTime> {
        self.transport.peer_status().into_iter().find(|peer| peer.id == id)?.active_since
    }

    async fn outcome(&self, waiting: &mut Waiting<'_, Applied>) -> Result<Outcome, Error> {
        let began = Instant::now();
        Wait::Proposal.begin();
        match timeout(self.request_timeout, in_batch(waiting.outcome())).await {
            Ok(Some(Applied { outcome, committed, begun })) => {
                RequestTimings {
                    log: committed.saturating_duration_since(began).into(),
                    queued: begun.saturating_duration_since(committed).into(),
                    apply: begun.elapsed().into(),
                    ..RequestTimings::default()
                }
                .report();
                Ok(outcome)
            }
            Ok(None) => Err(Error::Stopped),
            Err(_elapsed) => Err(self.timed_out(began.elapsed())),
        }
    }
}
