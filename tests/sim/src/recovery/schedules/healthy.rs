//! Stories without damage, in which a member may seem to have lost something.

use crate::chaos::Chaos;
use crate::checks::Outcome;
use crate::network::Cut;
use crate::world::{SECOND, World};

pub(super) fn crashes(world: &mut World) -> Outcome {
    Chaos::new(&mut world.rng).rage(world, 30 * SECOND)
}

pub(super) fn replaced_tail(world: &mut World) -> Outcome {
    let [leader, follower, _] = world.cast()?;
    world.partition(vec![leader, follower]);
    world.network.cut = Cut::BothWays;
    (0..10).for_each(|_| world.write_to(leader));
    world.until("the others elect a leader", |world| world.leader().is_some_and(|new| new != leader))?;
    world.settle()?;
    world.crash(follower, 1);
    world.idle(SECOND)
}

pub(super) fn slow_leader(world: &mut World) -> Outcome {
    let [leader, ..] = world.cast()?;
    world.member(leader).slowness = 1000;
    world.write_to(leader);
    world.share_floors()?;
    world.lose_power(leader, 1);
    world.idle(SECOND)
}
