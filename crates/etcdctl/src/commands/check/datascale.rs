//! `etcdctl check datascale`

use std::time::Duration;

use etcd_cli::{Code, Failure, Progress, screen};
use etcd_clientv3::Client;
use tokio::time::sleep;

use super::load::{Pair, Writers};
use super::{Options, check_empty, compact, defragment, delete_all};
use crate::context::Context;

/// The interval at which the number of finished writes is checked.
const PAUSE: Duration = Duration::from_millis(5);

/// The number of pairs and the number of clients.
const LOADS: [(usize, usize); 4] = [(10_000, 50), (100_000, 200), (1_000_000, 500), (3_000_000, 1000)];

const KEY: usize = 512;
const VALUE: usize = 512;

pub(super) async fn run(context: &Context, prefix: &str, options: &Options) -> Result<(), Failure> {
    let (count, clients) = options.pick(LOADS)?;
    let client = context.client().await?;
    check_empty(&client, prefix).await?;
    let pair = Pair { prefix: prefix.to_owned(), key_size: KEY, value: vec![0; VALUE].into() };
    let writers = Writers::start(context, clients, &pair).await?;
    let before = memory(&client, "before").await?;
    screen::print_line(format_args!(
        "Start data scale check for work load [{count} key-value pairs, {} bytes per key-value, {clients} concurrent \
         clients].",
        KEY + VALUE
    ))?;
    let mut progress = Progress::new();
    let mut allowed = 0;
    while writers.done() < count {
        allowed += writers.allow(count - allowed);
        sleep(PAUSE).await;
        progress.show("writing", writers.done() as u64, count as u64, |pairs| format!("{pairs} keys"));
    }
    drop(progress);
    let stats = writers.finish().await;
    let after = memory(&client, "after").await?;

    let revision = delete_all(&client, prefix).await?;
    if options.auto_compact {
        compact(&client, revision).await?;
    }
    if options.auto_defrag {
        defragment(&client).await?;
    }
    if stats.print_errors()? {
        return Err(Failure::silent(Code::Error as u8));
    }
    let used = (after - before) / f64::from(1 << 20);
    screen::print_line(format_args!("PASS: Approximate system memory used : {used:.2} MB."))
}

/// Returns the memory usage of the first endpoint's process in bytes.
async fn memory(client: &Client, when: &str) -> Result<f64, Failure> {
    const NAME: &str = "process_resident_memory_bytes ";
    let first = client.endpoints().into_iter().next().unwrap_or_default();
    let reason = match client.only(&first).page("/metrics").await {
        Ok(page) => match page.lines().find_map(|line| line.strip_prefix(NAME)?.trim().parse().ok()) {
            Some(bytes) => return Ok(bytes),
            None => format!("could not find: {}", NAME.trim()),
        },
        Err(error) => format!("fetch error: {error}"),
    };
    screen::print_line(reason)?;
    screen::print_line(format_args!("FAIL: Could not read {}{when} the put operations.", NAME))?;
    Err(Failure::silent(Code::Error as u8))
}
