//! Sends requests about leases to the leader, over connections that are reused.

use std::collections::HashMap;
use std::sync::Arc;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_proto::etcdserverpb::{
    LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use etcd_proto::leasepb::{LeaseInternalRequest, LeaseInternalResponse};
use etcd_proto::prost::Message;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, StatusCode};
use http_body_util::Full;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::yield_now;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use super::batch::{self, Batches};
use super::{BATCH, BYTES, INTERNAL, LeaderLeaseError, PROTOBUF, RENEW, RESPONSE_LIMIT};
use crate::Transport;
use crate::exchange::{Exchange, ExchangeError, request};
use crate::shared::Shared;
use crate::url::{PeerUrl, UrlError};

/// The maximum number of open requests. Further ones wait.
const QUESTIONS: usize = 64;

/// Sends requests about leases to other members. Clones share their connections.
#[derive(Clone)]
pub struct LeaseClient(Arc<Inner>);

struct Inner {
    shared: Arc<Shared>,
    permits: Semaphore,
    batches: Batches,
    /// Idle connections of each thread. A connection is only reused on the thread whose runtime it belongs
    /// to, which avoids wake-ups of other threads. There are at most [`QUESTIONS`] on each thread.
    idle: Mutex<HashMap<ThreadId, Vec<IdleConnection>>>,
}

type Connection = Exchange<Full<Bytes>>;

struct IdleConnection {
    url: String,
    connection: Connection,
}

/// The error of a request about a lease.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LeaseRequestError {
    /// The URL is invalid.
    #[error(transparent)]
    Url(UrlError),
    /// The member cannot respond.
    #[error(transparent)]
    Refused(LeaderLeaseError),
    /// There was no valid response.
    #[error("{0}")]
    Failed(String),
}

impl Transport {
    /// Creates a client for requests about leases.
    pub fn lease_client(&self) -> LeaseClient {
        LeaseClient(Arc::new(Inner {
            shared: Arc::clone(&self.inner.shared),
            permits: Semaphore::new(QUESTIONS),
            batches: Batches::new(),
            idle: Mutex::default(),
        }))
    }
}

impl LeaseClient {
    /// Requests the member at `url` to renew a lease. Returns the new remaining time in seconds.
    ///
    /// # Errors
    /// If there was no valid response. The lease may be renewed nevertheless.
    pub async fn renew(&self, url: &str, id: i64, patience: Duration) -> Result<i64, LeaseRequestError> {
        let began = Instant::now();
        let (sender, ttl) = oneshot::channel();
        if let Some(permit) = self.0.batches.add(url, (id, sender)) {
            tokio::spawn(self.clone().send_batch(url.to_owned(), patience, permit));
        }
        let in_batch = timeout(patience, ttl).await.map_err(|_| failed(&ExchangeError::Timeout))?;
        match in_batch {
            Ok(ttl) => Ok(ttl),
            Err(_not_renewed) => self.renew_alone(url, id, patience.saturating_sub(began.elapsed())).await,
        }
    }

    async fn send_batch(self, url: String, patience: Duration, _permit: OwnedSemaphorePermit) {
        // The other tasks that are ready add their renewals first.
        yield_now().await;
        let renewals = self.0.batches.take(&url);
        if renewals.len() < 2 {
            return;
        }
        let ids = batch::encode(renewals.iter().map(|(id, _)| *id));
        // If this connection hangs, the single requests still have most of the time.
        let ttls = match timeout(patience / 4, self.exchange(&url, BATCH, ids)).await {
            Ok(Ok(body)) => batch::decode(&body).filter(|ttls| ttls.len() == renewals.len()),
            // The single requests report the error, unless only this route is missing.
            Ok(Err(_)) | Err(_) => None,
        };
        let Some(ttls) = ttls else {
            debug!(url, "the leader did not renew a batch of leases; sending them one by one");
            return self.0.batches.pause();
        };
        for ((_, sender), ttl) in renewals.into_iter().zip(ttls).filter(|(_, ttl)| *ttl > 0) {
            let _caller_is_gone = sender.send(ttl);
        }
    }

    /// Like [`LeaseClient::renew`], but the renewal is never part of a batch.
    ///
    /// # Errors
    /// The errors of [`LeaseClient::renew`].
    pub async fn renew_alone(
        &self,
        url: &str,
        id: i64,
        patience: Duration,
    ) -> Result<i64, LeaseRequestError> {
        let question = LeaseKeepAliveRequest { id }.encode_to_vec();
        let response: LeaseKeepAliveResponse = self.ask(url, RENEW, question.into(), patience).await?;
        if response.id != id {
            return Err(LeaseRequestError::Failed("lease: renew id mismatch".to_owned()));
        }
        Ok(response.ttl)
    }

    /// Requests the remaining time of a lease from the member at `url`, without its keys.
    ///
    /// # Errors
    /// If there was no valid response.
    pub async fn time_to_live(
        &self,
        url: &str,
        id: i64,
        patience: Duration,
    ) -> Result<LeaseTimeToLiveResponse, LeaseRequestError> {
        let lease_time_to_live_request = Some(LeaseTimeToLiveRequest { id, keys: false });
        let question = LeaseInternalRequest { lease_time_to_live_request };
        let response: LeaseInternalResponse =
            self.ask(url, INTERNAL, question.encode_to_vec().into(), patience).await?;
        response
            .lease_time_to_live_response
            .filter(|found| found.id == id)
            .ok_or_else(|| LeaseRequestError::Failed("lease: TTL id mismatch".to_owned()))
    }

    async fn ask<M: Message + Default>(
        &self,
        url: &str,
        path: &'static str,
        question: Bytes,
        patience: Duration,
    ) -> Result<M, LeaseRequestError> {
        // A separate task does this. A caller is not polled while its client does not read, and would keep its permit.
        let (client, url) = (self.clone(), url.to_owned());
        let exchange = async move { timeout(patience, client.exchange(&url, path, question)).await };
        let finished =
            AbortOnDropHandle::new(tokio::spawn(exchange)).await.map_err(|error| failed(&error))?;
        let bytes = finished.map_err(|_| failed(&ExchangeError::Timeout))??;
        M::decode(bytes).map_err(|error| failed(&error))
    }

    async fn exchange(&self, url: &str, path: &str, question: Bytes) -> Result<Bytes, LeaseRequestError> {
        let _permit = self.0.permits.acquire().await.map_err(|error| failed(&error))?;
        let target = PeerUrl::parse(url).map_err(LeaseRequestError::Url)?;
        // The leader closes idle connections after some time. So if an idle connection fails, this is not an
        // error of the leader, and the next connection is tried.
        while let Some(connection) = self.0.take(url) {
            match self.once(connection, &target, path, question.clone()).await {
                Err(AskError::Connection(_)) => {}
                Err(AskError::Reply(error)) => return Err(error),
                Ok(response) => return Ok(response),
            }
        }
        // Boxed, because the state of a TLS handshake would otherwise be copied with each request.
        let connection = Box::pin(Exchange::open(&self.0.shared.connector(), &target))
            .await
            .map_err(|error| failed(&error))?;
        match self.once(connection, &target, path, question).await {
            Err(AskError::Connection(error)) => Err(failed(&error)),
            Err(AskError::Reply(error)) => Err(error),
            Ok(response) => Ok(response),
        }
    }

    async fn once(
        &self,
        mut connection: Connection,
        url: &PeerUrl,
        path: &str,
        question: Bytes,
    ) -> Result<Bytes, AskError> {
        let mut request = request(&self.0.shared, Method::POST, url, path, Full::new(question));
        let content_type = if path == BATCH { BYTES } else { PROTOBUF };
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
        let (head, body) = connection.send(request).await.map_err(AskError::Connection)?.into_parts();
        let body = connection.read(body, RESPONSE_LIMIT).await.map_err(AskError::Connection)?;
        if connection.is_open() {
            self.0.keep(url.as_str(), connection);
        }
        match head.status {
            StatusCode::OK => Ok(body),
            status => Err(AskError::Reply(error_from_response(status, &body))),
        }
    }
}

enum AskError {
    Connection(ExchangeError),
    Reply(LeaseRequestError),
}

impl Inner {
    /// Returns an idle connection to this URL. Connections to other URLs belong to former leaders and are
    /// closed.
    fn take(&self, url: &str) -> Option<Connection> {
        let mut idle = self.idle.lock();
        let kept = idle.get_mut(&thread::current().id())?;
        let url = url.trim_end_matches('/');
        while let Some(last) = kept.pop() {
            if last.url == url {
                return Some(last.connection);
            }
        }
        None
    }

    fn keep(&self, url: &str, connection: Connection) {
        let mut idle = self.idle.lock();
        let kept = idle.entry(thread::current().id()).or_default();
        if kept.len() < QUESTIONS {
            kept.push(IdleConnection { url: url.to_owned(), connection });
        }
    }
}

fn error_from_response(status: StatusCode, said: &[u8]) -> LeaseRequestError {
    let said = String::from_utf8_lossy(said);
    let said = said.trim_end();
    let error = match status {
        StatusCode::NOT_FOUND if said == LeaderLeaseError::NotFound.to_string() => LeaderLeaseError::NotFound,
        StatusCode::REQUEST_TIMEOUT => LeaderLeaseError::Behind,
        _ if said == LeaderLeaseError::NotPrimary.to_string() => LeaderLeaseError::NotPrimary,
        _ => {
            let said: String = said.chars().take(200).collect();
            return LeaseRequestError::Failed(format!("unexpected response {status}: {said}"));
        }
    };
    LeaseRequestError::Refused(error)
}

fn failed(error: &dyn std::error::Error) -> LeaseRequestError {
    LeaseRequestError::Failed(error.to_string())
}
