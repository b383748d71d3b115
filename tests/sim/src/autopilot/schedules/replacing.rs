//! Schedules in which members are replaced, or must not be.

use std::time::Duration;

use etcd_autopilot::State;

use crate::autopilot::checks::{Violation, require};
use crate::autopilot::site::url_of;
use crate::autopilot::world::{Outcome, SITES, World};

/// The site that is not one of the seeds.
const EXTRA: usize = SITES - 1;

pub(super) fn replacement(world: &mut World) -> Outcome {
    world.found(3)?;
    let victim = world.any(0..3);
    world.wipe(victim);
    disturb_steps(world, 3, &[victim])
}

pub(super) fn two_of_five(world: &mut World) -> Outcome {
    world.found(5)?;
    let victims = &world.shuffled(0..5)[..2];
    for &site in victims {
        world.wipe(site);
        world.dawdle(30)?;
    }
    disturb_steps(world, 5, victims)
}

/// Lets a fault follow each of the next decisions. Only the `victims` lose data.
fn disturb_steps(world: &mut World, voters: usize, victims: &[usize]) -> Outcome {
    for _ in 0..5 {
        let before = world.env.report.decisions;
        world.run_until(80, |world| world.env.report.decisions > before)?;
        world.dawdle(4)?;
        let (any, leader) = (world.any(0..voters), world.leader());
        let target = leader.filter(|_| world.env.rng.chance(600)).unwrap_or(any);
        match world.env.rng.below(6) {
            0 => world.wipe(victims[any % victims.len()]),
            1 => world.transfer_to(any),
            2 => world.pause(target, 35),
            3 => {
                world.isolate(target);
                world.dawdle(50)?;
                world.mend_network();
            }
            _ => {
                world.stop(target);
                world.dawdle(30)?;
                world.start(target);
            }
        }
    }
    world.heal(voters)
}

pub(super) fn new_address(world: &mut World) -> Outcome {
    world.found(3)?;
    let original = world.any(0..3);
    world.stop(original);
    start_twin(world, original);
    let votes = |world: &World| {
        let successor = world.id_at(EXTRA).and_then(|id| world.cluster()?.member(id));
        successor.is_some_and(|member| !member.is_learner)
    };
    require(world.run_until(300, votes)?, Violation::Expected("the successor gets its vote"))?;
    // The fault comes at once, so even the fastest removal after the promotion would be too late.
    world.expect_writes_without(follower(world), "a promotion restores the tolerance of a fault")?;
    world.heal(3)
}

pub(super) fn twins(world: &mut World) -> Outcome {
    world.found(3)?;
    let order = world.shuffled(0..3);
    let (original, leader) = (order[0], order[1]);
    world.elect(leader)?;
    start_twin(world, original);
    world.expect_no_decision(60, "a twin waits")?;
    world.expect_advice(EXTRA, State::Empty, "its own --name")?;
    // The original is only heard by the third member. Pre-votes cannot depose the leader.
    world.stop(EXTRA);
    world.cut(original, leader);
    world.run(45)?;
    world.start(EXTRA);
    world.expect_no_decision(60, "a member that another one hears stays")?;
    // When the original stops, the twin is its successor at a new address. Then the original must wait.
    world.mend_network();
    world.stop(original);
    world.heal(3)?;
    world.start(original);
    world.expect_no_decision(60, "twins do not evict each other")?;
    world.expect_advice(original, State::Retired, "stop this member")
}

pub(super) fn hidden_original(world: &mut World) -> Outcome {
    install_with_go_leader(world, 5)?;
    let order = world.shuffled(1..5);
    let (original, coordinator) = (order[0], order[1]);
    order[2..].iter().for_each(|site| world.stop(*site));
    world.cut(original, coordinator);
    world.cut(original, EXTRA);
    start_twin(world, original);
    world.expect_no_decision(100, "the remaining voters must have a quorum")?;
    world.stop(EXTRA);
    world.mend_network();
    order[2..].iter().for_each(|site| world.start(*site));
    world.heal(5)
}

pub(super) fn slow_learner(world: &mut World) -> Outcome {
    world.found(3)?;
    world.run(80)?;
    (0..5).for_each(|site| world.configure(site, 5));
    let own_urls = std::mem::replace(&mut world.sites[3].host.settings.peer_urls, vec![url_of(EXTRA)]);
    world.start(3);
    world.expect_no_decision(30, "a member with a wrong URL waits")?;
    world.sites[3].host.settings.peer_urls = own_urls;
    world.sites[3].host.is_starved = true;
    world.run(40)?;
    let slow = world.id_at(3).ok_or(Violation::Expected("the slow member is admitted"))?;
    world.expect_writes_without(follower(world), "a slow newcomer does not count for the quorum")?;
    world.start(4);
    let is_dropped =
        world.run_until(900, |world| world.cluster().is_some_and(|cluster| cluster.is_removed(slow)))?;
    require(is_dropped, Violation::Expected("a stuck learner is removed"))?;
    world.sites[3].host.is_starved = false;
    if world.env.rng.chance(500) {
        world.stop(3);
        world.dawdle(40)?;
        world.start(3);
    }
    world.heal(5)
}

pub(super) fn spare(world: &mut World) -> Outcome {
    world.found(3)?;
    let dead = world.any(0..3);
    world.start(EXTRA);
    world.stop(dead);
    world.expect_no_decision(150, "a dead voter stays by default")?;
    world.stop(EXTRA);
    world.run(20)?;
    for site in &mut world.sites {
        site.host.settings.timings.remove_dead_after = Some(Duration::from_secs(5));
    }
    world.expect_no_decision(60, "a dead voter stays while no learner waits")?;
    world.start(EXTRA);
    world.heal(3)?;
    world.start(dead);
    world.expect_advice(dead, State::Retired, "stop this member")
}

pub(super) fn long_outage(world: &mut World) -> Outcome {
    world.found(3)?;
    for site in &mut world.sites {
        site.host.settings.timings.remove_dead_after = Some(Duration::from_secs(5));
    }
    let absent = world.any(0..3);
    world.stop(absent);
    let has_spare = world.env.rng.chance(500);
    if has_spare {
        world.sites[EXTRA].host.is_starved = true;
        world.start(EXTRA);
    }
    world.run(150)?;
    let next = follower(world);
    world.start(absent);
    world.expect_writes_without(next, "a voter without a ready successor still counts")?;
    world.stop(absent);
    world.sites[EXTRA].host.is_starved = false;
    if !has_spare {
        world.start(EXTRA);
    }
    world.heal(3)
}

pub(super) fn stale_coordinator(world: &mut World) -> Outcome {
    install_with_go_leader(world, 5)?;
    let victim = world.any(1..5);
    let others = (1..5).filter(|site| *site != victim);
    let coordinator = others.min_by_key(|site| world.id_at(*site)).expect("three sites");
    world.wipe(victim);
    let knows_learner = |world: &World| {
        let member = world.sites[coordinator].member();
        member.is_some_and(|(_, log)| log.machine.cluster.members().any(|member| member.is_learner))
    };
    require(world.run_until(300, knows_learner)?, Violation::Expected("the successor is admitted"))?;
    // The coordinator still follows the leader, but does not learn that the free place is taken.
    world.sites[coordinator].host.is_starved = true;
    let added = world.add_by_hand(EXTRA)?;
    world.run(80)?;
    world.sites[coordinator].host.is_starved = false;
    world.run(40)?;
    let voters = world.cluster().map(|cluster| cluster.voters().count());
    require(voters == Some(5), Violation::Expected("a full cluster gets no further voter"))?;
    world.remove_by_hand(added)?;
    world.heal(5)
}

pub(super) fn go_leader(world: &mut World) -> Outcome {
    install_with_go_leader(world, 3)?;
    for site in world.shuffled(1..3) {
        world.dawdle(100)?;
        world.wipe(site);
        world.heal(3)?;
    }
    let go = world.go_members[0];
    let leader = world.any(0..3);
    world.elect(leader)?;
    world.run(20)?;
    world.sites[0].host.is_go = false;
    world.wipe(0);
    world.expect_no_decision(100, "a member of Go's etcd stays")?;
    world.expect_advice(0, State::Empty, "etcdctl member remove")?;
    world.remove_by_hand(go)?;
    world.heal(3)
}

/// Starts a cluster with derived ids, in which the first site runs Go's etcd and leads.
fn install_with_go_leader(world: &mut World, voters: usize) -> Outcome {
    (0..SITES).for_each(|site| world.configure(site, voters));
    world.sites[0].host.is_go = true;
    world.timeline = world.install(0..voters);
    world.heal(voters)?;
    world.run(10)?;
    world.elect(0)
}

/// Returns one of the first three sites that runs a member, and does not lead.
fn follower(world: &World) -> usize {
    let follows = |site: &usize| world.sites[*site].member().is_some() && world.leader() != Some(*site);
    (0..3).find(follows).expect("two members run")
}

fn start_twin(world: &mut World, original: usize) {
    world.sites[EXTRA].host.settings.name = world.sites[original].host.settings.name.clone();
    world.start(EXTRA);
}
