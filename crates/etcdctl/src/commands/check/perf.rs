//! `etcdctl check perf`

use std::time::{Duration, Instant};

use etcd_cli::{Code, Failure, Progress, screen};
use etcd_clientv3::Client;
use tokio::time::interval;

use super::load::{Pair, Stats, Writers};
use super::{Options, check_empty, compact, defragment, delete_all};
use crate::commands::signals::Signals;
use crate::context::Context;

const LENGTH: Duration = Duration::from_secs(60);

/// The interval at which new writes are allowed.
const TICK: Duration = Duration::from_millis(10);

/// The number of writes per second and the number of clients.
const LOADS: [(usize, usize); 4] = [(150, 50), (1000, 200), (8000, 500), (15_000, 1000)];

/// The limits for a pass: the minimum share of the requested writes, the maximum duration in seconds, and the
/// maximum standard deviation in seconds.
const LEAST_SHARE: f64 = 0.9;
const SLOWEST: f64 = 0.5;
const WIDEST: f64 = 0.1;

pub(super) async fn run(context: &Context, prefix: &str, options: &Options) -> Result<(), Failure> {
    let (rate, clients) = options.pick(LOADS)?;
    let client = context.client().await?;
    check_empty(&client, prefix).await?;
    let pair = Pair { prefix: prefix.to_owned(), key_size: 256, value: vec![0; 1024].into() };
    let writers = Writers::start(context, clients, &pair).await?;
    let begun = Instant::now();
    let mut signals = Signals::catch()?;
    tokio::select! {
        () = write_at(rate, &writers) => {}
        () = signals.next() => {}
    }
    let stats = writers.finish().await;
    let per_second = stats.times.len() as f64 / begun.elapsed().as_secs_f64();
    clean_up(&client, prefix, options.auto_compact).await?;
    if options.auto_defrag {
        defragment(&client).await?;
    }
    if print_results(&stats, per_second, rate)? {
        return screen::print_line("PASS");
    }
    screen::print_line("FAIL")?;
    Err(Failure::silent(Code::Error as u8))
}

/// Allows `rate` writes per second for one minute.
async fn write_at(rate: usize, writers: &Writers) {
    let (begun, mut ticks, mut allowed) = (Instant::now(), interval(TICK), 0);
    let mut progress = Progress::new();
    while begun.elapsed() < LENGTH {
        ticks.tick().await;
        let due = (begun.elapsed().as_secs_f64() * rate as f64) as usize;
        writers.allow(due - allowed);
        // Writes that were too slow are not repeated later.
        allowed = due;
        let seconds = |seconds: u64| format!("{seconds}s");
        progress.show("writing", begun.elapsed().as_secs(), LENGTH.as_secs(), seconds);
    }
}

async fn clean_up(client: &Client, prefix: &str, is_compacted: bool) -> Result<(), Failure> {
    match delete_all(client, prefix).await {
        Ok(revision) if is_compacted => compact(client, revision).await,
        Ok(_) => Ok(()),
        Err(error) => {
            screen::print_line(format_args!("FAIL: Cleanup failed during key deletion: ERROR({error})"))
        }
    }
}

/// Prints all results. Returns whether all of them are good.
fn print_results(stats: &Stats, per_second: f64, rate: usize) -> Result<bool, Failure> {
    let has_errors = stats.print_errors()?;
    let shown = per_second as u64 + 1;
    let is_fast = per_second / rate as f64 > LEAST_SHARE;
    screen::print_line(if is_fast {
        format!("PASS: Throughput is {shown} writes/s")
    } else {
        format!("FAIL: Throughput too low: {shown} writes/s")
    })?;
    let (slowest, deviation) = (stats.slowest(), stats.deviation());
    screen::print_line(if slowest > SLOWEST {
        format!("Slowest request took too long: {slowest:.6}s")
    } else {
        format!("PASS: Slowest request took {slowest:.6}s")
    })?;
    screen::print_line(if deviation > WIDEST {
        format!("Stddev too high: {deviation:.6}s")
    } else {
        format!("PASS: Stddev is {deviation:.6}s")
    })?;
    Ok(!has_errors && is_fast && slowest <= SLOWEST && deviation <= WIDEST)
}
