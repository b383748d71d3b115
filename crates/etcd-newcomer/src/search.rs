//! The rounds of a newcomer.

#[cfg(test)]
mod tests;

use std::time::Duration;

use axum::Router;
use etcd_autopilot::{Bar, Newcomer, OldData, Profile, Seed, Status, Step, Timings, draw_id};
use etcd_bootstrap::{InitialCluster, Mode};
use etcd_convert::DirectoryLock;
use etcd_discovery::Seeker;
use etcd_membership::MemberId;
use etcd_transport::AutopilotClient;
use futures_util::future::join_all;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tracing::info;

use crate::{Options, SearchError, routes};

/// If the status has not changed for this time, the rounds become slower. The wait may last for days, and each round
/// costs connections, DNS queries, and perhaps warnings of the peers.
const SLOW_AFTER: Duration = Duration::from_secs(10);
/// The time from the start of a slow round to the start of the next one.
const SLOW_INTERVAL: Duration = Duration::from_secs(1);

/// The search of a member for its cluster. It holds the lock of the data directory.
pub struct Search {
    options: Options,
    client: AutopilotClient,
    newcomer: Newcomer,
    /// The response to probes.
    profile: watch::Sender<Profile>,
    _lock: DirectoryLock,
}

/// The progress of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The member with this id has completed a round. The status may be the same as before.
    Status(MemberId, Status),
    /// The member has made one of the [`Search::DECISIONS`]. It is already logged.
    Decision(&'static str),
}

impl Search {
    /// The names of the decisions, for metrics.
    pub const DECISIONS: [&str; 3] = ["found", "join", "set_aside"];

    /// Examines the data directory. Stores a new id, unless there is one, or there is old data.
    ///
    /// # Errors
    /// If the directory cannot be used, or if another process has locked it.
    pub fn begin(options: Options) -> Result<Self, SearchError> {
        let files = &options.files;
        let lock = DirectoryLock::take(&files.0.root)?;
        let newcomer = match files.stored_id()? {
            Some(id) => Newcomer::new(id),
            None if files.has_data()? => {
                let old_data = OldData { timeline: files.timeline()?, is_removed: options.is_removed };
                let retired = Newcomer::retired(draw_id(rand::random()), old_data);
                if etcd_convert::is_blank(&files.0) { retired.with_blank_data() } else { retired }
            }
            None => Newcomer::new(files.store_new_id()?),
        };
        let profile = watch::Sender::new(newcomer.profile(&options.settings()));
        let client = AutopilotClient::new(&options.client, &options.token);
        Ok(Self { options, client, newcomer, profile, _lock: lock })
    }

    /// Returns all routes of the peer port. They keep the last profile after the search has ended.
    pub fn routes(&self) -> Router {
        routes::router(&self.options.token, self.profile.subscribe())
    }

    /// Waits, without a limit, until this member founds a cluster or is admitted to one. The directory has no log then.
    ///
    /// Cancel safety: a later search continues with the same id.
    ///
    /// # Errors
    /// If the data directory or the discovery token cannot be used.
    pub async fn run(mut self, report: impl Fn(Event)) -> Result<InitialCluster, SearchError> {
        loop {
            let bar = self.find_bar(&report).await?;
            if let Some(initial) = self.run_rounds(bar, &report).await? {
                return Ok(initial);
            }
            self.newcomer = Newcomer::new(self.options.files.store_new_id()?);
            self.profile.send_replace(self.newcomer.profile(&self.options.settings()));
        }
    }

    /// Returns the reason why the current id must not found a cluster. Waits for the discovery token, if there is one.
    async fn find_bar(&mut self, report: &impl Fn(Event)) -> Result<Option<Bar>, SearchError> {
        let files = &self.options.files;
        let has_old_data = files.has_former()? || files.stored_id()?.is_none();
        let bar =
            if self.options.is_existing { Some(Bar::Existing) } else { has_old_data.then_some(Bar::OldData) };
        if self.options.seeds.has_token() {
            let reason = "the discovery token is not full, or its service does not respond";
            self.newcomer.step(&self.options.settings(), bar, Err(reason));
            self.publish(report);
        }
        let id = self.id();
        let Options { name, peer_urls, seeds, .. } = &mut self.options;
        let is_used = seeds.read_token(Seeker { id, name, peer_urls, may_register: bar.is_none() }).await?;
        Ok(bar.or_else(|| is_used.then_some(Bar::UsedToken)))
    }

    /// Makes rounds until there is a cluster. Returns `None` if the member needs a new id.
    async fn run_rounds(
        &mut self,
        bar: Option<Bar>,
        report: &impl Fn(Event),
    ) -> Result<Option<InitialCluster>, SearchError> {
        let [found, join, set_aside] = Self::DECISIONS.map(Event::Decision);
        let member_id = self.id();
        let (mut status, mut changed) = (None, Instant::now());
        loop {
            let begun = Instant::now();
            let seeds = self.probe_seeds().await;
            let step =
                self.newcomer.step(&self.options.settings(), bar, seeds.as_deref().map_err(String::as_str));
            self.profile.send_replace(self.newcomer.profile(&self.options.settings()));
            match step {
                Step::Found(cluster) => {
                    info!(%member_id, cluster_id = %cluster.id(), "autopilot founds the cluster");
                    report(found);
                    return Ok(Some(InitialCluster::new(&cluster, member_id, Mode::New, None)));
                }
                Step::Start(cluster, timeline) => {
                    info!(%member_id, cluster_id = %cluster.id(), "autopilot joins the cluster");
                    report(join);
                    return Ok(Some(InitialCluster::new(&cluster, member_id, Mode::Join, timeline)));
                }
                Step::SetAside => {
                    let path = self.options.files.set_aside()?;
                    info!(path = %path.display(), "autopilot has moved the files of the former member aside");
                    report(set_aside);
                    return Ok(None);
                }
                Step::Join(urls, request) => {
                    if !self.newcomer.joined(self.client.join(&urls, &request).await) {
                        info!(%member_id, "autopilot draws a new id, because the cluster has removed this one");
                        return Ok(None);
                    }
                }
                Step::Wait(_) => {}
            }
            let current = Some(self.publish(report));
            if current != status {
                (status, changed) = (current, Instant::now());
            }
            let interval = if changed.elapsed() < SLOW_AFTER { Duration::ZERO } else { SLOW_INTERVAL };
            sleep_until((begun + interval).max(Instant::now() + Timings::NEWCOMER_PAUSE)).await;
        }
    }

    async fn probe_seeds(&self) -> Result<Vec<Seed>, String> {
        let probe =
            async |url: String| Seed { reply: self.client.probe(std::slice::from_ref(&url)).await, url };
        Ok(join_all(self.options.seeds.list().await?.into_iter().map(probe)).await)
    }

    /// Shows the current state to probes and to the caller, and returns it.
    fn publish(&self, report: &impl Fn(Event)) -> Status {
        let settings = self.options.settings();
        self.profile.send_replace(self.newcomer.profile(&settings));
        let status = self.newcomer.status(&settings);
        report(Event::Status(self.id(), status.clone()));
        status
    }

    fn id(&self) -> MemberId {
        self.profile.borrow().id
    }
}
