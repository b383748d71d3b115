//! One HTTP/2 connection, without the additional work of a general gRPC channel.
//!
//! tonic's channel queues requests for a separate task, reconnects and balances. Here, requests go directly
//! to the connection and errors are returned. So the client uses little CPU, because it shares the machine
//! with the servers.

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use anyhow::Context as _;
use etcd_proto::etcdserverpb::cluster_client::ClusterClient;
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::lease_client::LeaseClient;
use etcd_proto::etcdserverpb::maintenance_client::MaintenanceClient;
use etcd_proto::etcdserverpb::watch_client::WatchClient;
use etcd_proto::etcdserverpb::{
    LeaseKeepAliveRequest, LeaseKeepAliveResponse, MoveLeaderRequest, RangeRequest, RangeResponse,
    WatchRequest, WatchResponse,
};
use etcd_tls::Tls;
use etcd_tls::tokio_rustls::TlsConnector;
use etcd_tls::tokio_rustls::client::TlsStream;
use http::{Request, Response, Uri};
use hyper::body::Incoming;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;
use tonic::body::Body;
use tower_service::Service;

use crate::load::Call;

const STREAM_WINDOW: u32 = 1 << 20;
const CONNECTION_WINDOW: u32 = 16 << 20;

/// etcd's error for a lease that exists already.
const LEASE_EXISTS: &str = "etcdserver: lease already exists";

/// Sends requests over one connection. Clones share it.
#[derive(Clone)]
pub(crate) struct Connection {
    sender: SendRequest<Body>,
}

impl Connection {
    /// Connects to `address` (host:port) without TLS. Must be called in a runtime.
    pub(crate) async fn open(address: &str) -> anyhow::Result<Self> {
        let sender = async { anyhow::Ok(handshake(plain(address).await?).await?) }.await;
        Ok(Self { sender: sender.with_context(|| format!("cannot connect to {address}"))? })
    }

    /// Sends a request. The caller reads the response.
    pub(crate) async fn send(&self, request: Request<Body>) -> hyper::Result<Response<Incoming>> {
        self.sender.clone().send_request(request).await
    }
}

/// A client on one connection. Clones share the connection, but each renews leases on its own stream.
pub(crate) struct Client {
    pub(crate) kv: KvClient<Connection>,
    watch: WatchClient<Connection>,
    lease: LeaseClient<Connection>,
    pub(crate) maintenance: MaintenanceClient<Connection>,
    pub(crate) cluster: ClusterClient<Connection>,
    renewals: Option<Renewals>,
}

/// A stream of renewals with one request at a time.
struct Renewals {
    requests: mpsc::Sender<LeaseKeepAliveRequest>,
    responses: Streaming<LeaseKeepAliveResponse>,
}

impl Clone for Client {
    fn clone(&self) -> Self {
        let (kv, watch, lease) = (self.kv.clone(), self.watch.clone(), self.lease.clone());
        Self {
            kv,
            watch,
            lease,
            maintenance: self.maintenance.clone(),
            cluster: self.cluster.clone(),
            renewals: None,
        }
    }
}

impl Client {
    /// Connects to `address` (host:port). Must be called in a runtime. The TLS certificate is not verified.
    pub(crate) async fn connect(address: &str, is_tls: bool) -> anyhow::Result<Self> {
        let cannot = || format!("cannot connect to {address}");
        let (scheme, sender) = if is_tls {
            ("https", handshake(secure(address).await.with_context(cannot)?).await)
        } else {
            ("http", handshake(plain(address).await.with_context(cannot)?).await)
        };
        let sender = sender.with_context(cannot)?;
        let origin = Uri::builder().scheme(scheme).authority(address).path_and_query("/").build()?;
        let connection = Connection { sender };
        let watch = WatchClient::with_origin(connection.clone(), origin.clone())
            .max_decoding_message_size(usize::MAX);
        let lease = LeaseClient::with_origin(connection.clone(), origin.clone());
        let maintenance = MaintenanceClient::with_origin(connection.clone(), origin.clone());
        let cluster = ClusterClient::with_origin(connection.clone(), origin.clone());
        let kv = KvClient::with_origin(connection, origin).max_decoding_message_size(usize::MAX);
        Ok(Self { kv, watch, lease, maintenance, cluster, renewals: None })
    }

    /// Sends one request and waits for the response.
    pub(crate) async fn call(&mut self, call: Call) -> Result<(), tonic::Status> {
        match call {
            Call::Put(put) => self.kv.put(put).await.map(drop),
            Call::Delete(delete) => self.kv.delete_range(delete).await.map(drop),
            Call::Range(range) => self.kv.range(range).await.map(drop),
            Call::Txn(txn) => self.kv.txn(txn).await.map(drop),
            Call::Grant(grant) => match self.lease.lease_grant(grant).await {
                // An earlier measurement of the same cluster has created it.
                Err(status) if status.message() == LEASE_EXISTS => Ok(()),
                granted => granted.map(drop),
            },
            Call::KeepAlive(id) => self.renew(id).await,
        }
    }

    /// Reads a range.
    pub(crate) async fn range(&mut self, range: RangeRequest) -> Result<RangeResponse, tonic::Status> {
        self.kv.range(range).await.map(tonic::Response::into_inner)
    }

    /// Asks the leader to hand over to the member with this id, and waits until it has.
    pub(crate) async fn move_leader(&mut self, to: u64) -> Result<(), tonic::Status> {
        self.maintenance.move_leader(MoveLeaderRequest { target_id: to }).await.map(drop)
    }

    /// Sends one renewal and waits for the response. After an error, the next renewal opens a new stream.
    async fn renew(&mut self, id: i64) -> Result<(), tonic::Status> {
        let request = LeaseKeepAliveRequest { id };
        let mut renewals = match self.renewals.take() {
            Some(renewals) => {
                let sent = renewals.requests.send(request).await;
                sent.map_err(|_| tonic::Status::unavailable("the stream has ended"))?;
                renewals
            }
            None => {
                let (requests, receiver) = mpsc::channel(1);
                // Sent before the stream is opened, because a server may send its headers only with the first
                // response.
                requests.try_send(request).map_err(|_| tonic::Status::internal("the channel is full"))?;
                let responses =
                    self.lease.lease_keep_alive(ReceiverStream::new(receiver)).await?.into_inner();
                Renewals { requests, responses }
            }
        };
        match renewals.responses.message().await? {
            Some(response) if response.id == id && response.ttl > 0 => {
                self.renewals = Some(renewals);
                Ok(())
            }
            other => Err(tonic::Status::internal(format!("not the renewal of lease {id}: {other:?}"))),
        }
    }

    /// Opens a watch stream for these requests.
    pub(crate) async fn watch(
        &mut self,
        requests: impl Stream<Item = WatchRequest> + Send + 'static,
    ) -> Result<Streaming<WatchResponse>, tonic::Status> {
        self.watch.watch(requests).await.map(tonic::Response::into_inner)
    }
}

async fn plain(address: &str) -> anyhow::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Opens a TLS connection to `address`, without verifying the certificate.
pub(crate) async fn secure(address: &str) -> anyhow::Result<TlsStream<TcpStream>> {
    static TLS: OnceLock<Arc<Tls>> = OnceLock::new();
    let tls = match TLS.get() {
        Some(tls) => tls,
        None => {
            let alpn = vec![b"h2".to_vec()];
            let made =
                Tls::load(etcd_tls::Options { skip_verify: true, client_alpn: alpn, ..Default::default() })?;
            TLS.get_or_init(|| made)
        }
    };
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let connector = TlsConnector::from(tls.client_config()?);
    Ok(connector.connect(tls.server_name(host)?, plain(address).await?).await?)
}

async fn handshake<S>(stream: S) -> hyper::Result<SendRequest<Body>>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (sender, connection) = Builder::new(TokioExecutor::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .handshake(TokioIo::new(stream))
        .await?;
    // After an error of the connection, all its requests return an error too.
    tokio::spawn(async move { drop(connection.await) });
    Ok(sender)
}

impl Service<Request<Body>> for Connection {
    type Response = Response<Incoming>;
    type Error = hyper::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.sender.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.sender.send_request(request))
    }
}
