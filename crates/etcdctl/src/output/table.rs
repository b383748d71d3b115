//! `--write-out=table`: members and endpoints in the style of etcdctl 3.7.

use etcd_cli::{go, table};
use etcd_proto::etcdserverpb::StatusResponse;

use super::Reply;

const MEMBER: &[&str] = &["ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"];
const HEALTH: &[&str] = &["ENDPOINT", "HEALTH", "TOOK", "ERROR"];
const HASH: &[&str] = &["ENDPOINT", "HASH", "HASH REVISION"];
const STATUS: &[&str] = &[
    "ENDPOINT",
    "ID",
    "VERSION",
    "STORAGE VERSION",
    "DB SIZE",
    "IN USE",
    "PERCENTAGE NOT IN USE",
    "QUOTA",
    "IS LEADER",
    "IS LEARNER",
    "RAFT TERM",
    "RAFT INDEX",
    "RAFT APPLIED INDEX",
    "ERRORS",
    "DOWNGRADE TARGET VERSION",
    "DOWNGRADE ENABLED",
];

/// Returns `None` if etcdctl has no table for this reply.
pub(super) fn print(reply: &Reply) -> Option<Vec<u8>> {
    let titles = match reply {
        Reply::Members(_) => MEMBER,
        Reply::EndpointHealth(_) => HEALTH,
        Reply::EndpointStatus(_) => STATUS,
        Reply::EndpointHashes(_) => HASH,
        _ => return None,
    };
    Some(table::draw(titles, &rows(reply)).into_bytes())
}

/// Returns the cells of a table. The format `simple` also uses them.
pub(super) fn rows(reply: &Reply) -> Vec<Vec<String>> {
    match reply {
        Reply::Members(response) => {
            let row = |member: &etcd_proto::etcdserverpb::Member| {
                vec![
                    format!("{:x}", member.id),
                    if member.name.is_empty() { "unstarted" } else { "started" }.to_owned(),
                    member.name.clone(),
                    member.peer_ur_ls.join(","),
                    member.client_ur_ls.join(","),
                    member.is_learner.to_string(),
                ]
            };
            response.members.iter().map(row).collect()
        }
        Reply::EndpointHealth(endpoints) => {
            let row = |health: &super::Health| {
                let is_well = health.error.is_empty().to_string();
                vec![health.endpoint.clone(), is_well, health.took.clone(), health.error.clone()]
            };
            endpoints.iter().map(row).collect()
        }
        Reply::EndpointStatus(endpoints) => {
            endpoints.iter().map(|(endpoint, response)| status(endpoint, response)).collect()
        }
        Reply::EndpointHashes(endpoints) => {
            let row = |(endpoint, response): &(String, etcd_proto::etcdserverpb::HashKvResponse)| {
                vec![endpoint.clone(), response.hash.to_string(), response.hash_revision.to_string()]
            };
            endpoints.iter().map(row).collect()
        }
        _ => Vec::new(),
    }
}

fn status(endpoint: &str, response: &StatusResponse) -> Vec<String> {
    let member = response.header.unwrap_or_default().member_id;
    let downgrade = response.downgrade_info.clone().unwrap_or_default();
    let size = |bytes: i64| go::size(u64::try_from(bytes).unwrap_or_default());
    let used = (response.db_size_in_use * 100).checked_div(response.db_size).unwrap_or(100);
    vec![
        endpoint.to_owned(),
        format!("{member:x}"),
        response.version.clone(),
        response.storage_version.clone(),
        size(response.db_size),
        size(response.db_size_in_use),
        format!("{}%", 100 - used),
        size(response.db_size_quota),
        (response.leader == member).to_string(),
        response.is_learner.to_string(),
        response.raft_term.to_string(),
        response.raft_index.to_string(),
        response.raft_applied_index.to_string(),
        response.errors.join(", "),
        downgrade.target_version,
        downgrade.enabled.to_string(),
    ]
}
