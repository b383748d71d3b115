//! Leases that expire.

use std::time::{Duration, Instant};

use etcd_client::{Client, Error, GetOptions, LeaseGrantOptions, PutOptions};
use etcd_it::{DEADLINE, TestCluster, cluster, runtime, start};
use etcd_testkit::wait_until;
use tokio::runtime::Runtime;

use crate::load::connect;

/// Returns the number of keys below `prefix` in the state of this member.
pub(super) async fn count(client: &mut Client, prefix: &str) -> i64 {
    let options = GetOptions::new().with_prefix().with_serializable().with_count_only();
    client.get(prefix, Some(options)).await.unwrap().count()
}

/// Waits until no member has a key below `prefix`.
pub(super) fn wait_until_deleted(cluster: &TestCluster, runtime: &Runtime, prefix: &str) {
    for url in cluster.client_urls() {
        let mut client = runtime.block_on(connect(&url));
        wait_until(&format!("{url} to have no {prefix}"), DEADLINE, || {
            match runtime.block_on(count(&mut client, prefix)) {
                0 => Ok(()),
                left => Err(format!("{left} keys")),
            }
        })
        .unwrap();
    }
}

/// Puts a key on a new lease of `ttl` seconds, and returns the lease. Tries again if the machine was so slow
/// that the lease has expired before the put.
pub(super) async fn put_leased(client: &mut Client, key: &str, ttl: i64) -> i64 {
    loop {
        let id = client.lease_grant(ttl, None).await.unwrap().id();
        if put_on(client, key, id).await {
            return id;
        }
    }
}

/// Returns whether the lease still existed when the key was put.
async fn put_on(client: &mut Client, key: &str, id: i64) -> bool {
    match client.put(key, "v", Some(PutOptions::new().with_lease(id))).await {
        Ok(_) => true,
        Err(Error::GRpcStatus(status)) if status.message() == "etcdserver: requested lease not found" => {
            false
        }
        Err(error) => panic!("{error}"),
    }
}

/// Renews a lease repeatedly, and records the times. The lease may expire only after a late renewal.
pub(super) struct Keeper {
    ttl: Duration,
    /// When the last successful renewal was sent.
    renewed: Instant,
}

impl Keeper {
    /// Creates a keeper for a lease that existed at `renewed`.
    pub(super) fn new(ttl: Duration, renewed: Instant) -> Self {
        Self { ttl, renewed }
    }

    /// Renews the lease through one member. Returns `Err` if the machine was so slow that the lease has
    /// correctly expired.
    ///
    /// # Panics
    /// If the lease has expired too early.
    pub(super) async fn renew(&mut self, client: &mut Client, id: i64) -> Result<(), ()> {
        let asked = Instant::now();
        // A member that is stopped or has no leader cannot renew leases.
        let Ok((mut keeper, mut responses)) = client.lease_keep_alive(id).await else { return Ok(()) };
        if keeper.keep_alive().await.is_err() {
            return Ok(());
        }
        let Ok(Some(response)) = responses.message().await else { return Ok(()) };
        if response.ttl() > 0 {
            self.renewed = asked;
            return Ok(());
        }
        assert!(
            self.may_have_expired(),
            "the lease was lost {:?} after its last renewal",
            self.renewed.elapsed()
        );
        Err(())
    }

    pub(super) fn may_have_expired(&self) -> bool {
        self.renewed.elapsed() >= self.ttl
    }
}

#[test]
fn an_expired_lease_deletes_its_keys_on_every_member() {
    const LEASES: f64 = 20.0;
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    // The number of puts, and the number of leases with keys. Each of these leases deletes its keys in one
    // revision.
    let (puts, held, ttl) = runtime.block_on(async {
        let mut client = connect(&cluster.client_urls()[0]).await;
        client.put("kept", "v", None).await.unwrap();
        let (mut puts, mut held, mut ttl) = (0, 0, 0);
        for id in 1..=LEASES as i64 {
            ttl = client.lease_grant(2, Some(LeaseGrantOptions::new().with_id(id))).await.unwrap().ttl();
            let mut own = 0;
            for key in 0..3 {
                // On a slow machine, the lease may have expired already.
                own += i64::from(put_on(&mut client, &format!("lost/{id}/{key}"), id).await);
            }
            (puts, held) = (puts + own, held + i64::from(own > 0));
        }
        (puts, held, ttl)
    });
    let ended = |name: &str| (0..3).map(|member| cluster.metric(member, name)).collect::<Vec<_>>();
    wait_until("all leases to expire", DEADLINE, || {
        let ended = ended("etcd_debugging_lease_revoked_total");
        if ended.iter().all(|count| *count == LEASES) { Ok(()) } else { Err(format!("{ended:?}")) }
    })
    .unwrap();
    wait_until_deleted(&cluster, &runtime, "lost/");
    let (revision, _) = cluster.equal_hashes(&runtime);
    assert_eq!(revision, 1 + 1 + puts + held, "one revision for each lease");
    let mut client = runtime.block_on(connect(&cluster.client_urls()[1]));
    assert_eq!(runtime.block_on(count(&mut client, "kept")), 1);
    let leader = cluster.wait_for_leader().unwrap();
    // A leader counts an expired lease when its revocation has succeeded. This may be later, or be missing
    // after a timeout.
    wait_until("the leader to count its expired leases", DEADLINE, || {
        let expired: f64 =
            (0..3).map(|member| cluster.metric(member, "etcd_debugging_server_lease_expired_total")).sum();
        if (1.0..=LEASES).contains(&expired) { Ok(()) } else { Err(expired.to_string()) }
    })
    .unwrap();
    assert_eq!(cluster.metric(leader, "etcd_debugging_lease_granted_total"), LEASES);
    assert_eq!(cluster.metric(leader, "etcd_debugging_lease_ttl_total_sum"), LEASES * ttl as f64);
}

#[test]
fn a_renewed_lease_does_not_expire() {
    let (cluster, runtime) = (start(cluster(3)), runtime());
    runtime.block_on(async {
        let mut tasks = tokio::task::JoinSet::new();
        for (number, url) in cluster.client_urls().into_iter().enumerate() {
            tasks.spawn(async move {
                let mut client = connect(&url).await;
                let key = format!("held/{number}");
                while !keep_for_long(&mut client, &key).await {}
            });
        }
        tasks.join_all().await;
    });
    wait_until_deleted(&cluster, &runtime, "held/");
}

/// Renews a lease with a key for twice its TTL. Returns false if the machine was too slow.
async fn keep_for_long(client: &mut Client, key: &str) -> bool {
    let begun = Instant::now();
    let granted = client.lease_grant(2, None).await.unwrap();
    let ttl = Duration::from_secs(granted.ttl().unsigned_abs());
    if !put_on(client, key, granted.id()).await {
        return false;
    }
    let mut keeper = Keeper::new(ttl, begun);
    while begun.elapsed() < 2 * ttl + Duration::from_secs(1) {
        if keeper.renew(client, granted.id()).await.is_err() {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(200)).await; // between two looks
    }
    let is_there = count(client, key).await == 1;
    assert!(is_there || keeper.may_have_expired(), "{key} is gone");
    is_there
}
