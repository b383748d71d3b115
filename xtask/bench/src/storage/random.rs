//! One member stores values that do not compress, such as those that Kubernetes encrypts.

use anyhow::{Context as _, ensure};
use etcd_proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{Compare, TxnRequest, WatchCreateRequest, WatchRequest};
use tokio_stream::StreamExt as _;

use super::members::{Members, connect, p99};
use super::writes::{Noise, key, operation, put};
use super::{Bench, MB};
use crate::load::Call;
use crate::measures::Measures;

/// The size of a value: a large pod.
pub(super) const SIZE: u64 = 14_000;
/// The maximum number of keys that are updated.
const UPDATES: u64 = 10_000;

pub(super) async fn run(bench: &mut Bench<'_>) -> anyhow::Result<()> {
    let (keys, noise) = (bench.options.random_keys, Noise::new());
    let bytes = (keys * SIZE) as f64;
    bench.table.begin(format!("{:.0} MB that do not compress", bytes / MB));
    for side in bench.rounds() {
        let members = bench.start(side, 1).await?;
        let mut add = |measure, digits, value| bench.table.add(side, measure, digits, value);

        let written = members.written_bytes()?;
        members.send(keys, |number| Call::Put(put(key(number), noise.value(number, SIZE)))).await?;
        members.settle().await?;
        add("bytes written for a byte of value", 2, (members.written_bytes()? - written) / bytes);
        add("database on disk, MB", 0, members.database_bytes()? / MB);
        let updates = update_under_watch(&members, keys, &noise).await?;
        add("p99 of compare-and-swap under a watch with `prev_kv`, ms", 1, p99(&updates));
        add("defrag, s", 2, members.defragment().await?);
    }
    Ok(())
}

/// Updates some of the keys once, while a watcher receives the old and the new values.
async fn update_under_watch(members: &Members, keys: u64, noise: &Noise) -> anyhow::Result<Measures> {
    let all =
        WatchCreateRequest { key: "/".into(), range_end: "0".into(), prev_kv: true, ..Default::default() };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(all)) };
    let requests = tokio_stream::once(create).chain(tokio_stream::pending());
    let mut responses = connect(members.spec()).await?.watch(requests).await?;
    ensure!(responses.message().await?.is_some_and(|first| first.created), "the watch was not created");

    let count = keys.min(UPDATES);
    let watch = async {
        let mut events = 0;
        while events < count {
            let response = responses.message().await?.filter(|response| !response.canceled);
            events += response.context("the watch has ended")?.events.len() as u64;
        }
        Ok(())
    };
    let update = |number: u64| {
        let key = key(number * (keys / count));
        let is_unchanged = Compare {
            key: key.clone(),
            target: CompareTarget::Version.into(),
            result: CompareResult::Equal.into(),
            target_union: Some(TargetUnion::Version(1)),
            ..Compare::default()
        };
        let success = vec![operation(put(key, noise.value(keys + number, SIZE)))];
        Call::Txn(TxnRequest { compare: vec![is_unchanged], success, failure: Vec::new() })
    };
    let updates = async {
        let before = members.revision().await?;
        let measures = members.send(count, update).await?;
        ensure!(members.revision().await? - before == count.cast_signed(), "a comparison has failed");
        Ok(measures)
    };
    Ok(tokio::try_join!(updates, watch)?.0)
}
