//! The service `etcdserverpb.Maintenance`.

use etcd_membership::MemberId;
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::downgrade_request::DowngradeAction;
use etcd_proto::etcdserverpb::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, DefragmentRequest, DefragmentResponse,
    DowngradeInfo, DowngradeRequest, DowngradeResponse, HashKvRequest, HashKvResponse, HashRequest,
    HashResponse, MoveLeaderRequest, MoveLeaderResponse, StatusRequest, StatusResponse, UsageRequest,
    UsageResponse,
};

use crate::Error;
use crate::grpc::{Call, Unary};

impl Unary for StatusRequest {
    type Reply = StatusResponse;

    fn for_learner(&self) -> bool {
        true
    }

    async fn run(self, call: &Call) -> Result<StatusResponse, Error> {
        let status = call.replica.status();
        let member_view = call.replica.member_view();
        let mut errors = Vec::from_iter((member_view.leader == 0).then(|| Error::NoLeader.to_string()));
        errors.extend(call.replica.alarms().iter().map(alarm_text));
        Ok(StatusResponse {
            header: Some(call.header(0)),
            version: status.version,
            db_size: status.db_size,
            leader: member_view.leader,
            raft_index: status.index,
            raft_term: member_view.term,
            raft_applied_index: status.applied_index,
            errors,
            db_size_in_use: status.db_in_use,
            is_learner: member_view.is_learner,
            storage_version: status.storage_version.unwrap_or_default(),
            db_size_quota: status.quota,
            downgrade_info: Some(DowngradeInfo {
                enabled: status.downgrade_target.is_some(),
                target_version: status.downgrade_target.unwrap_or_default(),
            }),
        })
    }
}

impl Unary for HashKvRequest {
    type Reply = HashKvResponse;

    async fn run(self, call: &Call) -> Result<HashKvResponse, Error> {
        let found = call.replica.hash_kv(self.revision).await?;
        Ok(HashKvResponse {
            header: Some(call.header(found.revision)),
            hash: found.hash,
            compact_revision: found.compact_revision,
            hash_revision: found.hash_revision,
        })
    }
}

impl Unary for HashRequest {
    type Reply = HashResponse;

    async fn run(self, call: &Call) -> Result<HashResponse, Error> {
        let hash = call.replica.hash().await?;
        Ok(HashResponse { header: Some(call.header(0)), hash })
    }
}

impl Unary for UsageRequest {
    type Reply = UsageResponse;

    async fn run(self, call: &Call) -> Result<UsageResponse, Error> {
        let mut response = call.replica.usage(self).await?;
        call.fill(&mut response.header);
        Ok(response)
    }
}

impl Unary for DefragmentRequest {
    type Reply = DefragmentResponse;

    /// As in etcd, the response has no header.
    async fn run(self, call: &Call) -> Result<DefragmentResponse, Error> {
        if !call.options.stops_serving_to_defragment {
            call.replica.defragment().await?;
            return Ok(DefragmentResponse::default());
        }
        let call = call.clone();
        // Continues if the client disconnects, because the member must serve again afterwards.
        tokio::spawn(defragment_unserving(call)).await.map_err(|_| Error::Stopped)??;
        Ok(DefragmentResponse::default())
    }
}

/// Defragments the database. Meanwhile, the health service reports that the member does not serve.
async fn defragment_unserving(call: Call) -> Result<(), Error> {
    call.health.defragmentation_begins().await;
    let outcome = call.replica.defragment().await;
    call.health.defragmentation_ended().await;
    outcome
}

impl Unary for MoveLeaderRequest {
    type Reply = MoveLeaderResponse;

    /// As in etcd, the response has no header.
    async fn run(self, call: &Call) -> Result<MoveLeaderResponse, Error> {
        let member_view = call.replica.member_view();
        if member_view.leader != member_view.member_id.get() {
            return Err(Error::NotLeader);
        }
        call.replica.move_leader(MemberId::new(self.target_id)).await?;
        Ok(MoveLeaderResponse::default())
    }
}

impl Unary for DowngradeRequest {
    type Reply = DowngradeResponse;

    async fn run(self, call: &Call) -> Result<DowngradeResponse, Error> {
        let action = DowngradeAction::try_from(self.action)
            .map_err(|_| Error::Unknown("etcdserver: unknown method".into()))?;
        let version = call.replica.downgrade(action, self.version).await?;
        Ok(DowngradeResponse { header: Some(call.header(0)), version })
    }
}

impl Unary for AlarmRequest {
    type Reply = AlarmResponse;

    /// All users can list alarms. Only administrators can raise and clear them.
    fn needs_admin(&self) -> bool {
        self.action != AlarmAction::Get as i32
    }

    async fn run(self, call: &Call) -> Result<AlarmResponse, Error> {
        let alarms = if self.action == AlarmAction::Get as i32 {
            // etcd sends this request through the log. The result for the client is the same.
            call.replica.linearize().await?;
            let mut alarms = call.replica.alarms();
            alarms.retain(|found| self.alarm == AlarmType::None as i32 || self.alarm == found.alarm);
            alarms
        } else {
            call.replica.alarm(self).await?
        };
        Ok(AlarmResponse { header: Some(call.header(0)), alarms })
    }
}

/// Returns the text of an alarm for `endpoint status`.
fn alarm_text(alarm: &AlarmMember) -> String {
    let name = AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |alarm| alarm.as_str_name());
    format!("memberID:{} alarm:{name}", alarm.member_id)
}
