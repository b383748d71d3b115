//! The simulated cluster and its clock.

use std::collections::BTreeMap;

use etcd_consensus::StepError;
use etcd_wal::sim::Fault;

use crate::chaos::Chaos;
use crate::checks::Ledger;
use crate::disk_steps::Failed;
use crate::kv::Write;
use crate::member::{Live, Member, Read};
use crate::network::{Network, Packet};
use crate::rng::Rng;
use crate::summary::Summary;

/// Number of ticks with faults.
const FAULT_TICKS: u64 = 500;

/// The ways in which a disk fails. A power failure is the most frequent one.
const FAULTS: [Fault; 5] = [Fault::PowerLoss, Fault::PowerLoss, Fault::Io, Fault::Short, Fault::NoSpace];

/// The disk fails this many times more often during a start than during a later step.
const START_FAULTS: u64 = 20;

/// The state of the whole simulation.
pub(crate) struct World {
    pub(crate) now: u64,
    pub(crate) rng: Rng,
    pub(crate) members: BTreeMap<u64, Member>,
    pub(crate) network: Network,
    pub(crate) ledger: Ledger,
    pub(crate) writes: u64,
    /// The probability (in 1000) that the disk or the power fails during the disk step of a member.
    pub(crate) disk: u64,
    /// The probability (in 1000) that the clock of a member misses a tick.
    pub(crate) missed_ticks: u64,
    /// The highest id of a member.
    pub(crate) newest: u64,
    /// Whether to jump over quiet time.
    pub(crate) jumps: bool,
    pub(crate) summary: Summary,
    pub(crate) trace: bool,
}

/// Simulates `seed` with this number of initial members. `trace` prints all events.
///
/// # Panics
/// If a check fails.
pub fn run(seed: u64, founders: u64, trace: bool) -> Summary {
    let mut world = World::new(seed, founders, trace);
    let mut chaos = Chaos::new(&mut world.rng);
    while world.now < FAULT_TICKS {
        chaos.act(&mut world);
        world.tick();
    }
    world.recover();
    world.summarize()
}

impl World {
    pub(crate) fn new(seed: u64, founders: u64, trace: bool) -> Self {
        let mut rng = Rng::new(seed);
        let members = (1..=founders).map(|id| (id, Member::new(id, founders, rng.next()))).collect();
        Self {
            now: 0,
            rng,
            members,
            network: Network::default(),
            ledger: Ledger::default(),
            writes: 0,
            disk: 0,
            missed_ticks: 0,
            newest: founders,
            jumps: false,
            summary: Summary::default(),
            trace,
        }
    }

    /// Simulates one tick of the network and all members.
    pub(crate) fn tick(&mut self) {
        self.now += 1;
        while let Some(packet) = self.network.receive(self.now) {
            self.deliver(packet);
        }
        let ids: Vec<_> = self.members.keys().copied().collect();
        for id in ids {
            self.tick_member(id);
        }
    }

    /// Sends some writes to a random member.
    pub(crate) fn write(&mut self) {
        let Some(id) = self.random_live() else { return };
        let batch: Vec<_> = (0..=self.rng.below(4))
            .map(|_| {
                self.writes += 1;
                Write { number: self.writes, key: u8::try_from(self.rng.below(16)).unwrap_or(0) }
            })
            .collect();
        let Some(live) = self.members.get_mut(&id).and_then(|member| member.live.as_mut()) else { return };
        if live.core.propose(batch.iter().map(|write| write.encode()).collect()).is_ok() {
            live.waiting.extend(batch.iter().map(|write| write.number));
        }
    }

    /// Sends a read to a random member.
    pub(crate) fn read(&mut self) {
        let Some(id) = self.random_live() else { return };
        let min_index = self.ledger.min_index();
        if let Some(live) = self.members.get_mut(&id).and_then(|member| member.live.as_mut()) {
            live.barrier.add(Read { min_index });
        }
    }

    pub(crate) fn random_live(&mut self) -> Option<u64> {
        let live: Vec<_> =
            self.members.values().filter(|member| member.live.is_some()).map(|m| m.id).collect();
        self.rng.pick(&live)
    }

    /// Returns the leader of the highest term.
    pub(crate) fn leader(&self) -> Option<u64> {
        let leads = |member: &&Member| member.live.as_ref().is_some_and(|live| live.core.is_leader());
        let term = |member: &&Member| member.live.as_ref().map(|live| live.core.status().leadership.term);
        self.members.values().filter(leads).max_by_key(term).map(|member| member.id)
    }

    /// Crashes a member: usually by a power failure, otherwise only its process.
    pub(crate) fn crash(&mut self, id: u64, restart_in: u64) {
        if self.rng.chance(800) {
            return self.lose_power(id, restart_in);
        }
        self.members.get_mut(&id).into_iter().for_each(Member::write_unsynced);
        self.go_down(id, None, restart_in);
    }

    /// Stops a member whose disk or power has failed. After an error of the disk only the process ends: what could not be
    /// written is still in the memory of the operating system.
    fn fail(&mut self, id: u64) {
        let fault = self.members.get_mut(&id).and_then(|member| member.fault.take());
        match fault {
            Some(Fault::PowerLoss) | None => self.lose_power(id, 5),
            Some(fault) => {
                self.log(|| format!("the disk of member {id} has failed: {fault:?}"));
                self.summary.disk_errors += 1;
                self.go_down(id, None, 5);
            }
        }
    }

    fn lose_power(&mut self, id: u64, restart_in: u64) {
        let seed = self.rng.next();
        self.go_down(id, Some(seed), restart_in);
    }

    fn go_down(&mut self, id: u64, power: Option<u64>, restart_in: u64) {
        self.log(|| format!("member {id} goes down, power lost: {}", power.is_some()));
        self.summary.crashes += 1;
        if let Some(member) = self.members.get_mut(&id) {
            member.crash(power, self.now + restart_in);
        }
        self.report_ended(id);
    }

    /// Reports to most members that a process has ended. It may still run, or have been started again.
    pub(crate) fn report_ended(&mut self, about: u64) {
        let others: Vec<_> = self.members.keys().copied().filter(|id| *id != about).collect();
        for to in others {
            if self.rng.chance(700) {
                self.network.send(self.now, Packet::Ended { to, about }, &mut self.rng);
            }
        }
    }

    pub(crate) fn log(&self, what: impl FnOnce() -> String) {
        if self.trace {
            println_traced(self.now, &what());
        }
    }

    fn deliver(&mut self, packet: Packet) {
        let (_, to) = packet.endpoints();
        let Some(live) = self.members.get_mut(&to).and_then(|member| member.live.as_mut()) else { return };
        let refused = match packet {
            Packet::Raft(message) => live.core.step(*message).err(),
            Packet::Report { about, delivered, .. } => {
                live.core.report_snapshot(about, delivered);
                None
            }
            Packet::Ended { about, .. } => {
                live.core.report_ended(about);
                None
            }
            Packet::Snapshot(snapshot) => {
                let (message, state) = *snapshot;
                live.received.insert(state.position.index, state);
                self.summary.snapshots += 1;
                live.core.step(message).err()
            }
        };
        match refused {
            None => {}
            Some(error @ (StepError::UnknownPeer { .. } | StepError::Overloaded | StepError::Dropped)) => {
                self.log(|| format!("member {to} refused a message: {error}"))
            }
            // All messages come from correct members, so other errors are bugs.
            Some(error) => panic!("member {to}: {error}"),
        }
    }

    /// Simulates one tick of one member: clock, core, disk and state machine.
    fn tick_member(&mut self, id: u64) {
        let Some(member) = self.members.get_mut(&id) else { return };
        if member.live.is_none() {
            if self.now >= member.restart_at {
                self.restart(id);
            }
            return;
        }
        if let Some(live) = &mut member.live
            && !self.rng.chance(self.missed_ticks)
        {
            live.core.tick();
            // Trim the log like the driver, but with lower limits, because these logs are short.
            live.core.trim(16, 1 << 10);
            live.barrier.tick();
        }
        self.announce(id);
        if self.steps(id).is_err() {
            self.fail(id);
        }
    }

    fn restart(&mut self, id: u64) {
        let fails = self.rng.chance(START_FAULTS * self.disk);
        let fault = if fails { self.rng.pick(&FAULTS) } else { None };
        let fault = fault.map(|fault| (self.rng.below(8), fault));
        let seed = self.rng.next();
        let Some(member) = self.members.get_mut(&id) else { return };
        match member.start(seed, fault) {
            Ok(()) => self.log(|| format!("member {id} has restarted")),
            Err(Failed) => self.fail(id),
        }
    }

    /// A leader announces a commit at once or early to one follower. Otherwise followers learn it from the
    /// next message.
    fn announce(&mut self, id: u64) {
        if !self.members.get(&id).and_then(|member| member.live.as_ref()).is_some_and(Live::may_announce) {
            return;
        }
        let (now, early) = (self.rng.chance(300), self.rng.chance(100));
        let others: Vec<_> = self.members.keys().copied().collect();
        let follower = self.rng.pick(&others);
        let Some(live) = self.members.get_mut(&id).and_then(|member| member.live.as_mut()) else { return };
        if let Some(follower) = follower.filter(|_| early) {
            live.core.announce_early_to(follower);
        }
        if now {
            live.core.announce_commit();
        }
    }

    fn steps(&mut self, id: u64) -> Result<(), Failed> {
        for round in 0..4 {
            let Some(member) = self.members.get_mut(&id) else { return Ok(()) };
            let mut packets = member.take_outputs(&mut self.ledger);
            if self.rng.chance(1000 / member.slowness) {
                let fails = round == 0 && self.rng.chance(self.disk);
                let fault = if fails { self.rng.pick(&FAULTS) } else { None };
                packets.extend(member.disk_step(&mut self.rng, fault)?);
            }
            if self.rng.chance(1000 / member.slowness) {
                packets.extend(member.apply_step(&mut self.rng, &mut self.ledger)?);
            }
            packets.extend(member.take_outputs(&mut self.ledger));
            let is_done = packets.is_empty() && !member.live.as_ref().is_some_and(Live::has_work);
            for packet in packets {
                self.network.send(self.now, packet, &mut self.rng);
            }
            if is_done {
                break;
            }
        }
        Ok(())
    }

    /// Ends all faults, and starts all members.
    pub(crate) fn heal(&mut self) {
        self.log(|| "healing".to_owned());
        self.network.isolated.clear();
        (self.network.loss, self.network.duplication, self.network.delay) = (0, 0, 1);
        (self.disk, self.missed_ticks) = (0, 0);
        for member in self.members.values_mut() {
            member.restart_at = self.now;
            member.slowness = 1;
        }
    }

    /// Returns whether there is a leader, and all members of its configuration that still exist have applied all entries.
    pub(crate) fn members_agree(&self) -> bool {
        let Some(leader) = self.leader().and_then(|id| self.members[&id].live.as_ref()) else { return false };
        let everything = leader.core.status().last_index;
        let conf = &leader.state.conf_state;
        let has_all = |live: &Live| {
            let is_up_to_date = live.state.position.index == everything && live.state.conf_state == *conf;
            is_up_to_date && live.barrier.is_empty()
        };
        let caught_up =
            |id: &u64| self.members.get(id).is_none_or(|member| member.live.as_ref().is_some_and(has_all));
        everything >= self.ledger.highest() && conf.voters.iter().chain(&conf.learners).all(caught_up)
    }

    /// Returns the result of the simulation.
    pub(crate) fn summarize(&self) -> Summary {
        let states = self.members.values().map(|member| member.durable.digest);
        Summary {
            ticks: self.now,
            applied: self.ledger.highest(),
            terms: self.ledger.terms(),
            digest: states.fold(self.rng.clone().next(), |all, one| all.rotate_left(7) ^ one),
            ..self.summary
        }
    }

    pub(crate) fn report(&self) -> String {
        let of = |member: &Member| match &member.live {
            None => format!("\n  {}: down until {}", member.id, member.restart_at),
            Some(live) => format!(
                "\n  {}: {:?} state {:?} conf {:?} jobs {}/{} installing {} readers {}",
                member.id,
                live.core.status(),
                live.state.position,
                live.state.conf_state,
                live.log_jobs.len(),
                live.apply_jobs.len(),
                live.installing.is_some(),
                live.barrier.len(),
            ),
        };
        self.members.values().map(of).collect()
    }
}

#[expect(clippy::print_stdout, reason = "the user requests a trace with an environment variable")]
pub(crate) fn println_traced(now: u64, what: &str) {
    println!("{now:5} {what}");
}
