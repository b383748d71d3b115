//! The decisions of a member that has no log.

mod founding;
mod seeds;
#[cfg(test)]
mod tests;

use etcd_membership::{Cluster, ClusterId, Member, MemberId, TimelineId};

use crate::{Bar, JoinRequest, JoinResponse, Phase, Profile, Running, Settings, State, Status, Wait};
pub use seeds::Seed;
use seeds::Seeds;

/// A member that has no log, or one that it cannot use any more.
///
/// The driver repeats this until it has a log: probe all seeds, call [`Newcomer::step`], do the step, and pause for
/// [`Timings::NEWCOMER_PAUSE`](crate::Timings::NEWCOMER_PAUSE). It must keep these rules:
///
/// - It draws the id with [`draw_id`](crate::draw_id), and syncs it before the first probe or response.
/// - It never uses the id for a second log. So the stored id must be marked as used before Raft starts.
/// - Rounds do not overlap, and each reply comes from a probe that was sent in its round.
/// - It responds to probes with the current [`Newcomer::profile`], and stops that before Raft starts.
#[derive(Debug, Clone)]
pub struct Newcomer {
    id: MemberId,
    old_data: Option<OldData>,
    /// See [`Newcomer::with_blank_data`].
    is_blank: bool,
    /// See [`Phase::Empty`].
    founders: Vec<Member>,
    bar: Option<Bar>,
    voters: usize,
    wait: Wait,
}

/// Data that a member cannot use any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OldData {
    /// The timeline of the data, if it is known.
    pub timeline: Option<TimelineId>,
    /// Whether the member was removed. Otherwise it has lost its log, and still has its place in the cluster.
    pub is_removed: bool,
}

/// The next step of a newcomer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Create a log that begins with the members of this cluster, exactly as they are given, and start Raft.
    Found(Cluster),
    /// Create an empty log, and start Raft. This member is in the cluster, whose timeline follows.
    Start(Cluster, Option<TimelineId>),
    /// Send the request to one of these peer URLs, and pass the outcome to [`Newcomer::joined`].
    Join(Vec<String>, JoinRequest),
    /// Move the old data aside. Continue as a new [`Newcomer`] with a new id, and with [`Bar::OldData`].
    SetAside,
    /// Do nothing in this round.
    Wait(Wait),
}

impl Newcomer {
    /// Creates an empty member.
    pub fn new(id: MemberId) -> Self {
        let wait = Wait::UnknownSeeds("this member has just started".to_owned());
        Self { id, old_data: None, is_blank: false, founders: Vec::new(), bar: None, voters: 0, wait }
    }

    /// Creates a member with old data. Its only steps are [`Step::Wait`] and [`Step::SetAside`], so `id` need not be stored.
    pub fn retired(id: MemberId, old_data: OldData) -> Self {
        Self { old_data: Some(old_data), ..Self::new(id) }
    }

    /// Records that no request was ever applied to the old data. It has no history, so it needs no timeline.
    #[must_use]
    pub fn with_blank_data(self) -> Self {
        Self { is_blank: true, ..self }
    }

    /// Returns the response to a probe.
    pub fn profile(&self, settings: &Settings) -> Profile {
        let phase = match self.old_data {
            Some(_) => Phase::Retired,
            None => Phase::Empty { founders: self.founders.clone(), bar: self.bar },
        };
        Profile::new(self.id, settings, phase)
    }

    /// Returns the state after the last step.
    pub fn status(&self, settings: &Settings) -> Status {
        let state = if self.old_data.is_some() { State::Retired } else { State::Empty };
        Status::new(state, settings.size, self.voters, Some(&self.wait))
    }

    /// Decides the next step. `seeds` has a reply for each seed, including this member, or the reason why the seeds are not
    /// known. A member may have several seeds.
    pub fn step(&mut self, settings: &Settings, bar: Option<Bar>, seeds: Result<&[Seed], &str>) -> Step {
        self.bar = bar;
        self.founders.clear();
        self.voters = 0;
        let seeds = seeds.map(Seeds).map_err(|reason| Wait::UnknownSeeds(reason.to_owned()));
        seeds.and_then(|seeds| self.decide(settings, seeds)).unwrap_or_else(|wait| {
            self.wait = wait.clone();
            Step::Wait(wait)
        })
    }

    /// Records the response to [`Step::Join`], or the reason why there is none. Returns whether the id is still usable.
    /// If not, the driver continues with a new newcomer and a new id.
    #[must_use]
    pub fn joined(&mut self, response: Result<JoinResponse, String>) -> bool {
        self.wait = match response {
            Ok(JoinResponse::IdRemoved) => return false,
            Ok(JoinResponse::Admitted) => Wait::CatchingUp,
            Ok(JoinResponse::Wait(wait)) => wait,
            Err(reason) => Wait::Undecided(reason),
        };
        true
    }

    fn decide(&mut self, settings: &Settings, seeds: Seeds<'_>) -> Result<Step, Wait> {
        let Some(cluster) = seeds.cluster()? else { return self.found(settings, seeds) };
        self.voters = cluster.members.iter().filter(|member| !member.is_learner).count();
        if let Some(old_data) = self.old_data {
            return set_aside(old_data, self.is_blank, settings, seeds, cluster);
        }
        // This id has never had a log, so it can start even if the list is old, or if the cluster needs it for a quorum.
        if cluster.members.iter().any(|member| member.id == self.id) {
            return Ok(start(cluster));
        }
        let request = JoinRequest {
            cluster_id: cluster.cluster_id,
            id: self.id,
            name: settings.name.clone(),
            peer_urls: settings.peer_urls.clone(),
            size: settings.size,
        };
        Ok(Step::Join(seeds.coordinator(cluster)?.peer_urls.clone(), request))
    }

    fn found(&mut self, settings: &Settings, seeds: Seeds<'_>) -> Result<Step, Wait> {
        let profiles = seeds.all_profiles()?;
        if let Some(bar) = self.old_data.map(|_| Bar::OldData).or(self.bar) {
            return Err(Wait::Barred(settings.name.clone(), bar));
        }
        self.founders = founding::founders(self.id, settings.size, &profiles)?;
        founding::check_confirmed(&self.founders, &profiles)?;
        Ok(Step::Found(Cluster::new(derive_id(&self.founders), self.founders.clone())))
    }
}

/// Returns the first step of a member that is already in the list of `cluster`.
fn start(cluster: &Running) -> Step {
    let members = &cluster.members;
    let list = Cluster::new(cluster.cluster_id, members.clone());
    // Until a founder has published its client URLs, the list is exactly the one with which the others have begun.
    let is_new = derive_id(members) == cluster.cluster_id
        && members.iter().all(|member| member.client_urls.is_empty());
    if is_new { Step::Found(list) } else { Step::Start(list, cluster.timeline) }
}

/// Gives up old data only if a working cluster has the same history, and has a place for this member.
fn set_aside(
    old_data: OldData,
    is_blank: bool,
    settings: &Settings,
    seeds: Seeds<'_>,
    cluster: &Running,
) -> Result<Step, Wait> {
    seeds.coordinator(cluster)?;
    if !old_data.timeline.map_or(is_blank, |ours| Some(ours) == cluster.timeline) {
        return Err(Wait::OtherTimeline);
    }
    if old_data.is_removed && cluster.members.len() >= settings.size.get() {
        return Err(Wait::Full(settings.size.get()));
    }
    Ok(Step::SetAside)
}

fn derive_id(founders: &[Member]) -> ClusterId {
    ClusterId::derive(founders.iter().map(|member| member.id))
}
