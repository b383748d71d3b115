//! The client of the etcd cluster that stores the tokens. The cluster must serve the v2 keys API.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use http::Method;
use url::form_urlencoded::Serializer;

/// The time limit for requests that do not wait.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum size of a response that is read completely.
const MAX_RESPONSE: usize = 4 << 20;

/// The error of a request to the storage.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The HTTP client cannot be created.
    #[error("cannot set up the HTTP client of the storage")]
    Client(#[source] reqwest::Error),
    /// There are no endpoints.
    #[error("no endpoint of the storage is given")]
    NoEndpoint,
    /// The last endpoint has failed.
    #[error("the storage does not respond")]
    Unreachable(#[source] reqwest::Error),
    /// The TLS connection to the last endpoint has failed.
    #[error("the storage does not respond: {0}")]
    Tls(String),
    /// The response is too large.
    #[error("the response of the storage is too large")]
    TooLarge,
}

impl StorageError {
    fn unreachable(error: reqwest::Error) -> Self {
        etcd_tls::describe(&error).map_or(Self::Unreachable(error), Self::Tls)
    }
}

/// The client of the storage. Clones are cheap.
#[derive(Debug, Clone)]
pub struct Storage {
    client: reqwest::Client,
    endpoints: Arc<[String]>,
    /// The endpoint that responded last.
    current: Arc<AtomicUsize>,
}

/// A complete response.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: http::StatusCode,
    pub(crate) headers: http::HeaderMap,
    pub(crate) body: Vec<u8>,
}

/// A request to `/v2/keys`.
#[derive(Debug, Clone)]
pub(crate) struct Request<'a> {
    pub(crate) method: Method,
    /// The path below `/v2/keys`, beginning with a slash.
    pub(crate) key: &'a str,
    pub(crate) query: Vec<(&'a str, String)>,
    pub(crate) form: Vec<(&'a str, String)>,
}

impl<'a> Request<'a> {
    pub(crate) fn get(key: &'a str) -> Self {
        Self { method: Method::GET, key, query: Vec::new(), form: Vec::new() }
    }

    pub(crate) fn put(key: &'a str, form: Vec<(&'a str, String)>) -> Self {
        Self { method: Method::PUT, key, query: Vec::new(), form }
    }

    pub(crate) fn query(mut self, name: &'a str, value: impl Into<String>) -> Self {
        self.query.push((name, value.into()));
        self
    }
}

impl Storage {
    /// Creates a client for the cluster at these URLs, such as `http://127.0.0.1:2379`. The system's
    /// certificates are trusted for `https` URLs.
    ///
    /// # Errors
    /// If there are no endpoints, or TLS cannot be configured.
    pub fn new(endpoints: impl IntoIterator<Item = String>) -> Result<Self, StorageError> {
        Self::made(endpoints, None)
    }

    /// Creates a client with this TLS configuration.
    ///
    /// # Errors
    /// If there are no endpoints, or TLS cannot be configured.
    pub fn with_tls(
        endpoints: impl IntoIterator<Item = String>,
        tls: rustls::ClientConfig,
    ) -> Result<Self, StorageError> {
        Self::made(endpoints, Some(tls))
    }

    fn made(
        endpoints: impl IntoIterator<Item = String>,
        tls: Option<rustls::ClientConfig>,
    ) -> Result<Self, StorageError> {
        let endpoints: Arc<[String]> =
            endpoints.into_iter().map(|url| url.trim_end_matches('/').to_owned()).collect();
        if endpoints.is_empty() {
            return Err(StorageError::NoEndpoint);
        }
        // This fails if the process already has a default provider, which can be used as well.
        let _already = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let builder = match tls {
            Some(tls) => reqwest::Client::builder().tls_backend_preconfigured(tls),
            None => reqwest::Client::builder(),
        };
        let client = builder
            .connect_timeout(CONNECT_TIMEOUT)
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(StorageError::Client)?;
        Ok(Self { client, endpoints, current: Arc::default() })
    }

    /// Sends a request and reads the complete response.
    pub(crate) async fn ask(&self, request: &Request<'_>) -> Result<Reply, StorageError> {
        let mut response = self.send(request, Some(TIMEOUT)).await?;
        let (status, headers) = (response.status(), response.headers().clone());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(StorageError::Unreachable)? {
            if body.len() + chunk.len() > MAX_RESPONSE {
                return Err(StorageError::TooLarge);
            }
            body.extend_from_slice(&chunk);
        }
        Ok(Reply { status, headers, body })
    }

    /// Sends a request. The body of the response is not read yet. A write is only repeated at the next
    /// endpoint if no connection could be opened, so that it is not executed twice.
    pub(crate) async fn send(
        &self,
        request: &Request<'_>,
        timeout: Option<Duration>,
    ) -> Result<reqwest::Response, StorageError> {
        let first = self.current.load(Ordering::Relaxed);
        let mut last = None;
        for step in 0..self.endpoints.len() {
            let at = (first + step) % self.endpoints.len();
            match self.build(&self.endpoints[at], request, timeout).send().await {
                Ok(response) => {
                    self.current.store(at, Ordering::Relaxed);
                    return Ok(response);
                }
                Err(error) if error.is_connect() || request.method == Method::GET => last = Some(error),
                Err(error) => return Err(StorageError::unreachable(error)),
            }
        }
        Err(last.map_or(StorageError::NoEndpoint, StorageError::unreachable))
    }

    fn build(
        &self,
        endpoint: &str,
        request: &Request<'_>,
        timeout: Option<Duration>,
    ) -> reqwest::RequestBuilder {
        let mut url = format!("{endpoint}/v2/keys{}", request.key);
        if !request.query.is_empty() {
            url.push('?');
            url += &encode(&request.query);
        }
        let mut builder = self.client.request(request.method.clone(), url);
        if !request.form.is_empty() {
            builder = builder
                .header(http::header::CONTENT_TYPE, "application/x-www-form-urlencoded")
                .body(encode(&request.form));
        }
        match timeout {
            Some(timeout) => builder.timeout(timeout),
            None => builder,
        }
    }
}

fn encode(fields: &[(&str, String)]) -> String {
    Serializer::new(String::new()).extend_pairs(fields).finish()
}
