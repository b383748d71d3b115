//! Requests that make a member reach a failpoint.

use std::time::Duration;

use etcd_proto::etcdserverpb::cluster_client::ClusterClient;
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::lease_client::LeaseClient;
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::watch_request::RequestUnion;
use etcd_proto::etcdserverpb::{
    CompactionRequest, DefragmentRequest, LeaseGrantRequest, LeaseKeepAliveRequest, LeaseTimeToLiveRequest,
    MemberListRequest, MemberUpdateRequest, RangeRequest, WatchCreateRequest, WatchProgressRequest,
    WatchRequest,
};
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

/// Timeout of a request. A member that has just ended does not respond.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Request {
    /// Sets the peer URLs of a member to their current values.
    UpdateMember,
    Defragment,
    /// Compacts everything that was written.
    Compact,
    TimeToLive,
    TimeToLiveElsewhere,
    KeepAlive,
    KeepAliveElsewhere,
    /// Watches from a past revision, and asks for progress.
    Watch,
    RangeStream,
}

/// Connects to a member when the first request is sent.
pub(super) fn connect(url: &str) -> Channel {
    let endpoint = Endpoint::from_shared(url.to_owned()).expect("a URL");
    endpoint.timeout(TIMEOUT).connect_timeout(TIMEOUT).connect_lazy()
}

/// Sends a request to the member `at`, or to another one, so that `at` reaches the failpoint.
///
/// # Errors
/// If the request fails. This is normal, because `at` exits at the failpoint.
pub(super) async fn send(request: Request, at: &str, elsewhere: &str, revision: i64) -> Result<(), Status> {
    match request {
        Request::UpdateMember => update_member(connect(elsewhere)).await,
        Request::Defragment => {
            MaintenanceClient::new(connect(at)).defragment(DefragmentRequest {}).await.map(drop)
        }
        Request::Compact => {
            let request = CompactionRequest { revision, physical: false };
            KvClient::new(connect(elsewhere)).compact(request).await.map(drop)
        }
        Request::TimeToLive => time_to_live(connect(at)).await,
        Request::TimeToLiveElsewhere => time_to_live(connect(elsewhere)).await,
        Request::KeepAlive => keep_alive(connect(at)).await,
        Request::KeepAliveElsewhere => keep_alive(connect(elsewhere)).await,
        Request::Watch => watch(connect(at), revision).await,
        Request::RangeStream => {
            let range = RangeRequest { key: "k".into(), range_end: "l".into(), ..RangeRequest::default() };
            let mut responses = KvClient::new(connect(at)).range_stream(range).await?.into_inner();
            while responses.message().await?.is_some() {}
            Ok(())
        }
    }
}

async fn update_member(channel: Channel) -> Result<(), Status> {
    let mut client = ClusterClient::new(channel);
    let members = client.member_list(MemberListRequest { linearizable: true }).await?.into_inner().members;
    let request = MemberUpdateRequest { id: members[0].id, peer_ur_ls: members[0].peer_ur_ls.clone() };
    client.member_update(request).await.map(drop)
}

async fn grant(channel: Channel) -> Result<i64, Status> {
    let request = LeaseGrantRequest { ttl: 600, id: 0 };
    Ok(LeaseClient::new(channel).lease_grant(request).await?.into_inner().id)
}

async fn time_to_live(channel: Channel) -> Result<(), Status> {
    let id = grant(channel.clone()).await?;
    let request = LeaseTimeToLiveRequest { id, keys: false };
    LeaseClient::new(channel).lease_time_to_live(request).await.map(drop)
}

async fn keep_alive(channel: Channel) -> Result<(), Status> {
    let id = grant(channel.clone()).await?;
    let request = tokio_stream::once(LeaseKeepAliveRequest { id });
    let mut responses = LeaseClient::new(channel).lease_keep_alive(request).await?.into_inner();
    responses.message().await.map(drop)
}

async fn watch(channel: Channel, start_revision: i64) -> Result<(), Status> {
    let (key, range_end) = ("key".into(), "kez".into());
    let create = WatchCreateRequest { key, range_end, start_revision, ..WatchCreateRequest::default() };
    let requests =
        [RequestUnion::CreateRequest(create), RequestUnion::ProgressRequest(WatchProgressRequest {})];
    let requests = requests.map(|request| WatchRequest { request_union: Some(request) });
    let requests = futures_util::StreamExt::chain(tokio_stream::iter(requests), tokio_stream::pending());
    let mut responses = WatchClient::new(channel).watch(requests).await?.into_inner();
    // The last response is the progress, after the events.
    while responses.message().await?.is_some_and(|response| response.created || !response.events.is_empty()) {
    }
    Ok(())
}
