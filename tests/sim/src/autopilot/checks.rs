//! Conditions that must always be true. They use the knowledge of the whole world, not that of a decider.

use std::collections::BTreeMap;

use etcd_autopilot::{Cause, Decision};
use etcd_consensus::CoreStatus;
use etcd_membership::{Member, TimelineId};

use super::log::Machine;
use super::world::{Outcome, SITES, World};

/// After this many ticks without a disturbance, all members know which others they can reach.
const SETTLED: u64 = 40;

/// A promoted learner must have all entries that are older than this many ticks. It covers the ages of its last read
/// barrier, of its profile and of the coordinator's round.
const MAX_LAG: u64 = 70;

/// A check that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    /// A cluster was founded while a member had the data of another one, or despite a bar.
    SecondCluster,
    /// A term had two leaders. So a member has voted twice.
    TwoLeaders,
    /// A new leader lacks an applied entry, or two members have applied different entries.
    LostWrite,
    /// A coordinator has removed a member that it could reach, directly or through another one.
    RemovedLiveMember,
    /// A coordinator has removed a member of Go's etcd.
    RemovedGoMember,
    /// A coordinator has promoted a learner that was behind.
    PromotedSlowLearner,
    /// A member has given up data of another timeline.
    GaveUpData,
    /// The cluster did not get its size, with all members up to date, although the faults had ended.
    NotHealed,
    /// This expectation of a schedule was not met.
    Expected(&'static str),
}

/// An action of a site that the world must check.
pub(super) enum Event {
    Founded(usize),
    Decided(usize, Decision),
    SetAside(Option<TimelineId>),
}

/// The history of each timeline.
#[derive(Default)]
pub(super) struct Ledger {
    histories: BTreeMap<Option<TimelineId>, History>,
    pub(super) violation: Option<Violation>,
}

#[derive(Clone, Default)]
struct History {
    /// For each index, the digest and the time of its first application.
    applied: BTreeMap<u64, (u64, u64)>,
    /// The leader of each term.
    leaders: BTreeMap<u64, u64>,
}

impl Ledger {
    pub(super) fn applied(&mut self, timeline: Option<TimelineId>, state: &Machine, now: u64) {
        let history = self.histories.entry(timeline).or_default();
        if history.applied.entry(state.position.index).or_insert((state.digest, now)).0 != state.digest {
            self.violation.get_or_insert(Violation::LostWrite);
        }
    }

    pub(super) fn leads(&mut self, timeline: Option<TimelineId>, leader: CoreStatus) {
        let (history, term) = (self.histories.entry(timeline).or_default(), leader.leadership.term);
        if *history.leaders.entry(term).or_insert(leader.id) != leader.id {
            self.violation.get_or_insert(Violation::TwoLeaders);
        }
        // The last entry is the one with which the leader begins its term.
        let is_newest = history.leaders.keys().next_back() == Some(&term);
        if is_newest && history.applied.contains_key(&leader.last_index) {
            self.violation.get_or_insert(Violation::LostWrite);
        }
    }

    /// Demands that the timeline `new` keeps all applied entries of `old`.
    pub(super) fn inherit(&mut self, old: Option<TimelineId>, new: TimelineId) {
        let applied = self.histories.entry(old).or_default().applied.clone();
        self.histories.insert(Some(new), History { applied, leaders: BTreeMap::new() });
    }

    /// Returns whether a member at `index` lacks an entry that was applied before the time `before`.
    fn is_behind(&self, timeline: Option<TimelineId>, index: u64, before: u64) -> bool {
        let next = self.histories.get(&timeline).and_then(|history| history.applied.get(&(index + 1)));
        next.is_some_and(|(_, at)| *at < before)
    }
}

impl World {
    pub(super) fn check(&mut self, event: Event) -> Outcome {
        match event {
            Event::Founded(site) => self.check_founding(site),
            Event::SetAside(timeline) => require(timeline == self.timeline, Violation::GaveUpData),
            Event::Decided(site, decision) => {
                self.env.trace(|| format!("{} decides: {decision}", self.sites[site].host.settings.name));
                self.env.report.decisions += 1;
                match &decision {
                    Decision::Admit(_) => Ok(()),
                    Decision::Promote(learner) => self.check_promotion(learner),
                    Decision::Remove(member, cause) => self.check_removal(site, member, *cause),
                }
            }
        }
    }

    fn check_founding(&mut self, site: usize) -> Outcome {
        let timeline = self.sites[site].disk.log.as_ref().and_then(|log| log.timeline);
        let mut logs = self.sites.iter().filter_map(|site| site.disk.log.as_ref());
        let is_barred = timeline != self.timeline && self.sites[site].host.bar.is_some();
        let is_only = logs.all(|log| log.timeline == timeline);
        self.timeline = timeline;
        require(is_only && !is_barred, Violation::SecondCluster)
    }

    fn check_promotion(&self, learner: &Member) -> Outcome {
        // The learner may have been wiped since its last response.
        let log =
            self.sites[self.env.homes[&learner.id]].disk.log.as_ref().filter(|log| log.id == learner.id);
        let before = self.env.now.saturating_sub(MAX_LAG);
        let is_behind = log
            .is_some_and(|log| self.env.ledger.is_behind(log.timeline, log.machine.position.index, before));
        require(!is_behind, Violation::PromotedSlowLearner)
    }

    fn check_removal(&self, coordinator: usize, member: &Member, cause: Cause) -> Outcome {
        let site = self.env.homes[&member.id];
        require(!self.go_members.contains(&member.id), Violation::RemovedGoMember)?;
        let runs = self.sites[site].member().is_some_and(|(_, log)| log.id == member.id);
        let is_settled = self.env.now > self.disturbed_at + SETTLED && self.env.network.loss == 0;
        let is_witness = |other: usize| {
            let is_listed = |one: usize, other: usize| {
                let logs = self.sites[one].member().zip(self.sites[other].member());
                logs.is_some_and(|((_, one), (_, other))| one.machine.cluster.member(other.id).is_some())
            };
            let path = [(coordinator, other), (other, site)];
            !self.sites[other].host.is_go
                && path.iter().all(|&(from, to)| self.are_connected(from, to) && is_listed(from, to))
        };
        let is_reachable =
            self.are_connected(coordinator, site) || (is_settled && (0..SITES).any(is_witness));
        require(!(runs && is_reachable) || cause == Cause::Stuck, Violation::RemovedLiveMember)
    }
}

/// Fails with `violation` unless the condition holds.
pub(super) fn require(holds: bool, violation: Violation) -> Outcome {
    if holds { Ok(()) } else { Err(violation) }
}
