//! The long life of one cluster: years with incidents (*troubles*), and quiet time between them.

use std::time::Duration;

use crate::chaos::Chaos;
use crate::checks::{Outcome, Violation};
use crate::setup::Setup;
use crate::stops::NEVER;
use crate::summary::Summary;
use crate::world::World;

/// The duration of one tick: etcd's default time between two heartbeats.
pub const TICK: Duration = Duration::from_millis(100);

/// Number of times at which clients send requests, for each trouble.
const REQUESTS: u64 = 5;

/// The life of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Life {
    /// The simulated time.
    pub length: Duration,
    /// The mean quiet time between two troubles.
    pub quiet: Duration,
    /// Whether quiet time is jumped over. The result is the same, except for [`Summary::jumped`].
    pub jumps: bool,
}

/// Simulates a cluster that has random troubles during a long time. After each of them, all members must reach the same
/// state, and an operator replaces the members that the cluster has lost. No disk is damaged, so no repair may start.
///
/// # Errors
/// The first check that has failed.
pub fn live(setup: Setup, life: Life) -> Result<Summary, Violation> {
    let end = ticks(life.length);
    let pause = ticks(life.quiet) / (REQUESTS + 1);
    World::play(setup, |world| {
        world.jumps = life.jumps;
        world.restore()?;
        loop {
            let next = world.now + 1 + world.rng.below(2 * pause);
            world.rest_until(next.min(end))?;
            if world.now >= end {
                return world.restore();
            }
            if world.rng.below(REQUESTS + 1) == 0 {
                world.summary.troubles += 1;
                trouble(world)?;
                world.restore()?;
            } else {
                requests(world)?;
            }
        }
    })
}

fn ticks(time: Duration) -> u64 {
    u64::try_from(time.as_millis() / TICK.as_millis()).expect("less than a million years")
}

fn trouble(world: &mut World) -> Outcome {
    match world.rng.below(8) {
        0..3 => outage(world),
        3 => lose_member(world),
        4 => blackout(world),
        _ => {
            let length = 20 + world.rng.below(300);
            Chaos::new(&mut world.rng).rage(world, length)
        }
    }
}

/// Clients send some reads and writes within a few seconds.
fn requests(world: &mut World) -> Outcome {
    for _ in 0..=world.rng.below(8) {
        if world.rng.chance(700) {
            world.write()
        } else {
            world.read()
        }
        if world.rng.chance(500) {
            world.tick()?;
        }
    }
    Ok(())
}

/// Some members are stopped or disconnected for ten seconds to three hours. Clients continue to send requests.
fn outage(world: &mut World) -> Outcome {
    let length = 100 << world.rng.below(11);
    let end = world.now + length;
    let absent: Vec<_> = world.sites().into_iter().filter(|_| world.rng.chance(350)).collect();
    world.log(|| format!("an outage of {length} ticks: {absent:?}"));
    if world.rng.chance(500) {
        world.partition(absent);
    } else {
        absent.into_iter().for_each(|site| world.crash(site, NEVER));
    }
    loop {
        let next = world.now + 1 + world.rng.below(length / 2);
        world.rest_until(next.min(end))?;
        if world.now >= end {
            return Ok(());
        }
        requests(world)?;
    }
}

/// The power of all members fails while clients write.
fn blackout(world: &mut World) -> Outcome {
    requests(world)?;
    world.black_out();
    Ok(())
}

/// A machine is lost with its disk.
fn lose_member(world: &mut World) -> Outcome {
    if let Some(site) = world.random_live() {
        world.log(|| format!("member {site} is lost"));
        world.members.remove(&site);
    }
    requests(world)
}
