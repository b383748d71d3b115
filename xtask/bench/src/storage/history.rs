//! Three members replay the history of a Kubernetes cluster.

use anyhow::ensure;
use bytes::Bytes;
use etcd_proto::etcdserverpb::RangeRequest;

use super::members::Members;
use super::{Bench, MB, objects, trace};

/// The keys of a page, as in the lists of Kubernetes.
const PAGE: i64 = 500;
/// One list is too short for the clock of CPU time, which ticks every 10 ms.
const LISTS: u32 = 5;

pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let changes = match &bench.options.history {
        Some(path) => trace::read(path)?,
        None => objects::history().take(bench.options.history_changes).collect(),
    };
    let bytes = changes.iter().flat_map(|change| &change.value).map(Bytes::len).sum::<usize>() as f64;
    ensure!(bytes > 0.0, "the history has no values");
    bench.table.begin(format!("history of {:.0} MB", bytes / MB));
    for side in bench.rounds() {
        let members = bench.start(side, 3).await?;
        let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);

        let (written, cpu) = (members.written_bytes()?, members.cpu_seconds()?);
        members.replay(&changes).await?;
        members.settle().await?;
        let (written, cpu) = (members.written_bytes()? - written, members.cpu_seconds()? - cpu);
        add("database on disk, MB", 1, members.database_bytes()? / MB);
        add("bytes written for a byte of value", 2, written / bytes);
        add("server CPU for a write, µs", 0, cpu * 1e6 / changes.len() as f64);
        add("memory of a member, MB", 0, members.resident_bytes()? / MB);

        let cpu = members.cpu_seconds()?;
        for _list in 0..LISTS {
            list(&members).await?;
        }
        let cpu = (members.cpu_seconds()? - cpu) / f64::from(LISTS);
        add("server CPU to list all keys in pages of 500, ms", 0, cpu * 1e3);

        members.compact(members.revision().await?).await?;
        members.settle().await?;
        add("database on disk after a compaction, MB", 1, members.database_bytes()? / MB);
        add("defrag after that, s", 2, members.defragment().await?);
    }
    Ok(())
}

/// Reads all keys in pages, at the revision of the first page.
async fn list(members: &Members) -> anyhow::Result<()> {
    let mut client = members.client();
    let mut request =
        RangeRequest { key: "\0".into(), range_end: "\0".into(), limit: PAGE, ..RangeRequest::default() };
    loop {
        let page = client.range(request.clone()).await?;
        let Some(last) = page.kvs.last().filter(|_| page.more) else { return Ok(()) };
        request.key = [&last.key[..], b"\0"].concat().into();
        if request.revision == 0 {
            request.revision = page.header.unwrap_or_default().revision;
        }
    }
}
