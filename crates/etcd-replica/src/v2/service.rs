//! Implements the trait of the v2 API for this member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use etcd_api::{AuthService as _, Replica as _};
use etcd_apply::{ApplyError, Request, Response, V2Keys};
use etcd_consensus::{Raft, Role};
use etcd_membership::MemberId;
use etcd_proto::etcdserverpb;
use etcd_transport::SendStats;
use etcd_v2api::{Follower, Latency, LeaderInfo, LeaderStats, SelfStats, SendCounts, V2, WriteError};
use etcd_v2store::{Event, Sink, Stats, View, Watch, WatchId, WatchOptions};
use parking_lot::Mutex;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::errors::{apply_error, unexpected};
use crate::log::ReplicatedLog;
use crate::replica::ServerReplica;

/// The keys, statistics and membership of this member, for the v2 API.
pub(crate) struct ServerV2 {
    log: Arc<ReplicatedLog>,
    replica: ServerReplica,
    keys: V2Keys,
    started: SystemTime,
    /// The leader, and the time when this member learned of it.
    leader: Mutex<(u64, SystemTime)>,
}

impl ServerV2 {
    pub(crate) fn new(log: Arc<ReplicatedLog>, replica: ServerReplica, keys: V2Keys) -> Self {
        let started = SystemTime::now();
        Self { log, replica, keys, started, leader: Mutex::new((0, started)) }
    }

    fn raft(&self) -> &Raft {
        &self.log.raft
    }

    /// Returns the leader, and the time when this member learned of it.
    fn leader(&self) -> (u64, SystemTime) {
        let leader = self.raft().status().leader;
        let since = SystemTime::now() - self.raft().since_leader().unwrap_or_default();
        let mut noted = self.leader.lock();
        // The two clocks differ slightly in each call. A larger difference means that another leader was elected in
        // between.
        if noted.0 != leader || since > noted.1 + Duration::from_secs(1) {
            *noted = (leader, since);
        }
        *noted
    }
}

#[async_trait]
impl V2 for ServerV2 {
    fn rejection(&self) -> Option<&'static str> {
        self.replica.auth_enabled().then_some(
            "the v2 API knows no users and is not served while authentication is enabled; use the v3 API",
        )
    }

    fn view(&self) -> View {
        self.keys.view()
    }

    fn watch(
        &self,
        path: &str,
        options: WatchOptions,
        sink: Box<dyn Sink>,
    ) -> Result<Watch, etcd_v2store::Error> {
        self.keys.watch(path, options, sink)
    }

    fn unwatch(&self, id: &WatchId) {
        self.keys.unwatch(id);
    }

    async fn write(&self, request: etcdserverpb::Request) -> Result<Arc<Event>, WriteError> {
        let (replica, request) = (&self.replica, Request::V2(Box::new(request)));
        if !replica.has_space_for(&request) {
            return Err(WriteError::Server(replica.refuse_for_space().await));
        }
        match self.log.submit(None, request).await? {
            Ok(Response::V2(event)) => Ok(event),
            Ok(other) => Err(WriteError::Server(unexpected(&other))),
            Err(ApplyError::V2(error)) => Err(WriteError::Store(error)),
            Err(error) => Err(WriteError::Server(apply_error(error))),
        }
    }

    fn counters(&self) -> (Arc<Stats>, usize) {
        self.keys.stats()
    }

    fn self_stats(&self) -> SelfStats {
        let status = self.raft().status();
        let (leader, since) = self.leader();
        let own = self.replica.members().into_iter().find(|member| member.id.get() == status.id);
        let (sent, received) = self.log.transport.appends();
        let state = if status.role == Role::Leader { "StateLeader" } else { "StateFollower" };
        SelfStats {
            name: own.map(|member| member.name).unwrap_or_default(),
            id: MemberId::new(status.id).to_string(),
            state: state.to_owned(),
            start_time: rfc3339(self.started),
            leader: LeaderInfo {
                leader: if leader == 0 { String::new() } else { MemberId::new(leader).to_string() },
                uptime: etcd_go_syntax::duration(since.elapsed().unwrap_or_default()),
                start_time: rfc3339(since),
            },
            received: received.count,
            received_per_second: received.messages_per_second,
            received_bytes_per_second: received.bytes_per_second,
            sent: sent.count,
            sent_per_second: sent.messages_per_second,
            sent_bytes_per_second: sent.bytes_per_second,
        }
    }

    async fn leader_stats(&self) -> Option<LeaderStats> {
        let own = self.raft().status().id;
        if self.raft().status().leader != own {
            return None;
        }
        let progress = self.raft().progress().await?;
        let progress: BTreeMap<u64, _> = progress.into_iter().map(|member| (member.id, member)).collect();
        let followers: BTreeMap<String, Follower> = self
            .log
            .transport
            .sending()
            .into_iter()
            .filter_map(|(id, sending)| {
                let member = progress.get(&id.get())?;
                Some((id.to_string(), follower(sending, member.active, member.matched)))
            })
            .collect();
        Some(LeaderStats { leader: MemberId::new(own).to_string(), followers })
    }
}

fn follower(sending: SendStats, active: bool, matched: u64) -> Follower {
    let SendStats { current, average, deviation, minimum, maximum, success, fail, .. } = sending;
    let latency = Latency { current, average, deviation, minimum, maximum };
    Follower { latency, counts: SendCounts { fail, success }, active, matched }
}

fn rfc3339(time: SystemTime) -> String {
    OffsetDateTime::from(time).format(&Rfc3339).unwrap_or_default()
}
