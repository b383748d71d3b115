//! The routes of the peer port that do not belong to the transport.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use etcd_api::{Access, AuthService as _, Credentials, Error, KeyspaceHash, MembersError, Replica as _};
use etcd_membership::{ChangeError, MemberId};
use etcd_transport::{HASH_KV_PATH, HashKvHeader, HashKvReply, PROMOTE_PATH, PeerHashKvRequest};
use http::{Extensions, HeaderMap, StatusCode};
use tracing::warn;

use crate::membership::MembershipManager;
use crate::replica::ServerReplica;
use crate::timeline::TimelineState;
use crate::versions::VersionManager;

/// Returns the routes.
pub(crate) fn router(
    replica: ServerReplica,
    membership: Arc<MembershipManager>,
    versions: Arc<VersionManager>,
    timeline: Arc<TimelineState>,
) -> Router {
    Router::new()
        .route("/downgrade/enabled", get(downgrade_enabled).with_state(versions))
        .route(HASH_KV_PATH, get(hash_kv).with_state((replica.clone(), timeline)))
        .route(&format!("{PROMOTE_PATH}{{id}}"), post(promote).with_state((replica, membership)))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
}

/// The maximum size of a request body.
const MAX_BODY_BYTES: usize = 4 << 10;

/// Returns the hash of the keys, so that members can compare their data.
///
/// # Source
/// etcd `server/etcdserver/corrupt.go`, hashKVHandler.
async fn hash_kv(
    State((replica, timeline)): State<(ServerReplica, Arc<TimelineState>)>,
    body: Bytes,
) -> Response {
    let Ok(request) = serde_json::from_slice::<PeerHashKvRequest>(&body) else {
        return (StatusCode::BAD_REQUEST, "error unmarshalling request\n").into_response();
    };
    match replica.hash_kv(request.revision).await {
        Ok(found) => {
            let member_view = replica.member_view();
            let header = HashKvHeader {
                cluster_id: member_view.cluster_id.get(),
                member_id: member_view.member_id.get(),
                revision: found.revision,
                raft_term: member_view.term,
            };
            let KeyspaceHash { hash, compact_revision, hash_revision, .. } = found;
            HashKvReply { header, hash, compact_revision, hash_revision, timeline: timeline.get() }
                .into_response()
        }
        // The other member parses the reason from this text.
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

/// Promotes a learner at the request of a member that is not the leader. If authentication is enabled, the request
/// must contain the token of an administrator, as in etcd.
///
/// # Source
/// etcd `server/etcdserver/api/etcdhttp/peer.go`, peerMemberPromoteHandler.
async fn promote(
    State((replica, membership)): State<(ServerReplica, Arc<MembershipManager>)>,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Response {
    let Ok(number) = id.parse::<u64>() else {
        return (StatusCode::NOT_FOUND, format!("member {id} not found in cluster\n")).into_response();
    };
    let caller = Credentials::of(&headers, &Extensions::new()).into();
    let promoted = match replica.authorize(&caller, Access::Admin).await {
        Ok(()) => membership.promote(MemberId::new(number)).await,
        Err(error) => Err(error.into()),
    };
    match promoted {
        Ok(members) => Json(members).into_response(),
        Err(error) => {
            warn!(member_id = %MemberId::new(number), %error, "failed to promote a member");
            let status = match &error {
                MembersError::Refused(ChangeError::IdNotFound | ChangeError::IdRemoved) => {
                    StatusCode::NOT_FOUND
                }
                MembersError::Refused(ChangeError::NotLearner) | MembersError::LearnerNotReady => {
                    StatusCode::PRECONDITION_FAILED
                }
                MembersError::Server(
                    Error::PermissionDenied | Error::InvalidAuthToken | Error::UserEmpty,
                ) => StatusCode::FORBIDDEN,
                _ => StatusCode::INTERNAL_SERVER_ERROR,
            };
            (status, format!("{error}\n")).into_response()
        }
    }
}

/// Returns whether a downgrade is in progress. Members of etcd 3.5 and later request this before they join.
///
/// # Source
/// etcd `server/etcdserver/server.go` downgradeEnabledHandler.
async fn downgrade_enabled(State(versions): State<Arc<VersionManager>>) -> Response {
    match versions.is_downgrading().await {
        Ok(enabled) => (StatusCode::OK, enabled.to_string()).into_response(),
        Err(error) => {
            let reason = format!("failed linearized read: {error}\n");
            (StatusCode::INTERNAL_SERVER_ERROR, reason).into_response()
        }
    }
}
