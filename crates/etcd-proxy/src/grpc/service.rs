//! The calls of clients.
//!
//! Most calls are passed on as they are. The proxy only reads those that it shares between clients, and, with a namespace,
//! those with keys.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use etcd_http::{Client, FairLimit, Service};
use etcd_proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, LeaseRevokeRequest,
    LeaseRevokeResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, PutRequest, PutResponse,
    RangeRequest, RangeStreamResponse, TxnRequest, TxnResponse,
};
use etcd_proto::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderRequest, LeaderResponse, ProclaimRequest, ProclaimResponse,
    ResignRequest, ResignResponse,
};
use etcd_proto::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use futures_util::future::Either;
use http::{Request, Response, header};
use hyper::body::Incoming;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::Body;
use super::cache::Cache;
use super::call::Call;
use super::cluster::Cluster;
use super::counted::OpenCall;
use super::feeds::WatchBroadcasts;
use super::frame::{Memory, encode, one, reply};
use super::kv::Order;
use super::lease::Renewals;
use super::leasing::Leasing;
use super::limited::Limited;
use super::members::Registration;
use super::metrics::Metrics;
use super::namespace::Namespace;
use super::pages::Pages;

/// The memory for large requests of all clients.
const MAX_REQUESTS: usize = 256 << 20;

/// A client that has sent nothing for this time can lose its memory to another one.
const STALL: Duration = Duration::from_secs(1);

const SERVICES_WITH_KEYS: [&str; 4] =
    ["/etcdserverpb.KV/", "/etcdserverpb.Watch/", "/v3lockpb.Lock/", "/v3electionpb.Election/"];

/// The options of the calls.
#[derive(Debug, Clone)]
pub(super) struct CallOptions {
    /// The maximum size of a request in bytes.
    pub(super) max_request: usize,
    pub(super) namespace: Namespace,
    pub(super) keeps_order: bool,
    pub(super) logs_calls: bool,
    pub(super) registration: Registration,
    /// The prefix of leasing keys. If it is empty, the proxy owns no keys.
    pub(super) leasing_prefix: String,
}

/// Handles the calls of clients. Clones are cheap.
#[derive(Clone)]
pub(super) struct Proxy(Arc<Parts>);

pub(super) struct Parts {
    pub(super) cluster: Arc<Cluster>,
    pub(super) namespace: Namespace,
    pub(super) cache: Cache,
    pub(super) order: Order,
    pub(super) leasing: Option<Leasing>,
    pub(super) renewals: Renewals,
    pub(super) feeds: WatchBroadcasts,
    pub(super) registration: Registration,
    /// Cancelled when the proxy stops. This ends the streams that would otherwise run forever.
    pub(super) stopping: CancellationToken,
    metrics: Metrics,
    memory: FairLimit,
    max_request: usize,
    logs_calls: bool,
}

impl Deref for Proxy {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

impl Proxy {
    pub(super) fn new(cluster: Arc<Cluster>, metrics: Metrics, options: CallOptions) -> Self {
        let (namespace, prefix) = (options.namespace, options.leasing_prefix);
        let leasing = || Leasing::new(Arc::clone(&cluster), &namespace, &prefix);
        Self(Arc::new(Parts {
            cache: Cache::new(metrics.clone()),
            order: Order::new(options.keeps_order),
            leasing: (!prefix.is_empty()).then(leasing),
            renewals: Renewals::default(),
            feeds: WatchBroadcasts::new(Arc::clone(&cluster), namespace.clone(), metrics.clone()),
            registration: options.registration,
            stopping: CancellationToken::new(),
            cluster,
            namespace,
            metrics,
            memory: FairLimit::new(MAX_REQUESTS, STALL),
            max_request: options.max_request,
            logs_calls: options.logs_calls,
        }))
    }

    async fn handle(&self, call: Call) -> Result<Response<Body>, Status> {
        match call.path.path() {
            "/etcdserverpb.KV/Range" => self.range(call).await,
            "/etcdserverpb.KV/Put" => self.write::<PutRequest, PutResponse>(call).await,
            "/etcdserverpb.KV/DeleteRange" => {
                self.write::<DeleteRangeRequest, DeleteRangeResponse>(call).await
            }
            "/etcdserverpb.KV/Txn" => self.write::<TxnRequest, TxnResponse>(call).await,
            "/etcdserverpb.KV/Compact" => self.write::<CompactionRequest, CompactionResponse>(call).await,
            "/etcdserverpb.KV/RangeStream" if self.order.is_enabled => {
                Err(Status::unimplemented("RangeStream is not supported by the gRPC proxy"))
            }
            "/etcdserverpb.Watch/Watch" => Ok(self.watch(call)),
            "/etcdserverpb.Lease/LeaseRevoke" => {
                self.write::<LeaseRevokeRequest, LeaseRevokeResponse>(call).await
            }
            "/etcdserverpb.Lease/LeaseKeepAlive" => Ok(self.keep_alive(call)),
            "/etcdserverpb.Cluster/MemberList" => match self.member_list(&call.headers).await {
                Some(members) => Ok(reply(encode(&members))),
                None => self.forward(call).await,
            },
            _ if self.namespace.is_empty() => self.forward(call).await,
            _ => self.handle_in_namespace(call).await,
        }
    }

    /// Handles the other calls with keys.
    async fn handle_in_namespace(&self, call: Call) -> Result<Response<Body>, Status> {
        match call.path.path() {
            "/etcdserverpb.KV/RangeStream" => self.convert::<RangeRequest, RangeStreamResponse>(call).await,
            "/etcdserverpb.Lease/LeaseTimeToLive" => {
                self.convert::<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>(call).await
            }
            "/v3lockpb.Lock/Lock" => self.convert::<LockRequest, LockResponse>(call).await,
            "/v3lockpb.Lock/Unlock" => self.convert::<UnlockRequest, UnlockResponse>(call).await,
            "/v3electionpb.Election/Campaign" => {
                self.convert::<CampaignRequest, CampaignResponse>(call).await
            }
            "/v3electionpb.Election/Proclaim" => {
                self.convert::<ProclaimRequest, ProclaimResponse>(call).await
            }
            "/v3electionpb.Election/Leader" | "/v3electionpb.Election/Observe" => {
                self.convert::<LeaderRequest, LeaderResponse>(call).await
            }
            "/v3electionpb.Election/Resign" => self.convert::<ResignRequest, ResignResponse>(call).await,
            // A newer member may have more calls. Their keys would be outside of the namespace.
            path if SERVICES_WITH_KEYS.iter().any(|service| path.starts_with(service)) => {
                Err(Status::unimplemented("the gRPC proxy does not support this call in a namespace"))
            }
            _ => self.forward(call).await,
        }
    }

    /// Passes on a call with one request.
    async fn forward(&self, mut call: Call) -> Result<Response<Body>, Status> {
        let message = call.requests.expect().await?;
        self.forward_message(&call, &message).await
    }

    /// Passes on a call whose request was read.
    pub(super) async fn forward_message(
        &self,
        call: &Call,
        message: &[u8],
    ) -> Result<Response<Body>, Status> {
        let response =
            self.cluster.client.send_raw(call.path.clone(), call.headers.clone(), one(message)).await?;
        let limit = self.cluster.max_response;
        Ok(response.map(|body| Body::new(Limited::new(body, limit))))
    }
}

/// Handles all requests on the client port.
#[derive(Clone)]
pub(super) struct ClientPort {
    pub(super) proxy: Proxy,
    pub(super) pages: Pages,
}

impl Service for ClientPort {
    type Body = Body;

    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Body>> + Send + use<> {
        let content_type = request.headers().get(header::CONTENT_TYPE);
        let is_grpc = content_type.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"));
        if !is_grpc {
            return Either::Left(self.pages.handle(request, client));
        }
        let proxy = self.proxy.clone();
        let memory = Memory::new(proxy.memory.clone(), client.remote.ip());
        Either::Right(async move {
            let counted = OpenCall::new(request.uri().path(), &proxy.metrics, proxy.logs_calls);
            let call = Call::new(request, proxy.max_request, memory);
            // Boxed because the calls with keys have large futures.
            let outcome = Box::pin(proxy.handle(call)).await;
            counted.with_response(outcome.unwrap_or_else(Status::into_http))
        })
    }
}
