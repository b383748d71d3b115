//! The long life of one cluster: years with incidents (*troubles*), and quiet time between them.

use std::time::Duration;

use crate::chaos::Chaos;
use crate::summary::Summary;
use crate::world::World;

/// The duration of one tick: etcd's default time between two heartbeats.
pub const TICK: Duration = Duration::from_millis(100);

/// Number of times at which clients send requests, for each trouble.
const REQUESTS: u64 = 5;
/// The restart time of members that stay down until the trouble ends.
const NEVER: u64 = 1 << 50;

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

/// Simulates a cluster with `size` members that has random troubles during a long time. After each of them, all members
/// must reach the same state, and an operator replaces the members that the cluster has lost.
///
/// # Panics
/// If a check fails.
pub fn live(seed: u64, size: u64, life: Life, trace: bool) -> Summary {
    let mut world = World::new(seed, size, trace);
    world.jumps = life.jumps;
    let end = ticks(life.length);
    let pause = ticks(life.quiet) / (REQUESTS + 1);
    world.restore(size);
    loop {
        let next = world.now + 1 + world.rng.below(2 * pause);
        world.rest_until(next.min(end));
        if world.now >= end {
            break;
        }
        if world.rng.below(REQUESTS + 1) == 0 {
            world.summary.troubles += 1;
            trouble(&mut world);
            world.restore(size);
        } else {
            requests(&mut world);
        }
    }
    world.restore(size);
    world.summarize()
}

fn ticks(time: Duration) -> u64 {
    u64::try_from(time.as_millis() / TICK.as_millis()).expect("less than a million years")
}

fn trouble(world: &mut World) {
    match world.rng.below(4) {
        0 => outage(world),
        1 => lose_member(world),
        _ => storm(world),
    }
}

/// Clients send some reads and writes within a few seconds.
fn requests(world: &mut World) {
    for _ in 0..=world.rng.below(8) {
        if world.rng.chance(700) {
            world.write()
        } else {
            world.read()
        }
        if world.rng.chance(500) {
            world.tick();
        }
    }
}

/// Many faults within seconds, as in [`run`](crate::run).
fn storm(world: &mut World) {
    let end = world.now + 20 + world.rng.below(300);
    let mut chaos = Chaos::new(&mut world.rng);
    while world.now < end {
        chaos.act(world);
        world.tick();
    }
}

/// Some members are stopped or disconnected for ten seconds to three hours. Clients continue to send requests.
fn outage(world: &mut World) {
    let length = 100 << world.rng.below(11);
    let end = world.now + length;
    let ids: Vec<_> = world.members.keys().copied().collect();
    let absent: Vec<_> = ids.into_iter().filter(|_| world.rng.chance(350)).collect();
    world.log(|| format!("an outage of {length} ticks: {absent:?}"));
    if world.rng.chance(500) {
        world.network.isolate(absent.into_iter().collect(), &mut world.rng);
    } else {
        absent.into_iter().for_each(|id| world.crash(id, NEVER));
    }
    loop {
        let next = world.now + 1 + world.rng.below(length / 2);
        world.rest_until(next.min(end));
        if world.now >= end {
            return;
        }
        requests(world);
    }
}

/// A machine is lost with its disk.
fn lose_member(world: &mut World) {
    let ids: Vec<_> = world.members.keys().copied().collect();
    if let Some(id) = world.rng.pick(&ids) {
        world.log(|| format!("member {id} is lost"));
        world.members.remove(&id);
    }
    requests(world);
}
