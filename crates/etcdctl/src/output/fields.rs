//! `--write-out=fields`: one `"Name" : value` on each line.

use std::fmt;

use etcd_cli::go::quote;
use etcd_proto::authpb::permission::Type;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    AlarmResponse, AlarmType, DeleteRangeResponse, HashKvResponse, Member, PutResponse, RangeResponse,
    ResponseHeader, StatusResponse, TxnResponse,
};
use etcd_proto::mvccpb::KeyValue;

use super::page::Page;
use super::simple::event_name;
use super::{Health, Reply};

/// Returns `None` if etcdctl does not support this reply in this format.
pub(super) fn print(reply: &Reply, hex: bool) -> Option<Vec<u8>> {
    let mut fields = Fields { page: Page::default(), hex };
    match reply {
        Reply::Range { response, .. } => fields.range(response),
        Reply::Put(response) => fields.put(response),
        Reply::Delete(response) => fields.delete(response),
        Reply::Txn(response) => fields.txn(response),
        Reply::Watch(response) => {
            fields.header(response.header.as_ref());
            for event in &response.events {
                fields.page.field("Type", event_name(event.r#type));
                event.prev_kv.iter().for_each(|kv| fields.pair("Prev", kv));
                fields.pair("", &event.kv.clone().unwrap_or_default());
            }
        }
        Reply::LeaseGranted(response) => fields.lease(response.header.as_ref(), response.id, response.ttl),
        Reply::LeaseRenewed(response) => fields.lease(response.header.as_ref(), response.id, response.ttl),
        Reply::LeaseTimeToLive { response, .. } => {
            fields.lease(response.header.as_ref(), response.id, response.ttl);
            fields.page.field("GrantedTTL", response.granted_ttl);
            response.keys.iter().for_each(|key| fields.page.field("Key", quote(key)));
        }
        Reply::Leases(response) => {
            fields.header(response.header.as_ref());
            response.leases.iter().for_each(|lease| fields.lease_id("ID", lease.id));
        }
        Reply::Members(response) => {
            fields.header(response.header.as_ref());
            response.members.iter().for_each(|member| fields.member(member));
        }
        Reply::EndpointHealth(endpoints) => endpoints.iter().for_each(|endpoint| fields.health(endpoint)),
        Reply::EndpointStatus(endpoints) => {
            endpoints.iter().for_each(|(endpoint, response)| fields.status(endpoint, response));
        }
        Reply::EndpointHashes(endpoints) => {
            endpoints.iter().for_each(|(endpoint, response)| fields.hash(endpoint, response));
        }
        Reply::Alarms(response) => fields.alarms(response),
        Reply::LeaseRevoked { header, .. } | Reply::AuthChanged { header, .. } => {
            fields.header(header.as_ref());
        }
        Reply::Role { response, .. } => {
            fields.header(response.header.as_ref());
            for permission in &response.perm {
                let kind = Type::try_from(permission.perm_type).map_or("UNKNOWN", |kind| kind.as_str_name());
                fields.page.field("PermType", format_args!(" {kind}"));
                fields.page.field("Key", quote(&permission.key));
                fields.page.field("RangeEnd", quote(&permission.range_end));
            }
        }
        Reply::Roles(response) => {
            fields.header(response.header.as_ref());
            let roles: String =
                response.roles.iter().map(|role| format!(" {}", quote(role.as_bytes()))).collect();
            fields.page.line(format_args!("\"Roles\" :{roles}"));
        }
        Reply::MemberAdded(_)
        | Reply::MemberChanged { .. }
        | Reply::LeaderMoved { .. }
        | Reply::Downgrade { .. }
        | Reply::AuthStatus(_)
        | Reply::User { .. }
        | Reply::Users(_) => return None,
    }
    Some(fields.page.into_bytes())
}

struct Fields {
    page: Page,
    hex: bool,
}

impl Fields {
    fn header(&mut self, header: Option<&ResponseHeader>) {
        let header = header.copied().unwrap_or_default();
        self.id("ClusterID", header.cluster_id);
        self.id("MemberID", header.member_id);
        if header.revision > 0 {
            self.page.field("Revision", header.revision);
        }
        self.page.field("RaftTerm", header.raft_term);
    }

    /// Adds the id of a cluster or member.
    fn id(&mut self, name: &str, id: u64) {
        if self.hex { self.page.field(name, format_args!("{id:x}")) } else { self.page.field(name, id) }
    }

    fn lease_id(&mut self, name: &str, id: i64) {
        if self.hex { self.page.field(name, format_args!("{id:016x}")) } else { self.page.field(name, id) }
    }

    fn lease(&mut self, header: Option<&ResponseHeader>, id: i64, ttl: i64) {
        self.header(header);
        self.lease_id("ID", id);
        self.page.field("TTL", ttl);
    }

    fn pair(&mut self, prefix: &str, pair: &KeyValue) {
        let mut field =
            |name: &str, value: &dyn fmt::Display| self.page.field(&format!("{prefix}{name}"), value);
        field("Key", &quote(&pair.key));
        field("CreateRevision", &pair.create_revision);
        field("ModRevision", &pair.mod_revision);
        field("Version", &pair.version);
        field("Value", &quote(&pair.value));
        self.lease_id(&format!("{prefix}Lease"), pair.lease);
    }

    fn range(&mut self, response: &RangeResponse) {
        self.header(response.header.as_ref());
        response.kvs.iter().for_each(|kv| self.pair("", kv));
        self.page.field("More", response.more);
        self.page.field("Count", response.count);
    }

    fn put(&mut self, response: &PutResponse) {
        self.header(response.header.as_ref());
        response.prev_kv.iter().for_each(|kv| self.pair("Prev", kv));
    }

    fn delete(&mut self, response: &DeleteRangeResponse) {
        self.header(response.header.as_ref());
        self.page.field("Deleted", response.deleted);
        response.prev_kvs.iter().for_each(|kv| self.pair("Prev", kv));
    }

    fn txn(&mut self, reply: &TxnResponse) {
        self.header(reply.header.as_ref());
        self.page.field("Succeeded", reply.succeeded);
        for response in &reply.responses {
            match &response.response {
                Some(Response::ResponseRange(reply)) => self.range(reply),
                Some(Response::ResponsePut(reply)) => self.put(reply),
                Some(Response::ResponseDeleteRange(reply)) => self.delete(reply),
                Some(Response::ResponseTxn(reply)) => self.txn(reply),
                None => self.page.field("Unknown", "\"<nil>\""),
            }
        }
    }

    fn member(&mut self, member: &Member) {
        self.id("ID", member.id);
        self.page.field("Name", quote(member.name.as_bytes()));
        member.peer_ur_ls.iter().for_each(|url| self.page.field("PeerURL", quote(url.as_bytes())));
        member.client_ur_ls.iter().for_each(|url| self.page.field("ClientURL", quote(url.as_bytes())));
        self.page.field("IsLearner", member.is_learner);
        self.page.line("");
    }

    fn health(&mut self, endpoint: &Health) {
        self.page.field("Endpoint", quote(endpoint.endpoint.as_bytes()));
        self.page.field("Health", endpoint.error.is_empty());
        self.page.field("Took", &endpoint.took);
        self.page.field("Error", &endpoint.error);
        self.page.line("");
    }

    fn status(&mut self, endpoint: &str, response: &StatusResponse) {
        let downgrade = response.downgrade_info.clone().unwrap_or_default();
        self.header(response.header.as_ref());
        let mut field = |name: &str, value: &dyn fmt::Display| self.page.field(name, value);
        field("Version", &quote(response.version.as_bytes()));
        field("StorageVersion", &quote(response.storage_version.as_bytes()));
        field("DBSize", &response.db_size);
        field("DBSizeInUse", &response.db_size_in_use);
        field("DBSizeQuota", &response.db_size_quota);
        field("Leader", &response.leader);
        field("IsLearner", &response.is_learner);
        field("RaftIndex", &response.raft_index);
        field("RaftTerm", &response.raft_term);
        field("RaftAppliedIndex", &response.raft_applied_index);
        field("Errors", &format_args!("[{}]", response.errors.join(" ")));
        field("Endpoint", &quote(endpoint.as_bytes()));
        field("DowngradeTargetVersion", &quote(downgrade.target_version.as_bytes()));
        field("DowngradeEnabled", &downgrade.enabled);
        self.page.line("");
    }

    fn hash(&mut self, endpoint: &str, response: &HashKvResponse) {
        self.header(response.header.as_ref());
        self.page.field("Endpoint", quote(endpoint.as_bytes()));
        self.page.field("Hash", response.hash);
        self.page.field("HashRevision", response.hash_revision);
        self.page.line("");
    }

    fn alarms(&mut self, response: &AlarmResponse) {
        self.header(response.header.as_ref());
        for alarm in &response.alarms {
            self.id("MemberID", alarm.member_id);
            let kind = AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name());
            self.page.field("AlarmType", kind);
            self.page.line("");
        }
    }
}
