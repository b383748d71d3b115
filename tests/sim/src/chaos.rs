//! The faults and the operations of a simulation.

use etcd_membership::{Change, MemberId};

use crate::checks::{Outcome, Violation};
use crate::history::listed;
use crate::network::Cut;
use crate::rng::Rng;
use crate::setup::Setup;
use crate::summary::Summary;
use crate::world::World;

/// Number of ticks with faults in [`run`].
const FAULT_TICKS: u64 = 500;
/// Maximum number of members that join while there are faults.
const MAX_JOINERS: u64 = 3;
/// The clock of a member misses this many of 1000 ticks.
const MISSED_TICKS: u64 = 30;
/// The number of scrubs in 1000 ticks.
const SCRUBS: u64 = 10;

/// The probability of each fault and operation, different for each seed. Most are the number of cases in 1000
/// ticks.
pub(crate) struct Chaos {
    crash: u64,
    blackout: u64,
    partition: u64,
    pub(crate) membership: u64,
    transfer: u64,
    slow: u64,
    disk: u64,
    write: u64,
    read: u64,
    loss: u64,
    duplication: u64,
    delay: u64,
    joiners: u64,
}

/// Simulates a minute with many faults, and then lets the cluster recover. No disk is damaged, so no repair may start.
///
/// # Errors
/// The first check that has failed.
pub fn run(setup: Setup) -> Result<Summary, Violation> {
    World::play(setup, |world| {
        Chaos::new(&mut world.rng).rage(world, FAULT_TICKS)?;
        world.recover()
    })
}

impl Chaos {
    pub(crate) fn new(rng: &mut Rng) -> Self {
        let mut up_to = |max: u64| if rng.chance(700) { rng.below(max + 1) } else { 0 };
        Self {
            crash: up_to(15),
            blackout: up_to(3),
            partition: up_to(15),
            membership: up_to(25),
            transfer: up_to(15),
            slow: up_to(15),
            disk: up_to(12),
            write: 200 + up_to(600),
            read: 100 + up_to(300),
            loss: up_to(100),
            duplication: up_to(80),
            delay: 1 + up_to(4),
            joiners: 0,
        }
    }

    /// Simulates `ticks` ticks with faults. They stay until the world is healed.
    pub(crate) fn rage(mut self, world: &mut World, ticks: u64) -> Outcome {
        (world.network.loss, world.network.duplication, world.network.delay) =
            (self.loss, self.duplication, self.delay);
        (world.disk, world.missed_ticks) = (self.disk, MISSED_TICKS);
        for _ in 0..ticks {
            self.operate(world)?;
            self.disturb(world);
            world.tick()?;
        }
        Ok(())
    }

    /// Executes the random operations of one tick.
    fn operate(&mut self, world: &mut World) -> Outcome {
        if world.rng.chance(self.write) {
            world.write();
        }
        if world.rng.chance(self.read) {
            world.read();
        }
        if world.rng.chance(self.membership) {
            self.change_members(world);
        }
        if world.rng.chance(self.transfer) {
            transfer(world);
        }
        match world.rng.chance(SCRUBS).then(|| world.random_live()).flatten() {
            Some(site) => world.scrub(site),
            None => Ok(()),
        }
    }

    /// Executes the random faults of one tick.
    fn disturb(&self, world: &mut World) {
        if world.rng.chance(self.crash)
            && let Some(site) = world.random_live()
        {
            let restart_in = 1 + world.rng.below(60);
            world.crash(site, restart_in);
        }
        if world.rng.chance(self.blackout) {
            world.black_out();
        }
        if world.rng.chance(self.partition) {
            let share = if world.rng.chance(600) { 400 } else { 0 };
            let isolated = world.sites().into_iter().filter(|_| world.rng.chance(share)).collect();
            world.partition(isolated);
        }
        if world.rng.chance(self.slow)
            && let Some(site) = world.random_live()
        {
            world.log(|| format!("member {site} is reported as ended"));
            world.report_ended(site);
        }
        if world.rng.chance(self.slow) {
            slow_down(world);
        }
    }

    fn change_members(&mut self, world: &mut World) {
        let Some(leader) = world.leader() else { return };
        let (voters, learners) = world.roles();
        let change = match world.rng.below(5) {
            0 if self.joiners < MAX_JOINERS => {
                self.joiners += 1;
                Some(world.new_learner())
            }
            1 => world.rng.pick(&learners).map(MemberId::new).map(Change::Promote),
            2 if voters.len() > 2 => world.rng.pick(&voters).map(MemberId::new).map(Change::Remove),
            3 if voters.len() > 2 => Some(Change::Remove(MemberId::new(leader))),
            4 => {
                Some(Change::Update { id: MemberId::new(leader), peer_urls: listed(leader, false).peer_urls })
            }
            _ => None,
        };
        change.iter().for_each(|change| world.propose(change));
    }
}

impl World {
    /// Separates these members from all others, in one or both directions. An earlier partition ends.
    pub(crate) fn partition(&mut self, isolated: Vec<u64>) {
        self.summary.partitions += u64::from((1..self.members.len()).contains(&isolated.len()));
        self.network.isolated = isolated.into_iter().collect();
        self.network.cut = match self.rng.below(4) {
            0 => Cut::Incoming,
            1 => Cut::Outgoing,
            _ => Cut::BothWays,
        };
        self.log(|| format!("isolated: {:?}, {:?}", self.network.isolated, self.network.cut));
    }
}

fn transfer(world: &mut World) {
    let (voters, _) = world.roles();
    let Some((leader, to)) = world.leader().zip(world.rng.pick(&voters)) else { return };
    let outcome = world.live(leader).map(|live| live.core.transfer_leader(to));
    world.log(|| format!("{leader} transfers leadership to {to}: {outcome:?}"));
}

fn slow_down(world: &mut World) {
    let slowness = 1 + world.rng.below(12);
    let Some(site) = world.random_live() else { return };
    world.member(site).slowness = slowness;
    world.log(|| format!("member {site} slows down to 1 in {slowness}"));
}
