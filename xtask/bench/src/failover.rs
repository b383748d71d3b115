//! Measures how long writes pause when a cluster loses its leader, or when the leader hands over.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use etcd_testkit::Cluster;

use crate::compare;
use crate::connection::Client;
use crate::options::{Event, Failover};
use crate::pauses::{AROUND, Puts, Writer, address, longest_pause};
use crate::statistics::{Spread, ratio};

/// Measures each cluster in alternating rounds.
pub(crate) fn run(options: &Failover) -> anyhow::Result<()> {
    let binaries = [Some(compare::binary(options.binary.as_deref())?), options.against.clone()];
    let mut clusters = Vec::new();
    for binary in binaries.into_iter().flatten() {
        clusters.push((Cluster::builder(&binary).members(3).start()?, binary, Vec::new()));
    }
    for round in 1..=options.rounds {
        for (cluster, binary, pauses) in &mut clusters {
            let (pause, puts) = measure(cluster, options)?;
            let pause = pause.as_secs_f64() * 1000.0;
            eprintln!(
                "{} round {round}: no put for {pause:.1} ms; {} failed, {} without a response",
                binary.display(),
                puts.failed,
                puts.unanswered
            );
            pauses.push(pause);
        }
    }
    println!("longest time without an accepted put, ms: median (range)");
    let mut spreads = Vec::new();
    for (_, binary, pauses) in &clusters {
        let spread = Spread::of(pauses.clone());
        println!("{}: {}", label(binary), spread.map_or_else(String::new, |spread| spread.show(1)));
        spreads.push(spread);
    }
    if let Some(ratio) = ratio(spreads[0], spreads.get(1).copied().flatten()) {
        println!("ratio: {ratio:.2} ×");
    }
    Ok(())
}

fn label(binary: &Path) -> String {
    binary.display().to_string()
}

/// Returns the longest time without an accepted put after the event, and the results of all puts.
fn measure(cluster: &mut Cluster, options: &Failover) -> anyhow::Result<(Duration, Puts)> {
    let leader = cluster.wait_for_leader()?;
    let successor = successor(cluster, leader)?;
    let writer = Writer::start(cluster, options.rate);
    std::thread::sleep(AROUND);
    let begun = Instant::now();
    match options.event {
        Event::Kill => drop(cluster.kill(leader)?),
        Event::Stop => drop(cluster.stop(leader)?),
        Event::Move => move_leader(&address(cluster.member(leader)), successor)?,
    }
    cluster.wait_for_leader()?;
    std::thread::sleep(AROUND);
    let puts = writer.end()?;
    let pause = longest_pause(begun, &puts.accepted).context("no put was accepted afterwards")?;
    if options.event != Event::Move {
        cluster.start(leader)?;
        cluster.wait_for_health(leader)?;
    }
    Ok((pause, puts))
}

/// Returns the id of another member than the leader.
fn successor(cluster: &Cluster, leader: usize) -> anyhow::Result<u64> {
    let name = &cluster.member((leader + 1) % cluster.members().len()).spec().name;
    let members = cluster.member(leader).probe().members()?;
    let successor = members.iter().find(|member| member.name == *name);
    Ok(successor.with_context(|| format!("{name} is not a member"))?.id)
}

fn move_leader(leader: &str, to: u64) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut client = Client::connect(leader, false).await?;
        client.move_leader(to).await.context("the leader did not hand over")
    })
}
