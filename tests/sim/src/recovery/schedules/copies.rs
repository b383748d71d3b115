//! Stories in which two members or two clusters have the same ids.

use crate::checks::Outcome;
use crate::data_dir::Marker;
use crate::database::Transfer;
use crate::member::{Flags, Member};
use crate::recovery::script::expect;
use crate::world::{SECOND, World};

/// An address that is in no member list.
const NEW_SITE: u64 = 1000;

pub(super) fn restored(world: &mut World) -> Outcome {
    // An upgraded cluster has no origin, so nothing conflicts with a member that was just restored.
    if world.rng.chance(500) {
        world.members.values_mut().for_each(|member| member.dir.timeline.origin = None);
    }
    let [leader, ..] = world.cast()?;
    let backup = world.backup(leader);
    restore_in_turn(world, &backup)
}

pub(super) fn restored_twice(world: &mut World) -> Outcome {
    let [leader, ..] = world.cast()?;
    let backup = world.backup(leader);
    world.begin_restore();
    world.sites().into_iter().for_each(|site| world.restore_member(site, &backup));
    world.give_up_earlier_lineages();
    world.idle(5 * SECOND)?;
    world.settle()?;
    restore_in_turn(world, &backup)
}

/// Restores one member beside two old ones, and then the second. The last one runs on, or loses its database.
fn restore_in_turn(world: &mut World, backup: &Transfer) -> Outcome {
    let mut order = world.cast()?;
    order.rotate_left(usize::try_from(world.rng.below(3)).unwrap_or(0));
    let [first, second, last] = order;
    world.work(10)?;
    world.begin_restore();
    world.restore_member(first, backup);
    world.work(8 * SECOND)?;
    world.share_floors()?;
    world.restore_member(second, backup);
    world.give_up_earlier_lineages();
    world.work(20 * SECOND)?;
    expect("the restored members serve clients", world.ledgers[world.lineage()].min_index() > 0)?;
    if world.rng.chance(500) {
        world.lose_database(last);
    }
    world.work(3 * SECOND)?;
    expect("the old member keeps its data", world.summary.fetched == 0)?;
    world.restore_member(last, backup);
    world.work(5 * SECOND)
}

pub(super) fn forced(world: &mut World) -> Outcome {
    let [leader, follower, survivor] = world.cast()?;
    world.halt(survivor);
    world.acknowledge(leader)?;
    world.halt(leader);
    world.halt(follower);
    world.force(survivor);
    world.give_up_earlier_lineages();
    world.work(10 * SECOND)?;
    expect("the forced member serves clients", world.ledgers[world.lineage()].min_index() > 0)?;
    world.resume(follower);
    if world.rng.chance(500) {
        world.lose_database(leader)
    } else {
        world.resume(leader)
    }
    world.work(8 * SECOND)
}

pub(super) fn cloned(world: &mut World) -> Outcome {
    let mut order = world.cast()?;
    order.rotate_left(usize::try_from(world.rng.below(3)).unwrap_or(0));
    let [original, other, _] = order;
    let copy = world.copy_of(original);
    if world.rng.chance(500) {
        world.work(20)?;
    }
    let site = if world.rng.chance(500) { NEW_SITE } else { other };
    if site == other {
        world.halt(other);
        // The copy may be all that is left of its original, so it waits.
        if world.rng.chance(500) {
            world.halt(original);
        }
    }
    let flags =
        Flags { members: world.members[&original].flags.members.clone(), is_founder: true, is_go: false };
    world.members.insert(site, Member::new(site, flags, copy));
    world.work(5 * SECOND)?;
    world.resume(original);
    world.until("the copy stops", |world| world.members[&site].dir.marker == Some(Marker::Unwanted))
}
