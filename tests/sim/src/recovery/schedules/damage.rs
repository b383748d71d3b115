//! Stories in which one member is damaged.

use etcd_membership::{Change, MemberId};
use etcd_recovery::{Part, Repairs};

use super::{Moment, Role};
use crate::chaos::Chaos;
use crate::checks::Outcome;
use crate::floors::WRITEBACK;
use crate::recovery::Harm;
use crate::recovery::script::expect;
use crate::world::{SECOND, World};

pub(super) fn damaged(world: &mut World, harm: Harm, role: Role, moment: Moment) -> Outcome {
    if role == Role::Learner {
        let addition = world.new_learner();
        world.propose(&addition);
        world.settle()?;
    }
    let [leader, follower, third] = world.cast()?;
    let victim = match role {
        Role::Leader => leader,
        Role::Follower => follower,
        Role::Learner => world.newest,
    };
    let old = world.copy_of(victim);
    world.work(40)?;
    if world.rng.chance(300) {
        // The log gets more segments, and loses its first ones.
        world.work(120)?;
        world.checkpoint(victim)?;
    }
    match moment {
        Moment::Calm => world.share_floors()?,
        Moment::OtherDown => {
            world.halt(third);
            world.work(20)?;
            world.share_floors()?;
        }
        Moment::Snapshot => begin_snapshot(world, if victim == leader { follower } else { victim })?,
        Moment::Change => begin_change(world)?,
    }
    if harm.can_hit_running() && world.rng.chance(500) {
        world.harm(victim, harm, old);
    } else {
        world.harm_stopped(victim, harm, old);
    }
    world.work(10)?;
    world.scrub(victim)?;
    world.work(20)?;
    if harm.part() == Some(Part::Log) {
        return Ok(());
    }
    world.until("a database needs no quorum", |world| world.runs(victim))
}

/// Lets a member fall behind the logs of all others, and ends at some moment of its snapshot.
fn begin_snapshot(world: &mut World, receiver: u64) -> Outcome {
    world.isolate(receiver);
    world.work(30)?;
    world.share_floors()?;
    for site in world.sites().into_iter().filter(|site| *site != receiver) {
        world.checkpoint(site)?;
    }
    world.reconnect();
    world.member(receiver).slowness = 4;
    if world.rng.chance(700) {
        let sent = world.summary.snapshots;
        world.until("a snapshot arrives", |world| world.summary.snapshots > sent)?;
    }
    let delay = world.rng.below(4);
    world.idle(delay)
}

/// Proposes a change, and ends at some moment of it.
fn begin_change(world: &mut World) -> Outcome {
    world.share_floors()?;
    let change = match world.roles().1.first().copied().map(MemberId::new) {
        Some(learner) if world.rng.chance(700) => Change::Promote(learner),
        _ => world.new_learner(),
    };
    world.propose(&change);
    let delay = world.rng.below(6);
    world.idle(delay)
}

pub(super) fn storm(world: &mut World) -> Outcome {
    for _ in 0..2 {
        let roles = world.cast()?;
        let (victim, harm) = world.rng.pick(&roles).zip(world.rng.pick(&Harm::ALL)).expect("items");
        let old = world.copy_of(victim);
        world.work(30)?;
        world.settle()?;
        // A power failure would lose the newest floors, and that is a documented limit.
        world.rest_until(world.now + WRITEBACK)?;
        world.harm_stopped(victim, harm, old);
        let mut chaos = Chaos::new(&mut world.rng);
        // The removal of a healthy voter could leave no quorum.
        chaos.membership = 0;
        chaos.rage(world, 150)?;
        world.restore()?;
        world.settle()?;
    }
    Ok(())
}

pub(super) fn bad_disk(world: &mut World) -> Outcome {
    let [_, victim, _] = world.cast()?;
    for _ in 0..Repairs::LIMIT {
        world.lose_database(victim);
        world.until("the member is repaired", |world| world.runs(victim))?;
        world.work(10)?;
    }
    world.lose_database(victim);
    world.work(100)?;
    expect("the fourth repair waits", !world.runs(victim))?;
    // Time is only jumped over between two attempts of the member, and it makes one each hour.
    for _ in 0..25 {
        world.rest_until(world.members[&victim].restart_at - 1)?;
        world.idle(2)?;
    }
    world.until("the repair follows after a day", |world| world.runs(victim))
}

pub(super) fn lagging_log(world: &mut World) -> Outcome {
    let [leader, victim, _] = world.cast()?;
    world.halt(victim);
    world.acknowledge(leader)?;
    world.work(20)?;
    world.lose_database(victim);
    Ok(())
}

pub(super) fn different_hashes(world: &mut World) -> Outcome {
    let [leader, wrong, third] = world.cast()?;
    world.drift(wrong);
    // One against one decides nothing.
    world.isolate(third);
    world.compare_hashes()?;
    expect("without a quorum, no member is repaired", world.runs(wrong))?;
    // The two others confirm each other. Then one of them needs a database, and only reaches the wrong one.
    world.isolate(wrong);
    world.compare_hashes()?;
    world.isolate(leader);
    world.lose_database(third);
    world.idle(5 * SECOND)?;
    world.reconnect();
    for _ in 0..30 {
        world.idle(SECOND)?;
        world.compare_hashes()?;
    }
    expect("the alarm is cleared after two repairs", !world.has_alarm && world.summary.fetched == 2)
}

pub(super) fn go_peers(world: &mut World, harm: Harm) -> Outcome {
    let [leader, victim, third] = world.cast()?;
    for site in [leader, third] {
        world.member(site).flags.is_go = true;
    }
    let old = world.copy_of(victim);
    world.acknowledge(leader)?;
    world.settle()?;
    world.harm_stopped(victim, harm, old);
    // Without a donor, a lost database costs the id too.
    world.member(victim).harmed = Some(Part::Log);
    world.until("the id is retired", |world| world.members[&victim].is_out())
}
