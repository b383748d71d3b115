//! Reads and writes of keys.

use std::sync::atomic::{AtomicI64, Ordering};

use bytes::Bytes;
use etcd_proto::etcdserverpb::{LeaseRevokeResponse, RangeRequest, RangeResponse};
use etcd_proto::prost::Message;
use futures_util::StreamExt as _;
use http::{HeaderMap, Response};
use tonic::Status;

use super::Body;
use super::cache::{Span, Writes};
use super::call::{Call, has_credentials};
use super::frame::{decode, encode, one, reply, reply_stream};
use super::namespace::{Enter, Leave};
use super::service::Proxy;

/// The number of attempts for each member to find a response that is new enough.
///
/// # Source
/// etcd `client/v3/ordering/util.go`.
const ATTEMPTS: usize = 5;

const RANGE: &str = "/etcdserverpb.KV/Range";

/// The order of responses, for `--experimental-serializable-ordering`: no response is older than an earlier one.
#[derive(Debug, Default)]
pub(super) struct Order {
    pub(super) is_enabled: bool,
    /// The newest revision in a response.
    newest: AtomicI64,
}

impl Order {
    pub(super) fn new(is_enabled: bool) -> Self {
        Self { is_enabled, ..Self::default() }
    }
}

impl Proxy {
    /// Handles a range, if possible from the cache.
    pub(super) async fn range(&self, mut call: Call) -> Result<Response<Body>, Status> {
        let message = call.requests.expect().await?;
        let mut request: RangeRequest = decode(message.clone())?;
        if let Some(leasing) = &self.leasing
            && let Some(response) = leasing.read(&call, &request).await
        {
            return Ok(reply(response));
        }
        if !request.serializable && self.namespace.is_empty() && !self.order.is_enabled {
            return self.forward_message(&call, &message).await;
        }
        request.enter(&self.namespace)?;
        let message = encode(&request);
        // A cached response is for clients without a user. A member checks the permissions of all others.
        let may_be_cached = request.serializable && !self.order.is_enabled && !has_credentials(&call.headers);
        if !may_be_cached {
            let response = self.read(&call, &message).await?;
            return Ok(reply(self.leave::<RangeResponse>(response)?));
        }
        if let Some(response) = self.cache.get(&message) {
            return Ok(reply(response));
        }
        let response = self.read(&call, &message).await?;
        let revision = revision(&response);
        let response = self.leave::<RangeResponse>(response)?;
        let span = Span { key: request.key, end: request.range_end };
        self.cache.insert(message, span, revision, response.clone());
        Ok(reply(response))
    }

    /// Makes a call that may change keys, and removes them from the cache.
    pub(super) async fn write<Q, A>(&self, mut call: Call) -> Result<Response<Body>, Status>
    where
        Q: Message + Default + Enter + Writes,
        A: Message + Default + Leave,
    {
        let mut message = call.requests.expect().await?;
        let mut request: Q = decode(message.clone())?;
        // The keys as the client knows them.
        let asked = self.leasing.as_ref().map(|leasing| (leasing, written(&request)));
        if !self.namespace.is_empty() {
            request.enter(&self.namespace)?;
            message = encode(&request);
        }
        let spans = written(&request);
        if spans.is_empty() {
            // A transaction that only reads.
            let response = self.read(&call, &message).await?;
            return Ok(reply(self.leave::<A>(response)?));
        }
        let response = match asked.zip(request.into_operation()) {
            Some(((leasing, asked), operation)) => leasing.write(&call, &message, &operation, &asked).await,
            None => self.cluster.unary(&call.path, &call.headers, &message).await,
        };
        let revision = response.as_ref().map_or(0, revision);
        self.cache.invalidate(&spans, revision);
        self.order.newest.fetch_max(revision, Ordering::Relaxed);
        Ok(reply(self.leave::<A>(response?)?))
    }

    /// Makes another call with keys. It can have several responses.
    pub(super) async fn convert<Q, A>(&self, mut call: Call) -> Result<Response<Body>, Status>
    where
        Q: Message + Default + Enter,
        A: Message + Default + Leave + 'static,
    {
        let mut request: Q = decode(call.requests.expect().await?)?;
        request.enter(&self.namespace)?;
        let responses = self.cluster.open(&call.path, &call.headers, one(&encode(&request))).await?;
        let proxy = self.clone();
        Ok(reply_stream(responses.into_stream().map(move |response| proxy.leave::<A>(response?))))
    }

    /// Waits for the newest revision, so that no response is older than those before a restart of the proxy.
    pub(super) async fn read_newest(&self, headers: &HeaderMap) -> Result<(), Status> {
        let request = RangeRequest { key: "_".into(), keys_only: true, ..RangeRequest::default() };
        let path = http::uri::PathAndQuery::from_static(RANGE);
        let response = self.cluster.unary(&path, headers, &encode(&request)).await?;
        self.order.newest.fetch_max(revision(&response), Ordering::Relaxed);
        Ok(())
    }

    /// Makes a call that only reads. If the response is too old, asks the next member.
    async fn read(&self, call: &Call, message: &[u8]) -> Result<Bytes, Status> {
        if !self.order.is_enabled {
            return self.cluster.unary(&call.path, &call.headers, message).await;
        }
        let newest = self.order.newest.load(Ordering::Relaxed);
        for _ in 0..ATTEMPTS * self.cluster.client.endpoints().len() {
            let response = self.cluster.unary(&call.path, &call.headers, message).await?;
            let revision = revision(&response);
            if revision >= newest {
                self.order.newest.fetch_max(revision, Ordering::Relaxed);
                return Ok(response);
            }
        }
        Err(Status::unknown(
            "etcdclient: no cluster members have a revision higher than the previously received revision",
        ))
    }

    /// Removes the namespace from the keys of an encoded response.
    fn leave<A: Message + Default + Leave>(&self, response: Bytes) -> Result<Bytes, Status> {
        if self.namespace.is_empty() {
            return Ok(response);
        }
        let mut response: A = decode(response)?;
        response.leave(&self.namespace);
        Ok(encode(&response))
    }
}

fn written(request: &impl Writes) -> Vec<Span> {
    let mut spans = Vec::new();
    request.spans(&mut spans);
    spans
}

/// Returns the revision in the header of an encoded response.
pub(super) fn revision(response: &Bytes) -> i64 {
    // All responses have the header in the same field. This message has no others.
    let header = LeaseRevokeResponse::decode(response.clone()).ok().and_then(|response| response.header);
    header.map_or(0, |header| header.revision)
}
