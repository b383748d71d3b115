//! The flags of `etcd grpc-proxy start`.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use clap::Args;
use etcd_cli::{Code, Failure, chain, go};
use etcd_http::Http2Options;
use etcd_tls::{
    CipherSuites, LoadError, Options as TlsOptions, Pair, UnavailableSuites, Version, auto, common_name,
};
use tracing::warn;

use super::members::Registration;
use super::namespace::Namespace;
use super::service::CallOptions;
use crate::discovery::Discovery;

/// The flags of `etcd grpc-proxy start`.
#[derive(Debug, Clone, Args)]
pub(crate) struct Flags {
    /// Address to listen on
    #[arg(long, default_value = "127.0.0.1:23790", value_name = "HOST:PORT")]
    pub(super) listen_addr: String,
    /// Client addresses or URLs of the members
    #[arg(long, value_delimiter = ',', default_value = "127.0.0.1:2379", value_name = "LIST")]
    endpoints: Vec<String>,
    /// Interval at which the endpoints are replaced by the client URLs of the members; 0 disables it
    #[arg(long, default_value = "0s", value_parser = go::parse_duration, value_name = "TIME")]
    pub(super) endpoints_auto_sync_interval: Duration,
    #[command(flatten)]
    discovery: Discovery,
    /// URL of another port with /metrics and /health, such as http://127.0.0.1:9090
    #[arg(long, default_value = "", hide_default_value = true, value_name = "URL")]
    pub(super) metrics_addr: String,

    /// Address of this proxy for its clients; the member list contains it
    #[arg(long, default_value = "127.0.0.1:23790", value_name = "HOST:PORT")]
    advertise_client_url: String,
    /// Key prefix below which proxies register; the member list then contains all of them
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PREFIX")]
    resolver_prefix: String,
    /// Seconds after which the registration of a stopped proxy ends
    #[arg(long, default_value = "0", value_name = "SECONDS")]
    resolver_ttl: i64,
    /// Prefix that is added to all keys of the clients
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PREFIX")]
    namespace: String,
    /// Directory for the certificates of --auto-tls
    #[arg(long, default_value = "default.proxy", value_name = "DIRECTORY")]
    data_dir: String,

    /// Maximum size of a request in bytes
    #[arg(long, default_value = "1572864", value_name = "BYTES")]
    max_send_bytes: usize,
    /// Maximum size of a response in bytes
    #[arg(long, default_value = "2147483647", value_name = "BYTES")]
    pub(super) max_recv_bytes: usize,
    /// Maximum number of open calls on each connection of a client
    #[arg(long, default_value = "4294967295", value_name = "COUNT")]
    max_concurrent_streams: u32,
    /// Minimum interval between pings of a client
    #[arg(long, default_value = "5s", value_parser = go::parse_duration, value_name = "TIME")]
    grpc_keepalive_min_time: Duration,
    /// Time without data after which the proxy pings a client; 0 disables it
    #[arg(long, default_value = "2h", value_parser = go::parse_duration, value_name = "TIME")]
    grpc_keepalive_interval: Duration,
    /// Time limit for the reply to such a ping
    #[arg(long, default_value = "20s", value_parser = go::parse_duration, value_name = "TIME")]
    grpc_keepalive_timeout: Duration,
    /// Time without data after which the proxy pings a member; 0 disables it
    #[arg(long, default_value = "0s", value_parser = go::parse_duration, value_name = "TIME")]
    pub(super) dial_keepalive_time: Duration,
    /// Time limit for the reply to such a ping
    #[arg(long, default_value = "20s", value_parser = go::parse_duration, value_name = "TIME")]
    pub(super) dial_keepalive_timeout: Duration,
    /// Ping members also when no call is open
    #[arg(long)]
    pub(super) permit_without_stream: bool,

    /// Client certificate for the members; it must not have a common name
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    cert: String,
    /// Key of this certificate
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    key: String,
    /// Trusted authorities for the members [default: those of the system]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    cacert: String,
    /// Do not verify the certificates of the members; only for tests
    #[arg(long)]
    insecure_skip_tls_verify: bool,

    /// Certificate of the proxy for its clients
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    cert_file: String,
    /// Key of this certificate
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    key_file: String,
    /// Trusted authorities for clients, which then need a certificate
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    trusted_ca_file: String,
    /// Create a certificate for clients
    #[arg(long)]
    auto_tls: bool,
    /// Years for which this certificate is valid
    #[arg(long, default_value = "1", value_name = "YEARS")]
    self_signed_cert_validity: u64,
    /// List of revoked client certificates
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    client_crl_file: String,
    /// Cipher suites of TLS 1.2 for clients [default: all that are secure]
    #[arg(long, value_delimiter = ',', value_name = "LIST")]
    listen_cipher_suites: Vec<String>,
    /// Oldest TLS version for clients: TLS1.2 or TLS1.3
    #[arg(long, default_value = "TLS1.2", value_name = "VERSION")]
    tls_min_version: String,
    /// Newest TLS version for clients: TLS1.2 or TLS1.3 [default: the newest one]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "VERSION")]
    tls_max_version: String,

    /// Never return a state of the keys that is older than an earlier one
    #[arg(long, alias = "enable-ordering")]
    pub(super) experimental_serializable_ordering: bool,
    /// Key prefix for locks that let this proxy answer reads without the members
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PREFIX")]
    experimental_leasing_prefix: String,
    /// Log all calls
    #[arg(long)]
    experimental_enable_grpc_logging: bool,
    /// Serve profiles at /debug/pprof/, to anyone who can connect to the proxy
    #[arg(long)]
    pub(crate) enable_pprof: bool,
    /// Log more
    #[arg(long)]
    pub(crate) debug: bool,
}

impl Flags {
    /// Checks flags that depend on each other, with etcd's texts.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let (prefix, ttl) = (&self.resolver_prefix, self.resolver_ttl);
        if !prefix.is_empty() && ttl < 1 {
            return Err(error(format!("invalid resolver-ttl {ttl}")));
        }
        if prefix.is_empty() && ttl > 0 {
            return Err(error(format!("invalid resolver-prefix {prefix:?}")));
        }
        if !prefix.is_empty() && self.advertise_client_url.is_empty() {
            return Err(error("invalid advertise-client-url \"\""));
        }
        Ok(())
    }

    /// Returns the endpoints from DNS, or those of `--endpoints`.
    pub(super) async fn endpoints(&self) -> Result<Vec<String>, Failure> {
        let found = self.discovery.find(file(&self.cacert).as_deref()).await?;
        if found.is_empty() {
            return Ok(self.endpoints.clone());
        }
        Ok(found.into_iter().map(|endpoint| endpoint.url).collect())
    }

    pub(super) fn call_options(&self) -> CallOptions {
        CallOptions {
            max_request: self.max_send_bytes,
            namespace: Namespace::new(&self.namespace),
            keeps_order: self.experimental_serializable_ordering,
            logs_calls: self.experimental_enable_grpc_logging,
            registration: Registration {
                address: self.advertise_client_url.clone(),
                prefix: self.resolver_prefix.clone(),
                ttl: self.resolver_ttl,
            },
            leasing_prefix: self.experimental_leasing_prefix.clone(),
        }
    }

    pub(super) fn http2_options(&self) -> Http2Options {
        let optional = |time: Duration| Some(time).filter(|time| !time.is_zero());
        Http2Options {
            max_concurrent_streams: self.max_concurrent_streams,
            keep_alive_interval: optional(self.grpc_keepalive_interval),
            keep_alive_timeout: self.grpc_keepalive_timeout,
            keep_alive_min_time: optional(self.grpc_keepalive_min_time),
        }
    }

    /// Returns whether endpoints without a scheme use TLS.
    pub(super) fn has_member_tls(&self) -> bool {
        let files = [&self.cacert, &self.cert, &self.key];
        self.insecure_skip_tls_verify || files.iter().any(|path| !path.is_empty())
    }

    /// Returns the TLS options for connections to members.
    pub(super) fn member_tls(&self) -> Result<TlsOptions, Failure> {
        let client = pair(&self.cert, &self.key)?;
        if let Some(Pair { cert, .. }) = &client {
            // The members would use this common name as the user name of every client.
            let first = etcd_tls::certificates(cert).ok().and_then(|found| found.into_iter().next());
            if let Some(name) = first.and_then(|first| common_name(&first)).filter(|name| !name.is_empty()) {
                let path = cert.display();
                return Err(error(format!("cert has non empty Common Name ({name}): {path}")));
            }
        }
        if self.insecure_skip_tls_verify {
            warn!(
                "--insecure-skip-tls-verify was given, so the proxy does not verify the members; use it for tests only"
            );
        }
        let trusted_ca = file(&self.cacert);
        Ok(TlsOptions {
            client,
            trusted_ca,
            skip_verify: self.insecure_skip_tls_verify,
            ..TlsOptions::default()
        })
    }

    /// Returns the TLS options for clients, or `None` if they do not use TLS.
    pub(super) fn client_tls(&self) -> Result<Option<TlsOptions>, Failure> {
        let min_version = version(&self.tls_min_version, "tls-min-version")?;
        let max_version = version(&self.tls_max_version, "tls-max-version")?;
        if max_version.is_some() && min_version > max_version {
            let (min, max) = (&self.tls_min_version, &self.tls_max_version);
            return Err(error(format!("min version ({min}) is greater than max version ({max})")));
        }
        if min_version == Some(Version::V1_3) && !self.listen_cipher_suites.is_empty() {
            return Err(error("cipher suites cannot be configured when only TLS1.3 is enabled"));
        }
        let trusted_ca = file(&self.trusted_ca_file);
        let server = match pair(&self.cert_file, &self.key_file)? {
            Some(server) => server,
            None if trusted_ca.is_some() => {
                return Err(error("--trusted-ca-file needs --cert-file and --key-file"));
            }
            None if self.auto_tls => self.create_certificate()?,
            None => return Ok(None),
        };
        let suites = CipherSuites::parse(&self.listen_cipher_suites);
        let (cipher_suites, UnavailableSuites(weak)) = suites.map_err(|failure| error(chain(&failure)))?;
        if !weak.is_empty() {
            warn!(suites = ?weak, "ignored weak cipher suites");
        }
        Ok(Some(TlsOptions {
            server: Some(server),
            trusted_ca,
            crl: file(&self.client_crl_file),
            cipher_suites,
            min_version,
            max_version,
            server_alpn: vec![b"h2".to_vec(), b"http/1.1".to_vec()],
            ..TlsOptions::default()
        }))
    }

    fn create_certificate(&self) -> Result<Pair, Failure> {
        let host = self.listen_addr.rsplit_once(':').map_or(self.listen_addr.as_str(), |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let directory = Path::new(&self.data_dir).join("fixtures").join("proxy");
        let years = self.self_signed_cert_validity;
        let created = auto::ensure(&directory, &[host], years, SystemTime::now());
        created.map_err(|failure| error(chain(&failure)))
    }
}

fn file(path: &str) -> Option<PathBuf> {
    (!path.is_empty()).then(|| path.into())
}

fn pair(cert: &str, key: &str) -> Result<Option<Pair>, Failure> {
    match (file(cert), file(key)) {
        (Some(cert), Some(key)) => Ok(Some(Pair { cert, key })),
        (None, None) => Ok(None),
        _ => {
            let (cert, key) = (cert.to_owned(), key.to_owned());
            Err(error(LoadError::HalfPair { cert, key }))
        }
    }
}

fn version(text: &str, flag: &str) -> Result<Option<Version>, Failure> {
    match text {
        "" => Ok(None),
        "TLS1.2" => Ok(Some(Version::V1_2)),
        "TLS1.3" => Ok(Some(Version::V1_3)),
        _ => Err(error(format!(
            "{flag} is invalid: unexpected TLS version {text:?} (must be one of: TLS1.2, TLS1.3)"
        ))),
    }
}

pub(super) fn error(text: impl std::fmt::Display) -> Failure {
    Failure::new(Code::Error, text)
}
