//! Groups of fields. Each field is named after its flag, without the group's prefix.

use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;

use super::Secret;
use super::fields::{nanos, optional_path};

/// Flags that begin with `discovery`.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Discovery {
    /// v2: URL of the token.
    #[serde(rename = "discovery")]
    pub url: String,
    /// v2: HTTP proxy.
    #[serde(rename = "discovery-proxy")]
    pub proxy: Secret,
    /// v2: `exit` or `proxy`.
    #[serde(rename = "discovery-fallback")]
    pub fallback: String,
    /// v3: token of the cluster.
    #[serde(rename = "discovery-token")]
    pub token: String,
    /// v3: gRPC endpoints.
    #[serde(rename = "discovery-endpoints")]
    pub endpoints: Vec<String>,
    /// v3: maximum time for connecting.
    #[serde(rename = "discovery-dial-timeout", deserialize_with = "nanos")]
    pub dial_timeout: Duration,
    /// v3: maximum duration of a request.
    #[serde(rename = "discovery-request-timeout", deserialize_with = "nanos")]
    pub request_timeout: Duration,
    /// v3: time between two pings.
    #[serde(rename = "discovery-keepalive-time", deserialize_with = "nanos")]
    pub keepalive_time: Duration,
    /// v3: maximum time for the response to a ping.
    #[serde(rename = "discovery-keepalive-timeout", deserialize_with = "nanos")]
    pub keepalive_timeout: Duration,
    /// v3: connect without TLS.
    #[serde(rename = "discovery-insecure-transport")]
    pub insecure_transport: bool,
    /// v2 and v3: do not verify the service's certificate.
    #[serde(rename = "discovery-insecure-skip-tls-verify")]
    pub insecure_skip_tls_verify: bool,
    /// v2 and v3: client certificate.
    #[serde(rename = "discovery-cert")]
    pub cert: String,
    /// v3: key of the client certificate.
    #[serde(rename = "discovery-key")]
    pub key: String,
    /// v2 and v3: trusted CA certificates.
    #[serde(rename = "discovery-cacert")]
    pub cacert: String,
    /// v3: `user[:password]`.
    #[serde(rename = "discovery-user")]
    pub user: Secret,
    /// v3: password.
    #[serde(rename = "discovery-password")]
    pub password: Secret,
    /// DNS: domain of the SRV records.
    #[serde(rename = "discovery-srv")]
    pub srv: String,
    /// DNS: suffix of the service name.
    #[serde(rename = "discovery-srv-name")]
    pub srv_name: String,
    /// DNS: name server as `host:port`. If empty, the system's name servers are used.
    #[serde(rename = "discovery-srv-nameserver")]
    pub srv_nameserver: String,
}

/// Flags of the autopilot. They only have an effect with [`Config::has_autopilot`](crate::Config::has_autopilot).
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Autopilot {
    /// Number of voters. It is not checked yet, because a number from the file has the same rules.
    pub cluster_size: u64,
    /// File with the number of voters, instead of `cluster_size`.
    #[serde(deserialize_with = "optional_path")]
    pub cluster_size_file: Option<PathBuf>,
    /// Time after which a silent voter may be replaced by a learner; 0 means never.
    #[serde(deserialize_with = "nanos")]
    pub remove_dead_after: Duration,
    /// Time for which a learner must keep up before it votes.
    #[serde(deserialize_with = "nanos")]
    pub stabilization_time: Duration,
}

/// TLS on the client port. Paths may be empty.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ClientTls {
    /// Server certificate.
    pub cert_file: String,
    /// Key of the server certificate.
    pub key_file: String,
    /// Whether clients need a certificate.
    pub client_cert_auth: bool,
    /// Certificate for connections to this member's own client port.
    pub client_cert_file: String,
    /// Key of that certificate.
    pub client_key_file: String,
    /// List of revoked client certificates.
    #[serde(rename = "client-crl-file")]
    pub crl_file: String,
    /// Host names that are allowed in client certificates.
    #[serde(rename = "client-cert-allowed-hostname")]
    pub allowed_hostnames: Vec<String>,
    /// Trusted CA certificates.
    pub trusted_ca_file: String,
    /// Whether to create a self-signed certificate.
    pub auto_tls: bool,
}

/// TLS on the peer port. Paths may be empty.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct PeerTls {
    /// Server certificate.
    #[serde(rename = "peer-cert-file")]
    pub cert_file: String,
    /// Key of the server certificate.
    #[serde(rename = "peer-key-file")]
    pub key_file: String,
    /// Whether other members need a certificate.
    #[serde(rename = "peer-client-cert-auth")]
    pub client_cert_auth: bool,
    /// Certificate for connections to other members.
    #[serde(rename = "peer-client-cert-file")]
    pub client_cert_file: String,
    /// Key of that certificate.
    #[serde(rename = "peer-client-key-file")]
    pub client_key_file: String,
    /// List of revoked member certificates.
    #[serde(rename = "peer-crl-file")]
    pub crl_file: String,
    /// Common names that are allowed in member certificates.
    #[serde(rename = "peer-cert-allowed-cn")]
    pub allowed_cns: Vec<String>,
    /// Host names that are allowed in member certificates.
    #[serde(rename = "peer-cert-allowed-hostname")]
    pub allowed_hostnames: Vec<String>,
    /// Trusted CA certificates.
    #[serde(rename = "peer-trusted-ca-file")]
    pub trusted_ca_file: String,
    /// Whether to create a self-signed certificate.
    #[serde(rename = "peer-auto-tls")]
    pub auto_tls: bool,
    /// Do not compare the address of a member with its certificate.
    #[serde(rename = "peer-skip-client-san-verification")]
    pub skip_client_san_verification: bool,
}

/// Flags for distributed tracing.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Tracing {
    /// Whether to send traces.
    #[serde(rename = "enable-distributed-tracing")]
    pub enable: bool,
    /// Address of the collector.
    #[serde(rename = "distributed-tracing-address")]
    pub address: String,
    /// Service name.
    #[serde(rename = "distributed-tracing-service-name")]
    pub service_name: String,
    /// Instance id.
    #[serde(rename = "distributed-tracing-instance-id")]
    pub instance_id: String,
    /// Number of traces to keep, out of a million.
    #[serde(rename = "distributed-tracing-sampling-rate")]
    pub sampling_rate: i64,
}

/// Flags of the v2 proxy. Times are in milliseconds.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct V2Proxy {
    /// `off`, `readonly` or `on`.
    #[serde(rename = "proxy")]
    pub mode: String,
    /// Time for which a failed endpoint is not used.
    pub proxy_failure_wait: u64,
    /// Time between two refreshes of the endpoints.
    pub proxy_refresh_interval: u64,
    /// Maximum time for connecting.
    pub proxy_dial_timeout: u64,
    /// Maximum time for writing.
    pub proxy_write_timeout: u64,
    /// Maximum time for reading; 0 means no limit.
    pub proxy_read_timeout: u64,
}
