//! The flags of `etcd gateway start`.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use etcd_cli::{Code, Failure, go};
use etcd_net::{Address, Resolver};

use super::Endpoint;
use crate::discovery::Discovery;

/// The interval for `--retry-delay=0`, as in etcd.
const DEFAULT_RETRY_DELAY: Duration = Duration::from_secs(5 * 60);

/// The flags of `etcd gateway start`.
#[derive(Debug, Clone, Args)]
pub(crate) struct Flags {
    /// Address to listen on
    #[arg(long, default_value = "127.0.0.1:23790", value_name = "HOST:PORT")]
    pub(super) listen_addr: String,
    /// Client addresses of the members
    #[arg(long, value_delimiter = ',', default_value = "127.0.0.1:2379", value_name = "LIST")]
    endpoints: Vec<String>,
    #[command(flatten)]
    discovery: Discovery,
    /// Trusted authorities for the certificates of endpoints from DNS [default: those of the system]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "FILE")]
    trusted_ca_file: String,
    /// Interval at which failed endpoints are tried again
    #[arg(long, default_value = "1m", value_parser = go::parse_duration, value_name = "TIME")]
    retry_delay: Duration,
}

impl Flags {
    pub(super) const fn retry_delay(&self) -> Duration {
        if self.retry_delay.is_zero() { DEFAULT_RETRY_DELAY } else { self.retry_delay }
    }

    /// Returns the endpoints from DNS. If there are none, returns those of `--endpoints`, which all have the same priority.
    pub(super) async fn endpoints(&self) -> Result<Vec<Endpoint>, Failure> {
        let trusted_ca = Some(Path::new(&self.trusted_ca_file)).filter(|path| !path.as_os_str().is_empty());
        let found = self.discovery.find(trusted_ca).await?;
        if found.is_empty() {
            return self.endpoints.iter().map(|text| endpoint(text)).collect();
        }
        let found = found.into_iter().map(|found| {
            let target = found.target;
            Endpoint::new(Address::new(&target.host, target.port), target.priority, target.weight)
        });
        Ok(found.collect())
    }

    /// Checks that no endpoint is the gateway itself.
    ///
    /// # Errors
    /// If one is, or if a name cannot be resolved within 30 s.
    pub(super) async fn check_loop(&self, endpoints: &[Endpoint]) -> Result<(), Failure> {
        let own = &self.listen_addr;
        let Ok(address) = own.parse::<Address>() else {
            return Err(error(format!("failed to validate listen address: {own}")));
        };
        let own_addresses = resolve(&address, "listen").await?;
        for Endpoint { address, .. } in endpoints {
            if let Some(found) =
                resolve(address, "endpoint").await?.iter().find(|found| own_addresses.contains(found))
            {
                return Err(error(format!(
                    "SRV or endpoint ({address}->{found}) should not resolve to the gateway listen addr ({own})"
                )));
            }
        }
        Ok(())
    }
}

async fn resolve(address: &Address, role: &str) -> Result<Vec<SocketAddr>, Failure> {
    let found = Resolver::system().wait_for(address).await;
    found.map_err(|cause| {
        error(format!("failed to resolve {role} host: {} ({})", address.host(), cause.reason))
    })
}

/// Parses `host:port` or a URL. Its scheme does not matter.
fn endpoint(text: &str) -> Result<Endpoint, Failure> {
    let url = format!("http://{}", text.split_once("://").map_or(text, |(_, rest)| rest));
    match etcd_net::Endpoint::parse(&url).tcp() {
        Some(Ok(address)) => Ok(Endpoint::new(address, 0, 0)),
        _ => Err(error(format!("error parsing endpoint {text:?}"))),
    }
}

fn error(text: String) -> Failure {
    Failure::new(Code::Error, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_addresses_or_urls() {
        for (text, expected) in [
            ("10.0.1.10:2379", Some("10.0.1.10:2379")),
            ("http://infra0:2379", Some("infra0:2379")),
            ("https://infra0:2379/", Some("infra0:2379")),
            ("[::1]:2379", Some("[::1]:2379")),
            ("::1:2379", None),
            ("infra0", None),
            ("infra0:client", None),
            ("", None),
        ] {
            let parsed = endpoint(text).ok().map(|endpoint| endpoint.address.to_string());
            assert_eq!(parsed.as_deref(), expected, "{text}");
        }
    }
}
