//! Measures small puts while other clients write large values, and shortly afterwards.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use etcd_proto::etcdserverpb::PutRequest;
use tokio::task::JoinSet;

use crate::connection::Client;
use crate::keys::Random;
use crate::list::write_while;
use crate::load::{Call, Kind, Load};
use crate::measures::Measures;
use crate::options::Run;
use crate::progress::Progress;
use crate::round::CostMeter;
use crate::target::Target;

/// The large values are written to this number of keys.
const KEYS: u64 = 16;
/// Time after the last large value in which small puts are still measured: the disk is busy for longer than the
/// clients.
const AFTERWARDS: Duration = Duration::from_secs(3);

/// Measures one round. `load` describes the large values, and the rate of small puts.
pub(crate) fn measure(target: &Target, load: &Load, run: &Run, label: &str) -> anyhow::Result<Measures> {
    let total = load.total.context("this load needs a number of large values")?;
    let rate = load.rate.context("this load needs a rate of small puts")?;
    let addresses = target.spread(load.connections + 1, run.target)?;
    let progress = Progress::new(label);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (small, large) = addresses.split_first().context("no endpoints")?;
        let small = Client::connect(small, target.is_tls).await?;
        let value = Random::new(3).bytes(load.value_size);
        let left = Arc::new(AtomicU64::new(total));
        let mut writers = JoinSet::new();
        for address in large {
            let client = Client::connect(address, target.is_tls).await?;
            writers.spawn(write_large(client, value.clone(), Arc::clone(&left)));
        }
        let mut wait_for_writers = async || {
            while let Some(ended) = writers.join_next().await {
                ended.context("a client panicked")?.context("a large put failed")?;
                progress.show(1.0, total);
            }
            anyhow::Ok(())
        };
        if load.kind == (Kind::Beside { afterwards: true }) {
            wait_for_writers().await?;
        }
        let before = CostMeter::begin(target)?;
        let (measures, written) = write_while(&small, rate, async {
            wait_for_writers().await?;
            tokio::time::sleep(AFTERWARDS).await;
            anyhow::Ok(())
        })
        .await?;
        written?;
        Ok(before.end(target)?.complete(measures))
    })
}

async fn write_large(mut client: Client, value: Bytes, left: Arc<AtomicU64>) -> anyhow::Result<()> {
    let take = || left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
    while let Ok(number) = take() {
        let key = format!("large {}", number % KEYS).into();
        client.call(Call::Put(PutRequest { key, value: value.clone(), ..PutRequest::default() })).await?;
    }
    Ok(())
}
