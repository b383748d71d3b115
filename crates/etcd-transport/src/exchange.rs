//! One HTTP/1.1 connection to a peer, and the errors in its responses.

use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use etcd_membership::{ClusterId, MemberId};
use etcd_net::Proxy;
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use http_body::Body;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, Connection, SendRequest};
use hyper_util::rt::TokioIo;

use crate::identity::{CLUSTER_ID, text};
use crate::net::{Connector, DialError, Socket};
use crate::shared::Shared;
use crate::timeline;
use crate::url::PeerUrl;

/// The maximum size of a response to a message.
const RESPONSE_LIMIT: usize = 64 << 10;
/// The maximum size of the headers of a response.
const HEADER_LIMIT: usize = 64 << 10;

/// A request to a peer has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ExchangeError {
    #[error("{0}")]
    Dial(DialError),
    #[error("{}", describe_error(.0))]
    Http(hyper::Error),
    #[error("{0}")]
    Body(String),
    #[error("the peer did not respond in time")]
    Timeout,
    #[error("the member has been permanently removed from the cluster")]
    Removed,
    #[error("cluster ID mismatch")]
    ClusterMismatch { theirs: Option<ClusterId> },
    #[error("timeline mismatch: the data of the peer has another history, for example from another backup")]
    TimelineMismatch,
    #[error("incompatible version")]
    IncompatibleVersion,
    #[error("the peer does not know this member")]
    NotFound,
    #[error("unexpected response {status}: {text}")]
    Status { status: StatusCode, text: String },
}

/// Returns the I/O error inside of an HTTP error. Its text has the actual reason.
pub(crate) fn describe_error(error: &hyper::Error) -> String {
    let mut source = std::error::Error::source(error);
    while let Some(inner) = source {
        if let Some(io) = inner.downcast_ref::<std::io::Error>() {
            return crate::net::describe_error(io);
        }
        source = inner.source();
    }
    error.to_string()
}

/// The task of a connection. `None` after it has ended.
type ConnectionTask<B> = Option<Pin<Box<Connection<TokioIo<Socket>, B>>>>;

/// A connection without a task of its own. Its I/O is done by the future that waits for it.
pub(crate) struct Exchange<B: Body + 'static> {
    sender: SendRequest<B>,
    connection: ConnectionTask<B>,
    /// The proxy at the other end and the authority of the peer, if the proxy forwards requests.
    forwarding: Option<(&'static Proxy, String)>,
}

impl<B> Exchange<B>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    pub(crate) async fn open(connector: &Connector, url: &PeerUrl) -> Result<Self, ExchangeError> {
        let socket = connector.connect(url).await.map_err(ExchangeError::Dial)?;
        let (sender, connection) = http1::Builder::new()
            .max_header_size(HEADER_LIMIT)
            .handshake(TokioIo::new(socket))
            .await
            .map_err(ExchangeError::Http)?;
        let forwarding = url.forwarding_proxy().map(|proxy| (proxy, url.authority.clone()));
        Ok(Self { sender, connection: Some(Box::pin(connection)), forwarding })
    }

    /// Returns whether another request can be sent.
    pub(crate) fn is_open(&self) -> bool {
        self.connection.is_some() && !self.sender.is_closed()
    }

    /// Sends a request. The caller must read the body of the response with [`Exchange::drive`].
    pub(crate) async fn send(
        &mut self,
        mut request: Request<B>,
    ) -> Result<Response<Incoming>, ExchangeError> {
        let Self { sender, connection, forwarding } = self;
        if let Some((proxy, authority)) = forwarding {
            *request.uri_mut() = format!("http://{authority}{}", request.uri()).parse().unwrap_or_default();
            request
                .headers_mut()
                .extend(proxy.authorization().map(|value| (header::PROXY_AUTHORIZATION, value)));
        }
        drive(connection, async {
            sender.ready().await?;
            sender.send_request(request).await
        })
        .await
        .map_err(ExchangeError::Http)
    }

    /// Waits for `future` and does the I/O of this connection meanwhile.
    pub(crate) async fn drive<F: Future>(&mut self, future: F) -> F::Output {
        drive(&mut self.connection, future).await
    }

    /// Does the I/O of the connection. For a caller that polls the body itself: call it before and after
    /// that.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) {
        poll_connection(&mut self.connection, cx);
    }

    /// Reads the whole body of a short response.
    pub(crate) async fn read(&mut self, body: Incoming, limit: usize) -> Result<Bytes, ExchangeError> {
        match self.drive(Limited::new(body, limit).collect()).await {
            Ok(body) => Ok(body.to_bytes()),
            Err(error) => Err(ExchangeError::Body(error.to_string())),
        }
    }

    /// Reads an error response and returns the error.
    pub(crate) async fn rejection(&mut self, response: Response<Incoming>) -> ExchangeError {
        let (head, body) = response.into_parts();
        match self.read(body, RESPONSE_LIMIT).await {
            Ok(body) => match error_from_response(head.status, &head.headers, &body) {
                // A proxy that denies a request answers 403 too, and that must not stop this member. Only
                // members send a cluster id.
                ExchangeError::Removed
                    if self.forwarding.is_some() && !head.headers.contains_key(CLUSTER_ID) =>
                {
                    ExchangeError::Status {
                        status: head.status,
                        text: "the proxy refuses the request".to_owned(),
                    }
                }
                error => error,
            },
            Err(error) => error,
        }
    }
}

async fn drive<B, F>(connection: &mut ConnectionTask<B>, future: F) -> F::Output
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    F: Future,
{
    let mut future = std::pin::pin!(future);
    std::future::poll_fn(|cx| {
        if let Poll::Ready(output) = future.as_mut().poll(cx) {
            return Poll::Ready(output);
        }
        poll_connection(connection, cx);
        future.as_mut().poll(cx)
    })
    .await
}

/// Polls the connection. Its result is ignored, because the request gets the same error.
fn poll_connection<B>(connection: &mut ConnectionTask<B>, cx: &mut Context<'_>)
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let ended = connection.as_mut().is_some_and(|connection| connection.as_mut().poll(cx).is_ready());
    if ended {
        *connection = None;
    }
}

/// Creates a request to a peer, with the headers that identify this member.
pub(crate) fn request<B>(shared: &Shared, method: Method, url: &PeerUrl, path: &str, body: B) -> Request<B> {
    let mut request = Request::new(body);
    *request.method_mut() = method;
    *request.uri_mut() = path.parse().unwrap_or_default();
    *request.headers_mut() = shared.headers.clone();
    timeline::add(request.headers_mut(), shared.node.timeline());
    host(request.headers_mut(), url);
    request
}

/// Sets the `Host` header, which HTTP/1.1 requires.
pub(crate) fn host(headers: &mut HeaderMap, url: &PeerUrl) {
    crate::identity::insert(headers, header::HOST, &url.authority);
}

/// # Source
/// etcd `server/etcdserver/api/rafthttp/util.go`, `checkPostResponse`, and `stream.go`, `dial`.
fn error_from_response(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> ExchangeError {
    let said = String::from_utf8_lossy(body);
    let said = said.trim_end();
    match (status, said) {
        // This concerns one message; the member is not removed.
        (StatusCode::FORBIDDEN, said) if said.contains("to mismatch member") => {
            ExchangeError::Status { status, text: said.to_owned() }
        }
        (StatusCode::GONE | StatusCode::FORBIDDEN, _) => ExchangeError::Removed,
        (StatusCode::NOT_FOUND, _) => ExchangeError::NotFound,
        (StatusCode::PRECONDITION_FAILED, "incompatible version") => ExchangeError::IncompatibleVersion,
        (StatusCode::PRECONDITION_FAILED, timeline::MISMATCH) => ExchangeError::TimelineMismatch,
        (StatusCode::PRECONDITION_FAILED, "cluster ID mismatch") => ExchangeError::ClusterMismatch {
            theirs: text(headers, &CLUSTER_ID).and_then(|id| id.parse().ok()),
        },
        _ => ExchangeError::Status { status, text: said.chars().take(200).collect() },
    }
}

impl Shared {
    /// Reports to the node what a failed request to `peer` means for this member.
    pub(crate) fn report_refusal(&self, peer: MemberId, error: &ExchangeError, stream: bool) {
        match error {
            ExchangeError::Removed => self.node.removed_by_cluster(peer),
            ExchangeError::ClusterMismatch { theirs } => self.refused_by_cluster(peer, *theirs, stream),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
