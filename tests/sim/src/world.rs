//! The simulated cluster and its clock.

use std::collections::BTreeMap;

use bytes::Bytes;
use etcd_apply::{Envelope, Request};

use crate::checks::{Ledger, Outcome, Violation};
use crate::data_dir::DataDir;
use crate::history::{cluster_of, listed};
use crate::member::{Flags, Live, Member, Stop};
use crate::network::Network;
use crate::requests;
use crate::rng::Rng;
use crate::setup::Setup;
use crate::stops::FAULTS;
use crate::summary::Summary;

/// The number of ticks in a second.
pub(crate) const SECOND: u64 = 10;

/// The state of the whole simulation.
pub(crate) struct World {
    pub(crate) setup: Setup,
    pub(crate) now: u64,
    pub(crate) rng: Rng,
    /// The members by site.
    pub(crate) members: BTreeMap<u64, Member>,
    pub(crate) network: Network,
    /// One for each lineage. The operator wants the last one.
    pub(crate) ledgers: Vec<Ledger>,
    /// The id of the last request.
    requests: u64,
    /// The probability (in 1000) that the disk or the power fails during the disk step of a member.
    pub(crate) disk: u64,
    /// The probability (in 1000) that the clock of a member misses a tick.
    pub(crate) missed_ticks: u64,
    /// The highest id of a member.
    pub(crate) newest: u64,
    /// Whether the alarm CORRUPT is raised.
    pub(crate) has_alarm: bool,
    /// Whether to jump over quiet time.
    pub(crate) jumps: bool,
    pub(crate) summary: Summary,
}

impl World {
    /// Simulates `story`, which begins with the first start of the founders.
    pub(crate) fn play(setup: Setup, story: impl FnOnce(&mut Self) -> Outcome) -> Result<Summary, Violation> {
        let founder = |id| {
            let members = cluster_of((1..=setup.size).map(|id| listed(id, false)));
            let flags = Flags { members, is_founder: true, is_go: false };
            (id, Member::new(id, flags, DataDir::empty(id, 0, setup.databases)))
        };
        let mut world = Self {
            setup,
            now: 0,
            rng: Rng::new(setup.seed),
            members: (1..=setup.size).map(founder).collect(),
            network: Network::default(),
            ledgers: vec![Ledger::default()],
            requests: 0,
            disk: 0,
            missed_ticks: 0,
            newest: setup.size,
            has_alarm: false,
            jumps: true,
            summary: Summary::default(),
        };
        let outcome = story(&mut world);
        world.log(|| world.describe());
        outcome.map(|()| world.summarize())
    }

    /// Simulates one tick of the network and all members.
    pub(crate) fn tick(&mut self) -> Outcome {
        self.now += 1;
        while let Some(packet) = self.network.receive(self.now) {
            let (_, site) = packet.endpoints();
            self.deliver(site, packet).or_else(|stop| self.stop(site, stop))?;
        }
        for site in self.sites() {
            let member = &self.members[&site];
            if member.live.is_some() {
                self.tick_member(site).or_else(|stop| self.stop(site, stop))?;
            } else if self.now >= member.restart_at {
                self.start(site)?;
            }
        }
        Ok(())
    }

    /// Sends some writes to a random member.
    pub(crate) fn write(&mut self) {
        self.random_live().into_iter().for_each(|site| self.write_to(site));
    }

    pub(crate) fn write_to(&mut self, site: u64) {
        let index = self.members[&site].history().position.index;
        let mut batch = Vec::new();
        for _ in 0..=self.rng.below(4) {
            let request = requests::write(&mut self.rng, index);
            batch.push(self.encode(request));
        }
        if let Some(live) = self.live(site)
            && live.core.propose(batch.clone()).is_ok()
        {
            live.waiting.extend(batch);
        }
    }

    /// Sends a read to a random member.
    pub(crate) fn read(&mut self) {
        let Some(site) = self.random_live() else { return };
        let min_index = self.ledgers[self.members[&site].dir.lineage].min_index();
        self.live(site).into_iter().for_each(|live| live.barrier.add(min_index));
    }

    /// Returns the data of an entry, with a new request id.
    pub(crate) fn encode(&mut self, request: Request) -> Bytes {
        self.requests += 1;
        Envelope { id: self.requests, who: None, request }.encode()
    }

    pub(crate) fn scrub(&mut self, site: u64) -> Outcome {
        self.member(site).scrub().or_else(|stop| self.stop(site, stop))
    }

    pub(crate) fn sites(&self) -> Vec<u64> {
        self.members.keys().copied().collect()
    }

    pub(crate) fn member(&mut self, site: u64) -> &mut Member {
        self.members.get_mut(&site).expect("a member at this site")
    }

    pub(crate) fn live(&mut self, site: u64) -> Option<&mut Live> {
        self.members.get_mut(&site)?.live.as_mut()
    }

    pub(crate) fn random_live(&mut self) -> Option<u64> {
        let live = self.members.values().filter(|member| member.live.is_some());
        self.rng.pick(&live.map(|member| member.site).collect::<Vec<_>>())
    }

    /// Returns the member at the site `to`, if it runs and can respond to a request from the site `from`.
    pub(crate) fn reach(&self, from: u64, to: u64) -> Option<&Member> {
        self.members.get(&to).filter(|member| member.live.is_some() && self.network.connects(from, to))
    }

    /// Returns the lineage that the operator wants.
    pub(crate) fn lineage(&self) -> usize {
        self.ledgers.len() - 1
    }

    /// Returns the leader of the highest term in that lineage.
    pub(crate) fn leader(&self) -> Option<u64> {
        let leads = |member: &&Member| member.live.as_ref().is_some_and(|live| live.core.is_leader());
        let leaders = self.members.values().filter(leads).filter(|it| it.dir.lineage == self.lineage());
        leaders.max_by_key(|member| member.live.as_ref().map(Live::term)).map(|member| member.site)
    }

    /// Returns whether a new second begins with this tick.
    pub(crate) fn is_second(&self) -> bool {
        self.now.is_multiple_of(SECOND)
    }

    pub(crate) fn log(&self, what: impl FnOnce() -> String) {
        if self.setup.trace {
            println_traced(self.now, &what());
        }
    }

    /// Simulates one tick of a running member: floors, clock, core, disk and state machine.
    fn tick_member(&mut self, site: u64) -> Result<(), Stop> {
        self.keep_floors(site)?;
        if self.is_second() {
            self.introduce(site);
        }
        if !self.rng.chance(self.missed_ticks)
            && let Some(live) = self.live(site)
        {
            live.core.tick();
            // Trim the log like the driver, but with lower limits, because these logs are short.
            live.core.trim(16, 1 << 10);
            live.barrier.tick();
        }
        self.announce(site);
        for round in 0..4 {
            if !self.step(site, round == 0)? {
                break;
            }
        }
        Ok(())
    }

    /// A leader announces a commit at once or early to one follower. Otherwise followers learn it from the
    /// next message.
    fn announce(&mut self, site: u64) {
        if !self.live(site).is_some_and(|live| live.may_announce()) {
            return;
        }
        let (now, early, sites) = (self.rng.chance(300), self.rng.chance(100), self.sites());
        let follower = self.rng.pick(&sites);
        let Some(live) = self.live(site) else { return };
        if let Some(follower) = follower.filter(|_| early) {
            live.core.announce_early_to(follower);
        }
        if now {
            live.core.announce_commit();
        }
    }

    /// Gives the core, the disk and the state machine one turn. Returns whether more may follow.
    fn step(&mut self, site: u64, may_fail: bool) -> Result<bool, Stop> {
        let Some(member) = self.members.get_mut(&site) else { return Ok(false) };
        let (rng, ledger) = (&mut self.rng, &mut self.ledgers[member.dir.lineage]);
        let mut messages = member.take_outputs(ledger)?;
        if rng.chance(1000 / member.slowness) {
            let fault = if may_fail && rng.chance(self.disk) { rng.pick(&FAULTS) } else { None };
            messages.extend(member.disk_step(rng, fault)?);
        }
        let snapshot =
            if rng.chance(1000 / member.slowness) { member.apply_step(rng, ledger)? } else { None };
        messages.extend(member.take_outputs(ledger)?);
        let has_more = !messages.is_empty() || member.live.as_ref().is_some_and(Live::has_work);
        messages.into_iter().try_for_each(|message| self.send(site, message, None))?;
        snapshot.into_iter().try_for_each(|(message, database)| self.send(site, message, Some(database)))?;
        Ok(has_more)
    }
}

#[expect(clippy::print_stdout, reason = "the user requests a trace with an environment variable")]
pub(crate) fn println_traced(now: u64, what: &str) {
    println!("{now:5} {what}");
}
