//! Keeps requests and responses of other clusters out.
//!
//! Another cluster can run at the peer URL of a member, for example after a restore. Its hash would raise a false
//! alarm, and it would report that a lease does not exist. Both sides check, because Go's etcd only checks the
//! requests for Raft and `/members/hashkv`.
//!
//! # Source
//! etcd `server/etcdserver/corrupt.go`, hashKVHandler: the header, the status and the text.

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use etcd_membership::ClusterId;
use http::{HeaderMap, StatusCode};

use crate::exchange::ExchangeError;
use crate::handlers::error;
use crate::identity::{CLUSTER_ID, insert, text};

/// Makes `routes` refuse requests of other clusters with the status 412, and adds the id of `cluster` to their
/// responses. Requests without an id pass: Go's etcd and members that join send none.
pub fn only_for_cluster(cluster: ClusterId, routes: Router) -> Router {
    routes.route_layer(from_fn(move |request: Request, next: Next| async move {
        let mut response = match check(cluster, request.headers()) {
            Ok(()) => next.run(request).await,
            Err(_) => error(StatusCode::PRECONDITION_FAILED, "cluster ID mismatch"),
        };
        insert(response.headers_mut(), CLUSTER_ID, &cluster.to_string());
        response
    }))
}

/// Checks that the headers of a request or a response name no other cluster than `ours`.
pub(crate) fn check(ours: ClusterId, headers: &HeaderMap) -> Result<(), ExchangeError> {
    match text(headers, &CLUSTER_ID).filter(|id| !id.is_empty()).map(|id| id.parse().ok()) {
        Some(theirs) if theirs != Some(ours) => Err(ExchangeError::ClusterMismatch { theirs }),
        _ => Ok(()),
    }
}
