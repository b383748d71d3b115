//! Locks: the holder, the waiting calls and their order.

use etcd_client::{LockOptions, PutOptions};
use etcd_it::{cluster, is_go_3_4, runtime, start};
use tokio::task::JoinSet;

use super::{Services, grant, rejection, text, unknown, wait_for_keys};
use crate::load::connect;

#[test]
fn the_key_of_a_lock_is_its_name_and_the_lease() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let (mut client, mut services) = (connect(&url).await, Services::connect(&url).await);
            let lease = grant(&mut client, 0x7abc).await;
            let first = services.lock("my", lease).await.unwrap();
            assert_eq!(text(&first.key), "my/7abc");
            let header = first.header.unwrap();
            assert!(header.cluster_id != 0 && header.member_id != 0 && header.raft_term > 0, "{header:?}");
            let found = client.get("my/7abc", None).await.unwrap();
            let kv = &found.kvs()[0];
            assert_eq!((kv.value(), kv.lease(), kv.version()), (&b""[..], lease, 1));
            assert_eq!(kv.create_revision(), header.revision);
            // The holder may request the lock again.
            let again = services.lock("my", lease).await.unwrap();
            assert_eq!((again.key, again.header.unwrap().revision), (first.key.clone(), header.revision));
            assert_eq!(services.unlock(&first.key).await.unwrap().revision, header.revision + 1);
            // Unlocking twice is not an error.
            assert_eq!(services.unlock(&first.key).await.unwrap().revision, header.revision + 1);
            assert_eq!(client.get("my/7abc", None).await.unwrap().count(), 0);
            // Without a lease, the server creates one with a TTL of a minute.
            let own = services.lock("", 0).await.unwrap();
            let hex = text(&own.key).strip_prefix('/').unwrap();
            let lease = i64::from_str_radix(hex, 16).unwrap();
            let left = client.lease_time_to_live(lease, None).await.unwrap();
            assert_eq!(left.granted_ttl(), 60);
            assert!(left.ttl() > 0 && left.ttl() <= 60, "{left:?}");
            client.lease_revoke(lease).await.unwrap();
            client.lease_revoke(0x7abc).await.unwrap();
        }
    });
}

#[test]
fn errors_have_the_code_unknown() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        for url in cluster.client_urls() {
            let mut services = Services::connect(&url).await;
            let no_lease = unknown("etcdserver: requested lease not found");
            assert_eq!(rejection(services.lock("my", 0x1234).await), no_lease);
            assert_eq!(rejection(services.lock("my", -5).await), no_lease);
            assert_eq!(rejection(services.unlock(b"").await), unknown("etcdserver: key is not provided"));
        }
    });
}

#[test]
fn waiting_calls_get_the_lock_in_their_order() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let urls = cluster.client_urls();
        let mut client = connect(&urls[0]).await;
        let mut waiting = Vec::new();
        let mut keys = Vec::new();
        for number in 0..6 {
            // The order of the keys is different.
            let lease = grant(&mut client, 0x7100 - number).await;
            let mut services = Services::connect(&urls[number as usize % 3]).await;
            waiting.push(tokio::spawn(async move { services.lock("order", lease).await }));
            keys.push(format!("order/{lease:x}"));
            let expected: Vec<_> = keys.iter().map(String::as_str).collect();
            wait_for_keys(&urls[0], "order/", &expected).await;
        }
        let mut services = Services::connect(&urls[1]).await;
        let mut last = 0;
        for (number, waiter) in waiting.into_iter().enumerate() {
            let got = waiter.await.unwrap().unwrap();
            assert_eq!(text(&got.key), keys[number]);
            let revision = got.header.unwrap().revision;
            assert!(revision > last, "{revision} after {last}");
            last = revision;
            services.unlock(&got.key).await.unwrap();
        }
    });
}

/// Many clients read and write a counter in two requests.
#[test]
fn only_one_client_has_the_lock() {
    const CALLERS: usize = 9;
    const TURNS: usize = 8;
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let mut callers = JoinSet::new();
        for caller in 0..CALLERS {
            let url = cluster.client_urls().remove(caller % 3);
            callers.spawn(async move {
                let mut client = connect(&url).await;
                let mut locks = client.lock_client();
                for _ in 0..TURNS {
                    let lease = client.lease_grant(600, None).await.unwrap().id();
                    let options = LockOptions::new().with_lease(lease);
                    let got = locks.lock("turns", Some(options)).await.unwrap();
                    let found = client.get("count", None).await.unwrap();
                    let count =
                        found.kvs().first().map_or(0, |kv| text(kv.value()).parse::<usize>().unwrap());
                    client.put("count", (count + 1).to_string(), None).await.unwrap();
                    if caller % 2 == 0 {
                        locks.unlock(got.key()).await.unwrap();
                    }
                    client.lease_revoke(lease).await.unwrap();
                }
            });
        }
        while let Some(ended) = callers.join_next().await {
            ended.unwrap();
        }
        let mut client = connect(&cluster.client_urls()[0]).await;
        let count = client.get("count", None).await.unwrap();
        assert_eq!(text(count.kvs()[0].value()), (CALLERS * TURNS).to_string());
        wait_for_keys(&cluster.client_urls()[2], "turns/", &[]).await;
    });
}

#[test]
fn an_expired_lease_releases_the_lock() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let urls = cluster.client_urls();
        let mut client = connect(&urls[0]).await;
        let lease = grant(&mut client, 0x7002).await;
        let mut services = Services::connect(&urls[0]).await;
        loop {
            let short = client.lease_grant(2, None).await.unwrap().id();
            match services.lock("ends", short).await {
                // On a slow machine, the lease may expire before it has the lock.
                Err(status) if status.message() == "etcdserver: requested lease not found" => {}
                Err(status) if status.message() == "mutex: session is expired" => {}
                outcome => break drop(outcome.unwrap()),
            }
        }
        for url in &urls {
            let mut services = Services::connect(url).await;
            let got = services.lock("ends", lease).await.unwrap();
            assert_eq!(text(&got.key), "ends/7002");
        }
    });
}

#[test]
fn a_waiting_call_fails_if_its_lease_expires() {
    if is_go_3_4() {
        eprintln!("NOT TESTED: 3.4 continues to wait, and then returns a lock without a key");
        return;
    }
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let urls = cluster.client_urls();
        let mut client = connect(&urls[0]).await;
        let mut holder = Services::connect(&urls[0]).await;
        let lease = grant(&mut client, 0x7001).await;
        holder.lock("held", lease).await.unwrap();
        for (number, url) in urls.iter().enumerate() {
            let lease = grant(&mut client, 0x7010 + number as i64).await;
            let key = format!("held/{lease:x}");
            let mut services = Services::connect(url).await;
            let waiting = tokio::spawn(async move { services.lock("held", lease).await });
            wait_for_keys(url, "held/", &["held/7001", &key]).await;
            // Deleting the key has the same effect.
            if number == 0 {
                client.delete(key, None).await.unwrap();
            } else {
                client.lease_revoke(lease).await.unwrap();
            }
            let ended = rejection(waiting.await.unwrap());
            assert_eq!(ended, unknown("mutex: session is expired"));
        }
        // Changes to the previous key have no effect, except for its deletion.
        let lease = grant(&mut client, 0x7020).await;
        let waiting = tokio::spawn(async move { holder.lock("held", lease).await });
        wait_for_keys(&urls[0], "held/", &["held/7001", "held/7020"]).await;
        client.put("held/7001", "x", Some(PutOptions::new().with_lease(0x7001))).await.unwrap();
        client.delete("held/7001", None).await.unwrap();
        assert_eq!(text(&waiting.await.unwrap().unwrap().key), "held/7020");
    });
}
