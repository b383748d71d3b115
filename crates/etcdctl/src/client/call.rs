//! Unary calls and streams.

use std::time::Duration;

use etcd_proto::etcdserverpb::{AuthenticateRequest, AuthenticateResponse};
use etcd_proto::prost::Message;
use http::uri::PathAndQuery;
use tokio::time::{sleep, timeout};
use tonic::client::Grpc;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::transport::Channel;
use tonic::{IntoStreamingRequest, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use super::error::{is_passing, is_unsent, says};
use super::{Call, CallError, Client, Connection, User, calls};

/// The API version that the client sends to the server for its statistics.
const API_VERSION: &str = "3.7";

/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(25);

/// The maximum number of attempts for one request.
const MOST_ATTEMPTS: usize = 100;

impl Client {
    /// Makes a call with the time limit for short commands.
    ///
    /// # Errors
    /// If there is no successful response.
    pub async fn call<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        self.within(self.settings.command_timeout, self.call_without_limit(call, request)).await
    }

    /// Makes a call without a time limit. Only finding a server is limited.
    pub(crate) async fn call_without_limit<Q, A>(&self, call: &Call<Q, A>, request: Q) -> Result<A, CallError>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        self.check_size(&request)?;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let connection = self.ready().await?;
            let status = match self.unary(&connection, call.path, request.clone()).await {
                Ok(response) => return Ok(response),
                Err(status) => status,
            };
            if attempts == MOST_ATTEMPTS
                || !self.prepare_next(&connection, call.is_repeatable, &status).await?
            {
                return Err(status.into());
            }
        }
    }

    /// Logs in if there is a user with a password. Does nothing if authentication is disabled in the cluster.
    ///
    /// # Errors
    /// If the login fails, or there is no response in time.
    pub(crate) async fn login(&self) -> Result<(), CallError> {
        let Some(User::Password { name, password }) = &self.settings.user else { return Ok(()) };
        if name.is_empty() || password.is_empty() {
            return Ok(());
        }
        let request = AuthenticateRequest { name: name.clone(), password: password.clone() };
        let response = async {
            let connection = self.connection().await;
            self.unary(&connection, calls::AUTHENTICATE.path, request).await.map_err(CallError::from)
        };
        let token = match self.within(self.settings.dial_timeout, response).await {
            Ok(response) => Some(token_in(&response)?),
            Err(error) if error.says("authentication is not enabled") => None,
            Err(error) => return Err(error),
        };
        self.state.lock().token = token;
        Ok(())
    }

    /// Opens a stream of responses.
    pub(crate) async fn stream<Q, A>(
        &self,
        path: &'static str,
        requests: impl IntoStreamingRequest<Message = Q>,
    ) -> Result<Streaming<A>, CallError>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let connection = self.ready().await?;
        let mut request = requests.into_streaming_request();
        self.add_metadata(request.metadata_mut());
        // The server then ends the stream if it has no leader.
        request.metadata_mut().insert("hasleader", MetadataValue::from_static("true"));
        let opened = async {
            let mut grpc = self.grpc(&connection.channel).await?;
            grpc.streaming(request, PathAndQuery::from_static(path), ProstCodec::<Q, A>::default()).await
        };
        match opened.await {
            Ok(responses) => Ok(responses.into_inner()),
            Err(status) => {
                self.drop_connection(&connection);
                Err(status.into())
            }
        }
    }

    /// Returns a connection. For callers without a time limit of their own.
    async fn ready(&self) -> Result<Connection, CallError> {
        self.within(self.settings.command_timeout, async { Ok(self.connection().await) }).await
    }

    /// Returns an error if `response` takes longer than `limit`.
    pub(crate) async fn within<T>(
        &self,
        limit: Duration,
        response: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        timeout(limit, response).await.unwrap_or_else(|_| {
            let state = self.state.lock();
            let is_connected = state.connection.is_some();
            Err(CallError::Deadline(if is_connected { Vec::new() } else { state.unreachable.clone() }))
        })
    }

    async fn unary<Q, A>(&self, connection: &Connection, path: &'static str, message: Q) -> Result<A, Status>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut request = Request::new(message);
        self.add_metadata(request.metadata_mut());
        let mut grpc = self.grpc(&connection.channel).await?;
        let response = grpc.unary(request, PathAndQuery::from_static(path), ProstCodec::default()).await?;
        Ok(response.into_inner())
    }

    async fn grpc(&self, channel: &Channel) -> Result<Grpc<Channel>, Status> {
        let mut grpc = Grpc::new(channel.clone()).max_decoding_message_size(self.settings.max_response_bytes);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(grpc)
    }

    /// Adds the auth token and the API version to a request.
    fn add_metadata(&self, metadata: &mut MetadataMap) {
        metadata.insert("client-api-version", MetadataValue::from_static(API_VERSION));
        if let Some(token) = &self.state.lock().token {
            metadata.insert("token", token.clone());
        }
    }

    /// Decides whether a failed request may be sent again. If so, logs in again or drops the connection, as
    /// necessary.
    ///
    /// Source: etcd `client/v3/retry_interceptor.go`.
    async fn prepare_next(
        &self,
        connection: &Connection,
        is_repeatable: bool,
        status: &Status,
    ) -> Result<bool, CallError> {
        let is_login_old =
            says(status, "invalid auth token") || says(status, "revision of auth store is old");
        match &self.settings.user {
            Some(User::Password { .. }) if is_login_old || says(status, "user name is empty") => {
                self.login().await?;
                return Ok(self.state.lock().token.is_some());
            }
            // The user comes from the certificate, and the server determines it again.
            None if is_login_old => {
                sleep(PAUSE).await;
                return Ok(true);
            }
            _ => {}
        }
        let has_others = self.settings.endpoints.len() > 1;
        let may_repeat = (is_repeatable && is_passing(status))
            || is_unsent(status)
            || (has_others && says(status, "rpc not supported for learner"));
        if may_repeat {
            self.drop_connection(connection);
            sleep(PAUSE).await;
        }
        Ok(may_repeat)
    }

    fn check_size(&self, request: &impl Message) -> Result<(), CallError> {
        let (length, limit) = (request.encoded_len(), self.settings.max_request_bytes);
        if length <= limit {
            return Ok(());
        }
        Err(CallError::Local(format!(
            "rpc error: code = ResourceExhausted desc = trying to send message larger than max ({length} vs. {limit})"
        )))
    }
}

fn token_in(response: &AuthenticateResponse) -> Result<MetadataValue<Ascii>, CallError> {
    response.token.parse().map_err(|_| Status::internal("the server gave an unusable token").into())
}
