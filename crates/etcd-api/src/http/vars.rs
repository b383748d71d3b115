//! `GET /debug/vars`: the same variables as in etcd, except those that only exist in Go.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use etcd_metrics::open_files_limit;
use http::header;
use serde::Serialize;

use crate::grpc::Shared;

#[derive(Serialize)]
struct Vars<'a> {
    cmdline: &'a [String],
    file_descriptor_limit: u64,
    #[serde(rename = "raft.status")]
    raft_status: RaftStatus,
}

/// Ids are hexadecimal, as in etcd.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RaftStatus {
    id: String,
    term: u64,
    commit: u64,
    lead: String,
    raft_state: &'static str,
    applied: u64,
}

pub(super) async fn handle(State(shared): State<Arc<Shared>>) -> Response {
    let (member_view, status) = (shared.replica.member_view(), shared.replica.status());
    let is_leader = member_view.leader == member_view.member_id.get();
    let vars = Vars {
        cmdline: &shared.options.command_line,
        file_descriptor_limit: open_files_limit().unwrap_or_default(),
        raft_status: RaftStatus {
            id: format!("{:x}", member_view.member_id.get()),
            term: member_view.term,
            commit: status.index,
            lead: format!("{:x}", member_view.leader),
            raft_state: if is_leader { "StateLeader" } else { "StateFollower" },
            applied: status.applied_index,
        },
    };
    let body = serde_json::to_string_pretty(&vars).unwrap_or_default();
    ([(header::CONTENT_TYPE, "application/json; charset=utf-8")], body + "\n").into_response()
}
