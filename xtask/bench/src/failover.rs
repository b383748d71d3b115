//! Measures how long writes pause when a cluster loses its leader, or when the leader hands over.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, ensure};
use bytes::Bytes;
use etcd_proto::etcdserverpb::PutRequest;
use etcd_testkit::Cluster;
use tokio::task::JoinSet;

use crate::compare;
use crate::connection::Client;
use crate::load::Call;
use crate::options::{Event, Failover};
use crate::statistics::{Spread, ratio};

/// Time of writes before the event, and after the cluster has a leader again.
const AROUND: Duration = Duration::from_secs(1);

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
    let addresses: Vec<_> =
        cluster.members().iter().map(|member| format!("127.0.0.1:{}", member.spec().client_port)).collect();
    let successor = successor(cluster, leader)?;
    let writer = Writer::start(addresses.clone(), options.rate);
    std::thread::sleep(AROUND);
    let begun = Instant::now();
    match options.event {
        Event::Kill => drop(cluster.kill(leader)?),
        Event::Stop => drop(cluster.stop(leader)?),
        Event::Move => move_leader(&addresses[leader], successor)?,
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

/// Returns the longest time between two accepted puts after `begun`. `None` if there is none.
fn longest_pause(begun: Instant, accepted: &[Instant]) -> Option<Duration> {
    let mut after: Vec<_> = accepted.iter().copied().filter(|at| *at > begun).collect();
    after.sort_unstable();
    let before = std::iter::once(begun).chain(after.iter().copied());
    before.zip(after.iter()).map(|(before, at)| *at - before).max()
}

/// The results of all puts of a round.
#[derive(Debug, Default)]
struct Puts {
    accepted: Vec<Instant>,
    failed: usize,
    /// Puts without a response at the end.
    unanswered: usize,
}

/// Writes at a constant rate to all members in turn, on a thread of its own.
struct Writer {
    has_ended: Arc<AtomicBool>,
    thread: JoinHandle<anyhow::Result<Puts>>,
}

impl Writer {
    fn start(addresses: Vec<String>, rate: u64) -> Self {
        let has_ended = Arc::new(AtomicBool::new(false));
        let ended = Arc::clone(&has_ended);
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(write(&addresses, rate, &ended))
        });
        Self { has_ended, thread }
    }

    fn end(self) -> anyhow::Result<Puts> {
        self.has_ended.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| anyhow!("the thread that writes panicked"))?
    }
}

/// Each put is sent at its time, whether earlier ones were answered or not. So the first one that the cluster can accept
/// is not missed.
async fn write(addresses: &[String], rate: u64, ended: &AtomicBool) -> anyhow::Result<Puts> {
    let mut clients = Vec::new();
    for address in addresses {
        clients.push(Client::connect(address, false).await?);
    }
    ensure!(!clients.is_empty(), "no members");
    let mut due = tokio::time::interval(Duration::from_secs(1) / u32::try_from(rate)?);
    let mut waiting: JoinSet<Result<Instant, tonic::Status>> = JoinSet::new();
    let (mut puts, mut number) = (Puts::default(), 0_usize);
    while !ended.load(Ordering::Relaxed) {
        tokio::select! {
            Some(put) = waiting.join_next() => match put? {
                Ok(at) => puts.accepted.push(at),
                Err(_) => puts.failed += 1,
            },
            _ = due.tick() => {
                let mut client = clients[number % clients.len()].clone();
                number += 1;
                let key = Bytes::from((number % 1000).to_string());
                let put = PutRequest { key, value: Bytes::from_static(b"v"), ..PutRequest::default() };
                waiting.spawn(async move { client.call(Call::Put(put)).await.map(|()| Instant::now()) });
            }
        }
    }
    // The last puts are still on their way. Only lost ones count as unanswered.
    while let Ok(Some(put)) = tokio::time::timeout(AROUND, waiting.join_next()).await {
        puts.failed += usize::from(put?.is_err());
    }
    puts.unanswered = waiting.len();
    Ok(puts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_begins_with_the_event_or_with_an_accepted_put() {
        let begun = Instant::now();
        let at = |milliseconds: u64| begun + Duration::from_millis(milliseconds);
        let pause = |accepted: &[u64]| {
            let accepted: Vec<_> = accepted.iter().copied().map(at).collect();
            longest_pause(at(10), &accepted).map(|pause| pause.as_millis())
        };
        assert_eq!(pause(&[1, 5, 30, 40]), Some(20));
        assert_eq!(pause(&[1, 12, 50, 40]), Some(28));
        assert_eq!(pause(&[1, 5]), None, "no put after the event");
    }
}
