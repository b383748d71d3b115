//! A failpoint that only a slow reader reaches.

use etcd_it::{DEADLINE, runtime, start};
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{WatchCreateRequest, WatchRequest};
use etcd_testkit::wait_until;

use super::cases::SLOW_READER;
use super::members;
use crate::linearizable::load::Load;
use crate::load::put_many;

/// More than the buffers of a stream can hold: its queue (8 MB), its current batch (8 MB), and its connection.
const VALUES: usize = 32;
const BYTES: usize = 1 << 20;

#[test]
fn a_member_that_ends_while_a_slow_reader_goes_on_loses_nothing() {
    let Some(members) = members() else { return };
    let (mut cluster, runtime) = (start(members), runtime());
    let urls = cluster.client_urls();
    let create = WatchCreateRequest {
        key: "large/".into(),
        range_end: "large0".into(),
        ..WatchCreateRequest::default()
    };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut responses = runtime.block_on(async {
        let mut client =
            WatchClient::connect(urls[0].clone()).await.unwrap().max_decoding_message_size(64 << 20);
        let requests = futures_util::StreamExt::chain(tokio_stream::once(create), tokio_stream::pending());
        let mut responses = client.watch(requests).await.unwrap().into_inner();
        assert!(responses.message().await.unwrap().unwrap().created);
        responses
    });
    put_many(&runtime, &urls[1..], "large", VALUES, BYTES);
    // The reader only falls behind if its member has all values before it goes on.
    cluster.equal_hashes(&runtime);
    cluster.member(0).failpoints().set(SLOW_READER, "panic").unwrap();
    runtime.block_on(async { while let Ok(Some(_)) = responses.message().await {} });
    wait_until("the member to end", DEADLINE, || {
        if cluster.has_ended(0) { Ok(()) } else { Err("it is running".to_owned()) }
    })
    .unwrap();
    cluster.wait_for_end(0).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_for_health(0).unwrap();
    let load = Load::start_on(cluster, runtime);
    load.clients.wait_for_responses(100);
    load.judge();
}
