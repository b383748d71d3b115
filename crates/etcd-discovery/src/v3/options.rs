//! Options of a v3 discovery service.

use std::sync::Arc;
use std::time::Duration;

use etcd_clientv3::User;
use etcd_tls::Tls;

use crate::sleeper::{Sleeper, TokioSleeper};

/// Options of a v3 discovery service, which is an etcd cluster.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct V3Options {
    /// `--discovery-token`: identifies the new cluster; member ids are derived from it.
    pub token: String,
    /// `--discovery-endpoints`: `host:port`, `http://host:port` or `https://host:port`.
    pub endpoints: Vec<String>,
    /// Trusted CAs and client certificate. If it is set, endpoints without a scheme use TLS too. Otherwise
    /// `https` trusts the certificates of the system.
    pub tls: Option<Arc<Tls>>,
    /// `--discovery-user` and `--discovery-password`.
    pub user: Option<User>,
    /// `--discovery-dial-timeout`: maximum time for connecting to one endpoint.
    pub dial_timeout: Duration,
    /// `--discovery-request-timeout`: maximum duration of one request.
    pub request_timeout: Duration,
    /// `--discovery-keepalive-time`: time between two pings. At least 10 s are used, as in gRPC: servers
    /// close the connection if a client pings more often.
    pub keepalive_time: Duration,
    /// `--discovery-keepalive-timeout`: maximum time for the response to a ping.
    pub keepalive_timeout: Duration,
    /// Maximum duration of one wait for changes. After that, the members are read again. etcd: unlimited.
    pub wait_timeout: Duration,
    /// Waits between attempts.
    pub sleeper: Arc<dyn Sleeper>,
}

impl V3Options {
    /// Returns options for these endpoints, without a user, with etcd's limits.
    pub fn new(token: &str, endpoints: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            token: token.to_owned(),
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            tls: None,
            user: None,
            dial_timeout: Duration::from_secs(2),
            request_timeout: Duration::from_secs(5),
            keepalive_time: Duration::from_secs(2),
            keepalive_timeout: Duration::from_secs(6),
            wait_timeout: Duration::from_secs(60),
            sleeper: Arc::new(TokioSleeper),
        }
    }
}
