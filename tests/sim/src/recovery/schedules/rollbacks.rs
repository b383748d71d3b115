//! Stories in which a member forgets what it has promised.

use etcd_proto::raftpb::MessageType;

use crate::checks::Outcome;
use crate::recovery::Harm;
use crate::world::{SECOND, World};

/// The number of ticks in which two members would elect a leader and acknowledge writes.
const TEMPTATION: u64 = 8 * SECOND;

pub(super) fn only_other_copy(world: &mut World, harm: Harm) -> Outcome {
    let [leader, victim, third] = world.cast()?;
    let old = world.copy_of(victim);
    world.network.starved = Some(third);
    world.acknowledge(leader)?;
    world.acknowledge(leader)?;
    world.share_floors()?;
    world.halt(leader);
    world.harm_stopped(victim, harm, old);
    if world.rng.chance(500) {
        world.kill(third, 1);
    }
    // Messages in flight would give the third member the writes.
    world.idle(1)?;
    world.network.starved = None;
    world.network.loses_reports = world.rng.chance(300);
    world.work(TEMPTATION)
}

pub(super) fn without_witness(world: &mut World, harm: Harm) -> Outcome {
    let [leader, victim, third] = world.cast()?;
    let old = world.copy_of(victim);
    world.isolate(third);
    world.acknowledge(leader)?;
    world.acknowledge(leader)?;
    // Damage of the last write can look like a crash. So that one is not acknowledged.
    world.hold(victim, leader, MessageType::MsgAppResp);
    let last = |world: &World| world.members[&victim].live.as_ref().map(|live| live.core.status().last_index);
    let acknowledged = last(world);
    world.network.delay = 0;
    world.write_to(leader);
    world.until("one more write arrives", |world| last(world) > acknowledged)?;
    world.halt(leader);
    world.harm_stopped(victim, harm, old);
    world.reconnect();
    world.work(TEMPTATION)
}

pub(super) fn last_second_of_leader(world: &mut World) -> Outcome {
    let [leader, _, third] = world.cast()?;
    let old = world.copy_of(leader);
    world.isolate(third);
    world.acknowledge(leader)?;
    world.harm_stopped(leader, Harm::OldCopy, old);
    world.reconnect();
    world.work(TEMPTATION)
}

pub(super) fn told_once(world: &mut World) -> Outcome {
    let [leader, victim, third] = world.cast()?;
    let old = world.copy_of(victim);
    world.isolate(third);
    world.acknowledge(leader)?;
    world.share_floors()?;
    world.harm_stopped(victim, Harm::OldCopy, old);
    world.until("the member learns of its loss", |world| world.summary.retired > 0)?;
    world.halt(leader);
    world.reconnect();
    world.work(TEMPTATION)
}

pub(super) fn late_acknowledgement(world: &mut World, harm: Harm) -> Outcome {
    let [leader, victim, _] = world.cast()?;
    let old = world.copy_of(victim);
    world.hold(victim, leader, MessageType::MsgAppResp);
    world.acknowledge(leader)?;
    world.idle(2)?;
    world.harm_stopped(victim, harm, old);
    let delay = world.rng.below(5);
    world.idle(delay)?;
    world.network.release(world.now);
    world.work(TEMPTATION)
}

/// `is_shared` is whether the winner tells the other candidate of the vote, before it fails.
pub(super) fn late_candidate(world: &mut World, harm: Harm, is_shared: bool) -> Outcome {
    let [winner, victim, loser] = world.cast()?;
    // After a restart, no member has a leader, so all grant a pre-vote.
    for site in [winner, victim, loser] {
        world.kill(site, 1);
    }
    world.network.delay = 0;
    world.idle(3)?;
    let old = world.copy_of(victim);
    world.hold(loser, victim, MessageType::MsgVote);
    for site in [winner, loser] {
        world.live(site).into_iter().for_each(|live| _ = live.core.campaign());
    }
    world.idle(2)?;
    if !is_shared {
        world.isolate(loser);
    }
    world.until("the vote arrives", |world| world.leader().is_some())?;
    world.halt(winner);
    world.harm_stopped(victim, harm, old);
    world.reconnect();
    world.idle(3)?;
    world.network.release(world.now);
    world.work(TEMPTATION)
}

pub(super) fn stale_tail(world: &mut World) -> Outcome {
    let [victim, ..] = world.cast()?;
    world.isolate(victim);
    (0..10).for_each(|_| world.write_to(victim));
    world
        .until("the others elect a leader", |world| world.leader().is_some_and(|leader| leader != victim))?;
    let [leader, one, other] = world.cast()?;
    let third = if one == victim { other } else { one };
    // The former leader learns the new term from heartbeats, and keeps its entries for now.
    world.hold(leader, victim, MessageType::MsgApp);
    world.reconnect();
    world.idle(SECOND)?;
    let old = world.copy_of(victim);
    world.network.release(world.now);
    world.idle(SECOND)?;
    let is_leader_down = world.rng.chance(500);
    world.network.starved = is_leader_down.then_some(third);
    world.acknowledge(leader)?;
    world.share_floors()?;
    if is_leader_down {
        world.halt(leader);
    }
    world.harm_stopped(victim, Harm::OldCopy, old);
    world.idle(1)?;
    world.network.starved = None;
    world.work(TEMPTATION)
}
