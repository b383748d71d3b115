//! `--write-out=json`: one object on one line, like Go's JSON encoder.
//!
//! Most responses are printed unchanged. For some of them, etcd's client has its own structures with other
//! field names.

mod message;
mod value;

use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::{Member, ResponseHeader};

use super::{Health, Reply};

pub(crate) use value::Json;

use message::{event, header, message};

pub(super) fn print(reply: &Reply, hex: bool) -> Option<Vec<u8>> {
    let json = match reply {
        Reply::MemberAdded(response) if hex => Json::object([
            ("header", hex_header(response.header.as_ref())),
            ("member", response.member.as_ref().map_or(Json::Null, hex_member)),
            ("members", Json::list(response.members.iter().map(hex_member))),
        ]),
        Reply::MemberChanged { response, .. } | Reply::Members(response) if hex => Json::object([
            ("header", hex_header(response.header.as_ref())),
            ("members", Json::list(response.members.iter().map(hex_member))),
        ]),
        Reply::Watch(response) => Json::object([
            ("Header", Json::Object(header(response.header.as_ref()))),
            ("Events", Json::list_or_null(response.events.iter().map(event))),
            ("CompactRevision", Json::number(response.compact_revision)),
            ("Canceled", Json::Bool(response.canceled)),
            ("Created", Json::Bool(response.created)),
            ("CancelReason", Json::text(&response.cancel_reason)),
        ]),
        Reply::LeaseGranted(response) => beside_header(
            response.header.as_ref(),
            [
                ("ID", Json::number(response.id)),
                ("TTL", Json::number(response.ttl)),
                ("Error", Json::text(&response.error)),
            ],
        ),
        Reply::LeaseRenewed(response) => beside_header(
            response.header.as_ref(),
            [("ID", Json::number(response.id)), ("TTL", Json::number(response.ttl))],
        ),
        Reply::LeaseTimeToLive { response, .. } => beside_header(
            response.header.as_ref(),
            [
                ("id", Json::number(response.id)),
                ("ttl", Json::number(response.ttl)),
                ("granted-ttl", Json::number(response.granted_ttl)),
                ("keys", Json::list_or_null(response.keys.iter().map(|key| Json::bytes(key)))),
            ],
        ),
        Reply::Leases(response) => {
            let leases = response.leases.iter().map(|lease| Json::object([("id", Json::number(lease.id))]));
            beside_header(response.header.as_ref(), [("leases", Json::list(leases))])
        }
        Reply::EndpointHealth(endpoints) => Json::list_or_null(endpoints.iter().map(health)),
        Reply::EndpointStatus(endpoints) => {
            Json::list_or_null(endpoints.iter().map(|(endpoint, response)| {
                Json::object([
                    ("Endpoint", Json::text(endpoint)),
                    ("Status", message(calls::STATUS.path, response)),
                ])
            }))
        }
        Reply::EndpointHashes(endpoints) => {
            Json::list_or_null(endpoints.iter().map(|(endpoint, response)| {
                Json::object([
                    ("Endpoint", Json::text(endpoint)),
                    ("HashKV", message(calls::HASH_KV.path, response)),
                ])
            }))
        }
        as_it_came => {
            let (path, bytes) = as_it_came.message()?;
            message::decode(path, bytes)
        }
    };
    Some(format!("{json}\n").into_bytes())
}

/// Returns an object with the fields of the header, followed by `fields`.
fn beside_header<const N: usize>(of: Option<&ResponseHeader>, fields: [(&'static str, Json); N]) -> Json {
    let mut all = header(of);
    all.extend(fields);
    Json::Object(all)
}

fn health(endpoint: &Health) -> Json {
    let mut fields = vec![
        ("endpoint", Json::text(&endpoint.endpoint)),
        ("health", Json::Bool(endpoint.error.is_empty())),
        ("took", Json::text(&endpoint.took)),
    ];
    if !endpoint.error.is_empty() {
        fields.push(("error", Json::text(&endpoint.error)));
    }
    Json::Object(fields)
}

fn hex_header(header: Option<&ResponseHeader>) -> Json {
    let Some(header) = header else { return Json::Null };
    let mut fields = vec![
        ("cluster_id", Json::text(&format!("{:x}", header.cluster_id))),
        ("member_id", Json::text(&format!("{:x}", header.member_id))),
    ];
    if header.revision != 0 {
        fields.push(("revision", Json::number(header.revision)));
    }
    if header.raft_term != 0 {
        fields.push(("raft_term", Json::number(header.raft_term)));
    }
    Json::Object(fields)
}

fn hex_member(member: &Member) -> Json {
    let mut fields = vec![("ID", Json::text(&format!("{:x}", member.id)))];
    if !member.name.is_empty() {
        fields.push(("name", Json::text(&member.name)));
    }
    for (name, urls) in [("peerURLs", &member.peer_ur_ls), ("clientURLs", &member.client_ur_ls)] {
        if !urls.is_empty() {
            fields.push((name, Json::list(urls.iter().map(|url| Json::text(url)))));
        }
    }
    if member.is_learner {
        fields.push(("isLearner", Json::Bool(true)));
    }
    Json::Object(fields)
}
