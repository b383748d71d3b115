//! The actions and questions from which schedules are made.

use std::ops::Range;

use etcd_autopilot::State;
use etcd_consensus::Core;
use etcd_membership::{Change, Cluster, ClusterId, Member, MemberId, TimelineId};

use super::checks::{Violation, require};
use super::flaw::Flaw;
use super::log::Log;
use super::site::{Disk, Process, Site, size, url_of};
use super::world::{Outcome, SITES, World};
use crate::history::encode_change;

/// The time in which a cluster must heal, in ticks. It includes the removal of a stuck learner.
const HEALING: u64 = 1500;

impl World {
    /// Returns a random site of `sites`.
    pub(super) fn any(&mut self, sites: Range<usize>) -> usize {
        self.env.rng.pick(&sites.collect::<Vec<_>>()).expect("a site")
    }

    /// Returns the sites in a random order.
    pub(super) fn shuffled(&mut self, sites: Range<usize>) -> Vec<usize> {
        let mut sites: Vec<usize> = sites.collect();
        sites.sort_by_cached_key(|_| self.env.rng.next());
        sites
    }

    /// Simulates a random number of ticks below `limit`.
    pub(super) fn dawdle(&mut self, limit: u64) -> Outcome {
        let ticks = self.env.rng.below(limit);
        self.run(ticks)
    }

    /// Gives a site this size, and the first sites as its seeds.
    pub(super) fn configure(&mut self, site: usize, voters: usize) {
        self.env.trace(|| format!("site {site} gets the size {voters}"));
        let host = &mut self.sites[site].host;
        (host.settings.size, host.seeds) = (size(voters), (0..voters).collect());
    }

    /// Starts the first sites in a random order, and waits for their cluster.
    pub(super) fn found(&mut self, voters: usize) -> Outcome {
        (0..SITES).for_each(|site| self.configure(site, voters));
        for site in self.shuffled(0..voters) {
            self.start(site);
            self.dawdle(4)?;
        }
        self.heal(voters)
    }

    /// Starts a cluster that was founded without an autopilot, with ids that are derived from its URLs.
    pub(super) fn install(&mut self, sites: Range<usize>) -> Option<TimelineId> {
        let member = |site: &Site| {
            let (name, peer_urls) = (site.host.settings.name.clone(), site.host.settings.peer_urls.clone());
            let id = MemberId::derive(&peer_urls, "etcd-cluster", None);
            Member { id, peer_urls, is_learner: false, name, client_urls: Vec::new() }
        };
        let members: Vec<Member> = self.sites[sites.clone()].iter().map(member).collect();
        let cluster =
            Cluster::new(ClusterId::derive(members.iter().map(|member| member.id)), members.clone());
        for (site, member) in sites.clone().zip(members) {
            self.go_members.extend(self.sites[site].host.is_go.then_some(member.id));
            self.env.homes.insert(member.id, site);
            self.sites[site].disk.log = Some(Log::founded(member.id, &cluster));
            self.start(site);
        }
        self.sites[sites.start].disk.log.as_ref()?.timeline
    }

    /// Starts a site. A process that runs there is killed first.
    pub(super) fn start(&mut self, site: usize) {
        self.disturb(|| format!("site {site} starts"));
        self.sites[site].start(&mut self.env);
    }

    pub(super) fn stop(&mut self, site: usize) {
        self.disturb(|| format!("site {site} stops"));
        (self.sites[site].process, self.sites[site].paused_until) = (None, 0);
    }

    /// Freezes the process of a site.
    pub(super) fn pause(&mut self, site: usize, ticks: u64) {
        self.disturb(|| format!("site {site} pauses for {ticks} ticks"));
        self.sites[site].paused_until = self.env.now + ticks;
        self.disturbed_at = self.disturbed_at.max(self.env.now + ticks);
    }

    /// Replaces the disk of a site by an empty one, and starts the site.
    pub(super) fn wipe(&mut self, site: usize) {
        self.disturb(|| format!("site {site} is wiped"));
        self.env.report.wipes += 1;
        let old = std::mem::take(&mut self.sites[site].disk);
        if self.env.flaw == Some(Flaw::ReusedId) {
            self.sites[site].disk.unused_id = old.log.map(|log| log.id);
        }
        self.start(site);
    }

    /// Lets all packets from one site to another get lost.
    pub(super) fn cut_one_way(&mut self, from: usize, to: usize) {
        self.disturb(|| format!("the link from site {from} to site {to} is cut"));
        self.env.network.cut[from][to] = from != to;
    }

    pub(super) fn cut(&mut self, one: usize, other: usize) {
        self.cut_one_way(one, other);
        self.cut_one_way(other, one);
    }

    pub(super) fn isolate(&mut self, site: usize) {
        (0..SITES).for_each(|other| self.cut(site, other));
    }

    pub(super) fn mend_network(&mut self) {
        self.disturb(|| "the network is mended".to_owned());
        let network = &mut self.env.network;
        (network.cut, network.lag, network.loss) = Default::default();
        network.delay = network.delay.min(1);
    }

    /// Restarts a site with `--force-new-cluster`. Returns the new timeline.
    pub(super) fn force(&mut self, site: usize) -> TimelineId {
        let timeline = TimelineId::new(self.env.rng.next());
        self.sites[site].disk.log.as_mut().expect("a log").force(timeline);
        self.timeline = Some(timeline);
        self.start(site);
        timeline
    }

    /// Asks the leader to hand over to the member at `site`.
    pub(super) fn transfer_to(&mut self, site: usize) {
        if let Some(to) = self.id_at(site)
            && let Some(core) = self.leader_core()
        {
            // The member may be no voter.
            let _outcome = core.transfer_leader(to.get());
        }
    }

    /// Makes the member at `site` the leader.
    pub(super) fn elect(&mut self, site: usize) -> Outcome {
        for _ in 0..20 {
            self.transfer_to(site);
            if self.run_until(15, |world| world.leader() == Some(site))? {
                return Ok(());
            }
        }
        Err(Violation::Expected("a transfer of leadership"))
    }

    /// Adds a voter at `site`, as `etcdctl member add` does. It is not started.
    pub(super) fn add_by_hand(&mut self, site: usize) -> Result<MemberId, Violation> {
        let (id, peer_urls) = (MemberId::new(self.env.rng.next()), vec![url_of(site)]);
        let (name, client_urls) = Default::default();
        self.env.homes.insert(id, site);
        self.propose(&Change::Add(Member { id, peer_urls, is_learner: false, name, client_urls }))?;
        Ok(id)
    }

    /// Removes a member, as `etcdctl member remove` does.
    pub(super) fn remove_by_hand(&mut self, id: MemberId) -> Outcome {
        self.propose(&Change::Remove(id))
    }

    pub(super) fn id_at(&self, site: usize) -> Option<MemberId> {
        self.sites[site].disk.log.as_ref().map(|log| log.id)
    }

    /// Returns the members as the leader knows them.
    pub(super) fn cluster(&self) -> Option<&Cluster> {
        Some(&self.sites[self.leader()?].disk.log.as_ref()?.machine.cluster)
    }

    /// Waits until the cluster has exactly this number of members, which all run, vote and are up to date.
    pub(super) fn heal(&mut self, voters: usize) -> Outcome {
        require(self.run_until(HEALING, |world| world.is_healthy(voters))?, Violation::NotHealed)
    }

    /// Like [`World::heal`], but the members may wait instead if wipes have destroyed a quorum.
    pub(super) fn heal_if_possible(&mut self, voters: usize) -> Outcome {
        let is_over = |world: &Self| world.is_healthy(voters) || world.has_lost_quorum();
        // A member with an old list of voters may still catch up.
        if self.run_until(HEALING, is_over)?
            && !self.run_until(200, |world| world.is_healthy(voters))?
            && self.has_lost_quorum()
        {
            self.env.report.lost_quorums = 1;
            return Ok(());
        }
        self.heal(voters)
    }

    /// Simulates some ticks, in which no coordinator may decide anything.
    pub(super) fn expect_no_decision(&mut self, ticks: u64, expectation: &'static str) -> Outcome {
        let before = self.env.report.decisions;
        self.run(ticks)?;
        require(self.env.report.decisions == before, Violation::Expected(expectation))
    }

    /// Stops a site, demands that the others still commit writes, and starts it again.
    pub(super) fn expect_writes_without(&mut self, site: usize, expectation: &'static str) -> Outcome {
        let applied = |world: &Self| world.current_logs().map(|log| log.machine.position.index).max();
        self.stop(site);
        // Its last acknowledgements may still be on their way.
        self.run(20)?;
        let before = applied(self);
        require(self.run_until(300, |world| applied(world) > before)?, Violation::Expected(expectation))?;
        self.start(site);
        Ok(())
    }

    /// Waits until a site is in this state, and names a reason to wait and an advice that contains `advice`.
    pub(super) fn expect_advice(&mut self, site: usize, state: State, advice: &'static str) -> Outcome {
        let advises = |world: &Self| {
            let status = world.sites[site].status(world.env.now).filter(|status| status.state == state);
            status.and_then(|status| status.advice).is_some_and(|text| text.contains(advice))
        };
        require(self.run_until(200, advises)?, Violation::Expected(advice))
    }

    /// Returns whether a quorum of the voters in `log` still have their data, if the disk of `lost` is wiped too.
    pub(super) fn has_quorum(&self, log: &Log, lost: Option<usize>) -> bool {
        let holds =
            |disk: &Disk, id| disk.unused_id == Some(id) || disk.log.as_ref().is_some_and(|log| log.id == id);
        let is_intact = |id: &MemberId| {
            let site = self.env.homes[id];
            Some(site) != lost && holds(&self.sites[site].disk, *id)
        };
        let voters = &log.machine.conf_state.voters;
        voters.is_empty()
            || voters.iter().copied().map(MemberId::new).filter(is_intact).count() * 2 > voters.len()
    }

    /// Returns the logs of the members that the newest log does not know to be removed.
    pub(super) fn current_logs(&self) -> impl Iterator<Item = &Log> {
        let logs = || self.sites.iter().filter_map(|site| site.disk.log.as_ref());
        let newest = logs().max_by_key(|log| log.machine.position.index);
        logs().filter(move |log| newest.is_some_and(|newest| !newest.machine.cluster.is_removed(log.id)))
    }

    fn has_lost_quorum(&self) -> bool {
        let has_no_voter = self.current_logs().count() > 0
            && self.current_logs().all(|log| log.machine.conf_state.voters.is_empty());
        self.leader().is_none()
            && (has_no_voter || self.current_logs().any(|log| !self.has_quorum(log, None)))
    }

    fn is_healthy(&self, voters: usize) -> bool {
        let Some((raft, lead)) = self.leader().and_then(|site| self.sites[site].member()) else {
            return false;
        };
        let is_well = |member: &Member| {
            let runs = self.sites[self.env.homes[&member.id]].member().filter(|(_, log)| log.id == member.id);
            let has_all =
                runs.is_some_and(|(_, log)| log.machine.position.index == raft.core.status().last_index);
            has_all && !member.is_learner && !member.client_urls.is_empty()
        };
        lead.machine.cluster.members().len() == voters && lead.machine.cluster.members().all(is_well)
    }

    fn propose(&mut self, change: &Change) -> Outcome {
        let change = encode_change(self.env.tag(), change);
        let is_proposed = self.leader_core().is_some_and(|core| core.propose_conf_change(&change).is_ok());
        require(is_proposed, Violation::Expected("a leader"))
    }

    fn leader_core(&mut self) -> Option<&mut Core> {
        let leader = self.leader()?;
        match &mut self.sites[leader].process {
            Some(Process::Member(raft, _)) => Some(&mut raft.core),
            _ => None,
        }
    }

    fn disturb(&mut self, what: impl FnOnce() -> String) {
        self.env.trace(what);
        self.disturbed_at = self.disturbed_at.max(self.env.now);
    }
}
