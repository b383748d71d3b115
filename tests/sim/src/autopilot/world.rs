//! All sites, their network and their clock.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_membership::{MemberId, TimelineId};

use super::checks::{Event, Ledger, Violation};
use super::network::{Network, Packet};
use super::site::{Process, Site};
use super::{Flaw, Report};
use crate::TICK;
use crate::rng::Rng;

/// The number of sites: five for a cluster, and one for a twin, a spare or a stranger.
pub(super) const SITES: usize = 6;

/// The outcome of a part of a schedule.
pub(super) type Outcome = Result<(), Violation>;

pub(super) struct World {
    pub(super) sites: Vec<Site>,
    pub(super) env: Env,
    /// The timeline of the cluster that clients use.
    pub(super) timeline: Option<TimelineId>,
    /// The ids of the members of Go's etcd.
    pub(super) go_members: Vec<MemberId>,
    /// The time of the last start, stop or change of the network.
    pub(super) disturbed_at: u64,
}

/// The parts of the world that a site uses.
pub(super) struct Env {
    pub(super) now: u64,
    pub(super) rng: Rng,
    pub(super) network: Network,
    pub(super) ledger: Ledger,
    pub(super) flaw: Option<Flaw>,
    /// The site of each id.
    pub(super) homes: BTreeMap<MemberId, usize>,
    /// The events that are not checked yet.
    pub(super) events: Vec<Event>,
    pub(super) report: Report,
    tags: u64,
    is_traced: bool,
}

pub(super) fn ticks(time: Duration) -> u64 {
    u64::try_from(time.as_millis() / TICK.as_millis()).expect("a short time")
}

pub(super) fn duration(ticks: u64) -> Duration {
    TICK * u32::try_from(ticks).expect("a short run")
}

impl Env {
    /// Returns a number that occurs only once.
    pub(super) fn tag(&mut self) -> u64 {
        self.tags += 1;
        self.tags
    }

    /// Sends a packet. Returns whether it will arrive.
    pub(super) fn send(&mut self, from: usize, to: usize, packet: Packet) -> bool {
        self.network.send(self.now, from, to, packet, &mut self.rng)
    }

    pub(super) fn trace(&self, what: impl FnOnce() -> String) {
        if self.is_traced {
            crate::world::println_traced(self.now, &what());
        }
    }
}

impl World {
    pub(super) fn new(seed: u64, flaw: Option<Flaw>, is_traced: bool) -> Self {
        let (mut rng, mut network) = (Rng::new(seed), Network::default());
        network.delay = rng.below(2);
        let (ledger, homes, events, report) = Default::default();
        let env = Env { now: 0, rng, network, ledger, flaw, homes, events, report, tags: 0, is_traced };
        Self {
            sites: (0..SITES).map(Site::new).collect(),
            env,
            timeline: None,
            go_members: Vec::new(),
            disturbed_at: 0,
        }
    }

    /// Simulates this number of ticks.
    pub(super) fn run(&mut self, ticks: u64) -> Outcome {
        (0..ticks).try_for_each(|_| self.tick())
    }

    /// Simulates until `is_done`, but at most `limit` ticks. Returns whether it is done.
    pub(super) fn run_until(
        &mut self,
        limit: u64,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<bool, Violation> {
        let deadline = self.env.now + limit;
        while !is_done(self) {
            if self.env.now >= deadline {
                return Ok(false);
            }
            self.tick()?;
        }
        Ok(true)
    }

    /// Returns the site of the newest leader of the clients' cluster.
    pub(super) fn leader(&self) -> Option<usize> {
        let term = |site: &Site| {
            let (raft, log) = site.member()?;
            (raft.core.is_leader() && log.timeline == self.timeline)
                .then(|| raft.core.status().leadership.term)
        };
        self.sites
            .iter()
            .filter_map(|site| Some((term(site)?, site.host.index)))
            .max()
            .map(|(_, index)| index)
    }

    /// Returns whether the members at two sites exchange Raft messages.
    pub(super) fn are_connected(&self, one: usize, other: usize) -> bool {
        let log = |index: usize| {
            let site = &self.sites[index];
            site.member().filter(|_| site.paused_until <= self.env.now).map(|(_, log)| log)
        };
        one != other
            && self.env.network.links(one, other)
            && log(one).zip(log(other)).is_some_and(|(one, other)| one.timeline == other.timeline)
    }

    pub(super) fn describe(&self) -> String {
        let line = |site: &Site| {
            let status = site.status(self.env.now).map_or_else(String::new, |status| status.to_string());
            let raft = site.member().map(|(raft, log)| (log.id, raft.core.status(), &log.machine.conf_state));
            format!("\n  {}: {status} {raft:x?}", site.host.settings.name)
        };
        self.sites.iter().map(line).collect()
    }

    fn tick(&mut self) -> Outcome {
        self.env.now += 1;
        self.write();
        for index in 0..SITES {
            self.connect(index);
            if self.sites[index].paused_until <= self.env.now {
                self.sites[index].tick(&mut self.env);
            }
            while let Some(event) = self.env.events.pop() {
                self.check(event)?;
            }
        }
        while let Some((from, to, packet)) = self.env.network.receive(self.env.now) {
            match self.sites[to].paused_until {
                until if until > self.env.now => self.env.network.put(until, from, to, packet),
                _ => self.sites[to].receive(&mut self.env, from, packet),
            }
        }
        self.env.ledger.violation.map_or(Ok(()), Err)
    }

    /// Updates the connections of a site.
    fn connect(&mut self, index: usize) {
        let mut connected = std::mem::take(&mut self.sites[index].host.connected);
        connected.clear();
        let peers = (0..SITES).filter(|other| self.are_connected(index, *other));
        connected.extend(peers.filter_map(|other| Some(self.sites[other].disk.log.as_ref()?.id)));
        self.sites[index].host.connected = connected;
    }

    /// Sometimes sends a write to a random site.
    fn write(&mut self) {
        if !self.env.rng.chance(300) {
            return;
        }
        let index = self.any(0..SITES);
        if let Some(Process::Member(raft, _)) = &mut self.sites[index].process {
            // A refused write is not acknowledged, so no check depends on it.
            let _outcome = raft.core.propose(vec![self.env.now.to_be_bytes().to_vec().into()]);
        }
    }
}
