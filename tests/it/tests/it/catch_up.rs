//! Members that were stopped or paused for some time.

use etcd_client::GetOptions;
use etcd_it::{TestCluster, cluster, is_go_3_4, runtime, start};
use tokio::runtime::Runtime;

use crate::load::{connect, put_many, urls_without, wait_for_snapshot};

/// Starts three members with short logs: a member that misses a thousand writes needs a snapshot.
fn with_short_logs() -> TestCluster {
    let builder = cluster(3).argument("--snapshot-count=200");
    start(if is_go_3_4() { builder } else { builder.argument("--snapshot-catchup-entries=50") })
}

/// Writes a thousand times and compacts while the member `away` is not running.
fn write_without(cluster: &mut TestCluster, runtime: &Runtime, away: usize, size: usize) {
    // It may have been the leader.
    cluster.wait_for_leader().unwrap();
    let urls = urls_without(cluster, away);
    put_many(runtime, &urls, "missed", 1100, size);
    runtime.block_on(async {
        let mut client = connect(&urls[0]).await;
        let revision = client.put("last", "1", None).await.unwrap().header().unwrap().revision();
        client.compact(revision - 50, None).await.unwrap();
    });
}

/// Checks that all members have the same revision and hash, and that the returned member has the last write.
fn assert_caught_up(cluster: &mut TestCluster, runtime: &Runtime, away: usize) {
    cluster.wait_for_health(away).unwrap();
    cluster.equal_hashes(runtime);
    runtime.block_on(async {
        let mut client = connect(&cluster.client_urls()[away]).await;
        let response = client.get("last", Some(GetOptions::new().with_serializable())).await.unwrap();
        assert_eq!(response.kvs()[0].value(), b"1");
        let all = GetOptions::new().with_prefix().with_count_only().with_serializable();
        assert_eq!(client.get("missed/", Some(all)).await.unwrap().count(), 1100);
    });
}

#[test]
fn a_stopped_member_catches_up_with_a_snapshot() {
    let (mut cluster, runtime) = (with_short_logs(), runtime());
    put_many(&runtime, &cluster.client_urls(), "seen", 100, 10);
    cluster.stop(2).unwrap();
    write_without(&mut cluster, &runtime, 2, 100);
    cluster.start(2).unwrap();
    let others = urls_without(&cluster, 2);
    wait_for_snapshot(&mut cluster, 2, |_| put_many(&runtime, &others, "missed", 1100, 100));
    assert_caught_up(&mut cluster, &runtime, 2);

    // The data of the snapshot must survive a crash too.
    cluster.kill(2).unwrap();
    cluster.start(2).unwrap();
    assert_caught_up(&mut cluster, &runtime, 2);
}

#[test]
fn a_paused_member_catches_up() {
    let (mut cluster, runtime) = (with_short_logs(), runtime());
    let leader = cluster.wait_for_leader().unwrap();
    let away = (leader + 1) % 3;
    cluster.pause(away).unwrap();
    write_without(&mut cluster, &runtime, away, 100);
    cluster.resume(away).unwrap();
    assert_caught_up(&mut cluster, &runtime, away);

    // The same for the leader. It does not know yet that it has lost the leadership.
    let leader = cluster.wait_for_leader().unwrap();
    cluster.pause(leader).unwrap();
    write_without(&mut cluster, &runtime, leader, 100);
    cluster.resume(leader).unwrap();
    assert_caught_up(&mut cluster, &runtime, leader);
}

#[test]
fn a_member_that_is_killed_during_a_snapshot_catches_up() {
    let (mut cluster, runtime) = (with_short_logs(), runtime());
    cluster.kill(1).unwrap();
    // Large values, so that catching up takes some time.
    write_without(&mut cluster, &runtime, 1, 20_000);
    for _ in 0..4 {
        cluster.start(1).unwrap();
        cluster
            .wait("the member to connect to its peers", |members| {
                members[1].probe().members().map(drop).map_err(|error| error.to_string())
            })
            .unwrap();
        cluster.kill(1).unwrap();
    }
    cluster.start(1).unwrap();
    assert_caught_up(&mut cluster, &runtime, 1);
}

#[test]
fn an_idle_follower_that_restarts_serves_linearizable_reads() {
    // The election timeout is so long that only a disturbance by the restarted follower could cause a new
    // leader.
    let (mut cluster, runtime) = (start(cluster(3).argument("--election-timeout=10000")), runtime());
    put_many(&runtime, &cluster.client_urls()[..1], "k", 1, 1);
    let leader = cluster.wait_for_leader().unwrap();
    for follower in (0..3).filter(|index| *index != leader) {
        cluster.stop(follower).unwrap();
        cluster.start(follower).unwrap();
        cluster.wait_for_health(follower).unwrap();
        runtime.block_on(async {
            let mut client = connect(&cluster.client_urls()[follower]).await;
            let response = client.get("k/0", None).await.unwrap();
            assert_eq!(response.kvs()[0].value(), b"v");
        });
    }
    assert_eq!(
        cluster.wait_for_leader().unwrap(),
        leader,
        "a restarted follower must not disturb the leader"
    );
}
