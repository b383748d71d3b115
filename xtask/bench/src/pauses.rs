//! Writes at a constant rate, to find the times in which a cluster accepts no put.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{anyhow, ensure};
use bytes::Bytes;
use etcd_proto::etcdserverpb::PutRequest;
use etcd_testkit::{Cluster, Member};
use tokio::task::JoinSet;

use crate::connection::Client;
use crate::load::Call;

/// Time of writes before an event, and after the cluster has recovered.
pub(crate) const AROUND: Duration = Duration::from_secs(1);

/// Returns the longest time between two accepted puts after `begun`. `None` if there is none.
pub(crate) fn longest_pause(begun: Instant, accepted: &[Instant]) -> Option<Duration> {
    let mut after: Vec<_> = accepted.iter().copied().filter(|at| *at > begun).collect();
    after.sort_unstable();
    let before = std::iter::once(begun).chain(after.iter().copied());
    before.zip(after.iter()).map(|(before, at)| *at - before).max()
}

/// The results of all puts of a round.
#[derive(Debug, Default)]
pub(crate) struct Puts {
    pub(crate) accepted: Vec<Instant>,
    pub(crate) failed: usize,
    /// Puts without a response at the end.
    pub(crate) unanswered: usize,
}

/// Writes at a constant rate to all members in turn, on a thread of its own.
pub(crate) struct Writer {
    has_ended: Arc<AtomicBool>,
    thread: JoinHandle<anyhow::Result<Puts>>,
}

impl Writer {
    /// Starts to send `rate` puts a second.
    pub(crate) fn start(cluster: &Cluster, rate: u64) -> Self {
        let addresses: Vec<_> = cluster.members().iter().map(address).collect();
        let has_ended = Arc::new(AtomicBool::new(false));
        let ended = Arc::clone(&has_ended);
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(write(&addresses, rate, &ended))
        });
        Self { has_ended, thread }
    }

    pub(crate) fn end(self) -> anyhow::Result<Puts> {
        self.has_ended.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| anyhow!("the thread that writes panicked"))?
    }
}

/// Returns `host:port` of the client port of a member.
pub(crate) fn address(member: &Member) -> String {
    format!("127.0.0.1:{}", member.spec().client_port)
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
