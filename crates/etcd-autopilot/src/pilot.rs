//! The decisions of a running member.

mod admission;
mod contacts;
mod removal;
mod situation;
#[cfg(test)]
mod tests;

use std::time::Duration;

use etcd_membership::{Cluster, MemberId, TimelineId};

use crate::{Decision, JoinRequest, Phase, Profile, Reply, Roster, Running, Settings, State, Status};
pub use admission::Admission;
use contacts::Contacts;
use situation::Situation;

/// The autopilot of a running member.
///
/// Every member repeats this: probe all other members, call [`Pilot::observe`] and [`Pilot::decide`], and pause for
/// [`Timings::pause`](crate::Timings::pause). Members that do not coordinate must do it too. They remember which
/// members have no autopilot, and tell the coordinator which members they hear.
///
/// The driver proposes one change at a time. Before it proposes a change, it passes a read barrier, and asks again with a
/// new [`View`]. A proposal may fail or get lost, because each decision only depends on the current state.
#[derive(Debug, Clone)]
pub struct Pilot {
    id: MemberId,
    contacts: Contacts,
    /// The time of the last round.
    observed_at: Option<Duration>,
    /// The term and the leader in the last round.
    leadership: (u64, Option<MemberId>),
    /// The time since the first of the read barriers that this learner has passed in a row.
    kept_up_for: Option<Duration>,
}

/// The state of a running member at one moment.
#[derive(Debug, Clone, Copy)]
pub struct View<'a> {
    /// The time since any fixed moment, from a monotonic clock.
    pub now: Duration,
    /// The current settings.
    pub settings: &'a Settings,
    /// The members, as far as the log is applied.
    pub cluster: &'a Cluster,
    /// The timeline of the data, if it is known.
    pub timeline: Option<TimelineId>,
    /// The Raft term.
    pub term: u64,
    /// The leader, if this member knows one.
    pub leader: Option<MemberId>,
    /// The members with which this one exchanges Raft messages at present. It must not contain an id only because
    /// another process accepts connections at the URLs of that id.
    pub connected: &'a [MemberId],
    /// A number that grows while this member receives data: its applied index, plus the received bytes of snapshots.
    pub progress: u64,
}

/// The results of one round.
#[derive(Debug, Clone, Default)]
pub struct Round {
    /// The outcome of a probe for each other member. If a member has several URLs, any response is better than silence.
    pub replies: Vec<(MemberId, Reply)>,
    /// Whether this member has passed a read barrier in this round, within
    /// [`Timings::PROBE_TIMEOUT`](crate::Timings::PROBE_TIMEOUT). Only a learner needs to try it.
    ///
    /// A read barrier proves that all committed entries are applied, and it also works under a leader of Go's etcd.
    pub passed_barrier: bool,
}

impl Pilot {
    /// Creates the autopilot of the member `id`. `roster` is the last [`Pilot::roster`] of its previous process.
    pub fn new(id: MemberId, roster: &Roster) -> Self {
        Self {
            id,
            contacts: Contacts::from_roster(roster),
            observed_at: None,
            leadership: (0, None),
            kept_up_for: None,
        }
    }

    /// Records a round that has just ended.
    pub fn observe(&mut self, view: &View<'_>, round: Round) {
        let elapsed = self.age(view);
        self.observed_at = Some(view.now);
        self.kept_up_for = round.passed_barrier.then(|| match (self.kept_up_for, elapsed) {
            (Some(time), Some(elapsed)) => time + elapsed,
            _ => Duration::ZERO,
        });
        // Without a stable leader, silence may mean that this member is on the wrong side of a partition. After a pause of
        // this process, the replies may be old.
        let leadership = (view.term, view.leader);
        let is_stable =
            std::mem::replace(&mut self.leadership, leadership) == leadership && view.leader.is_some();
        self.contacts.update(self.id, view, round.replies, elapsed.unwrap_or_default());
        if !is_stable || elapsed.is_none() {
            self.contacts.restart_timers();
        }
    }

    /// Returns the promotion or removal that is due. Returns `None` on all members but the coordinator.
    pub fn decide(&self, view: &View<'_>) -> Option<Decision> {
        let situation = self.coordinate(view)?;
        situation.promotion().or_else(|| situation.removal())
    }

    /// Decides a join request. `callback` is the outcome of a probe that was just sent to the peer URLs in the request.
    pub fn admit(&self, view: &View<'_>, request: &JoinRequest, callback: &Reply) -> Admission {
        admission::admit(self.coordinate(view), request, callback)
    }

    /// Returns the response to a probe.
    pub fn profile(&self, view: &View<'_>) -> Profile {
        let running = Running {
            cluster_id: view.cluster.id(),
            timeline: view.timeline,
            members: view.cluster.members().cloned().collect(),
            term: view.term,
            has_leader: view.leader.is_some(),
            coordinator: self.situation(view).coordinator(),
            hears: if self.age(view).is_some() {
                self.contacts.heard().collect()
            } else {
                view.connected.to_vec()
            },
            roster: self.roster(),
            progress: view.progress,
            is_caught_up: self.is_caught_up(view),
        };
        Profile::new(self.id, view.settings, Phase::Running(running))
    }

    /// Returns what this member knows about the autopilots of the others. The driver stores it when a round changes it.
    pub fn roster(&self) -> Roster {
        self.contacts.roster()
    }

    /// Returns the state of this member and its cluster.
    pub fn status(&self, view: &View<'_>) -> Status {
        let situation = self.situation(view);
        let state = if situation.is_voter() { State::Voter } else { State::Learner };
        let wait = situation.wait(self.is_caught_up(view));
        Status::new(state, view.settings.size, situation.voters().count(), wait.as_ref())
    }

    fn is_caught_up(&self, view: &View<'_>) -> bool {
        self.age(view).is_some() && self.kept_up_for >= Some(view.settings.timings.stabilization)
    }

    /// Returns the time since the last round, or `None` if there was no recent one.
    fn age(&self, view: &View<'_>) -> Option<Duration> {
        let age = view.now.saturating_sub(self.observed_at?);
        (age <= view.settings.timings.longest_round()).then_some(age)
    }

    fn situation<'a>(&'a self, view: &View<'a>) -> Situation<'a> {
        Situation { own: self.id, view: *view, contacts: &self.contacts }
    }

    /// Returns the situation if this member coordinates, and its last round is recent and had the current leader.
    fn coordinate<'a>(&'a self, view: &View<'a>) -> Option<Situation<'a>> {
        let is_current = self.age(view).is_some() && self.leadership == (view.term, view.leader);
        Some(self.situation(view)).filter(|situation| is_current && situation.coordinator() == Some(self.id))
    }
}
