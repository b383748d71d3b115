//! Measures the time from the response to a write until a follower has the write.
//!
//! Each round of one client: a put on the leader, then serializable reads on a follower until one returns the new
//! value. The measured latency begins with the response of the put.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use etcd_proto::etcdserverpb::{PutRequest, RangeRequest};

use crate::connection::Client;
use crate::load::{Call, Load};
use crate::measures::{Measures, Recorder};
use crate::options::{Run, Spread};
use crate::progress::Progress;
use crate::round::CostMeter;
use crate::target::Target;

const KEY: &[u8] = b"lag";
/// A follower that takes longer has lost its leader.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Measures one round.
pub(crate) fn measure(target: &Target, load: &Load, _run: &Run, label: &str) -> anyhow::Result<Measures> {
    let total = load.total.context("this load needs a number of puts")?;
    let leader = target.spread(1, Spread::Leader)?.remove(0);
    let follower = target.spread(1, Spread::Follower)?.remove(0);
    let progress = Progress::new(label);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut leader = Client::connect(&leader, target.is_tls).await?;
        let mut follower = Client::connect(&follower, target.is_tls).await?;
        let begun = Instant::now();
        for number in 0..load.warm_up {
            write_and_wait(&mut leader, &mut follower, begun, number).await?;
        }
        let mut recorder = Recorder::new();
        let before = CostMeter::begin(target)?;
        for number in load.warm_up..load.warm_up + total {
            recorder.success(write_and_wait(&mut leader, &mut follower, begun, number).await?);
            progress.show((number - load.warm_up) as f64 / total as f64, number);
        }
        Ok(before.end(target)?.measures(&recorder))
    })
}

/// Writes, and returns the time from the response until the follower has the new value.
async fn write_and_wait(
    leader: &mut Client,
    follower: &mut Client,
    begun: Instant,
    number: u64,
) -> anyhow::Result<Duration> {
    // The time makes values of different rounds different.
    let value = Bytes::from(format!("{number} {}", begun.elapsed().as_nanos()));
    let put = PutRequest { key: Bytes::from_static(KEY), value: value.clone(), ..PutRequest::default() };
    leader.call(Call::Put(put)).await.context("a put failed")?;
    let answered = Instant::now();
    loop {
        let request =
            RangeRequest { key: Bytes::from_static(KEY), serializable: true, ..RangeRequest::default() };
        let response = follower.range(request).await.context("a read failed")?;
        let took = answered.elapsed();
        if response.kvs.first().is_some_and(|pair| pair.value == value) {
            return Ok(took);
        }
        anyhow::ensure!(took < TIMEOUT, "the follower has not received a write within {TIMEOUT:?}");
    }
}
