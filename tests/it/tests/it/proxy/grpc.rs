//! `etcd grpc-proxy start` in front of a cluster.

use std::time::{Duration, Instant};

use etcd_client::{Client, ConnectOptions, EventType, GetOptions, PutOptions, WatchOptions, WatchStream};
use etcd_it::{Ctl, DEADLINE, TestCluster, cluster, runtime, start};

use super::Proxy;
use crate::load::connect;

pub(crate) fn proxy(cluster: &TestCluster, more: &[&str]) -> Proxy {
    let endpoints = format!("--endpoints={}", cluster.client_urls().join(","));
    let flags = more.iter().map(ToString::to_string).chain([endpoints]);
    Proxy::start("grpc-proxy", &flags.collect::<Vec<_>>(), "started gRPC proxy")
}

/// Returns both versions of `etcdctl` for these endpoints.
pub(super) fn controls(urls: &[String]) -> Vec<Ctl> {
    Ctl::new(urls).into_iter().chain([Ctl::ours(urls)]).collect()
}

async fn watch(url: &str, key: &str, options: Option<WatchOptions>) -> WatchStream {
    let mut watch = connect(url).await.watch(key, options).await.unwrap();
    assert!(watch.message().await.unwrap().unwrap().created());
    watch
}

/// Returns the values and the types of the next events.
async fn next(watch: &mut WatchStream) -> Vec<(EventType, String)> {
    let received = tokio::time::timeout(DEADLINE, watch.message()).await.expect("an event in time");
    let response = received.unwrap().unwrap();
    let events = response.events().iter();
    events.map(|event| (event.event_type(), event.kv().unwrap().value_str().unwrap().to_owned())).collect()
}

fn put(value: &str) -> Vec<(EventType, String)> {
    vec![(EventType::Put, value.to_owned())]
}

#[test]
fn etcdctl_works_as_with_a_member() {
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    let proxy = proxy(&cluster, &[]);
    for ctl in controls(&[proxy.url()]) {
        assert_eq!(ctl.ok(&["put", "key", "1"]), "OK\n");
        // The proxy may send a serializable read to any member.
        cluster.equal_hashes(&runtime);
        assert_eq!(ctl.ok(&["get", "key", "--consistency=s"]), "key\n1\n");
        assert_eq!(ctl.ok(&["put", "key", "2", "--prev-kv"]), "OK\nkey\n1\n");
        cluster.equal_hashes(&runtime);
        assert_eq!(ctl.ok(&["get", "key", "--consistency=s"]), "key\n2\n", "the cache is up to date");
        let txn = "value(\"key\") = \"2\"\n\nput key 3\nget key\n\n\n";
        assert_eq!(ctl.run_with_input(&["txn"], txn).stdout, "SUCCESS\n\nOK\n\nkey\n3\n");

        let mut watch = ctl.spawn(&["watch", "key", "--prev-kv", "--rev=1"]);
        watch.output_until("PUT\nkey\n2\nkey\n3\n");
        assert_eq!(ctl.ok(&["del", "key"]), "1\n");
        watch.output_until("DELETE\nkey\n3\nkey\n");

        let granted = ctl.json(&["lease", "grant", "60"]);
        let lease = format!("{:x}", granted["ID"].as_i64().unwrap());
        let _said = ctl.ok(&["put", "leased", "1", &format!("--lease={lease}")]);
        assert!(ctl.ok(&["lease", "keep-alive", "--once", &lease]).contains("keepalived with TTL(60)"));
        assert!(ctl.ok(&["lease", "timetolive", "--keys", &lease]).contains("attached keys([leased])"));
        let _said = ctl.ok(&["lease", "revoke", &lease]);
        assert_eq!(ctl.ok(&["get", "leased"]), "");

        assert!(ctl.ok(&["lock", "lock", "echo", "mine"]).contains("mine\n"));
        let mut leader = ctl.spawn(&["elect", "election", "first"]);
        leader.output_until("first\n");
        let health = ctl.run(&["endpoint", "health"]);
        assert!((health.stdout + &health.stderr).contains("is healthy"));
        assert!(ctl.ok(&["member", "list"]).contains("127.0.0.1:23790"), "the default address");
        let _said = ctl.ok(&["del", "", "--prefix"]);
    }
}

#[test]
fn watchers_share_one_watch() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    runtime().block_on(async {
        let mut direct = connect(&cluster.client_urls()[0]).await;
        direct.put("key", "0", None).await.unwrap();
        let mut watches = Vec::new();
        for _ in 0..5 {
            watches.push(watch(&proxy.url(), "key", None).await);
        }
        proxy.wait_for_metric("etcd_grpc_proxy_watchers_coalescing_total", 4.0);
        cluster.wait_for_metric(0, "etcd_debugging_mvcc_watcher_total", |count| count == 1.0);
        direct.put("key", "1", None).await.unwrap();
        for watch in &mut watches {
            assert_eq!(next(watch).await, put("1"));
        }
        proxy.wait_for_metric("etcd_grpc_proxy_events_coalescing_total", 4.0);

        // This one first gets the old events, and then joins the others.
        let mut late = watch(&proxy.url(), "key", Some(WatchOptions::new().with_start_revision(2))).await;
        let mut seen = next(&mut late).await;
        while seen.len() < 2 {
            seen.extend(next(&mut late).await);
        }
        assert_eq!(seen, [put("0"), put("1")].concat());
        proxy.wait_for_metric("etcd_grpc_proxy_watchers_coalescing_total", 5.0);
        cluster.wait_for_metric(0, "etcd_debugging_mvcc_watcher_total", |count| count == 1.0);
        direct.delete("key", None).await.unwrap();
        watches.push(late);
        for watch in &mut watches {
            assert_eq!(next(watch).await, [(EventType::Delete, String::new())]);
        }

        watches[0].request_progress().await.unwrap();
        let progress = watches[0].message().await.unwrap().unwrap();
        assert!(progress.events().is_empty());
        assert_eq!(progress.header().unwrap().revision(), 4);

        drop(watches);
        proxy.wait_for_metric("etcd_grpc_proxy_watchers_coalescing_total", 0.0);
        cluster.wait_for_metric(0, "etcd_debugging_mvcc_watcher_total", |count| count == 0.0);
    });
}

#[test]
fn a_slow_client_gets_all_events() {
    const EVENTS: usize = 300;
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    runtime().block_on(async {
        let mut slow = watch(&proxy.url(), "key", None).await;
        let mut fast = watch(&proxy.url(), "key", None).await;
        let mut client = connect(&proxy.url()).await;
        // Together, they are larger than all buffers between the member and the client.
        let value = |number: usize| format!("{number:0>20000}");
        for number in 0..EVENTS {
            client.put("key", value(number), None).await.unwrap();
            assert_eq!(next(&mut fast).await, put(&value(number)));
        }
        let mut seen = Vec::new();
        while seen.len() < EVENTS {
            seen.extend(next(&mut slow).await);
        }
        assert!(seen.iter().enumerate().all(|(number, event)| event.1 == value(number)));
        assert_eq!(seen.len(), EVENTS);
    });
}

#[test]
fn a_compacted_watch_ends() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    runtime().block_on(async {
        let mut client = connect(&proxy.url()).await;
        for value in ["1", "2", "3"] {
            client.put("key", value, None).await.unwrap();
        }
        client.compact(4, None).await.unwrap();
        let mut old = watch(&proxy.url(), "key", Some(WatchOptions::new().with_start_revision(2))).await;
        let response = old.message().await.unwrap().unwrap();
        assert_eq!((response.canceled(), response.compact_revision()), (true, 4));
    });
}

#[test]
fn clients_do_not_notice_a_lost_member() {
    let mut cluster = start(cluster(3));
    let proxy = proxy(&cluster, &[]);
    let runtime = runtime();
    let (mut client, mut watches) = runtime.block_on(async {
        let mut watches = Vec::new();
        // One for each member.
        for key in ["a", "b", "c"] {
            watches.push((key, watch(&proxy.url(), key, None).await));
        }
        (connect(&proxy.url()).await, watches)
    });
    for index in 0..3 {
        cluster.kill(index).unwrap();
        cluster.wait_for_leader().unwrap();
        runtime.block_on(async {
            for (key, watch) in &mut watches {
                let value = index.to_string();
                // A write whose connection breaks is not repeated by the proxy.
                let written = wait_until_written(&mut client, key, &value).await;
                let mut seen = next(watch).await;
                while seen.len() < written {
                    seen.extend(next(watch).await);
                }
                assert!(seen.iter().all(|event| *event == put(&value)[0]), "{key}: {seen:?}");
            }
        });
        cluster.start(index).unwrap();
        cluster.wait_for_health(index).unwrap();
    }
}

#[test]
fn a_member_that_hangs_does_not_block_watches() {
    let mut cluster = start(cluster(3));
    let proxy = proxy(&cluster, &[]);
    let follower = (cluster.wait_for_leader().unwrap() + 1) % 3;
    cluster.pause(follower).unwrap();
    runtime().block_on(async {
        // One of these watches is first sent to the member that hangs.
        for key in ["a", "b", "c"] {
            drop(watch(&proxy.url(), key, None).await);
        }
    });
    cluster.resume(follower).unwrap();
}

/// Writes until a write is confirmed. Returns the number of writes that the store has.
async fn wait_until_written(client: &mut Client, key: &str, value: &str) -> usize {
    let before = version(client, key).await;
    let begun = Instant::now();
    while begun.elapsed() < DEADLINE {
        if client.put(key, value, None).await.is_ok() {
            return usize::try_from(version(client, key).await - before).unwrap();
        }
        tokio::time::sleep(Duration::from_millis(50)).await; // between two looks
    }
    panic!("no write was confirmed");
}

async fn version(client: &mut Client, key: &str) -> i64 {
    let begun = Instant::now();
    while begun.elapsed() < DEADLINE {
        if let Ok(response) = client.get(key, None).await {
            return response.kvs().first().map_or(0, etcd_client::KeyValue::version);
        }
        tokio::time::sleep(Duration::from_millis(50)).await; // between two looks
    }
    panic!("no read succeeded");
}

#[test]
fn serializable_ranges_are_cached() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    runtime().block_on(async {
        let mut client = connect(&proxy.url()).await;
        client.put("key", "1", None).await.unwrap();
        let read = || Some(GetOptions::new().with_serializable());
        // A response expires after a second, so a slow machine may need more reads.
        for _ in 0..1000 {
            client.get("key", read()).await.unwrap();
            if proxy.metric("etcd_grpc_proxy_cache_hits_total") > 0.0 {
                break;
            }
        }
        assert!(proxy.metric("etcd_grpc_proxy_cache_hits_total") > 0.0);
        assert!(proxy.metric("etcd_grpc_proxy_cache_misses_total") > 0.0);
        for value in ["2", "3", "4"] {
            client.put("key", value, None).await.unwrap();
            assert_eq!(client.get("key", read()).await.unwrap().kvs()[0].value_str().unwrap(), value);
        }
    });
}

#[test]
fn unknown_calls_with_keys_do_not_leave_a_namespace() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &["--namespace=team/"]);
    runtime().block_on(async {
        let channel = tonic::transport::Endpoint::new(proxy.url()).unwrap().connect().await.unwrap();
        let mut client = tonic::client::Grpc::new(channel);
        client.ready().await.unwrap();
        let (path, codec) =
            ("/etcdserverpb.KV/New".parse().unwrap(), tonic_prost::ProstCodec::<(), ()>::default());
        let refused = client.unary(tonic::Request::new(()), path, codec).await.unwrap_err();
        assert!(refused.message().ends_with("in a namespace"), "{refused}");
    });
}

#[test]
fn a_namespace_hides_all_other_keys() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &["--namespace=team/"]);
    let direct = Ctl::ours(&cluster.client_urls());
    let _said = direct.ok(&["put", "other", "0"]);
    for ctl in controls(&[proxy.url()]) {
        let mut watch = ctl.spawn(&["watch", "", "--prefix", "--rev=1"]);
        let _said = ctl.ok(&["put", "key", "1"]);
        watch.output_until("PUT\nkey\n1\n");
        assert_eq!(ctl.ok(&["get", "", "--prefix"]), "key\n1\n");
        assert_eq!(direct.ok(&["get", "team/", "--prefix"]), "team/key\n1\n");
        let txn = "value(\"key\") = \"1\"\n\ndel key\nget other\n\n\n";
        assert_eq!(ctl.run_with_input(&["txn"], txn).stdout, "SUCCESS\n\n1\n\n");
    }
    runtime().block_on(async {
        let mut client = connect(&proxy.url()).await;
        let lock = client.lock("lock", None).await.unwrap();
        assert!(lock.key().starts_with(b"lock/"), "{lock:?}");
        assert!(direct.ok(&["get", "team/lock", "--prefix", "--keys-only"]).starts_with("team/lock/"));
        client.unlock(lock.key()).await.unwrap();
        let lease = client.lease_grant(60, None).await.unwrap().id();
        client.put("leased", "1", Some(PutOptions::new().with_lease(lease))).await.unwrap();
        let campaign = client.campaign("election", "me", lease).await.unwrap();
        assert_eq!(campaign.leader().unwrap().name_str().unwrap(), "election");
        let mut observed = client.observe("election").await.unwrap();
        let leader = observed.message().await.unwrap().unwrap();
        assert_eq!(leader.kv().unwrap().value_str().unwrap(), "me");
        let keys = etcd_client::LeaseTimeToLiveOptions::new().with_keys();
        let live = client.lease_time_to_live(lease, Some(keys)).await.unwrap();
        assert!(live.keys().contains(&b"leased".to_vec()), "{live:?}");
        assert!(client.get("other", None).await.unwrap().kvs().is_empty());
    });
}

#[test]
fn members_check_the_permissions_of_each_client() {
    let cluster = start(cluster(1));
    let proxy = proxy(&cluster, &[]);
    let ctl = Ctl::ours(&[proxy.url()]);
    for command in [
        "user add root:r00t",
        "user grant-role root root",
        "user add ann:ann",
        "role add letters",
        "role grant-permission letters readwrite a",
        "user grant-role ann letters",
        "put a 1",
        "put z 1",
        "auth enable",
    ] {
        let _said = ctl.ok(&command.split(' ').collect::<Vec<_>>());
    }
    assert_eq!(ctl.ok(&["--user=ann:ann", "get", "a", "--consistency=s"]), "a\n1\n");
    assert_eq!(ctl.ok(&["--user=root:r00t", "get", "z", "--consistency=s"]), "z\n1\n");
    for _ in 0..2 {
        let denied = ctl.error(&["--user=ann:ann", "get", "z", "--consistency=s"]);
        assert_eq!(denied, "etcdserver: permission denied");
    }
    assert_eq!(ctl.error(&["get", "z", "--consistency=s"]), "etcdserver: user name is empty");

    runtime().block_on(async {
        let login = async |name: &str| {
            let options = ConnectOptions::new().with_user(name, if name == "root" { "r00t" } else { name });
            Client::connect([proxy.url()], Some(options)).await.unwrap()
        };
        let mut root = login("root").await;
        let mut watch = root.watch("z", None).await.unwrap();
        assert!(watch.message().await.unwrap().unwrap().created());
        // The watch of root is open, but ann must not join it.
        let refused = login("ann").await.watch("z", None).await;
        let reason = match refused {
            Ok(mut refused) => refused.message().await.unwrap().unwrap().cancel_reason().to_owned(),
            Err(error) => error.to_string(),
        };
        assert!(reason.contains("permission denied"), "{reason}");
        root.put("z", "2", None).await.unwrap();
        assert_eq!(next(&mut watch).await, put("2"));
    });
}
