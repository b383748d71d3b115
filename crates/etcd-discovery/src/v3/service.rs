//! Requests to the etcd cluster that is the service, and the meaning of their errors.

use std::time::Duration;

use etcd_clientv3::{Call, CallError, Client, Code, Settings};
use etcd_proto::etcdserverpb::WatchCreateRequest;
use etcd_proto::prost::Message;

use super::V3Options;
use super::address::url_of;
use crate::error::{DiscoveryError, shorten};
use crate::retry::Failure;

/// Maximum size of a response, in bytes; enough for ten thousand members.
const MAX_RESPONSE: usize = 4 << 20;

/// A cluster with one or more endpoints.
pub(super) struct Service {
    client: Client,
    /// All endpoints, for the log.
    pub(super) address: String,
    is_logged_in: bool,
}

impl Service {
    pub(super) fn new(options: &V3Options) -> Result<Self, DiscoveryError> {
        let url = |endpoint: &String| url_of(endpoint.trim(), options.tls.is_some());
        let urls = options.endpoints.iter().map(url).collect::<Result<Vec<_>, _>>()?;
        if urls.is_empty() {
            return Err(DiscoveryError::InvalidUrl {
                url: String::new(),
                reason: "no endpoint is given".to_owned(),
            });
        }
        let address = urls.join(",");
        let client = Client::new(Settings {
            tls: options.tls.clone(),
            user: options.user.clone(),
            // Discovery logs each failure, and has its own backoff.
            wait_for_ready: false,
            dial_timeout: options.dial_timeout,
            login_timeout: options.request_timeout,
            request_timeout: options.request_timeout,
            keepalive_time: Some(options.keepalive_time),
            keepalive_timeout: options.keepalive_timeout,
            max_response_bytes: MAX_RESPONSE,
            ..Settings::new(urls)
        });
        Ok(Self { client, address, is_logged_in: false })
    }

    /// Makes a call. Logs in before the first one, so that the user of a certificate is never used instead.
    pub(super) async fn call<Q, A>(&mut self, call: &Call<Q, A>, request: Q) -> Result<A, Failure>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        if !self.is_logged_in {
            self.client.login().await?;
            self.is_logged_in = true;
        }
        Ok(Box::pin(self.client.call(call, request)).await?)
    }

    /// Waits for the first event, for the end of the watcher, or until `limit` has passed. In each case, the caller
    /// reads the state again.
    pub(super) async fn watch(&self, request: WatchCreateRequest, limit: Duration) -> Result<(), Failure> {
        let first_event = async { self.client.watch(request).await?.next().await };
        match tokio::time::timeout(limit, Box::pin(first_event)).await {
            Ok(Err(CallError::WatchCanceled(reason))) if reason.contains("permission denied") => {
                Err(DiscoveryError::Refused { message: shorten(&reason) }.into())
            }
            _ => Ok(()),
        }
    }
}

impl From<CallError> for Failure {
    fn from(error: CallError) -> Self {
        let (code, message) = match &error {
            CallError::Status(status) => (status.code(), shorten(status.message())),
            CallError::Unreachable(errors) => {
                let reasons: Vec<_> = errors.iter().map(|error| shorten(&error.to_string())).collect();
                (error.code(), reasons.join("; "))
            }
            _ => (error.code(), error.to_string()),
        };
        match code {
            Code::InvalidArgument | Code::PermissionDenied => DiscoveryError::Refused { message }.into(),
            Code::Unimplemented | Code::OutOfRange => DiscoveryError::BadEndpoint { reason: message }.into(),
            _ if message.contains("message larger than max") => {
                DiscoveryError::BadEndpoint { reason: message }.into()
            }
            _ => Self::Temporary(message),
        }
    }
}
