//! Counters and gauges count the same things as those of etcd 3.7.1.

use etcd_client::PutOptions;
use etcd_it::{cluster, runtime, start};
use tokio::task::JoinSet;

use crate::load::connect;

const FAILED: &str = "etcd_server_proposals_failed_total";
const PENDING: &str = "etcd_server_proposals_pending";

/// Source: `server/etcdserver/v3_server.go` processInternalRaftRequestOnce.
#[test]
fn a_proposal_is_pending_until_its_outcome_and_has_failed_without_one() {
    let (mut cluster, runtime) = (start(cluster(2).argument("--election-timeout=2000")), runtime());
    cluster.wait_for_names();
    let leader = cluster.wait_for_leader().unwrap();
    let mut client = runtime.block_on(connect(&cluster.client_urls()[leader]));
    // Members propose their names and the cluster version at the start.
    cluster.wait_for_metric(leader, "etcd_cluster_version", |versions| versions > 0.0);
    cluster.wait_for_metric(leader, PENDING, |count| count == 0.0);
    let before = cluster.metric(leader, FAILED);
    runtime.block_on(async {
        client.put("key", "", None).await.unwrap();
        client
            .put("key", "", Some(PutOptions::new().with_lease(7)))
            .await
            .expect_err("there is no such lease");
        client.put("key", vec![0; 1600 << 10], None).await.expect_err("it is too large");
    });
    assert_eq!(cluster.metric(leader, FAILED), before, "errors are outcomes");

    cluster.kill(1 - leader).unwrap();
    let _guard = runtime.enter();
    let put = |_| {
        let mut client = client.clone();
        async move { client.put("key", "", None).await }
    };
    let (canceled, timed_out): (JoinSet<_>, JoinSet<_>) =
        ((0..2).map(put).collect(), (0..4).map(put).collect());
    cluster.wait_for_metric(leader, PENDING, |count| count == 6.0);
    drop(canceled);
    cluster.wait_for_metric(leader, FAILED, |count| count == before + 2.0);
    for outcome in runtime.block_on(timed_out.join_all()) {
        assert!(outcome.unwrap_err().to_string().contains("request timed out"));
    }
    assert_eq!((cluster.metric(leader, FAILED), cluster.metric(leader, PENDING)), (before + 6.0, 0.0));
}

/// Source: `server/etcdserver/api/v3rpc/watch.go` sendLoop.
#[test]
fn an_event_is_counted_for_each_watcher_that_gets_it() {
    let cluster = start(cluster(1));
    runtime().block_on(async {
        let mut client = connect(&cluster.client_urls()[0]).await;
        let mut watches = Vec::new();
        for _ in 0..3 {
            let mut watch = client.watch("watched", None).await.unwrap();
            assert!(watch.message().await.unwrap().unwrap().created());
            watches.push(watch);
        }
        for key in ["other", "watched"] {
            client.put(key, "", None).await.unwrap();
        }
        for watch in &mut watches {
            assert_eq!(watch.message().await.unwrap().unwrap().events().len(), 1);
        }
    });
    assert_eq!(cluster.wait_for_metric(0, "etcd_debugging_mvcc_events_total", |count| count >= 3.0), 3.0);
}
