//! One very large member: the operations whose time grows with the data.

use std::time::Instant;

use anyhow::ensure;

use super::members::p99;
use super::writes::{Noise, PROBE_RATE, key, put};
use super::{Bench, MB, learner, objects};
use crate::list::write_while;
use crate::options::Storage;

/// The largest value that fits into a request, by default.
const MAX_SIZE: u64 = 1_500_000;

/// Measures each server once, and removes its data before the next one starts.
pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let Storage {
        scale_megabytes: megabytes, scale_keys: keys, scale_history: history, scale_random, ..
    } = *bench.options;
    let puts = keys * 100 / (100 - history);
    let size = megabytes * 1_000_000 / puts;
    ensure!(size <= MAX_SIZE, "a value would have {size} bytes: use more keys");
    let noise = scale_random.then(Noise::new);
    let pair = |number| {
        let object = || objects::object(0, number % keys, number, size);
        put(key(number % keys), noise.as_ref().map_or_else(object, |noise| noise.value(number, size)))
    };
    bench.table.begin(format!("{megabytes} MB, {keys} keys, {history} % history"));
    for side in 0..bench.binaries.len() {
        let mut member = bench.start(side, 1).await?;
        let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);
        let begun = Instant::now();
        member.fill(puts, size, &pair).await?;
        add("writing them, s", 0, begun.elapsed().as_secs_f64());
        add("database on disk, MB", 0, member.database_bytes()? / MB);
        add("memory after writing, MB", 0, member.resident_bytes()? / MB);
        add("backup, s", 1, member.back_up(std::io::sink()).await?);
        learner::measure(bench, side, &member).await?;

        let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);
        add("start after kill -9, files not in the page cache, s", 2, member.restart_cold().await?);
        add("memory after the start, MB", 0, member.resident_bytes()? / MB);

        let compaction = member.compact(member.revision().await?);
        let (during, seconds) = write_while(&member.client(), PROBE_RATE, compaction).await?;
        add("compaction of the history, s", 1, seconds?);
        add("p99 of puts during the compaction, ms", 2, p99(&during));
        member.settle().await?;
        add("database on disk after the compaction, MB", 0, member.database_bytes()? / MB);
    }
    Ok(())
}
