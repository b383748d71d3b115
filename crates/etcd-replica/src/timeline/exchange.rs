//! Gets the timeline from peers, and responds to their requests for it.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::routing::get;
use etcd_membership::{Member, MemberId, Timeline, TimelineId};
use etcd_transport::{PeerClient, TIMELINE_PATH};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http::StatusCode;
use tracing::debug;

use super::TimelineState;
use crate::log::ReplicatedLog;

/// The pause between two attempts.
const INTERVAL: Duration = Duration::from_secs(2);

/// The timeout for the response of a peer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Both sides of the request for a timeline.
#[derive(Clone)]
pub(crate) struct TimelineExchange {
    pub(crate) timeline: Arc<TimelineState>,
    pub(crate) log: Arc<ReplicatedLog>,
    pub(crate) client: PeerClient,
}

impl TimelineExchange {
    /// Returns the route of the peer port.
    pub(crate) fn router(self) -> Router {
        Router::new().route(&format!("{TIMELINE_PATH}{{member}}"), get(respond)).with_state(self)
    }

    /// Asks the peers until this member has a timeline id. Runs until dropped.
    pub(crate) async fn learn(self) -> Infallible {
        while self.timeline.get().id.is_none() {
            if let Some(found) = self.find().await {
                let timeline = Arc::clone(&self.timeline);
                // The panic handler reports a panic.
                let _stored = tokio::task::spawn_blocking(move || timeline.set(found)).await;
            }
            tokio::time::sleep(INTERVAL).await;
        }
        std::future::pending().await
    }

    async fn find(&self) -> Option<Timeline> {
        let (own, cluster) = (self.timeline.get(), self.log.cluster.get());
        let peers = cluster.members().filter(|member| member.id != self.log.member_id);
        let mut responses: FuturesUnordered<_> = peers.map(|peer| self.ask(peer)).collect();
        // A member that is down, or that runs another release for now, may have an id in its file.
        let mut have_all_none = true;
        while let Some(response) = responses.next().await {
            match response.filter(|theirs| !theirs.conflicts_with(own)) {
                Some(theirs) if theirs.id.is_some() => return Some(theirs),
                Some(_) => {}
                None => have_all_none = false,
            }
        }
        if !have_all_none {
            return None;
        }
        self.log.barrier(false).await.ok()?;
        let has_asked_all = self.log.cluster.get().members().all(|now| cluster.member(now.id).is_some());
        has_asked_all.then(|| Timeline { id: Some(TimelineId::of_older_cluster(cluster.id())), ..own })
    }

    async fn ask(&self, peer: &Member) -> Option<Timeline> {
        for url in &peer.peer_urls {
            match self.client.fetch_timeline(url, self.log.member_id, TIMEOUT).await {
                Ok(timeline) => return Some(timeline),
                Err(error) => debug!(peer_id = %peer.id, url, %error, "cannot ask for the timeline"),
            }
        }
        None
    }
}

/// Responds after a read barrier. So a member that its cluster refuses cannot pass on its timeline, and a founder has
/// applied the first request.
async fn respond(
    State(exchange): State<TimelineExchange>,
    Path(member): Path<u64>,
) -> Result<String, (StatusCode, String)> {
    let barrier = exchange.log.barrier(false).await;
    barrier.map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, format!("{error}\n")))?;
    match exchange.log.cluster.get().member(MemberId::new(member)) {
        Some(_) => Ok(exchange.timeline.get().to_string()),
        None => Err((StatusCode::NOT_FOUND, "member not found\n".to_owned())),
    }
}
