//! Leases and their keys while authentication is on.

use etcd_client::{Client, Error, GetOptions, LeaseTimeToLiveOptions, PutOptions};
use etcd_it::{DEADLINE, cluster, is_go_3_4, runtime, start};
use tonic::Code;

use super::{ANN_PASSWORD, ROOT_PASSWORD, connect_as, denied, rejection, set_up};

/// Creates a lease and puts a key on it.
async fn put_leased(client: &mut Client, key: &str, ttl: i64) -> i64 {
    let lease = client.lease_grant(ttl, None).await.unwrap().id();
    client.put(key, "x", Some(PutOptions::new().with_lease(lease))).await.unwrap();
    lease
}

/// Puts keys on a new lease with a short TTL. Returns false if it has expired before all keys were written.
async fn put_on_short(keys: &mut [(&mut Client, &str)]) -> bool {
    let lease = keys[0].0.lease_grant(2, None).await.unwrap().id();
    for (client, key) in keys {
        match client.put(*key, "x", Some(PutOptions::new().with_lease(lease))).await {
            Err(Error::GRpcStatus(status)) if status.code() == Code::NotFound => return false,
            outcome => drop(outcome.unwrap()),
        }
    }
    true
}

#[test]
fn an_expired_lease_deletes_the_keys_of_all_users() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let urls = cluster.client_urls();
        set_up(&urls[0]).await;
        let mut root = connect_as(&urls[0], "root", ROOT_PASSWORD).await.unwrap();
        let mut ann = connect_as(&urls[1], "ann", ANN_PASSWORD).await.unwrap();
        // Repeated if the machine is so slow that a lease expires before it has all its keys.
        while !put_on_short(&mut [(&mut ann, "ann/shared"), (&mut root, "root/shared")]).await {}
        while !put_on_short(&mut [(&mut ann, "ann/short")]).await {}
        while !put_on_short(&mut [(&mut root, "root/short")]).await {}
        let kept = put_leased(&mut ann, "ann/kept", 600).await;
        let begun = std::time::Instant::now();
        for url in &urls {
            let mut root = connect_as(url, "root", ROOT_PASSWORD).await.unwrap();
            loop {
                let options = GetOptions::new().with_all_keys().with_keys_only().with_serializable();
                let found = root.get("", Some(options)).await.unwrap();
                let keys: Vec<_> =
                    found.kvs().iter().map(|kv| String::from_utf8_lossy(kv.key()).into_owned()).collect();
                if keys == ["all/1", "ann/1", "ann/kept", "root/1"] {
                    break;
                }
                assert!(begun.elapsed() < DEADLINE, "{url} has {keys:?}");
                tokio::time::sleep(std::time::Duration::from_millis(50)).await; // between two looks
            }
        }
        let left =
            ann.lease_time_to_live(kept, Some(LeaseTimeToLiveOptions::new().with_keys())).await.unwrap();
        assert_eq!((left.granted_ttl(), left.keys()), (600, &[b"ann/kept".to_vec()][..]));
    });
}

#[test]
fn revoking_a_lease_needs_permission_for_its_keys() {
    let cluster = start(cluster(3));
    runtime().block_on(async {
        let urls = cluster.client_urls();
        set_up(&urls[0]).await;
        for url in &urls {
            let mut root = connect_as(url, "root", ROOT_PASSWORD).await.unwrap();
            let mut ann = connect_as(url, "ann", ANN_PASSWORD).await.unwrap();
            let own = put_leased(&mut ann, "ann/own", 600).await;
            let roots = put_leased(&mut root, "root/own", 600).await;
            assert_eq!(rejection(ann.lease_revoke(roots).await), denied());
            assert_eq!(root.get("root/own", None).await.unwrap().count(), 1);
            // A user cannot attach a key to a lease either, if its expiry would delete keys of other users.
            let options = PutOptions::new().with_lease(roots);
            assert_eq!(rejection(ann.put("ann/2", "x", Some(options)).await), denied());
            if !is_go_3_4() {
                let with_keys = Some(LeaseTimeToLiveOptions::new().with_keys());
                assert_eq!(rejection(ann.lease_time_to_live(roots, with_keys).await), denied());
                assert_eq!(rejection(ann.leases().await), denied());
            }
            // Every user may read the TTL.
            assert_eq!(ann.lease_time_to_live(roots, None).await.unwrap().granted_ttl(), 600);
            ann.lease_revoke(own).await.unwrap();
            assert_eq!(ann.get("ann/own", None).await.unwrap().count(), 0);
            root.lease_revoke(roots).await.unwrap();
            let gone = rejection(ann.lease_revoke(roots).await);
            assert_eq!(gone, (Code::NotFound, "etcdserver: requested lease not found".to_owned()));
        }
    });
}
