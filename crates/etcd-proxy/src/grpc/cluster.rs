//! Calls to the members, with the headers of a client and without decoding their messages.

use std::time::Duration;

use bytes::Bytes;
use etcd_clientv3::{Client, Settings};
use etcd_http::FairLimit;
use etcd_proto::prost::Message;
use http::HeaderMap;
use http::uri::PathAndQuery;
use hyper::body::Incoming;
use tonic::{Code, Status};

use super::Body;
use super::frame::{Memory, Messages, decode, encode, one};

/// The time limit for a call that the proxy needs for itself.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The memory for large responses that the proxy has to read completely.
const MAX_RESPONSES: usize = 512 << 20;

/// The members.
pub(super) struct Cluster {
    pub(super) client: Client,
    /// The maximum size of a response.
    pub(super) max_response: usize,
    memory: FairLimit,
}

impl Cluster {
    pub(super) fn new(settings: Settings) -> Self {
        let memory = FairLimit::new(MAX_RESPONSES, Duration::from_secs(1));
        let settings = Settings { request_timeout: CALL_TIMEOUT, ..settings };
        Self { max_response: settings.max_response_bytes, client: Client::new(settings), memory }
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
        let (head, body) = self.client.send_raw(path.clone(), headers.clone(), requests).await?.into_parts();
        if let Some(status) = Status::from_header_map(&head.headers)
            && status.code() != Code::Ok
        {
            return Err(status);
        }
        let memory = Memory::new(self.memory.clone(), None);
        Ok(Messages::new(body, self.max_response, memory))
    }
}
