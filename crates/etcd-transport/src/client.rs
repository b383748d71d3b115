//! Single requests to other members, also before this one belongs to the cluster.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use etcd_membership::{ClusterId, Member};
use etcd_tls::Tls;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::Full;
use hyper::body::Incoming;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::exchange::{Exchange, ExchangeError, host};
use crate::identity::{CLUSTER_ID, insert, text};
use crate::net::Connector;
use crate::same_cluster;
use crate::url::{PeerUrl, UrlError};

/// The maximum size of a response. It is enough for several thousand members.
const BODY_LIMIT: usize = 1 << 20;

/// The error of a request to another member.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FetchError {
    /// The URL is invalid.
    #[error("{0}")]
    Url(UrlError),
    /// There was no response. The reason is a short text such as `connection refused`.
    #[error("could not ask {url}: {reason}")]
    Unreachable {
        /// The URL.
        url: String,
        /// The reason.
        reason: String,
    },
    /// The response is an error, or cannot be decoded.
    #[error("could not understand the response of {url}: {reason}")]
    Reply {
        /// The URL.
        url: String,
        /// The reason.
        reason: String,
    },
}

/// The response of `/version`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions {
    /// The server version, `major.minor.patch`.
    #[serde(rename = "etcdserver")]
    pub server: String,
    /// The cluster version, or `not_decided`.
    #[serde(rename = "etcdcluster")]
    pub cluster: String,
    /// The version of the storage schema, or `unknown`. Older members do not send it.
    #[serde(default)]
    pub storage: String,
    /// The real version of the program. The reported server version may be lower. Go's etcd has no such field.
    #[serde(rename = "program", default)]
    pub own: String,
}

/// Sends requests to members at their peer URLs. Each request uses a new connection.
#[derive(Debug, Clone, Default)]
pub struct PeerClient {
    tls: Option<Arc<Tls>>,
    local_address: Option<IpAddr>,
    cluster: Option<ClusterId>,
}

impl PeerClient {
    /// Creates a client. Without `tls` it cannot use https URLs.
    pub fn new(tls: Option<Arc<Tls>>) -> Self {
        Self { tls, local_address: None, cluster: None }
    }

    /// Sets the local address of connections. Without it, the operating system selects one.
    #[must_use]
    pub fn with_local_address(self, local_address: Option<IpAddr>) -> Self {
        Self { local_address, ..self }
    }

    /// Sets the cluster of the caller. Requests then contain its id, and a response of another cluster is an error. Only
    /// [`PeerClient::fetch_members`] still accepts it.
    #[must_use]
    pub fn with_cluster(self, cluster: ClusterId) -> Self {
        Self { cluster: Some(cluster), ..self }
    }

    /// Returns the id and the members of the cluster that the member at `url` belongs to.
    ///
    /// # Errors
    /// If there is no valid response. Except for an invalid URL, the caller can try again.
    pub async fn fetch_members(
        &self,
        url: &str,
        patience: Duration,
    ) -> Result<(ClusterId, Vec<Member>), FetchError> {
        let (headers, body) = self.of_any_cluster().get(url, "/members", patience).await?;
        let invalid = |reason: String| FetchError::Reply { url: url.to_owned(), reason };
        let members = serde_json::from_slice::<Option<Vec<Member>>>(&body)
            .map_err(|error| invalid(error.to_string()))?
            .unwrap_or_default();
        let cluster = text(&headers, &CLUSTER_ID)
            .and_then(|id| id.parse().ok())
            .ok_or_else(|| invalid("no cluster id in the response".to_owned()))?;
        Ok((cluster, members))
    }

    /// Returns the versions of the member at `url`.
    ///
    /// # Errors
    /// If there is no valid response. Except for an invalid URL, the caller can try again.
    pub async fn fetch_version(&self, url: &str, patience: Duration) -> Result<Versions, FetchError> {
        let (_, body) = self.get(url, "/version", patience).await?;
        serde_json::from_slice(&body)
            .map_err(|error| FetchError::Reply { url: url.to_owned(), reason: error.to_string() })
    }

    /// Returns whether the cluster of the member at `url` is being downgraded. Members before 3.5 do not
    /// support this request.
    ///
    /// # Errors
    /// If there is no valid response. Except for an invalid URL, the caller can try again.
    pub async fn fetch_downgrade_enabled(&self, url: &str, patience: Duration) -> Result<bool, FetchError> {
        let (_, body) = self.get(url, "/downgrade/enabled", patience).await?;
        match body.trim_ascii() {
            b"true" => Ok(true),
            b"false" => Ok(false),
            _ => Err(FetchError::Reply { url: url.to_owned(), reason: "neither true nor false".to_owned() }),
        }
    }

    /// Returns this client without the id of its cluster.
    pub(crate) fn of_any_cluster(&self) -> Self {
        Self { cluster: None, ..self.clone() }
    }

    async fn get(&self, url: &str, path: &str, patience: Duration) -> Result<(HeaderMap, Bytes), FetchError> {
        self.ask(url, path, Bytes::new(), patience).await
    }

    fn connector(&self, patience: Duration) -> Connector {
        Connector {
            tls: self.tls.clone(),
            local_address: self.local_address,
            dial_timeout: patience,
            write_timeout: patience,
        }
    }

    /// Sends a GET request with a body, which some of etcd's endpoints need.
    pub(crate) async fn ask(
        &self,
        url: &str,
        path: &str,
        question: Bytes,
        patience: Duration,
    ) -> Result<(HeaderMap, Bytes), FetchError> {
        let peer = PeerUrl::parse(url).map_err(FetchError::Url)?;
        let mut request = Request::new(Full::new(question));
        *request.uri_mut() = path.parse().unwrap_or_default();
        let exchange = async {
            let (mut exchange, response) = self.send(&peer, request, patience).await?;
            if response.status() != StatusCode::OK {
                return Err(exchange.rejection(response).await);
            }
            let (head, body) = response.into_parts();
            Ok((head.headers, exchange.read(body, BODY_LIMIT).await?))
        };
        match timeout(patience, exchange).await {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(error @ (ExchangeError::Dial(_) | ExchangeError::Http(_)))) => {
                Err(FetchError::Unreachable { url: url.to_owned(), reason: error.to_string() })
            }
            Ok(Err(error)) => Err(FetchError::Reply { url: url.to_owned(), reason: error.to_string() }),
            Err(_) => {
                let reason = ExchangeError::Timeout.to_string();
                Err(FetchError::Unreachable { url: url.to_owned(), reason })
            }
        }
    }

    /// Sends `request` on a new connection, and returns the connection and the start of the response.
    pub(crate) async fn send(
        &self,
        url: &PeerUrl,
        mut request: Request<Full<Bytes>>,
        patience: Duration,
    ) -> Result<(Exchange<Full<Bytes>>, Response<Incoming>), ExchangeError> {
        host(request.headers_mut(), url);
        if let Some(cluster) = self.cluster {
            insert(request.headers_mut(), CLUSTER_ID, &cluster.to_string());
        }
        let mut exchange = Exchange::open(&self.connector(patience), url).await?;
        let response = exchange.send(request).await?;
        if let Some(cluster) = self.cluster {
            same_cluster::check(cluster, response.headers())?;
        }
        Ok((exchange, response))
    }
}
