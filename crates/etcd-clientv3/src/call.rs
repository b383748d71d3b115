//! Calls, and the rules for repeating them.

use std::sync::Arc;
use std::time::Duration;

use etcd_proto::prost::Message;
use futures_util::{Stream, StreamExt as _, stream};
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderValue, Method, Request, Response, header};
use hyper::body::Incoming;
use tokio::time::{sleep, timeout};
use tonic::body::Body;
use tonic::codec::{Codec as _, EncodeBody};
use tonic::{Code, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::connection::Connection;
use crate::pool::BACKOFF;
use crate::table::Kind;
use crate::{Call, CallError, Client, StreamingCall};

/// The API version that the client sends to the server for its statistics.
const API_VERSION: &str = "3.7";

/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(25);

/// The maximum number of attempts for one request.
const MAX_ATTEMPTS: usize = 100;

/// How often a request may find that its connection was closed just before it could be sent.
const MAX_UNSENT: usize = 10;

const LEARNER: &str = "rpc not supported for learner";

/// The responses of a streaming call.
#[derive(Debug)]
pub struct Responses<A> {
    client: Client,
    connection: Arc<Connection>,
    /// A response that was received but not returned yet.
    first: Option<A>,
    rest: Streaming<A>,
}

impl Client {
    /// Makes one of the [`calls`](crate::calls). Repeats it if that is safe, for at most `request_timeout`.
    ///
    /// # Errors
    /// If there is no successful response in time.
    pub async fn call<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        self.within(self.settings.request_timeout, self.call_without_limit(call, request)).await
    }

    /// Like [`Client::call`], for calls that may take long. Only finding an endpoint has a time limit.
    ///
    /// # Errors
    /// If there is no successful response.
    pub async fn call_without_limit<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        Ok(self.with_retries(call, request).await?.0)
    }

    /// Makes a call with several responses, and waits for the first. It fails if the member has no leader. Only
    /// finding an endpoint has a time limit.
    ///
    /// # Errors
    /// If there is no response.
    pub async fn stream<Q, A>(
        &self,
        call: &StreamingCall<Q, A>,
        request: Q,
    ) -> Result<Responses<A>, CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        let (first, rest) = self.with_retries(&call.0, request).await?;
        Ok(Responses { first: Some(first), ..rest })
    }

    /// Sends a gRPC request as it is, for proxies: `body` has the framed messages, and the client adds no header.
    /// The response is not checked, and the request only goes to another endpoint if nothing of it was sent.
    ///
    /// # Errors
    /// If no endpoint can be reached, or the connection ends before the response begins.
    pub async fn send_raw(
        &self,
        path: PathAndQuery,
        headers: HeaderMap,
        body: Body,
    ) -> Result<Response<Incoming>, CallError> {
        Ok(self.send(path, headers, body).await?.1)
    }

    /// Limits the time of one or more calls of this client.
    ///
    /// # Errors
    /// Those of `calls`, or [`CallError::Deadline`]. The next call then tries another endpoint, if there is one.
    pub async fn within<T>(
        &self,
        limit: Duration,
        calls: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        timeout(limit, calls).await.unwrap_or_else(|_| {
            let error = CallError::Deadline(self.pool.errors());
            self.pool.fail_over(|_| self.has_alternatives());
            Err(error)
        })
    }

    /// Source: etcd `client/v3/retry_interceptor.go`.
    async fn with_retries<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<(A, Responses<A>), CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        let (length, limit) = (request.encoded_len(), self.settings.max_request_bytes);
        if length > limit {
            let text = format!("trying to send message larger than max ({length} vs. {limit})");
            return Err(Status::resource_exhausted(text).into());
        }
        for _ in 1..MAX_ATTEMPTS {
            let token = self.token.get();
            let error = match self.attempt(call, token.clone(), request.clone()).await {
                Err(error @ CallError::Status(_)) => error,
                outcome => return outcome,
            };
            let may_repeat = (call.kind == Kind::Repeatable && error.is_transient())
                || (self.has_alternatives() && error.says(LEARNER))
                || self.renew_login(token, &error).await?;
            if !may_repeat {
                return Err(error);
            }
            sleep(PAUSE).await;
        }
        self.attempt(call, self.token.get(), request).await
    }

    /// Sends a request once. Returns the first response, and the others.
    pub(crate) async fn attempt<Q, A>(
        &self,
        call: &Call<Q, A>,
        token: Option<HeaderValue>,
        request: Q,
    ) -> Result<(A, Responses<A>), CallError>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut responses = self.open(call, token, stream::iter([request])).await?;
        let first =
            responses.next().await?.ok_or_else(|| Status::unavailable("the server closed the stream"))?;
        if call.kind != Kind::Stream {
            // The status follows the response.
            responses.next().await?;
        }
        Ok((first, responses))
    }

    /// Starts a call, and waits for the headers of its response.
    pub(crate) async fn open<Q, A>(
        &self,
        call: &Call<Q, A>,
        token: Option<HeaderValue>,
        requests: impl Stream<Item = Q> + Send + 'static,
    ) -> Result<Responses<A>, CallError>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut codec = ProstCodec::<Q, A>::default();
        let body = Body::new(EncodeBody::new_client(codec.encoder(), requests.map(Ok), None, None));
        let path = PathAndQuery::from_static(call.path);
        let (connection, response) = self.send(path, headers(call.kind, token), body).await?;
        let (head, body) = response.into_parts();
        let limit = Some(self.settings.max_response_bytes);
        let rest = match Status::from_header_map(&head.headers) {
            None => Streaming::new_response(codec.decoder(), body, head.status, None, limit),
            Some(status) if status.code() == Code::Ok => Streaming::new_empty(codec.decoder(), body),
            Some(status) => return Err(self.failed(&connection, status)),
        };
        Ok(Responses { client: self.clone(), connection, first: None, rest })
    }

    async fn send(
        &self,
        path: PathAndQuery,
        headers: HeaderMap,
        body: Body,
    ) -> Result<(Arc<Connection>, Response<Incoming>), CallError> {
        let mut request = Request::new(body);
        (*request.method_mut(), *request.uri_mut(), *request.headers_mut()) =
            (Method::POST, path.into(), headers);
        let mut unsent = 0;
        loop {
            let connection = self.connection().await?;
            let mut error = match connection.send(request).await {
                Ok(response) => return Ok((connection, response)),
                Err(error) => error,
            };
            let Some(returned) = error.take_message().filter(|_| unsent < MAX_UNSENT) else {
                let status =
                    Status::unavailable(format!("error reading from server: {}", error.into_error()));
                return Err(self.failed(&connection, status));
            };
            (request, unsent) = (returned, unsent + 1);
        }
    }

    /// Returns a connection. With `wait_for_ready`, a program may be started before its cluster.
    pub(crate) async fn connection(&self) -> Result<Arc<Connection>, CallError> {
        if !self.settings.wait_for_ready {
            return self.pool.connection().await.ok_or_else(|| CallError::Unreachable(self.pool.errors()));
        }
        let found = async {
            loop {
                match self.pool.connection().await {
                    Some(connection) => return Ok(connection),
                    None => sleep(BACKOFF).await,
                }
            }
        };
        self.within(self.settings.request_timeout, found).await
    }

    /// Converts the error of a call. If the member is the reason, the next call tries another one.
    fn failed(&self, connection: &Arc<Connection>, status: Status) -> CallError {
        let error = CallError::from(status);
        if error.is_transient() || error.says(LEARNER) {
            self.pool.fail_over(|current| Arc::ptr_eq(current, connection));
        }
        error
    }

    pub(crate) fn has_alternatives(&self) -> bool {
        self.pool.targets().len() > 1
    }
}

impl<A> Responses<A> {
    /// Returns the next response, or `None` at the end. Cancel safety: no response is lost.
    ///
    /// # Errors
    /// If the server ends the call with an error, or the connection fails.
    pub async fn next(&mut self) -> Result<Option<A>, CallError> {
        if let Some(first) = self.first.take() {
            return Ok(Some(first));
        }
        self.rest.message().await.map_err(|status| self.client.failed(&self.connection, status))
    }
}

fn headers(kind: Kind, token: Option<HeaderValue>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert(header::TE, HeaderValue::from_static("trailers"));
    headers.insert("client-api-version", HeaderValue::from_static(API_VERSION));
    if let Some(token) = token {
        headers.insert("token", token);
    }
    if kind == Kind::Stream {
        // The server then ends the stream if it has no leader.
        headers.insert("hasleader", HeaderValue::from_static("true"));
    }
    headers
}
