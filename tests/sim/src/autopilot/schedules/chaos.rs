//! Random faults and changes.

use std::time::Duration;

use crate::autopilot::world::{Outcome, World};

/// The sites that take part.
const SITES: usize = 5;

pub(super) fn chaos(world: &mut World) -> Outcome {
    let mut voters = any_size(world);
    world.found(voters)?;
    let remove_dead_after = world.env.rng.chance(300).then_some(Duration::from_secs(4));
    world.sites.iter_mut().for_each(|site| site.host.settings.timings.remove_dead_after = remove_dead_after);
    let pace = 5 + world.env.rng.below(60);
    for _ in 0..20 {
        if world.env.rng.chance(100) {
            voters = any_size(world);
        }
        act(world, voters);
        world.dawdle(pace)?;
    }
    // Only all five together are sure to have a quorum.
    world.mend_network();
    for site in 0..SITES {
        world.configure(site, SITES);
        if world.sites[site].process.is_none() {
            world.start(site);
        }
    }
    world.heal_if_possible(SITES)
}

fn any_size(world: &mut World) -> usize {
    if world.env.rng.chance(500) { 3 } else { 5 }
}

fn act(world: &mut World, voters: usize) {
    let (any, other) = (world.any(0..SITES), world.any(0..SITES));
    let site = world.leader().filter(|_| world.env.rng.chance(250)).unwrap_or(any);
    match world.env.rng.below(16) {
        0..=2 if may_wipe(world, site) => world.wipe(site),
        3 | 4 => world.stop(site),
        5 => world.start(site),
        6 => {
            let ticks = world.env.rng.below(50);
            world.pause(site, ticks);
        }
        7 => world.isolate(site),
        8 => world.cut_one_way(site, other),
        9 => {
            (world.env.network.loss, world.env.network.delay) =
                (world.env.rng.below(200), world.env.rng.below(4))
        }
        10 => world.transfer_to(any),
        11 => world.sites[site].host.seeds.retain(|seed| *seed != other),
        12 => world.configure(site, voters),
        _ => {
            world.mend_network();
            for site in 0..SITES {
                world.configure(site, voters);
                match (site < voters, world.sites[site].process.is_some()) {
                    (true, false) => world.start(site),
                    (false, true) => world.stop(site),
                    _ => {}
                }
            }
        }
    }
}

/// Returns whether a quorum keeps its data. So does one of the first three sites: without a bar, they would found again.
fn may_wipe(world: &World, site: usize) -> bool {
    let seed_remains = (0..3).any(|seed| seed != site && world.id_at(seed).is_some());
    seed_remains && world.current_logs().all(|log| world.has_quorum(log, Some(site)))
}
