//! `--experimental-leasing-prefix`: two proxies own keys, while clients write through them and to members.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use etcd_client::{Client, Compare, CompareOp, GetOptions, PutOptions, Txn, TxnOp};
use etcd_it::{Ctl, DEADLINE, TestCluster, cluster, is_go_3_4, peer_etcd, runtime, start};
use etcd_testkit::{Signal, wait_until};
use tokio::task::JoinSet;

use super::Proxy;
use super::grpc::proxy;
use crate::load::connect;

const PREFIX: &str = "--experimental-leasing-prefix=leasing/";

/// Returns two clients of different proxies, and one of a member.
async fn clients(cluster: &TestCluster, proxies: &[Proxy; 2]) -> [Client; 3] {
    [
        connect(&proxies[0].url()).await,
        connect(&proxies[1].url()).await,
        connect(&cluster.client_urls()[0]).await,
    ]
}

async fn read(client: &mut Client, key: &str) -> String {
    let response = client.get(key, None).await.unwrap();
    response.kvs().first().map(|pair| pair.value_str().unwrap().to_owned()).unwrap_or_default()
}

/// Reads a key until the proxy owns it.
async fn own(client: &mut Client, direct: &mut Client, key: &str) {
    let leasing_key = format!("leasing/{key}");
    let begun = Instant::now();
    loop {
        let _value = read(client, key).await;
        let owners = direct.get(leasing_key.clone(), None).await.unwrap();
        if owners.kvs().first().is_some_and(|owner| owner.lease() != 0) {
            return;
        }
        assert!(begun.elapsed() < DEADLINE, "no proxy owns {key}");
        tokio::time::sleep(Duration::from_millis(50)).await; // between two looks
    }
}

#[test]
fn an_owned_key_is_read_without_the_members() {
    let cluster = start(cluster(1));
    let proxies = [proxy(&cluster, &[PREFIX]), proxy(&cluster, &[PREFIX])];
    let runtime = runtime();
    let [mut first, mut second, mut direct] = runtime.block_on(clients(&cluster, &proxies));
    runtime.block_on(async {
        direct.put("key", "1", None).await.unwrap();
        own(&mut first, &mut direct, "key").await;
        own(&mut first, &mut direct, "none").await;
    });
    cluster.pause(0).unwrap();
    runtime.block_on(async {
        assert_eq!(read(&mut first, "key").await, "1");
        assert_eq!(read(&mut first, "none").await, "", "the proxy knows that there is no such key");
        let count = first.get("key", Some(GetOptions::new().with_count_only())).await.unwrap();
        assert_eq!((count.count(), count.kvs().len()), (1, 0));
    });
    cluster.resume(0).unwrap();
    runtime.block_on(async {
        // A write through the other proxy takes the key away from its owner.
        second.put("key", "2", None).await.unwrap();
        assert_eq!(read(&mut first, "key").await, "2");
        // The owner itself can write at once.
        own(&mut first, &mut direct, "key").await;
        for value in ["3", "4"] {
            first.put("key", value, None).await.unwrap();
            assert_eq!(read(&mut first, "key").await, value);
        }
        // Deletes of ranges and transactions respect the owner, too.
        own(&mut first, &mut direct, "key").await;
        second.delete("k", Some(etcd_client::DeleteOptions::new().with_prefix())).await.unwrap();
        assert_eq!(read(&mut first, "key").await, "");
        own(&mut first, &mut direct, "key").await;
        let is_missing = Compare::version("key", CompareOp::Equal, 0);
        let put = TxnOp::put("key", "5", None);
        let created = second.txn(Txn::new().when([is_missing]).and_then([put])).await.unwrap();
        assert!(created.succeeded());
        assert_eq!(read(&mut first, "key").await, "5");
    });
}

/// Each write stores a higher number. A read must not return a lower number than that of a write, or of another read, that had
/// ended before the read began.
#[test]
fn reads_are_never_stale() {
    const KEYS: [&str; 3] = ["a", "b", "c"];
    const DURATION: Duration = Duration::from_secs(10);
    /// Requests of each client, however long they take.
    const AT_LEAST: i64 = 10;
    let cluster = start(cluster(3));
    let proxies = [proxy(&cluster, &[PREFIX]), proxy(&cluster, &[PREFIX])];
    runtime().block_on(async {
        let mut tasks = JoinSet::new();
        let begun = Instant::now();
        for key in KEYS {
            let newest = Arc::new(AtomicI64::new(0));
            for (number, client) in clients(&cluster, &proxies).await.into_iter().take(2).enumerate() {
                for _ in 0..3 {
                    let (mut client, newest) = (client.clone(), Arc::clone(&newest));
                    tasks.spawn(async move {
                        let mut reads = 0;
                        while begun.elapsed() < DURATION || reads <= AT_LEAST {
                            let expected = newest.load(Ordering::SeqCst);
                            let value = read(&mut client, key).await.parse().unwrap_or(0);
                            assert!(value >= expected, "{key} at proxy {number}: {value} after {expected}");
                            newest.fetch_max(value, Ordering::SeqCst);
                            reads += 1;
                        }
                    });
                }
            }
            // One writer for each key, which uses both proxies in turn.
            let [mut first, mut second, mut direct] = clients(&cluster, &proxies).await;
            tasks.spawn(async move {
                for number in 1.. {
                    if begun.elapsed() > DURATION && number > AT_LEAST {
                        return;
                    }
                    let writer = if number % 2 == 0 { &mut first } else { &mut second };
                    writer.put(key, number.to_string(), None).await.unwrap();
                    newest.fetch_max(number, Ordering::SeqCst);
                    if number % 5 == 0 {
                        own(&mut first, &mut direct, key).await;
                    }
                }
            });
        }
        while let Some(ended) = tasks.join_next().await {
            ended.unwrap();
        }
    });
}

#[test]
fn a_write_beside_the_proxies_is_noticed() {
    let cluster = start(cluster(1));
    let proxies = [proxy(&cluster, &[PREFIX]), proxy(&cluster, &[PREFIX])];
    runtime().block_on(async {
        let [mut first, _, mut direct] = clients(&cluster, &proxies).await;
        for value in ["1", "2", "3"] {
            own(&mut first, &mut direct, "key").await;
            direct.put("key", value, None).await.unwrap();
            let begun = Instant::now();
            while read(&mut first, "key").await != value {
                assert!(begun.elapsed() < DEADLINE, "the proxy does not notice {value}");
            }
        }
        // A key that can expire is not owned.
        let lease = direct.lease_grant(60, None).await.unwrap().id();
        let options = PutOptions::new().with_lease(lease);
        first.put("key", "4", Some(options)).await.unwrap();
        assert_eq!(read(&mut first, "key").await, "4");
        direct.lease_revoke(lease).await.unwrap();
        assert_eq!(read(&mut first, "key").await, "");
    });
}

#[test]
fn the_keys_of_a_lost_proxy_can_be_written() {
    let cluster = start(cluster(1));
    let proxies = [proxy(&cluster, &[PREFIX]), proxy(&cluster, &[PREFIX])];
    runtime().block_on(async {
        let [mut first, mut second, mut direct] = clients(&cluster, &proxies).await;
        own(&mut first, &mut direct, "key").await;
        let [lost, other] = proxies;
        lost.server.signal(Signal::KILL);
        let begun = Instant::now();
        while second.put("key", "1", None).await.is_err() {
            assert!(begun.elapsed() < DEADLINE, "the lease of the lost proxy does not end");
        }
        own(&mut second, &mut direct, "key").await;
        // A proxy that is stopped gives its keys up at once.
        other.server.signal(Signal::TERM);
        assert_eq!(other.server.wait().code, Some(0));
        assert!(direct.get("leasing/key", None).await.unwrap().kvs().is_empty());
    });
}

#[test]
fn a_proxy_of_go_can_have_the_same_prefix() {
    let Some(program) = peer_etcd().filter(|_| !is_go_3_4()) else { return };
    let cluster = start(cluster(1));
    let ours = proxy(&cluster, &[PREFIX]);
    let theirs = go_proxy(&program, &cluster);
    let [ours, theirs] = [&ours, &theirs].map(|proxy| Ctl::ours(&[proxy.url()]));
    for (owner, writer) in [(&ours, &theirs), (&theirs, &ours), (&ours, &theirs)] {
        for value in ["1", "2"] {
            let owns = wait_until("the proxy to own the key", DEADLINE, || {
                let _value = owner.ok(&["get", "key"]);
                let owners = Ctl::ours(&cluster.client_urls()).ok(&["get", "leasing/key"]);
                if owners.is_empty() { Err("it does not".to_owned()) } else { Ok(()) }
            });
            owns.unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(writer.ok(&["put", "key", value]), "OK\n");
            assert_eq!(owner.ok(&["get", "key", "--print-value-only"]).trim(), value);
        }
    }
}

fn go_proxy(program: &Path, cluster: &TestCluster) -> Proxy {
    let endpoints = format!("--endpoints={}", cluster.client_urls().join(","));
    // It connects to the advertised address at the start.
    let own = "--advertise-client-url=ADDRESS".to_owned();
    Proxy::start_program(program, "grpc-proxy", &[PREFIX.to_owned(), endpoints, own], "started gRPC proxy")
}
