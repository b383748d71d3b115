//! No progress below the start of a watcher: the rule of etcd 3.7.1, `server/storage/mvcc/watchable_store.go`
//! progressIfSync (pull request 20286).

use etcd_it::{TestCluster, cluster, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::WatchCreateRequest;

use super::stream::{Stream, key};
use crate::load::connect;
use crate::proxy::grpc::proxy;

/// The start revision of the second watcher. A new store has revision 1.
const START: i64 = 4;

fn member() -> TestCluster {
    start(cluster(1).argument("--watch-progress-notify-interval=100ms"))
}

/// Creates a watcher from now on and one from the future, on one stream and for the same key.
async fn check(url: &str) {
    let notified = WatchCreateRequest { progress_notify: true, watch_id: 1, ..key("k") };
    let future = WatchCreateRequest { start_revision: START, watch_id: 2, ..notified.clone() };
    let mut client = connect(url).await;
    let mut stream = Stream::begin(url, notified).await;
    assert!(stream.next().await.created);
    stream.create(future).await;
    while !stream.next().await.created {}
    for revision in 1..START {
        // The notifications of the first watcher show that the others would have been due.
        let mut periods = 0;
        while periods < 2 {
            stream.request_progress().await;
            let response = stream.next().await;
            assert_eq!(response.watch_id, 1, "{response:?}");
            periods += usize::from(response.header.unwrap().revision == revision);
        }
        client.put("other", "", None).await.unwrap();
    }
    for id in [2, -1] {
        let mut response = stream.next().await;
        while response.watch_id != id {
            if response.watch_id == 1 {
                stream.request_progress().await;
            }
            response = stream.next().await;
        }
        assert_eq!(response.header.unwrap().revision, START);
    }
}

#[test]
fn a_member_sends_no_progress_below_the_start_of_a_watcher() {
    if is_go_3_4() {
        return;
    }
    runtime().block_on(check(&member().client_urls()[0]));
}

/// The second watcher joins the watch of the first one, so the member does not know its start.
#[test]
fn the_proxy_sends_no_progress_below_the_start_of_a_watcher() {
    if is_go_3_4() {
        return;
    }
    let cluster = member();
    runtime().block_on(check(&proxy(&cluster, &[]).url()));
}
