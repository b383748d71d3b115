//! `/v2/members` and `/v2/machines`.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use etcd_membership::Member;
use http::{HeaderMap, Method, StatusCode, Uri, header};
use serde::Serialize;

use crate::keys::insert;
use crate::{Shared, disallowed, json, membership, message, path};

/// A member in the format of the v2 API.
#[derive(Serialize)]
pub(super) struct MemberJson<'a> {
    id: String,
    name: &'a str,
    #[serde(rename = "peerURLs")]
    peer_urls: &'a [String],
    #[serde(rename = "clientURLs")]
    client_urls: &'a [String],
}

#[derive(Serialize)]
struct Collection<'a> {
    members: Vec<MemberJson<'a>>,
}

impl<'a> MemberJson<'a> {
    pub(super) fn of(member: &'a Member) -> Self {
        Self {
            id: member.id.to_string(),
            name: &member.name,
            peer_urls: &member.peer_urls,
            client_urls: &member.client_urls,
        }
    }
}

pub(super) async fn handle(
    State(shared): State<Arc<Shared>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Response {
    if let Some(response) = disallowed(&method, &["GET", "POST", "DELETE", "PUT"]) {
        return response;
    }
    let below = match path::below("/v2/members", &method, &uri) {
        Ok(below) => below,
        Err(redirection) => return *redirection,
    };
    let mut response = if method == Method::GET {
        show(&shared, below.trim_start_matches('/'))
    } else {
        membership::change(&shared, &method, below.trim_start_matches('/'), &headers, body).await
    };
    insert(&mut response, "x-etcd-cluster-id", &shared.replica.member_view().cluster_id.to_string());
    response
}

fn show(shared: &Shared, which: &str) -> Response {
    let members = shared.replica.members();
    match which {
        "" => json_response(&Collection { members: members.iter().map(MemberJson::of).collect() }),
        "leader" => {
            let leader = shared.replica.member_view().leader;
            match members.iter().find(|member| member.id.get() == leader) {
                Some(member) => json_response(&MemberJson::of(member)),
                None => message(StatusCode::SERVICE_UNAVAILABLE, "During election"),
            }
        }
        _ => message(StatusCode::NOT_FOUND, "Not found"),
    }
}

pub(super) fn json_response(what: &impl Serialize) -> Response {
    match serde_json::to_string(what) {
        Ok(text) => json(StatusCode::OK, text + "\n"),
        Err(error) => message(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string()),
    }
}

/// Returns the client URLs of all members in one line.
pub(super) async fn machines(State(shared): State<Arc<Shared>>, method: Method) -> Response {
    if let Some(response) = disallowed(&method, &["GET", "HEAD"]) {
        return response;
    }
    let mut urls: Vec<String> =
        shared.replica.members().into_iter().flat_map(|member| member.client_urls).collect();
    urls.sort();
    ([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], urls.join(", ")).into_response()
}
