//! Schedules in which a second cluster could appear.

use etcd_autopilot::{Bar, State};

use crate::autopilot::checks::{Violation, require};
use crate::autopilot::flaw::Flaw;
use crate::autopilot::site::size;
use crate::autopilot::world::{Outcome, SITES, World};

pub(super) fn wiped_founder(world: &mut World) -> Outcome {
    let voters = if world.env.rng.chance(700) { 3 } else { 5 };
    let order = world.shuffled(0..voters);
    let (slow, victim) = (order[0], order[1]);
    for &site in &order {
        world.configure(site, voters);
        world.start(site);
    }
    for _ in 0..=world.env.rng.below(3) {
        // Only the slow member may see the victim, and the victim's last response reaches it after the wipe.
        world.env.network.lag[victim][slow] = world.env.rng.below(9);
        if world.env.rng.chance(500) {
            order[2..].iter().for_each(|other| world.cut_one_way(victim, *other));
        }
        world.dawdle(30)?;
        world.mend_network();
        let site = if world.env.rng.chance(700) { victim } else { world.any(0..voters) };
        world.wipe(site);
    }
    world.heal_if_possible(voters)
}

pub(super) fn two_wiped(world: &mut World) -> Outcome {
    world.found(3)?;
    let order = world.shuffled(0..3);
    world.stop(order[0]);
    for &site in &order[1..] {
        world.dawdle(10)?;
        world.wipe(site);
    }
    world.expect_no_decision(60, "the wiped members wait")?;
    world.expect_advice(order[1], State::Empty, "start these members")?;
    world.start(order[0]);
    world.expect_no_decision(60, "the survivor waits")?;
    world.expect_advice(order[0], State::Voter, "--force-new-cluster")?;
    world.expect_advice(order[1], State::Empty, "--force-new-cluster")?;
    world.force(order[0]);
    world.heal(3)
}

pub(super) fn all_wiped(world: &mut World) -> Outcome {
    world.found(3)?;
    let first = world.timeline;
    (0..3).for_each(|site| world.wipe(site));
    world.heal(3)?;
    require(world.timeline != first, Violation::Expected("a new cluster has another id"))?;
    let (second, barred) = (world.timeline, world.any(0..3));
    world.sites[barred].host.bar = Some(Bar::Existing);
    (0..3).for_each(|site| world.wipe(site));
    world.run(60)?;
    require(world.timeline == second, Violation::SecondCluster)?;
    (0..3).try_for_each(|site| world.expect_advice(site, State::Empty, "--initial-cluster-state=new"))?;
    world.sites[barred].host.bar = None;
    world.heal(3)
}

pub(super) fn wrong_seeds(world: &mut World) -> Outcome {
    world.found(3)?;
    let (victim, stranger) = (world.any(0..3), SITES - 1);
    world.sites[victim].host.seeds = vec![victim];
    world.wipe(victim);
    world.expect_no_decision(40, "a member without its seeds waits")?;
    // The stranger has room, so it would admit the member.
    world.sites[stranger].host.settings.size = size(3);
    world.install(stranger..SITES);
    world.run(30)?;
    world.sites[victim].host.seeds = vec![0, 1, 2, stranger];
    world.expect_no_decision(40, "a member with seeds of two clusters waits")?;
    world.expect_advice(victim, State::Empty, "correct the seeds")?;
    // One seed is enough to join.
    world.sites[victim].host.seeds = vec![(victim + 1) % 3];
    world.heal(3)
}

pub(super) fn forgotten_writes(world: &mut World) -> Outcome {
    world.found(3)?;
    let order = world.shuffled(0..3);
    let (behind, down, wiped) = (order[0], order[1], order[2]);
    world.isolate(behind);
    world.run(80)?;
    world.stop(down);
    world.wipe(wiped);
    world.mend_network();
    world.run(60)?;
    world.expect_advice(behind, State::Voter, "start them with their data")?;
    if world.env.flaw == Some(Flaw::ForcedByItself) {
        let (old, new) = (world.timeline, world.force(behind));
        world.env.ledger.inherit(old, new);
    }
    world.start(down);
    world.heal(3)
}

pub(super) fn forced(world: &mut World) -> Outcome {
    world.found(3)?;
    let order = world.shuffled(0..3);
    let (survivor, others) = (order[0], &order[1..]);
    world.stop(survivor);
    world.dawdle(60)?;
    others.iter().for_each(|site| world.stop(*site));
    world.force(survivor);
    for &site in others {
        world.dawdle(30)?;
        world.start(site);
    }
    world.run(60)?;
    for &site in others {
        world.expect_advice(site, State::Retired, "move the data directory")?;
        world.wipe(site);
    }
    world.heal(3)
}
