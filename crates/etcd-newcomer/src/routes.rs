//! The peer port of a member without a log.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::http::StatusCode;
use etcd_autopilot::{JoinRequest, JoinResponse, Profile, Wait};
use etcd_transport::{AutopilotNode, autopilot_routes};
use tokio::sync::watch;

const NO_CLUSTER: &str = "this member has no cluster yet";

/// Returns all routes. Probes get the latest value of `profile`.
pub(crate) fn router(token: &str, profile: watch::Receiver<Profile>) -> Router {
    // Peers may still send requests for the former member at this address. They must see it as silent: the statuses
    // 403, 404 and 410 have a meaning for them.
    autopilot_routes(token, Arc::new(WithoutLog(profile)))
        .fallback(async || (StatusCode::SERVICE_UNAVAILABLE, format!("{NO_CLUSTER}\n")))
}

struct WithoutLog(watch::Receiver<Profile>);

#[async_trait]
impl AutopilotNode for WithoutLog {
    fn probe(&self) -> Profile {
        self.0.borrow().clone()
    }

    async fn join(&self, _: JoinRequest) -> JoinResponse {
        JoinResponse::Wait(Wait::Undecided(format!("the coordinator's address says: {NO_CLUSTER}")))
    }
}
