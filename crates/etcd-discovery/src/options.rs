//! Options of a discovery service.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::sleeper::{RealPauses, Sleeper};

/// Options of a v2 discovery service.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct V2Options {
    /// `--discovery`: the URL of the token, used unchanged, because member ids are derived from its text.
    pub url: String,
    /// `--discovery-proxy`: an HTTP proxy, with or without `http://`; may be empty. Proxies from the
    /// environment are not used.
    pub proxy: Password,
    /// Trusted CAs and client certificate for `https`. If `None`, `https` URLs are refused.
    pub tls: Option<Arc<rustls::ClientConfig>>,
    /// Maximum duration of one request with its redirects. etcd: 5 s.
    pub request_timeout: Duration,
    /// Maximum duration of one wait for changes. After that, the members are read again. etcd: unlimited.
    pub wait_timeout: Duration,
    /// Waits between attempts.
    pub pauses: Arc<dyn Sleeper>,
}

impl V2Options {
    /// Returns options for this URL, without proxy and TLS, with etcd's limits.
    pub fn new(url: &str) -> Self {
        Self {
            url: url.to_owned(),
            proxy: Password::default(),
            tls: None,
            request_timeout: Duration::from_secs(5),
            wait_timeout: Duration::from_secs(60),
            pauses: Arc::new(RealPauses),
        }
    }
}

/// Options of a v3 discovery service, which is an etcd cluster.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct V3Options {
    /// `--discovery-token`: identifies the new cluster; member ids are derived from it.
    pub token: String,
    /// `--discovery-endpoints`: `host:port`, `http://host:port` or `https://host:port`.
    pub endpoints: Vec<String>,
    /// Trusted CAs and client certificate. Endpoints with `https` need it; endpoints without a scheme use it
    /// if it is set.
    pub tls: Option<Arc<rustls::ClientConfig>>,
    /// `--discovery-user`; may be empty.
    pub user: String,
    /// `--discovery-password`.
    pub password: Password,
    /// `--discovery-dial-timeout`: maximum time for connecting to one endpoint.
    pub dial_timeout: Duration,
    /// `--discovery-request-timeout`: maximum duration of one request.
    pub request_timeout: Duration,
    /// `--discovery-keepalive-time`: time between two pings. At least 10 s are used, as in gRPC: servers
    /// close the connection if a client pings more often.
    pub keepalive_time: Duration,
    /// `--discovery-keepalive-timeout`: maximum time for the answer to a ping.
    pub keepalive_timeout: Duration,
    /// Maximum duration of one wait for changes. After that, the members are read again. etcd: unlimited.
    pub wait_timeout: Duration,
    /// Waits between attempts.
    pub pauses: Arc<dyn Sleeper>,
}

impl V3Options {
    /// Returns options for these endpoints, without TLS and user, with etcd's limits.
    pub fn new(token: &str, endpoints: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            token: token.to_owned(),
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            tls: None,
            user: String::new(),
            password: Password::default(),
            dial_timeout: Duration::from_secs(2),
            request_timeout: Duration::from_secs(5),
            keepalive_time: Duration::from_secs(2),
            keepalive_timeout: Duration::from_secs(6),
            wait_timeout: Duration::from_secs(60),
            pauses: Arc::new(RealPauses),
        }
    }
}

/// A text that debug output does not show.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Password(String);

impl Password {
    /// Creates a password from a text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "\"\"" } else { "\"***\"" })
    }
}
