//! Drives the floors of a member: finds its place, exchanges reports with its peers, and stores them.
//!
//! A request and its response take no time. Each of them can be lost.

mod file;
mod place;

use std::collections::BTreeMap;
use std::rc::Rc;

use etcd_consensus::RecoveredLog;
use etcd_membership::{Cluster, MemberId, Timeline};
use etcd_recovery::Damage;
use etcd_recovery::floors::{Floor, Floors, Locator, Verdict};

use crate::member::{Member, Stop};
use crate::recovery::{Flaw, flaw};
use crate::setup::Setup;
use crate::world::World;
pub(crate) use file::{FloorsFile, WRITEBACK};

/// The floors of a running member.
pub(crate) struct Keeper {
    pub(crate) floors: Floors,
    /// The number of this start.
    run: u64,
    /// `None` once the member has found itself at its own address.
    locator: Option<Locator>,
    /// Whether the member may be a copy, and must be silent.
    pub(crate) is_locked: bool,
    /// The members, the timeline and the applied index that the floors know.
    observed: (Rc<Cluster>, Timeline, u64),
    /// The version that was last stored and shared, and its number of events.
    flushed: (u64, u64),
    /// The version that each peer has got.
    told: BTreeMap<u64, u64>,
}

impl Keeper {
    pub(crate) fn new(member: &Member, log: &RecoveredLog, setup: Setup, run: u64) -> Self {
        let (term, index) = log.entries.last().map_or((0, 0), |entry| (entry.term, entry.index));
        let last_term = term.max(log.mark.term).max(log.applied.term);
        let start =
            Floor::of_log(&log.hard_state, last_term, index.max(log.mark.index).max(log.applied.index));
        let (id, timeline) = (member.dir.id, member.timeline(setup));
        let applied = &member.history().cluster;
        let cluster = if applied.members().len() == 0 { &member.flags.members } else { applied.as_ref() };
        let stores = !member.flags.is_go && !setup.has(Flaw::UnstoredFloors) && !setup.has(Flaw::NoFloors);
        let stored = member.dir.floors.load().filter(|_| stores);
        let peers = member.flags.members.members().chain(applied.members()).map(|peer| peer.id.get());
        Self {
            floors: Floors::new(cluster, MemberId::new(id), timeline, start, stored),
            run,
            locator: Some(Locator::new(member.site != id)),
            is_locked: true,
            observed: (Rc::clone(applied), timeline, 0),
            flushed: (0, 0),
            told: peers.filter(|peer| *peer != id).map(|peer| (peer, 0)).collect(),
        }
    }

    /// Returns the peers that have not passed, or that lack the newest floors.
    fn due_peers(&self) -> impl Iterator<Item = u64> {
        let is_due = |peer, told| told < self.flushed.0 || !self.floors.has_passed(MemberId::new(peer));
        self.told.iter().filter(move |(peer, told)| is_due(**peer, **told)).map(|(peer, _)| *peer)
    }

    fn observe(&mut self, id: u64, cluster: &Rc<Cluster>, timeline: Timeline, applied: u64) {
        self.floors.observe(cluster, timeline, applied);
        self.observed = (Rc::clone(cluster), timeline, applied);
        for peer in cluster.members().map(|peer| peer.id.get()).filter(|peer| *peer != id) {
            self.told.entry(peer).or_insert(0);
        }
        self.told.retain(|peer, _| !cluster.is_removed(MemberId::new(*peer)));
    }
}

impl Member {
    /// Passes changes to the floors, and stores them. Only indexes wait until a second has passed.
    fn flush_floors(&mut self, setup: Setup, now: u64, is_second: bool) {
        let timeline = self.timeline(setup);
        let Some(live) = &mut self.live else { return };
        let (keeper, cluster, status) = (&mut live.keeper, &live.state.history.cluster, live.core.status());
        let applied = if setup.has(Flaw::UnsyncedFloor) { status.commit } else { status.applied };
        let has_new_members = !Rc::ptr_eq(cluster, &keeper.observed.0);
        if !is_second && !has_new_members && keeper.flushed.1 == keeper.floors.events() {
            return;
        }
        if has_new_members || (keeper.observed.1, keeper.observed.2) != (timeline, applied) {
            keeper.observe(self.dir.id, cluster, timeline, applied);
        }
        if keeper.flushed.0 != keeper.floors.version() {
            self.dir.floors.store(keeper.floors.record(), now);
        }
        keeper.flushed = (keeper.floors.version(), keeper.floors.events());
    }
}

impl World {
    /// Simulates one tick of the floors of a running member.
    pub(crate) fn keep_floors(&mut self, site: u64) -> Result<(), Stop> {
        self.locate(site)?;
        let (setup, now, is_second) = (self.setup, self.now, self.is_second());
        if self.keeper(site).is_locked {
            return Ok(());
        }
        self.member(site).flush_floors(setup, now, is_second);
        let peers: Vec<_> = self.keeper(site).due_peers().collect();
        peers.into_iter().try_for_each(|peer| self.exchange(site, peer))?;
        self.keeper(site).floors.behind().map_or(Ok(()), |behind| Err(Damage::log(behind.to_string()).into()))
    }

    /// Returns whether the floors of a member do nothing until something else changes.
    pub(crate) fn floors_rest(&self, member: &Member) -> bool {
        let Some(live) = &member.live else { return true };
        let Keeper { floors, locator, observed: (cluster, timeline, applied), flushed, .. } = &live.keeper;
        locator.is_none()
            && Rc::ptr_eq(cluster, &live.state.history.cluster)
            && (*timeline, *applied) == (member.timeline(self.setup), live.core.status().applied)
            && *flushed == (floors.version(), floors.events())
            && live.keeper.due_peers().all(|peer| self.reach(member.site, peer).is_none())
    }

    fn exchange(&mut self, site: u64, peer: u64) -> Result<(), Stop> {
        if self.setup.has(Flaw::NoGate) {
            self.keeper(site).floors.pass(MemberId::new(peer));
        }
        let own = &self.members[&site];
        let is_unlocked = |other: &&Member| other.live.as_ref().is_some_and(|live| !live.keeper.is_locked);
        let Some(other) = self.reach(site, peer).filter(is_unlocked) else { return Ok(()) };
        let (id, has_floors) = (own.dir.id, !own.flags.is_go && !other.flags.is_go);
        if own.timeline(self.setup).conflicts_with(other.timeline(self.setup)) {
            // A real peer says this to all removed members. Here the others go on, and disturb their cluster.
            return if other.history().cluster.is_removed(MemberId::new(id)) {
                Err(Stop::Unwanted)
            } else {
                Ok(())
            };
        }
        let version = self.keeper(site).floors.version();
        if !has_floors {
            self.keeper(peer).floors.pass(MemberId::new(id));
            self.keeper(site).floors.pass(MemberId::new(peer));
        } else if self.tell(site, peer, peer).is_none() || self.tell(peer, site, id) != Some(Verdict::Pass) {
            return Ok(());
        }
        self.keeper(site).told.insert(peer, version);
        Ok(())
    }

    /// Sends a report for the member `id` to the site `to`. Returns its verdict, unless the report is lost.
    fn tell(&mut self, from: u64, to: u64, id: u64) -> Option<Verdict> {
        if self.network.loses_report(&mut self.rng) {
            return None;
        }
        let report = self.keeper(from).floors.report_for(MemberId::new(id));
        let flaw = self.setup.flaw;
        Some(flaw::judge(flaw, &mut self.keeper(to).floors, report))
    }

    fn keeper(&mut self, site: u64) -> &mut Keeper {
        &mut self.live(site).expect("a running member").keeper
    }
}
