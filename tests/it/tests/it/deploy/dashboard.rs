//! The metrics of the dashboard change when something happens.

use std::collections::VecDeque;

use etcd_client::WatchOptions;
use etcd_it::{DEADLINE, cluster, has_failpoints, runtime, start};
use etcd_testkit::wait_until;

use super::monitoring::dashboard_metrics;
use crate::load::{connect, put_many, urls_without};
use crate::ops::raise_alarm;

/// Metrics that only change with the configuration.
const CONSTANT: [&str; 3] = ["etcd_cluster_version", "etcd_server_quota_backend_bytes", "process_max_fds"];

#[test]
fn every_metric_of_the_dashboard_moves() {
    if !has_failpoints() {
        return;
    }
    let (mut cluster, runtime) = (start(cluster(3)), runtime());
    let leader = cluster.wait_for_leader().unwrap();
    let (observed, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let url = cluster.client_urls().remove(observed);
    cluster.wait_for_names();
    let first = cluster.member(observed).probe().metrics().unwrap();

    put_many(&runtime, &urls_without(&cluster, leader), "key", 64, 32 << 10);
    cluster.member(observed).failpoints().set("beforeSyncWatchers", r#"sleep("600s")"#).unwrap();
    let mut client = runtime.block_on(connect(&url));
    let _watches = runtime.block_on(async {
        let slow = client.watch("key/0", Some(WatchOptions::new().with_start_revision(1))).await.unwrap();
        let mut synced = client.watch("event", None).await.unwrap();
        assert!(synced.message().await.unwrap().unwrap().created());
        client.put("event", "", None).await.unwrap();
        let lease = client.lease_grant(60, None).await.unwrap().id();
        client.lease_revoke(lease).await.unwrap();
        (slow, synced)
    });
    raise_alarm(&url);
    let probes = "etcd_network_peer_round_trip_time_seconds_count";
    cluster.wait_for_metric(observed, probes, |count| count > first.sum(probes));
    cluster.stop(leader).unwrap();
    cluster.wait_for_leader().unwrap();
    cluster.kill(third).unwrap();

    let mut unmoved = dashboard_metrics();
    unmoved.retain(|name| !CONSTANT.contains(&name.as_str()));
    let mut deletes = VecDeque::new();
    let moved = wait_until("all metrics to move", DEADLINE, || {
        // With the alarm, only deletes are proposed. Some of them wait, and the oldest one is canceled.
        let mut client = client.clone();
        deletes.push_back(runtime.spawn(async move { client.delete("event", None).await }));
        if deletes.len() > 3 {
            deletes.pop_front().unwrap().abort();
        }
        let now = cluster.member(observed).probe().metrics().map_err(|error| error.to_string())?;
        unmoved.retain(|name| now.sum(name) == first.sum(name));
        if unmoved.is_empty() { Ok(()) } else { Err(format!("{unmoved:?}")) }
    });
    moved.unwrap();
}
