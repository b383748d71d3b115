//! Schedules in which the size changes.

use etcd_autopilot::State;

use crate::autopilot::checks::{Violation, require};
use crate::autopilot::world::{Outcome, World};

pub(super) fn resize(world: &mut World) -> Outcome {
    world.found(3)?;
    grow(world)?;
    let stops_first = world.env.rng.chance(500);
    if stops_first {
        // A StatefulSet stops the surplus members at once, and the others read the new size from a file.
        (3..5).for_each(|site| world.stop(site));
    }
    roll_out(world, 3, !stops_first)?;
    (3..5).for_each(|site| world.stop(site));
    world.heal(3)?;
    for site in 3..5 {
        let id = world.id_at(site);
        world.start(site);
        world.expect_no_decision(30, "a removed member stays out")?;
        require(world.id_at(site) == id, Violation::Expected("a removed member keeps its data"))?;
        world.expect_advice(site, State::Retired, "raise --cluster-size")?;
        world.stop(site);
    }
    grow(world)
}

/// Starts the two new members first. The others only get the new size when these are ready.
fn grow(world: &mut World) -> Outcome {
    for site in world.shuffled(3..5) {
        world.configure(site, 5);
        // DNS does not show all members yet.
        let hidden = world.any(0..5);
        world.sites[site].host.seeds.remove(hidden);
        world.start(site);
        world.dawdle(20)?;
    }
    world.heal(5)?;
    roll_out(world, 5, true)
}

/// Gives one member after another the size.
fn roll_out(world: &mut World, voters: usize, restarts: bool) -> Outcome {
    for site in world.shuffled(0..5) {
        world.configure(site, voters);
        world.dawdle(10)?;
        if restarts {
            world.start(site);
            world.heal(5)?;
        }
    }
    Ok(())
}

pub(super) fn mixed_sizes(world: &mut World) -> Outcome {
    world.found(5)?;
    let order = world.shuffled(0..3);
    world.elect(order[0])?;
    order[..2].iter().for_each(|site| world.configure(*site, 3));
    (3..5).for_each(|site| world.stop(site));
    world.expect_no_decision(160, "different sizes block a removal")?;
    world.expect_advice(order[0], State::Voter, "the same --cluster-size")?;
    world.configure(order[2], 3);
    world.heal(3)
}

pub(super) fn new_leader(world: &mut World) -> Outcome {
    world.found(5)?;
    (0..5).for_each(|site| world.configure(site, 3));
    let order = world.shuffled(0..5);
    let (isolated, restarted) = (order[0], order[1]);
    // A larger size on one member keeps the isolated voter in the cluster.
    world.configure(order[2], 5);
    world.isolate(isolated);
    world.run(150)?;
    world.stop(restarted);
    world.mend_network();
    world.elect(isolated)?;
    world.configure(order[2], 3);
    world.expect_no_decision(60, "a new leader waits the whole time")?;
    world.start(restarted);
    world.heal(5)?;
    (3..5).for_each(|site| world.stop(site));
    world.heal(3)
}
