//! The members of a cluster, found in DNS.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use etcd_cli::{Code, Failure, chain};
use etcd_dns::Endpoint;
use etcd_net::{Address, Dialer, Resolver, START_LIMIT, wait_for};
use etcd_tls::{Options, Tls};
use tokio::time::timeout;
use tracing::{info, warn};

/// The time limit for one TLS handshake with a found endpoint.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The flags of DNS discovery.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Discovery {
    /// DNS domain with the SRV records of the members; replaces --endpoints
    #[arg(long, default_value = "", hide_default_value = true, value_name = "DOMAIN")]
    pub(crate) discovery_srv: String,
    /// Suffix of the service names in these records
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    pub(crate) discovery_srv_name: String,
    /// Name server to ask [default: those of the system]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "HOST:PORT")]
    pub(crate) discovery_srv_nameserver: String,
    /// Accept endpoints from DNS without TLS, or without a valid certificate
    #[arg(long)]
    pub(crate) insecure_discovery: bool,
}

impl Discovery {
    /// Returns the endpoints in the records of the domain. The list is empty if there is no domain, or if no endpoint can
    /// be trusted. Without `--insecure-discovery`, an endpoint must have a certificate for the domain.
    ///
    /// # Errors
    /// If there are no records within 30 s, or `trusted_ca` cannot be read.
    pub(crate) async fn find(&self, trusted_ca: Option<&Path>) -> Result<Vec<Endpoint>, Failure> {
        let domain = &self.discovery_srv;
        if domain.is_empty() {
            return Ok(Vec::new());
        }
        let failure = |error: &dyn std::error::Error| Failure::new(Code::Error, chain(error));
        let resolver = match self.discovery_srv_nameserver.as_str() {
            "" => Ok(Resolver::system()),
            server => Resolver::at(server).await,
        };
        let resolver = resolver.map_err(|error| failure(&error))?;
        let find = || etcd_dns::find_ranked_endpoints(domain, &self.discovery_srv_name, &resolver);
        let found = wait_for("the DNS records of the cluster", START_LIMIT, |_| true, find);
        let found = found.await.map_err(|error| failure(&error))?;
        info!(domain, endpoints = ?urls(&found), "discovered cluster from SRV");
        if self.insecure_discovery {
            return Ok(found);
        }
        let options = Options {
            trusted_ca: trusted_ca.map(Into::into),
            server_name: Some(domain.clone()),
            ..Options::default()
        };
        let tls = Tls::load(options).map_err(|error| failure(&error))?;
        let mut secure = Vec::new();
        for endpoint in found {
            match shake_hands(&tls, &endpoint).await {
                Ok(()) => secure.push(endpoint),
                Err(reason) => {
                    warn!(endpoint = endpoint.url, reason, "failed to validate discovered endpoints");
                }
            }
        }
        if secure.is_empty() {
            warn!(domain, "no discovered endpoint is secure; using --endpoints");
        }
        Ok(secure)
    }
}

fn urls(endpoints: &[Endpoint]) -> Vec<&str> {
    endpoints.iter().map(|endpoint| endpoint.url.as_str()).collect()
}

/// Opens a TLS connection, which verifies the endpoint's certificate.
async fn shake_hands(tls: &Tls, endpoint: &Endpoint) -> Result<(), String> {
    if !endpoint.url.starts_with("https://") {
        return Err("it is insecure".to_owned());
    }
    let (host, port) = (endpoint.target.host.as_str(), endpoint.target.port);
    let stream = Dialer::new(HANDSHAKE_TIMEOUT)
        .dial(&Address::new(host, port))
        .await
        .map_err(|error| error.to_string())?;
    let opened = async {
        let config = tls.client_config().map_err(|error| chain(&error))?;
        let name = tls.server_name(host).map_err(|error| chain(&error))?;
        let connection = etcd_tls::connect(config, name, stream).await;
        connection.map(drop).map_err(|error| error.to_string())
    };
    timeout(HANDSHAKE_TIMEOUT, opened).await.unwrap_or_else(|_| Err("i/o timeout".to_owned()))
}
