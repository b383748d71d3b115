//! Leases with many or long keys.

use std::time::{Duration, Instant};

use etcd_client::{Client, PutOptions, Txn, TxnOp};
use etcd_it::{DEADLINE, cluster, is_go_3_4, runtime, start};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::lease_client::LeaseClient;
use etcd_proto::etcdserverpb::{
    LeaseGrantRequest, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, PutRequest,
};
use etcd_testkit::wait_until;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

use crate::auth::{ANN_PASSWORD, connect_as, set_up};

/// Requests the keys of a lease. Returns the response without reading it.
async fn request_keys(channel: Channel, id: i64) -> Result<impl Sized, tonic::Status> {
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.map_err(|error| tonic::Status::unavailable(error.to_string()))?;
    let codec: ProstCodec<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> = ProstCodec::default();
    let path = "/etcdserverpb.Lease/LeaseTimeToLive".parse().unwrap();
    grpc.server_streaming(tonic::Request::new(LeaseTimeToLiveRequest { id, keys: true }), path, codec).await
}

#[test]
fn unread_keys_of_leases_use_little_memory() {
    const CALLS: usize = 60;
    if is_go_3_4() {
        return;
    }
    let (cluster, runtime) = (start(cluster(1)), runtime());
    let url = cluster.client_urls()[0].clone();
    let metrics = || cluster.member(0).probe().metrics().unwrap();
    let memory = || metrics().value("process_resident_memory_bytes").unwrap();
    runtime.block_on(async {
        let channel = Channel::from_shared(url).unwrap().connect().await.unwrap();
        let mut leases = LeaseClient::new(channel.clone()).max_decoding_message_size(usize::MAX);
        let mut keys = KvClient::new(channel.clone());
        leases.lease_grant(LeaseGrantRequest { id: 7, ttl: 600 }).await.unwrap();
        for number in 0..10 {
            let key = format!("{number}{}", "x".repeat(1_000_000)).into();
            keys.put(PutRequest { key, lease: 7, ..PutRequest::default() }).await.unwrap();
        }
        let found = leases.lease_time_to_live(LeaseTimeToLiveRequest { id: 7, keys: true }).await.unwrap();
        assert_eq!(found.into_inner().keys.len(), 10);
        let before = memory();
        let calls: Vec<_> = (0..CALLS).map(|_| tokio::spawn(request_keys(channel.clone(), 7))).collect();
        wait_until("all requests", DEADLINE, || {
            let metrics = metrics();
            let of_call = r#"grpc_server_msg_received_total{grpc_method="LeaseTimeToLive""#;
            let line = metrics.text().lines().find(|line| line.starts_with(of_call)).unwrap();
            let count: usize = line.rsplit(' ').next().unwrap().parse().unwrap();
            if count > CALLS { Ok(()) } else { Err(line.to_owned()) }
        })
        .unwrap();
        let grown = memory() - before;
        assert!(grown < 300e6, "{CALLS} unread responses of 10 MB use {grown} bytes");
        drop(calls);
    });
}

/// Returns the duration of the fastest of some renewals. A busy machine delays many, but not all of them.
async fn fastest_renewal(client: &mut Client, id: i64) -> Duration {
    let (mut keeper, mut responses) = client.lease_keep_alive(id).await.unwrap();
    let mut fastest = Duration::MAX;
    for _ in 0..200 {
        let begun = Instant::now();
        keeper.keep_alive().await.unwrap();
        assert!(responses.message().await.unwrap().unwrap().ttl() > 0);
        fastest = fastest.min(begun.elapsed());
    }
    fastest
}

#[test]
fn renewing_does_not_take_longer_for_a_lease_with_many_keys() {
    let (cluster, runtime) = (start(cluster(1).argument("--max-txn-ops=4000")), runtime());
    let url = &cluster.client_urls()[0];
    runtime.block_on(async {
        set_up(url).await;
        let mut ann = connect_as(url, "ann", ANN_PASSWORD).await.unwrap();
        let few = ann.lease_grant(600, None).await.unwrap().id();
        let many = ann.lease_grant(600, None).await.unwrap().id();
        let put = |lease, number| {
            TxnOp::put(format!("ann/{lease}/{number}"), "", Some(PutOptions::new().with_lease(lease)))
        };
        ann.txn(Txn::new().and_then([put(few, 0)])).await.unwrap();
        for part in 0..10 {
            let puts: Vec<_> = (0..4000).map(|number| put(many, part * 4000 + number)).collect();
            ann.txn(Txn::new().and_then(puts)).await.unwrap();
        }
        let (short, long) = (fastest_renewal(&mut ann, few).await, fastest_renewal(&mut ann, many).await);
        assert!(long < short * 5 + Duration::from_millis(5), "{long:?}, but {short:?} with one key");
    });
}
