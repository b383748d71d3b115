//! Small operations on a large member, which should not cost more than on an empty one.

use futures_util::future::try_join_all;

use super::members::Members;
use super::writes::{Noise, key, put};
use super::{Bench, MB};

/// The size of a value, in bytes.
const SIZE: u64 = 10_000;
/// Puts per second of an almost idle member.
const IDLE_RATE: u64 = 50;
/// The number of revisions that a compaction removes.
const REVISIONS: u64 = 1000;

pub(super) async fn run_empty(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    bench.table.begin("empty member");
    let mut sides = Vec::new();
    for side in 0..bench.binaries.len() {
        sides.push(bench.start(side, 1).await?);
    }
    try_join_all(sides.iter().map(Members::settle)).await?;
    measure_idle_writes(bench, &sides).await
}

pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let (keys, noise) = (bench.options.large_keys, Noise::new());
    bench.table.begin(format!("{:.0} MB", (keys * SIZE) as f64 / MB));
    let mut sides = Vec::new();
    for side in 0..bench.binaries.len() {
        let member = bench.start(side, 1).await?;
        member.fill(keys, SIZE, |number| put(key(number), noise.value(number, SIZE))).await?;
        sides.push(member);
    }
    measure_idle_writes(bench, &sides).await?;
    // The measured compactions must not find older history.
    try_join_all(sides.iter().map(async |member| member.compact(member.revision().await?).await)).await?;
    for side in bench.rounds() {
        let member = &mut sides[side];
        let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);
        add("start after kill -9, files not in the page cache, s", 2, member.restart_cold().await?);

        member.put_small(REVISIONS).await?;
        let reads = member.read_meter()?;
        let seconds = member.compact(member.revision().await?).await?;
        add("read by a compaction of 1,000 revisions, MB", 1, reads.end()? as f64 / MB);
        add("time of this compaction, s", 2, seconds);
    }
    Ok(())
}

/// Measures the bytes that a few small puts cause. The servers run at the same time, because this does not change them.
async fn measure_idle_writes(bench: &mut Bench<'_>, sides: &[Members]) -> anyhow::Result<()> {
    let seconds = bench.options.seconds;
    let bytes_per_second = async |member: &Members| {
        let before = member.written_bytes()?;
        let puts = member.put_steadily(IDLE_RATE, seconds).await?;
        anyhow::Ok((member.written_bytes()? - before) / puts.seconds)
    };
    for _round in 0..bench.options.rounds() {
        for (side, rate) in try_join_all(sides.iter().map(&bytes_per_second)).await?.into_iter().enumerate() {
            bench.table.add(side, "written for 50 small puts a second, MB/s", 2, rate / MB);
        }
    }
    Ok(())
}
