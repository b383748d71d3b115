//! Measures how fast members with `--cluster-size` found a cluster, and replace a member that has lost its data.
//!
//! All times of the server have their defaults.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use etcd_testkit::{Cluster, ClusterBuilder};

use crate::compare;
use crate::options::Autopilot;
use crate::pauses::{AROUND, Writer, longest_pause};
use crate::statistics::Spread;

const MEMBERS: [usize; 3] = [0, 1, 2];

/// The names of the times that [`round`] returns.
const MEASURES: [&str; 6] = [
    "a static start, until all members are ready",
    "founding with `--cluster-size`, until all members are ready",
    "a wiped follower, from its start until it votes",
    "the longest time without an accepted put meanwhile",
    "a wiped leader, from its start until it votes",
    "the longest time without an accepted put meanwhile",
];

/// Prints the median and the range of each measure as a Markdown table.
pub(crate) fn run(options: &Autopilot) -> anyhow::Result<()> {
    let builder = Cluster::builder(compare::binary(options.binary.as_deref())?).members(MEMBERS.len());
    let mut rounds = Vec::new();
    for number in 1..=options.rounds {
        let times = round(&builder, options.rate)?;
        eprintln!("round {number}: {times:.2?}");
        rounds.push(times);
    }
    println!("| measure | ms |\n| --- | --: |");
    for (index, measure) in MEASURES.iter().enumerate() {
        let spread = Spread::of(rounds.iter().map(|times| times[index].as_secs_f64() * 1000.0).collect());
        println!("| {measure} | {} |", spread.map_or_else(String::new, |spread| spread.show(0)));
    }
    Ok(())
}

fn round(builder: &ClusterBuilder, rate: u64) -> anyhow::Result<[Duration; MEASURES.len()]> {
    let static_start = found(&mut builder.clone().prepare()?)?;
    let mut cluster = builder.clone().argument(format!("--cluster-size={}", MEMBERS.len())).prepare()?;
    let founding = found(&mut cluster)?;
    let follower = (cluster.wait_for_leader()? + 1) % MEMBERS.len();
    let follower = replace(&mut cluster, follower, rate)?;
    let leader = cluster.wait_for_leader()?;
    let leader = replace(&mut cluster, leader, rate)?;
    Ok([static_start, founding, follower.until_vote, follower.pause, leader.until_vote, leader.pause])
}

/// Starts all members, and returns the time until they are ready.
fn found(cluster: &mut Cluster) -> anyhow::Result<Duration> {
    let begun = Instant::now();
    MEMBERS.into_iter().try_for_each(|index| cluster.start(index))?;
    cluster.wait_for_voters(&MEMBERS)?;
    Ok(begun.elapsed())
}

struct Replacement {
    /// From the start of the empty member until all members know it as a voter.
    until_vote: Duration,
    /// The longest time without an accepted put since the old member was killed.
    pause: Duration,
}

/// Kills a member under load, and starts it without its data.
fn replace(cluster: &mut Cluster, index: usize, rate: u64) -> anyhow::Result<Replacement> {
    let writer = Writer::start(cluster, rate);
    std::thread::sleep(AROUND);
    let killed = Instant::now();
    cluster.kill(index)?;
    cluster.wipe(index)?;
    let started = Instant::now();
    cluster.start(index)?;
    cluster.wait_for_voters(&MEMBERS)?;
    let until_vote = started.elapsed();
    std::thread::sleep(AROUND);
    let pause = longest_pause(killed, &writer.end()?.accepted).context("no put was accepted afterwards")?;
    Ok(Replacement { until_vote, pause })
}
