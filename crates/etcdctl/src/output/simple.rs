//! `--write-out=simple`: plain text.

use etcd_proto::authpb::Permission;
use etcd_proto::authpb::permission::Type;
use etcd_proto::etcdserverpb::response_op::Response;
use etcd_proto::etcdserverpb::{
    AlarmResponse, AlarmType, AuthRoleGetResponse, DeleteRangeResponse, LeaseTimeToLiveResponse, PutResponse,
    RangeResponse, TxnResponse, WatchResponse,
};
use etcd_proto::keys::prefix_end;
use etcd_proto::mvccpb::KeyValue;
use etcd_proto::mvccpb::event::EventType;

use super::page::Page;
use super::{Health, Reply, table};

pub(super) fn print(reply: &Reply, hex: bool) -> Vec<u8> {
    let mut page = Page::default();
    match reply {
        Reply::Range { response, values_only } => range(&mut page, response, *values_only, hex),
        Reply::Put(response) => put(&mut page, response, hex),
        Reply::Delete(response) => delete(&mut page, response, hex),
        Reply::Txn(response) => txn(&mut page, response, hex),
        Reply::Watch(response) => watch(&mut page, response, hex),
        Reply::LeaseGranted(lease) => {
            page.line(format_args!("lease {:016x} granted with TTL({}s)", lease.id, lease.ttl));
        }
        Reply::LeaseRevoked { id, .. } => page.line(format_args!("lease {id:016x} revoked")),
        Reply::LeaseRenewed(lease) => {
            page.line(format_args!("lease {:016x} keepalived with TTL({})", lease.id, lease.ttl));
        }
        Reply::LeaseTimeToLive { response, with_keys } => time_to_live(&mut page, response, *with_keys),
        Reply::Leases(response) => {
            page.line(format_args!("found {} leases", response.leases.len()));
            response.leases.iter().for_each(|lease| page.line(format_args!("{:016x}", lease.id)));
        }
        Reply::MemberAdded(response) => {
            let member = response.member.clone().unwrap_or_default();
            let role = if member.is_learner { " as learner " } else { " " };
            let cluster = response.header.unwrap_or_default().cluster_id;
            page.line(format_args!("Member {:16x} added{role}to cluster {cluster:16x}", member.id));
        }
        Reply::MemberChanged { what, id, response } => {
            let cluster = response.header.unwrap_or_default().cluster_id;
            page.line(format_args!("Member {id:16x} {what} cluster {cluster:16x}"));
        }
        Reply::Members(_) | Reply::EndpointStatus(_) | Reply::EndpointHashes(_) => {
            table::rows(reply).iter().for_each(|row| page.line(row.join(", ")));
        }
        Reply::EndpointHealth(endpoints) => endpoints.iter().for_each(|endpoint| health(&mut page, endpoint)),
        Reply::LeaderMoved { from, to, .. } => {
            page.line(format_args!("Leadership transferred from {from:x} to {to:x}"));
        }
        Reply::Downgrade { action, response } => {
            page.line(format_args!("Downgrade {action} success, cluster version {}", response.version));
        }
        Reply::Alarms(response) => alarms(&mut page, response),
        Reply::AuthStatus(response) => {
            page.line(format_args!("Authentication Status: {}", response.enabled));
            page.line(format_args!("AuthRevision: {}", response.auth_revision));
        }
        Reply::AuthChanged { text, .. } => page.line(text),
        Reply::User { name, response } => {
            page.line(format_args!("User: {name}"));
            let roles: String = response.roles.iter().map(|role| format!(" {role}")).collect();
            page.line(format_args!("Roles:{roles}"));
        }
        Reply::Users(response) => response.users.iter().for_each(|user| page.line(user)),
        Reply::Role { name, response } => role(&mut page, name, response),
        Reply::Roles(response) => response.roles.iter().for_each(|role| page.line(role)),
    }
    page.into_bytes()
}

fn pair(page: &mut Page, pair: &KeyValue, values_only: bool, hex: bool) {
    if !values_only {
        page.bytes(&pair.key, hex);
    }
    page.bytes(&pair.value, hex);
}

fn range(page: &mut Page, response: &RangeResponse, values_only: bool, hex: bool) {
    response.kvs.iter().for_each(|kv| pair(page, kv, values_only, hex));
}

fn put(page: &mut Page, response: &PutResponse, hex: bool) {
    page.line("OK");
    response.prev_kv.iter().for_each(|kv| pair(page, kv, false, hex));
}

fn delete(page: &mut Page, response: &DeleteRangeResponse, hex: bool) {
    page.line(response.deleted);
    response.prev_kvs.iter().for_each(|kv| pair(page, kv, false, hex));
}

fn txn(page: &mut Page, reply: &TxnResponse, hex: bool) {
    page.line(if reply.succeeded { "SUCCESS" } else { "FAILURE" });
    for response in &reply.responses {
        page.line("");
        match &response.response {
            Some(Response::ResponseRange(reply)) => range(page, reply, false, hex),
            Some(Response::ResponsePut(reply)) => put(page, reply, hex),
            Some(Response::ResponseDeleteRange(reply)) => delete(page, reply, hex),
            // etcdctl cannot send nested transactions.
            Some(Response::ResponseTxn(reply)) => txn(page, reply, hex),
            None => page.line("unexpected response"),
        }
    }
}

fn watch(page: &mut Page, response: &WatchResponse, hex: bool) {
    for event in &response.events {
        page.line(event_name(event.r#type));
        event.prev_kv.iter().chain(&event.kv).for_each(|kv| pair(page, kv, false, hex));
    }
}

/// Returns `PUT` or `DELETE`.
pub(crate) fn event_name(number: i32) -> &'static str {
    EventType::try_from(number).map_or("UNKNOWN", |kind| kind.as_str_name())
}

fn time_to_live(page: &mut Page, response: &LeaseTimeToLiveResponse, with_keys: bool) {
    let LeaseTimeToLiveResponse { id, ttl, granted_ttl, keys, .. } = response;
    if *granted_ttl == 0 && *ttl == -1 {
        return page.line(format_args!("lease {id:016x} already expired"));
    }
    let keys: Vec<_> = keys.iter().map(|key| String::from_utf8_lossy(key)).collect();
    let keys = if with_keys { format!(", attached keys([{}])", keys.join(" ")) } else { String::new() };
    page.line(format_args!("lease {id:016x} granted with TTL({granted_ttl}s), remaining({ttl}s){keys}"));
}

/// Prints healthy endpoints. The command prints the others on standard error.
fn health(page: &mut Page, Health { endpoint, took, error }: &Health) {
    if error.is_empty() {
        page.line(format_args!("{endpoint} is healthy: successfully committed proposal: took = {took}"));
    }
}

/// Prints alarms like etcdctl 3.4 to 3.6, with a space at the end. etcdctl 3.7 randomly prints one or two
/// spaces.
fn alarms(page: &mut Page, response: &AlarmResponse) {
    for alarm in &response.alarms {
        let kind = AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name());
        page.line(format_args!("memberID:{} alarm:{kind} ", alarm.member_id));
    }
}

fn role(page: &mut Page, name: &str, response: &AuthRoleGetResponse) {
    page.line(format_args!("Role {name}"));
    let has_all = name == "root" && response.perm.is_empty();
    for (title, kind) in [("KV Read:", Type::Read), ("KV Write:", Type::Write)] {
        page.line(title);
        if has_all {
            page.line("\t[, <open ended>");
        }
        let allows = |perm: &&Permission| [kind as i32, Type::Readwrite as i32].contains(&perm.perm_type);
        response.perm.iter().filter(allows).for_each(|perm| permission(page, perm));
    }
}

fn permission(page: &mut Page, permission: &Permission) {
    let [key, end] = [&permission.key, &permission.range_end].map(|bytes| String::from_utf8_lossy(bytes));
    let range = match end.as_ref() {
        "" => return page.line(format_args!("\t{key}")),
        "\0" => format!("[{key}, <open ended>"),
        _ => format!("[{key}, {end})"),
    };
    let is_prefix = !key.is_empty() && prefix_end(&permission.key) == permission.range_end;
    let prefix = if is_prefix { format!(" (prefix {key})") } else { String::new() };
    page.line(format_args!("\t{range}{prefix}"));
}
