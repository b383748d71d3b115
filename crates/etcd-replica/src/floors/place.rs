//! Asks which processes respond at the registered peer URLs, so that the copy of a member notices its original.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::routing::get;
use axum::{Json, Router};
use etcd_membership::{Cluster, Member, MemberId};
use etcd_recovery::Fault;
use etcd_recovery::floors::{Locator, Place, Process, Sighting};
use etcd_transport::{PROCESS_PATH, PeerClient};
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use http::StatusCode;
use prometheus_client::metrics::counter::Counter;
use tokio::time::{sleep, timeout};
use tracing::{error, warn};

use super::FloorState;
use crate::faults::Faults;
use crate::stored::Identity;

/// The timeout of a request.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The longest delay of a start with an unchanged name. In some networks, a member cannot reach its own URL.
const START_DELAY: Duration = Duration::from_millis(500);

/// The pause between two rounds while the member waits. Otherwise it doubles up to [`LONGEST_PAUSE`].
const PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(32);

/// The maximum number of URLs that are taken from the member lists of peers.
const MAX_URLS: usize = 8;

/// The maximum size of a request.
const MAX_BODY_BYTES: usize = 1 << 10;

/// Both sides of the request for a process.
pub(super) struct PlaceCheck {
    state: FloorState,
    identity: Identity,
    name: String,
    client: PeerClient,
    run: u64,
    /// The number of requests of other processes with this id.
    twins: Counter,
}

impl PlaceCheck {
    pub(super) fn new(
        state: FloorState,
        identity: Identity,
        name: String,
        client: PeerClient,
        twins: Counter,
    ) -> Self {
        Self { state, identity, name, client, run: rand::random(), twins }
    }

    pub(super) fn router(self: Arc<Self>) -> Router {
        Router::new()
            .route(PROCESS_PATH, get(respond))
            .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
            .with_state(self)
    }

    /// Locks and unlocks the gate until this member is at its own URL, or is a copy.
    pub(super) async fn run(&self, faults: &Faults) {
        let own = self.identity.initial.member(self.identity.member_id);
        let is_renamed = own.is_some_and(|own| own.is_started() && own.name != self.name);
        let (mut locator, mut last, mut pause) = (Locator::new(is_renamed), None, PAUSE);
        loop {
            let place = self.round(&mut locator, last.is_none() && !is_renamed).await;
            self.state.gate.set_locked(!place.allows_raft());
            if last.as_ref() != Some(&place) {
                self.log(&place);
            }
            match &place {
                Place::Home => return,
                Place::Copy { url } => {
                    return faults
                        .report(Fault::Copy(format!("member {} runs at {url}", self.identity.member_id)));
                }
                Place::Unknown => pause = (pause * 2).min(LONGEST_PAUSE),
                Place::Misplaced { .. } | Place::Taken { .. } => pause = PAUSE,
            }
            last = Some(place);
            sleep(pause).await;
        }
    }

    async fn round(&self, locator: &mut Locator, is_urgent: bool) -> Place {
        let (cluster, local) = (self.cluster(), self.identity.member_id);
        let others = || cluster.members().filter(|member| member.id != local);
        if cluster.member(local).is_some() && others().next().is_none() {
            // A copy of a single member reaches nobody.
            return Place::Home;
        }
        let mut asking = pin!(self.ask(urls_of(cluster.member(local))));
        let mut sightings = match timeout(START_DELAY, &mut asking).await {
            Ok(sightings) => sightings,
            Err(_) => {
                if is_urgent {
                    self.state.gate.set_locked(false);
                }
                asking.await
            }
        };
        if locator.asks_others() && locator.locate(&self.process(), &sightings) != Place::Home {
            sightings.extend(self.ask(urls_of(others())).await);
        }
        if !locator.locate(&self.process(), &sightings).allows_raft() {
            // This member may have been stopped during a `member update`.
            let mut updated = self.urls_at_peers(urls_of(others())).await;
            updated.retain(|known| !urls_of(cluster.member(local)).contains(known));
            sightings.extend(self.ask(updated).await);
        }
        locator.conclude(&self.process(), &sightings)
    }

    /// Asks all URLs at once. Ends early when this process has responded.
    async fn ask(&self, urls: Vec<(MemberId, String)>) -> Vec<Sighting> {
        let own = self.process();
        let ask = |(owner, url): (MemberId, String)| async move {
            let process = self.client.fetch_process(&url, &own, TIMEOUT).await.ok()?;
            Some(Sighting { owner, url, process })
        };
        let mut responses: FuturesUnordered<_> = urls.into_iter().map(ask).collect();
        let mut sightings: Vec<Sighting> = Vec::new();
        while !sightings.iter().any(|seen| seen.process.run == own.run)
            && let Some(response) = responses.next().await
        {
            sightings.extend(response);
        }
        sightings
    }

    /// Returns the URLs that these peers have for this member.
    async fn urls_at_peers(&self, peers: Vec<(MemberId, String)>) -> Vec<(MemberId, String)> {
        let mut urls = BTreeSet::new();
        let requests: Vec<_> = peers.iter().map(|(_, url)| self.client.fetch_members(url, TIMEOUT)).collect();
        for (cluster, members) in join_all(requests).await.into_iter().flatten() {
            if cluster == self.identity.cluster_id() {
                urls.extend(urls_of(members.iter().find(|member| member.id == self.identity.member_id)));
            }
        }
        urls.into_iter().take(MAX_URLS).collect()
    }

    /// Returns the members. A new member replays lists from before its admission.
    fn cluster(&self) -> Arc<Cluster> {
        let applied = self.state.cluster.get();
        let knows_self = applied.member(self.identity.member_id).is_some();
        if knows_self { applied } else { Arc::new(self.identity.initial.clone()) }
    }

    fn process(&self) -> Process {
        Process { member: self.identity.member_id, run: self.run, timeline: self.state.timeline.get() }
    }

    fn log(&self, place: &Place) {
        let member_id = self.identity.member_id;
        match place {
            Place::Home | Place::Unknown => {}
            Place::Misplaced { owner, url } => error!(
                %member_id, peer_id = %owner, url,
                "this member runs at the peer URL of another member, with a data directory that is not its own; it waits"
            ),
            Place::Taken { url } => error!(
                %member_id, url,
                "another process runs with the id of this member, but may have another history; this member waits"
            ),
            Place::Copy { url } => error!(
                %member_id, url,
                "another process runs with the id of this member; this data directory is a copy"
            ),
        }
    }
}

fn urls_of<'a>(members: impl IntoIterator<Item = &'a Member>) -> Vec<(MemberId, String)> {
    let urls = |member: &'a Member| member.peer_urls.iter().map(|url| (member.id, url.clone()));
    members.into_iter().flat_map(urls).collect()
}

/// Responds with this process. A request alone never stops a member, so that a copy cannot stop its original.
async fn respond(State(check): State<Arc<PlaceCheck>>, body: Bytes) -> Result<Json<Process>, StatusCode> {
    let theirs: Process = serde_json::from_slice(&body).map_err(|_| StatusCode::BAD_REQUEST)?;
    let own = check.process();
    // A twin that waits asks each second, so the lines get rarer.
    if own.is_twin_of(&theirs) && (check.twins.inc() + 1).is_power_of_two() {
        warn!(member_id = %own.member, "another process has the id of this member");
    }
    Ok(Json(own))
}
