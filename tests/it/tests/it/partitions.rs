//! Members that cannot reach each other, in one direction or in both, and a paused leader.

use etcd_client::{Client, Error};
use etcd_it::{TestCluster, cluster, runtime, start};
use etcd_testkit::ClusterBuilder;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::availability::{assert_no_quorum, followers, put_until_it_works, read};
use crate::load::{connect, read_barrier};

/// Returns the options for three members that soon notice the loss of their leader.
fn members() -> ClusterBuilder {
    cluster(3).with_network().argument("--election-timeout=1000")
}

/// Begins to put a key, and returns the outcome later.
fn begin_put(runtime: &Runtime, url: &str, key: &'static str) -> JoinHandle<Result<(), Error>> {
    let mut client: Client = runtime.block_on(connect(url));
    runtime.spawn(async move { client.put(key, "v", None).await.map(drop) })
}

fn assert_healed(cluster: &mut TestCluster, runtime: &Runtime, keys: &[&str]) {
    cluster.heal();
    for index in 0..3 {
        cluster.wait_for_health(index).unwrap();
        let url = cluster.member(index).spec().client_url();
        for key in keys {
            assert!(read(runtime, &url, key).is_some(), "member {index} has no {key}");
        }
    }
    cluster.equal_hashes(runtime);
}

#[test]
fn an_isolated_leader_refuses_writes_and_the_others_go_on() {
    let (mut cluster, runtime) = (start(members()), runtime());
    let urls = cluster.client_urls();
    let (leader, [one, other]) = followers(&mut cluster);
    cluster.isolate(leader).unwrap();
    let refused = begin_put(&runtime, &urls[leader], "refused");
    put_until_it_works(&runtime, &urls[one], "one");
    put_until_it_works(&runtime, &urls[other], "other");
    assert_no_quorum("a put", runtime.block_on(refused).unwrap());
    assert_healed(&mut cluster, &runtime, &["one", "other"]);
}

#[test]
fn an_isolated_follower_refuses_writes_and_does_not_disturb_the_others() {
    let (mut cluster, runtime) = (start(members()), runtime());
    let urls = cluster.client_urls();
    let (leader, [isolated, other]) = followers(&mut cluster);
    cluster.isolate(isolated).unwrap();
    let refused = begin_put(&runtime, &urls[isolated], "refused");
    put_until_it_works(&runtime, &urls[other], "other");
    assert_no_quorum("a put", runtime.block_on(refused).unwrap());
    put_until_it_works(&runtime, &urls[leader], "leader");
    assert_healed(&mut cluster, &runtime, &["other", "leader"]);
}

#[test]
fn connections_that_work_in_one_direction_do_not_stop_the_cluster() {
    let (mut cluster, runtime) = (start(members()), runtime());
    let urls = cluster.client_urls();
    // A follower can send, but not receive.
    let (leader, [deaf, _]) = followers(&mut cluster);
    cluster.cut(leader, deaf).unwrap();
    put_until_it_works(&runtime, &urls[leader], "without one follower");
    assert_healed(&mut cluster, &runtime, &["without one follower"]);

    // The leader can send, but not receive. It must give up, so that the others can elect a new one.
    let (leader, [one, other]) = followers(&mut cluster);
    cluster.cut(one, leader).unwrap();
    cluster.cut(other, leader).unwrap();
    put_until_it_works(&runtime, &urls[one], "without the leader");
    assert_healed(&mut cluster, &runtime, &["without the leader"]);
}

/// A paused leader counts no time, so it still acts as the leader when it resumes.
#[test]
fn a_leader_that_has_slept_returns_no_old_value() {
    const READS: usize = 10;
    let (mut cluster, runtime) = (start(cluster(3).argument("--election-timeout=1000")), runtime());
    let urls = cluster.client_urls();
    for round in 0..3 {
        let (leader, [one, _]) = followers(&mut cluster);
        let clients: Vec<Client> = (0..READS).map(|_| runtime.block_on(connect(&urls[leader]))).collect();
        for client in &clients {
            runtime.block_on(read_barrier(client));
        }
        cluster.pause(leader).unwrap();
        let key = format!("round {round}");
        put_until_it_works(&runtime, &urls[one], &key);
        // These reads wait in the sockets of the leader. They begin after the write has ended.
        let reads: Vec<_> = clients
            .into_iter()
            .map(|mut client| {
                let key = key.clone();
                runtime.spawn(async move { client.get(key, None).await })
            })
            .collect();
        cluster.resume(leader).unwrap();
        for read in reads {
            // It may refuse a read, but not return an old state.
            if let Ok(response) = runtime.block_on(read).unwrap() {
                assert_eq!(response.count(), 1, "an old state in round {round}");
            }
        }
    }
    cluster.equal_hashes(&runtime);
}
