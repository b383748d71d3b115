//! The connections to the members.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_http::FairLimit;
use etcd_proto::prost::Message;
use etcd_tls::Tls;
use http::uri::PathAndQuery;
use http::{HeaderMap, Request, Response, Uri, header};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use parking_lot::RwLock;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tonic::{Code, Status};
use tracing::{info, warn};

use super::address::{Address, CONNECT_TIMEOUT};
use super::frame::{Memory, Messages, decode, encode, one};
use super::{Body, BoxError};

/// The time limit for a call that the proxy needs for itself.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The interval at which a member that has failed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The unread bytes of all calls on a connection. It is not a limit, so that a client that does not read its response does
/// not block others.
const CONNECTION_WINDOW: u32 = (1 << 31) - 1;

/// The maximum number of unread bytes of one call.
const CALL_WINDOW: u32 = 256 << 10;

/// The maximum size of a metrics page.
const MAX_PAGE: usize = 64 << 20;

/// The options of connections to members.
#[derive(Debug, Clone)]
pub(super) struct ClusterOptions {
    /// Used for `https` endpoints, and if `is_tls_default` for endpoints without a scheme.
    pub(super) tls: Arc<Tls>,
    pub(super) is_tls_default: bool,
    pub(super) keep_alive_interval: Option<Duration>,
    pub(super) keep_alive_timeout: Duration,
    pub(super) keep_alive_while_idle: bool,
    /// The maximum size of a response.
    pub(super) max_response: usize,
    /// The memory for large responses that are not passed on as they arrive.
    pub(super) memory: FairLimit,
}

/// The members. Each has one connection, which all calls share.
pub(super) struct Cluster {
    options: ClusterOptions,
    members: RwLock<Arc<[Arc<Member>]>>,
    /// The number of calls so far, for round robin.
    turn: AtomicUsize,
}

struct Member {
    address: Address,
    has_failed: AtomicBool,
    connection: Mutex<Connection>,
}

#[derive(Default)]
enum Connection {
    #[default]
    None,
    Open(SendRequest<Body>),
    Failed {
        at: Instant,
        reason: String,
    },
}

impl Cluster {
    pub(super) fn new(endpoints: &[String], options: ClusterOptions) -> Self {
        let cluster = Self { options, members: RwLock::new(Arc::new([])), turn: AtomicUsize::new(0) };
        cluster.set_endpoints(endpoints);
        cluster
    }

    pub(super) const fn options(&self) -> &ClusterOptions {
        &self.options
    }

    /// Returns the number of endpoints.
    pub(super) fn len(&self) -> usize {
        self.members.read().len()
    }

    /// Replaces the endpoints. Connections to endpoints that stay are kept.
    pub(super) fn set_endpoints(&self, endpoints: &[String]) {
        let mut members = self.members.write();
        let member = |text: &String| {
            let address = Address::parse(text, self.options.is_tls_default);
            members.iter().find(|known| known.address == address).map_or_else(
                || {
                    let has_failed = AtomicBool::new(false);
                    Arc::new(Member { address, has_failed, connection: Mutex::default() })
                },
                Arc::clone,
            )
        };
        let new: Arc<[Arc<Member>]> = endpoints.iter().map(member).collect();
        let is_known = |member| members.iter().any(|known| Arc::ptr_eq(known, member));
        if new.len() != members.len() || !new.iter().all(is_known) {
            let addresses: Vec<_> = new.iter().map(|member| member.address.to_string()).collect();
            info!(endpoints = addresses.join(","), "set etcd endpoints");
        }
        *members = new;
    }

    /// Sends a request to the next member that can be reached.
    ///
    /// # Errors
    /// `Unavailable` if no member can be reached, or the connection ends before the response begins.
    pub(super) async fn send(
        &self,
        path: &PathAndQuery,
        headers: &HeaderMap,
        mut body: Body,
    ) -> Result<Response<Incoming>, Status> {
        let mut reason = "there are no endpoints".to_owned();
        for member in self.order() {
            let mut connection = match member.connect(&self.options).await {
                Ok(connection) => connection,
                Err(error) => {
                    reason = format!("dial tcp {}: {error}", member.address);
                    continue;
                }
            };
            let request = request(&member.address, path, headers, body)?;
            match connection.try_send_request(request).await {
                Ok(response) => return Ok(response),
                Err(mut error) => match error.take_message() {
                    // It was not sent, so another member can get it.
                    Some(request) => {
                        reason = error.into_error().to_string();
                        body = request.into_body();
                    }
                    None => return Err(super::frame::lost(error.into_error().into())),
                },
            }
        }
        Err(Status::unavailable(format!("connection error: desc = \"transport: {reason}\"")))
    }

    /// Makes a call with one request and one response. Returns the encoded response.
    ///
    /// # Errors
    /// The errors of the transport and of the member.
    pub(super) async fn unary(
        &self,
        path: &PathAndQuery,
        headers: &HeaderMap,
        message: &[u8],
    ) -> Result<Bytes, Status> {
        let mut messages = self.open(path, headers, one(message)).await?;
        let first = messages.expect().await?;
        while messages.next().await?.is_some() {}
        messages.error().map_or(Ok(first), Err)
    }

    /// Makes a call with one request and one response.
    ///
    /// # Errors
    /// The errors of [`Cluster::unary`], or if the response is invalid.
    pub(super) async fn call<A: Message + Default>(
        &self,
        path: &'static str,
        headers: &HeaderMap,
        request: &impl Message,
    ) -> Result<A, Status> {
        decode(self.unary(&PathAndQuery::from_static(path), headers, &encode(request)).await?)
    }

    /// Makes a call that the proxy needs for itself. It has a time limit.
    ///
    /// # Errors
    /// The errors of [`Cluster::call`], and `DeadlineExceeded`.
    pub(super) async fn call_in_time<A: Message + Default>(
        &self,
        path: &'static str,
        headers: &HeaderMap,
        request: &impl Message,
    ) -> Result<A, Status> {
        let answered = timeout(CALL_TIMEOUT, self.call(path, headers, request)).await;
        answered.unwrap_or_else(|_| Err(Status::deadline_exceeded("context deadline exceeded")))
    }

    /// Makes a call. Returns the messages of the response.
    ///
    /// # Errors
    /// The errors of the transport, and of a member that rejects the call at once.
    pub(super) async fn open(
        &self,
        path: &PathAndQuery,
        headers: &HeaderMap,
        requests: Body,
    ) -> Result<Messages<Incoming>, Status> {
        let (head, body) = self.send(path, headers, requests).await?.into_parts();
        if let Some(status) = Status::from_header_map(&head.headers)
            && status.code() != Code::Ok
        {
            return Err(status);
        }
        let memory = Memory::new(self.options.memory.clone(), None);
        Ok(Messages::new(body, self.options.max_response, memory))
    }

    /// Returns the metrics page of a member.
    ///
    /// # Errors
    /// If no member responds.
    pub(super) async fn metrics(&self) -> Result<Bytes, BoxError> {
        let mut last: BoxError = "there are no endpoints".into();
        for member in self.order() {
            match timeout(CONNECT_TIMEOUT, member.get("/metrics", &self.options)).await {
                Ok(Ok(page)) => return Ok(page),
                Ok(Err(error)) => last = error,
                Err(error) => last = error.into(),
            }
        }
        Err(last)
    }

    /// Connects to members that have failed, so that they get calls again. Runs until it is dropped.
    pub(super) async fn reconnect(&self) {
        loop {
            sleep(RETRY_INTERVAL).await;
            let members = Arc::clone(&self.members.read());
            for member in members.iter().filter(|member| member.has_failed.load(Ordering::Relaxed)) {
                // The result is logged.
                drop(member.connect(&self.options).await);
            }
        }
    }

    /// Returns all members, beginning with the next one. Members that have failed are last.
    fn order(&self) -> Vec<Arc<Member>> {
        let members = Arc::clone(&self.members.read());
        let first = self.turn.fetch_add(1, Ordering::Relaxed);
        let mut order: Vec<_> = (0..members.len())
            .map(|step| Arc::clone(&members[first.wrapping_add(step) % members.len()]))
            .collect();
        order.sort_by_key(|member| member.has_failed.load(Ordering::Relaxed));
        order
    }
}

impl Member {
    /// Returns the connection. Opens it if there is none. After a failure, the next attempt is only made after a pause, so
    /// that calls do not wait for a dead member in turn.
    async fn connect(&self, options: &ClusterOptions) -> Result<SendRequest<Body>, String> {
        let mut connection = self.connection.lock().await;
        match &*connection {
            Connection::Open(open) if !open.is_closed() => return Ok(open.clone()),
            Connection::Failed { at, reason } if at.elapsed() < RETRY_INTERVAL / 2 => {
                return Err(reason.clone());
            }
            _ => {}
        }
        match self.open(options).await {
            Ok(open) => {
                *connection = Connection::Open(open.clone());
                if self.has_failed.swap(false, Ordering::Relaxed) {
                    info!(endpoint = %self.address, "connected to the member again");
                }
                Ok(open)
            }
            Err(error) => {
                let reason = error.to_string();
                if !self.has_failed.swap(true, Ordering::Relaxed) {
                    warn!(endpoint = %self.address, reason, "cannot connect to a member");
                }
                *connection = Connection::Failed { at: Instant::now(), reason: reason.clone() };
                Err(reason)
            }
        }
    }

    async fn open(&self, options: &ClusterOptions) -> Result<SendRequest<Body>, BoxError> {
        let route = self.address.route().await?;
        let stream = timeout(CONNECT_TIMEOUT, self.address.dial(&route, &options.tls, b"h2")).await;
        let stream = stream.map_err(|_| "i/o timeout")??;
        let mut builder = Builder::new(TokioExecutor::new());
        builder
            .timer(TokioTimer::new())
            .initial_connection_window_size(CONNECTION_WINDOW)
            .initial_stream_window_size(CALL_WINDOW)
            .keep_alive_interval(options.keep_alive_interval)
            .keep_alive_timeout(options.keep_alive_timeout)
            .keep_alive_while_idle(options.keep_alive_while_idle);
        let (sender, driver) = builder.handshake(TokioIo::new(stream)).await?;
        // It ends with the last handle and the last call. Calls report its errors.
        tokio::spawn(async move { drop(driver.await) });
        Ok(sender)
    }

    /// Reads a page over a connection of its own, because Go's etcd only supports gRPC over HTTP/2.
    async fn get(&self, path: &'static str, options: &ClusterOptions) -> Result<Bytes, BoxError> {
        let stream = self.address.dial(&self.address.route().await?, &options.tls, b"http/1.1").await?;
        let (mut sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
        let request = Request::get(path)
            .header(header::HOST, self.address.authority())
            .body(Full::<Bytes>::default())?;
        let answered = async {
            let response = sender.send_request(request).await?;
            if !response.status().is_success() {
                return Err(io::Error::other(response.status().to_string()).into());
            }
            Ok(Limited::new(response.into_body(), MAX_PAGE).collect().await?.to_bytes())
        };
        tokio::pin!(answered);
        tokio::select! {
            reply = &mut answered => reply,
            _ended = driver => answered.await,
        }
    }
}

fn request(
    address: &Address,
    path: &PathAndQuery,
    headers: &HeaderMap,
    body: Body,
) -> Result<Request<Body>, Status> {
    let uri = Uri::builder().scheme(address.scheme()).authority(address.authority());
    let uri = uri.path_and_query(path.clone()).build();
    let uri = uri.map_err(|error| Status::internal(format!("invalid endpoint {address}: {error}")))?;
    let mut request = Request::new(body);
    *request.method_mut() = http::Method::POST;
    *request.uri_mut() = uri;
    *request.headers_mut() = headers.clone();
    Ok(request)
}
