//! Calls that work while members are down.

use std::os::unix::process::ExitStatusExt as _;

use etcd_client::{Client, ConnectOptions, Error, GetOptions};
use etcd_it::{DEADLINE, TestCluster, cluster, is_go_3_4, runtime, start};
use etcd_testkit::wait_until;
use tokio::runtime::Runtime;
use tonic::Code;

use crate::load::{NO_QUORUM, connect, despite_elections, put_many, urls_without};

pub(crate) fn assert_no_quorum<T: std::fmt::Debug>(what: &str, outcome: Result<T, Error>) {
    let Err(Error::GRpcStatus(status)) = outcome else { panic!("{what}: {outcome:?}") };
    // 3.4 has no gRPC code for its own timeout.
    if is_go_3_4() && status.message() == "context deadline exceeded" {
        return;
    }
    assert_eq!(status.code(), Code::Unavailable, "{what}: {status:?}");
    assert!(NO_QUORUM.contains(&status.message()), "{what}: {status:?}");
}

/// Repeats a put until it succeeds, because a request may fail during an election.
pub(crate) fn put_until_it_works(runtime: &Runtime, url: &str, key: &str) {
    let mut client = runtime.block_on(connect(url));
    wait_until(&format!("{url} to take a put"), DEADLINE, || {
        runtime.block_on(client.put(key, "v", None)).map(drop).map_err(|error| error.to_string())
    })
    .unwrap();
}

pub(crate) fn read(runtime: &Runtime, url: &str, key: &str) -> Option<Vec<u8>> {
    runtime.block_on(async {
        let get = |mut client: Client| async move { client.get(key, None).await };
        let response = despite_elections(&connect(url).await, get).await;
        response.kvs().first().map(|kv| kv.value().to_vec())
    })
}

pub(crate) fn followers(cluster: &mut TestCluster) -> (usize, [usize; 2]) {
    let leader = cluster.wait_for_leader().unwrap();
    (leader, [(leader + 1) % 3, (leader + 2) % 3])
}

#[test]
fn writes_work_after_the_leader_is_killed() {
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    let leader = cluster.wait_for_leader().unwrap();
    cluster.kill(leader).unwrap();
    for (number, url) in urls_without(&cluster, leader).iter().enumerate() {
        put_until_it_works(&runtime, url, &format!("k{number}"));
    }
    let next = cluster.wait_for_leader().unwrap();
    assert_ne!(next, leader);
    cluster.start(leader).unwrap();
    cluster.wait_for_health(leader).unwrap();
    for key in ["k0", "k1"] {
        assert_eq!(read(&runtime, &cluster.client_urls()[leader], key).as_deref(), Some(&b"v"[..]), "{key}");
    }
    cluster.equal_hashes(&runtime);
}

/// A follower forwards writes to a paused leader until there is a new leader.
#[test]
fn writes_that_are_lost_with_the_leader_have_their_own_error() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: the error of a lost write: in Go's etcd, only the new leader returns it");
        return;
    }
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    let (leader, followers) = followers(&mut cluster);
    let client = runtime.block_on(connect(&cluster.client_urls()[followers[0]]));
    cluster.pause(leader).unwrap();
    let mut writes = Vec::new();
    let elected = cluster.wait("another leader", |members| {
        let mut client = client.clone();
        writes.push(runtime.spawn(async move { client.put("k", "v", None).await }));
        let leads =
            |index: &usize| members[*index].probe().metrics().is_ok_and(|metrics| metrics.is_leader());
        if followers.iter().any(leads) { Ok(()) } else { Err("there is no new leader".to_owned()) }
    });
    elected.unwrap();
    let mut lost = Vec::new();
    for write in writes {
        match runtime.block_on(write).unwrap() {
            Err(Error::GRpcStatus(status)) => lost.push(status.message().to_owned()),
            other => _ = other.unwrap(),
        }
    }
    // Writes that were sent long before the election may have another error.
    let said = "etcdserver: request timed out, possibly due to previous leader failure";
    assert_eq!(lost.last().map(String::as_str), Some(said), "{lost:?}");
}

#[test]
fn a_member_without_quorum_serves_only_serializable_reads() {
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    put_many(&runtime, &cluster.client_urls(), "k", 10, 1);
    cluster.equal_hashes(&runtime);
    let (leader, [left, other]) = followers(&mut cluster);
    cluster.kill(leader).unwrap();
    cluster.kill(other).unwrap();
    cluster
        .wait("the member to notice that it has no leader", |members| {
            let metrics = members[left].probe().metrics().map_err(|error| error.to_string())?;
            if metrics.has_leader() { Err("it still has a leader".to_owned()) } else { Ok(()) }
        })
        .unwrap();
    let url = cluster.client_urls()[left].clone();
    runtime.block_on(async {
        let (mut reader, mut writer) = (connect(&url).await, connect(&url).await);
        let (read, put) = tokio::join!(reader.get("k/0", None), writer.put("lost", "v", None));
        assert_no_quorum("a linearizable read", read);
        assert_no_quorum("a put", put);
        let local = GetOptions::new().with_serializable().with_prefix();
        assert_eq!(reader.get("k/", Some(local)).await.unwrap().count(), 10);
        assert_eq!(reader.status().await.unwrap().leader(), 0);

        let options = ConnectOptions::new().with_require_leader(true);
        let mut picky = Client::connect([&url], Some(options)).await.unwrap();
        let refused = picky.get("k/0", Some(GetOptions::new().with_serializable())).await;
        let Err(Error::GRpcStatus(status)) = refused else { panic!("{refused:?}") };
        assert_eq!((status.code(), status.message()), (Code::Unavailable, "etcdserver: no leader"));
    });
    assert!(!cluster.member(left).probe().health().unwrap(), "it says that it is not healthy");

    cluster.start(leader).unwrap();
    put_until_it_works(&runtime, &url, "with two");
    cluster.start(other).unwrap();
    for index in 0..3 {
        cluster.wait_for_health(index).unwrap();
        assert!(read(&runtime, &cluster.client_urls()[index], "with two").is_some());
    }
    cluster.equal_hashes(&runtime);
}

#[test]
fn a_stopping_leader_transfers_leadership() {
    let mut cluster = start(cluster(3));
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let status = cluster.stop(leader).unwrap();
    assert!(status.code() == Some(0) || status.signal() == Some(15), "{status}");
    // The member logs this only if another one has become the leader while it was still running.
    let finished = if is_go_3_4() { "finished leadership transfer" } else { "leadership transfer finished" };
    let log = std::fs::read_to_string(cluster.member(leader).log()).unwrap();
    assert!(log.contains(finished), "{log}");
    assert_ne!(cluster.wait_for_leader().unwrap(), leader);
}

#[test]
fn followers_forward_proposals() {
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    let (leader, followers) = followers(&mut cluster);
    let urls = cluster.client_urls();
    for follower in followers {
        let key = format!("from {follower}");
        let mut client = runtime.block_on(connect(&urls[follower]));
        runtime.block_on(client.put(key.clone(), "v", None)).unwrap();
        for url in [&urls[follower], &urls[leader]] {
            assert!(read(&runtime, url, &key).is_some(), "{key} at {url}");
        }
    }
    assert_eq!(cluster.wait_for_leader().unwrap(), leader);
}
