//! A member with different data, although all its checksums are right.

use std::ops::{Bound, ControlFlow};
use std::path::Path;

use etcd_client::{AlarmAction, AlarmType, Error};
use etcd_it::{
    Ctl, DEADLINE, FOUND_CORRUPTION, Scratch, Server, TestCluster, cluster, is_go_3_4, runtime, start,
};
use etcd_storage::{Batch, Bucket, Options, Storage};
use etcd_testkit::{MemberSpec, wait_until};
use tonic::Code;

use crate::corruption::REPAIRED;
use crate::load::{connect, despite_elections, make_leader};

const CORRUPT: &str = "etcdserver: corrupt cluster";
const NO_REPAIR: &str = "--auto-repair=false";

/// Changes one byte of a value in the database of a stopped member.
fn damage(data_dir: &Path, value: &[u8]) {
    let storage = Storage::open(Options::new(data_dir.join("member/snap/db"))).unwrap();
    let mut rows = Vec::new();
    storage
        .range(Bucket::KEY, Bound::Unbounded, Bound::Unbounded, |key, row| {
            if let Some(at) = row.windows(value.len()).position(|part| part == value) {
                let mut row = row.to_vec();
                row[at] ^= 1;
                rows.push((key.to_vec(), row));
            }
            ControlFlow::Continue(())
        })
        .unwrap();
    assert_eq!(rows.len(), 1, "the value is in one row");
    let mut batch = Batch::new(storage.durable_index());
    rows.into_iter().for_each(|(key, row)| batch.put(Bucket::KEY, key, row));
    storage.write(batch).unwrap();
    storage.close().unwrap();
}

/// Writes keys, then stops a follower and damages one key of it. Returns the follower.
fn with_a_damaged_follower(cluster: &mut TestCluster) -> usize {
    let runtime = runtime();
    runtime.block_on(async {
        let mut client = connect(&cluster.client_urls()[0]).await;
        for number in 0..10 {
            client.put(format!("k{number}"), format!("value of {number}"), None).await.unwrap();
        }
    });
    // All members must have all entries in their databases. Otherwise, the follower would apply them again at
    // its start.
    cluster.equal_hashes(&runtime);
    let leader = cluster.wait_for_leader().unwrap();
    let damaged = (leader + 1) % 3;
    cluster.stop(damaged).unwrap();
    damage(&cluster.member(damaged).spec().data_dir, b"value of 7");
    damaged
}

#[test]
fn a_member_with_different_data_does_not_start() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the test damages the database format of this server");
        return;
    }
    let mut cluster =
        start(cluster(3).argument("--experimental-initial-corrupt-check=true").argument(NO_REPAIR));
    let damaged = with_a_damaged_follower(&mut cluster);
    cluster.start(damaged).unwrap();
    let log = cluster.member(damaged).log().to_owned();
    let ended = wait_until("the member to end", DEADLINE, || match cluster.member(damaged).pid() {
        Some(pid) if is_running(pid) => Err("it is running".to_owned()),
        _ => Ok(()),
    });
    ended.unwrap();
    let log = std::fs::read_to_string(log).unwrap();
    let said = log.lines().find(|line| line.starts_with("etcd: ")).unwrap_or_default();
    assert!(said.ends_with(" found data inconsistency with peers"), "{said}\n{log}");
    assert!(log.contains("found different hash values from remote peer"), "{log}");
    // The other members keep running, and one with correct data can restart.
    let other = (damaged + 1) % 3;
    cluster.kill(other).unwrap();
    cluster.start(other).unwrap();
    let probe = cluster.member(other).probe();
    let healthy = wait_until("the other member to be healthy", DEADLINE, || match probe.health() {
        Ok(true) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    healthy.unwrap();
}

fn is_running(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // A process that has ended, but whose parent has not read its exit status, is a zombie.
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

#[test]
fn the_leader_finds_different_data_and_stops_all_writes() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the test damages the database format of this server");
        return;
    }
    let mut cluster = start(cluster(3).argument("--experimental-corrupt-check-time=1s").argument(NO_REPAIR));
    let damaged = with_a_damaged_follower(&mut cluster);
    cluster.start(damaged).unwrap();
    // It may be healthy only for a short time, so wait only for a response.
    let probe = cluster.member(damaged).probe();
    let serves =
        wait_until("the damaged member to serve", DEADLINE, || probe.health().map_err(|e| e.to_string()));
    serves.unwrap();
    let (runtime, urls) = (runtime(), cluster.client_urls());
    for (number, url) in urls.iter().enumerate() {
        runtime.block_on(async {
            let mut client = connect(url).await;
            // There is a check every second. The alarm is active on all members.
            let refused = async {
                loop {
                    match client.put("k1", "x", None).await {
                        Ok(_) => tokio::time::sleep(std::time::Duration::from_millis(50)).await, // between two looks
                        Err(Error::GRpcStatus(status)) => return status,
                        Err(other) => panic!("{other}"),
                    }
                }
            };
            let refused = tokio::time::timeout(DEADLINE, refused).await.expect("a refusal in time");
            assert_eq!((refused.code(), refused.message()), (Code::DataLoss, CORRUPT));
            for refused in [
                client.delete("k1", None).await.err(),
                client.lease_grant(60, None).await.err(),
                client.compact(2, None).await.err(),
            ] {
                match refused {
                    Some(Error::GRpcStatus(status)) => assert_eq!(status.message(), CORRUPT),
                    other => panic!("not refused: {other:?}"),
                }
            }
            // Reads return the data of each member.
            let found = client.get("k7", None).await.unwrap();
            assert_eq!(found.kvs()[0].value() == b"value of 7", number != damaged);
            let alarms = client.alarm(AlarmAction::Get, AlarmType::Corrupt, None).await.unwrap();
            assert!(!alarms.alarms().is_empty());
        });
        let health = cluster.member(number).probe().health();
        assert!(matches!(health, Ok(false)), "{health:?}");
    }
    let explained = Ctl::ours(&urls).run(&["explain"]);
    assert_eq!(explained.code, Some(2), "{explained:?}");
    assert!(explained.stdout.contains("have different data at the same revision"), "{explained:?}");
}

/// One against one proves nothing, whichever of them is the leader.
#[test]
fn different_data_is_only_repaired_against_a_quorum() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the test damages the database format of this server");
        return;
    }
    let mut cluster = start(cluster(3).argument("--experimental-corrupt-check-time=500ms"));
    cluster.expect_corruption();
    let ids = cluster.wait_for_voters(&[0, 1, 2]).unwrap();
    let damaged = with_a_damaged_follower(&mut cluster);
    let (right, third) = ((damaged + 1) % 3, (damaged + 2) % 3);
    cluster.kill(third).unwrap();
    cluster.start(damaged).unwrap();
    let output = |cluster: &TestCluster, index| std::fs::read_to_string(cluster.member(index).log()).unwrap();
    let wait_for = |cluster: &TestCluster, index, text: &str, count: usize| {
        let seen = wait_until(text, DEADLINE, || {
            let output = output(cluster, index);
            if output.matches(text).count() >= count { Ok(()) } else { Err(output) }
        });
        seen.unwrap_or_else(|error| panic!("{error}"));
    };
    for leader in [right, damaged] {
        make_leader(&mut cluster, leader, ids[leader]);
        let before = output(&cluster, leader).matches("found hash mismatch").count();
        wait_for(&cluster, leader, "found hash mismatch", before + 2);
    }
    assert!((0..3).all(|index| !output(&cluster, index).contains(FOUND_CORRUPTION)));

    cluster.start(third).unwrap();
    wait_for(&cluster, damaged, REPAIRED, 1);
    assert_eq!(cluster.wait_for_voters(&[0, 1, 2]).unwrap(), ids);
    assert!([right, third].iter().all(|index| !output(&cluster, *index).contains(FOUND_CORRUPTION)));
    let runtime = runtime();
    runtime.block_on(async {
        let client = connect(&cluster.client_urls()[damaged]).await;
        let found =
            despite_elections(&client, |mut client| async move { client.get("k7", None).await }).await;
        assert_eq!(found.kvs()[0].value(), b"value of 7");
        despite_elections(&client, |mut client| async move { client.put("after", "the alarm", None).await })
            .await;
    });
    cluster.equal_hashes(&runtime);
}

/// etcd 3.7.1 sends its cluster id with the request for the hash (`server/etcdserver/corrupt.go`, HashByRev).
#[test]
fn a_member_of_another_cluster_at_the_url_of_a_peer_raises_no_alarm() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: etcd 3.4 raises the alarm");
        return;
    }
    let mut cluster = start(cluster(3).argument("--experimental-corrupt-check-time=1s"));
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let ours = Ctl::ours(&[&cluster.client_urls()[leader]]);
    assert_eq!(ours.ok(&["put", "k", "ours"]), "OK\n");
    let replaced = (leader + 1) % 3;
    cluster.kill(replaced).unwrap();
    let scratch = Scratch::new();
    let spec = MemberSpec { data_dir: scratch.join("other"), ..cluster.member(replaced).spec().clone() };
    let mut other = Server::start(&scratch, spec.arguments(std::slice::from_ref(&spec), "another-cluster"));
    other.wait_for_output("ready to serve client requests");
    assert_eq!(Ctl::ours(&[spec.client_url()]).ok(&["put", "k", "theirs"]), "OK\n");
    let log = cluster.member(leader).log();
    let checks = || std::fs::read_to_string(log).unwrap().matches("finished peer corruption check").count();
    let before = checks();
    let checked = wait_until("two more checks", DEADLINE, || {
        if checks() >= before + 2 { Ok(()) } else { Err(ours.ok(&["alarm", "list"])) }
    });
    checked.unwrap();
    assert_eq!(ours.ok(&["alarm", "list"]), "");
}
