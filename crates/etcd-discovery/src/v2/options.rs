//! Options of a v2 discovery service.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use etcd_tls::Tls;

use super::http::without_password;
use crate::sleeper::{Sleeper, TokioSleeper};

/// Options of a v2 discovery service.
#[derive(Clone)]
#[non_exhaustive]
pub struct V2Options {
    /// `--discovery`: the URL of the token, used unchanged, because member ids are derived from its text.
    pub url: String,
    /// `--discovery-proxy`: an HTTP proxy, with or without `http://`. Proxies from the
    /// environment are not used.
    pub proxy: Option<String>,
    /// Trusted CAs and client certificate for `https`. If `None`, the certificates of the system are trusted.
    pub tls: Option<Arc<Tls>>,
    /// Maximum duration of one request with its redirects. etcd: 5 s.
    pub request_timeout: Duration,
    /// Maximum duration of one wait for changes. After that, the members are read again. etcd: unlimited.
    pub wait_timeout: Duration,
    /// Waits between attempts.
    pub sleeper: Arc<dyn Sleeper>,
}

impl V2Options {
    /// Returns options for this URL, without a proxy, with etcd's limits.
    pub fn new(url: &str) -> Self {
        Self {
            url: url.to_owned(),
            proxy: None,
            tls: None,
            request_timeout: Duration::from_secs(5),
            wait_timeout: Duration::from_secs(60),
            sleeper: Arc::new(TokioSleeper),
        }
    }
}

/// Shows no passwords.
impl fmt::Debug for V2Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("V2Options").field("url", &without_password(&self.url)).finish_non_exhaustive()
    }
}
