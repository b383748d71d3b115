//! Automatic compaction, and defragmentation at the start.

use etcd_it::{cluster, is_go_3_4, runtime, start};

use super::disk::{DISK_SIZE, fill_and_compact};
use crate::load::put_many;

#[test]
fn the_leader_compacts_periodically() {
    let mut cluster = start(
        cluster(3).argument("--auto-compaction-mode=periodic").argument("--auto-compaction-retention=2s"),
    );
    let runtime = runtime();
    put_many(&runtime, &cluster.client_urls(), "k", 20, 10);
    let compacted = cluster.wait("every member to have compacted", |members| {
        let compacted: Vec<_> = members
            .iter()
            .map(|member| member.probe().metrics().map(|m| m.value("etcd_debugging_mvcc_compact_revision")))
            .collect::<Result<_, _>>()
            .map_err(|error| error.to_string())?;
        let all = compacted.iter().all(|revision| revision.is_some_and(|revision| revision >= 21.0));
        if all { Ok(()) } else { Err(format!("{compacted:?}")) }
    });
    compacted.unwrap();
    cluster.equal_hashes(&runtime);
}

#[test]
fn a_start_defragments_a_database_with_much_free_space() {
    if is_go_3_4() {
        return;
    }
    let flags = ["--bootstrap-defrag-threshold-megabytes=4", "--backend-compression=false"];
    let mut cluster = start(flags.into_iter().fold(cluster(1), |builder, flag| builder.argument(flag)));
    fill_and_compact(&cluster);
    cluster.stop(0).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_for_health(0).unwrap();
    // The background task would need two checks, so it cannot have done this yet.
    assert!(cluster.metric(0, DISK_SIZE) < 4e6, "{}", cluster.metric(0, DISK_SIZE));
}
