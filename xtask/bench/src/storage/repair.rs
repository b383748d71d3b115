//! A follower repairs its corrupt database, and members scrub their files while clients write.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, ensure};
use etcd_proto::etcdserverpb::RangeRequest;

use super::learner::add_learner;
use super::members::{Members, connect, p99, pid, wait_until_serving};
use super::random::SIZE;
use super::table::Table;
use super::writes::{Noise, PROBE_RATE, key, put};
use super::{MB, disk};
use crate::keys::Random;
use crate::list::write_while;
use crate::load::Call;
use crate::measures::Measures;
use crate::options::Repair;
use crate::{compare, suite, target};

const MEMBERS: [usize; 3] = [0, 1, 2];

/// The key whose value is damaged.
const DAMAGED: &str = "damaged";

/// The schedule of a member whose last scrub was in 1970. With it, a scrub begins at once, at its usual pace.
const OVERDUE: &str = r#"{"since":{"secs":0,"nanos":0},"completed":{"secs":0,"nanos":0},"took":{"secs":0,"nanos":0},"progress":null}"#;

/// Prints the median and the range of each measure as a Markdown table.
pub(crate) fn run(options: &Repair) -> anyhow::Result<()> {
    let binary = compare::binary(options.binary.as_deref())?;
    let mut table = Table::new(vec![target::label(&binary)]);
    table.begin(format!("{} MB that do not compress", options.megabytes));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let outcome = (0..options.rounds).try_for_each(|_| runtime.block_on(round(&binary, options, &mut table)));
    print!("{}\n{}", suite::heading(), table.markdown());
    outcome
}

async fn round(binary: &Path, options: &Repair, table: &mut Table) -> anyhow::Result<()> {
    let mut add = |measure: &str, value| table.add(0, measure, 2, value);
    let (mut members, noise) = (Members::start(binary, MEMBERS.len(), &options.servers).await?, Noise::new());
    let keys = (options.megabytes * MB as u64).div_ceil(SIZE);
    members.fill(keys, SIZE, |number| put(key(number), noise.value(number, SIZE))).await?;

    let (learner, _) = add_learner(&members).await?;
    let (repair, during) = Box::pin(repair(&mut members)).await?;
    add("a new learner serves after, s", learner);
    add("a member with a corrupt database serves again after, s", repair);
    add("the same, relative to the learner", repair / learner);
    add("p99 of puts during the repair, ms", p99(&during));

    let (alone, _) = put_during_scrubs(&mut members, "0", options.seconds).await?;
    add("p99 of puts without a scrub, ms", p99(&alone));
    for (pace, interval) in [("usual", "24h"), ("highest", "1s")] {
        let (during, bytes) = put_during_scrubs(&mut members, interval, options.seconds).await?;
        ensure!(bytes > 0.0, "no scrub was running");
        add(&format!("a scrub at its {pace} pace reads, MB/s"), bytes / MB / options.seconds as f64);
        add(&format!("p99 of puts while all members scrub at the {pace} pace, ms"), p99(&during));
        add(&format!("the {pace} pace, relative to no scrub"), p99(&during) / p99(&alone));
    }
    Ok(())
}

/// Damages a value of a running follower, and reads it. Returns the seconds until the follower returns it again, and the
/// puts meanwhile.
async fn repair(members: &mut Members) -> anyhow::Result<(f64, Measures)> {
    let leader = members.cluster.wait_for_leader()?;
    let (mut writer, value) = (members.clients[leader].clone(), Random::new(3).bytes(SIZE));
    writer.call(Call::Put(put(DAMAGED.into(), value.clone()))).await?;
    let follower = members.cluster.member((leader + 1) % MEMBERS.len());
    let (spec, needle) = (follower.spec(), &value[..32]);
    Members::wait_for_commit(follower).await?;
    flip_bit(&spec.data_dir.join("member/snap/values"), needle)?;

    let read = RangeRequest { key: DAMAGED.into(), ..RangeRequest::default() };
    let begun = Instant::now();
    ensure!(connect(spec).await?.range(read.clone()).await.is_err(), "the damage was not noticed");
    let serves = async {
        let found = wait_until_serving(spec, pid(follower)?, follower.log(), None).await?.range(read).await?;
        ensure!(found.kvs.first().is_some_and(|pair| pair.value == value), "the value is wrong");
        Ok(begun.elapsed().as_secs_f64())
    };
    let (during, seconds) = Box::pin(write_while(&writer, PROBE_RATE, serves)).await?;
    Ok((seconds?, during))
}

/// Flips the first bit of `needle` in the newest segment of a directory.
fn flip_bit(values: &Path, needle: &[u8]) -> anyhow::Result<()> {
    // The names end with the number of the segment.
    let newest = disk::files(values)?.into_iter().max().context("there is no segment")?;
    let offset = fs::read(&newest)?.windows(needle.len()).rposition(|part| part == needle);
    let offset = offset.with_context(|| format!("the value is not in {}", newest.display()))?;
    Ok(File::options().write(true).open(newest)?.write_all_at(&[needle[0] ^ 1], offset as u64)?)
}

/// Restarts all members with this interval, so that a scrub is due. Returns the puts of the next seconds, and the bytes that
/// the scrub of a member has read meanwhile.
async fn put_during_scrubs(
    members: &mut Members,
    interval: &str,
    seconds: u64,
) -> anyhow::Result<(Measures, f64)> {
    members.settle().await?;
    let cluster = &mut members.cluster;
    for index in MEMBERS {
        cluster.stop(index)?;
    }
    for index in MEMBERS {
        fs::write(cluster.member(index).spec().data_dir.join("member/snap/scrubbed"), OVERDUE)?;
        cluster.start_with_flags(index, &[format!("--scrub-interval={interval}")])?;
    }
    cluster.wait_for_voters(&MEMBERS)?;
    // The way through a follower is longer, so all measurements use the leader.
    let leader = cluster.wait_for_leader()?;
    members.clients = vec![connect(cluster.member(leader).spec()).await?];
    let read =
        || anyhow::Ok(members.cluster.member(leader).probe().metrics()?.sum("etcd_scrub_read_bytes_total"));
    let before = read()?;
    Ok((members.put_steadily(PROBE_RATE, seconds).await?, read()? - before))
}
