//! Compares two lists of URLs by their addresses.

use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use etcd_go_syntax::{Quoted, QuotedList};
use etcd_membership::{Url, Urls};
use etcd_net::{Address, Resolver};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::{info, warn};

/// Pause between two attempts to resolve a name.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Looks up host names. Each call makes one attempt; the caller retries.
pub trait HostResolver: Sync {
    /// Returns the addresses of `host`, best first.
    fn resolve(&self, host: &str) -> impl Future<Output = io::Result<Vec<IpAddr>>> + Send;
}

/// Uses the system's hosts file and name servers.
#[derive(Debug, Clone, Copy)]
pub struct SystemResolver;

impl HostResolver for SystemResolver {
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        HostResolver::resolve(&Resolver::system(), host).await
    }
}

impl HostResolver for Resolver {
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        let found = self.resolve(&Address::of_url(host, 0)).await.map_err(io::Error::other)?;
        Ok(found.iter().map(SocketAddr::ip).collect())
    }
}

/// The difference between two lists of URLs. The texts are etcd's.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CompareError {
    /// The lists have different lengths.
    #[error("len({}) != len({})", QuotedList(.0), QuotedList(.1))]
    Count(Vec<String>, Vec<String>),
    /// The first pair that differs, with addresses instead of names.
    #[error("resolved urls: {} != {}", Quoted(.0.as_str()), Quoted(.1.as_str()))]
    Different(Url, Url),
    /// A name could not be resolved in time.
    #[error("failed to resolve {} ({reason})", Quoted(url.as_str()))]
    Resolve {
        /// The URL with this name.
        url: Url,
        /// The error of the last attempt.
        reason: String,
    },
}

/// Compares the texts of the URLs, and then their addresses. Names are looked up only if the texts differ.
///
/// # Source
/// etcd `pkg/netutil/netutil.go`, `URLStringsEqual`.
pub(crate) async fn same_urls(
    a: &Urls,
    b: &Urls,
    resolver: &impl HostResolver,
    deadline: Instant,
) -> Result<(), CompareError> {
    if a.len() != b.len() {
        return Err(CompareError::Count(a.to_strings(), b.to_strings()));
    }
    if first_difference(a, b).is_none() {
        return Ok(());
    }
    let a = resolve_all(a, resolver, deadline).await?;
    let b = resolve_all(b, resolver, deadline).await?;
    match first_difference(&a, &b) {
        None => Ok(()),
        Some((a, b)) => Err(CompareError::Different(a.clone(), b.clone())),
    }
}

fn first_difference<'a>(a: &'a Urls, b: &'a Urls) -> Option<(&'a Url, &'a Url)> {
    a.iter().zip(b).find(|(a, b)| !same_url(a, b))
}

/// Returns whether two URLs have equal texts. Different notations of an IPv6 address are equal.
fn same_url(a: &Url, b: &Url) -> bool {
    let address = |url: &Url| url.host().parse::<IpAddr>().ok();
    match (address(a), address(b)) {
        (Some(x), Some(y)) if x == y => a.with_host("host") == b.with_host("host"),
        _ => a == b,
    }
}

async fn resolve_all(
    urls: &Urls,
    resolver: &impl HostResolver,
    deadline: Instant,
) -> Result<Urls, CompareError> {
    let mut resolved = Vec::with_capacity(urls.len());
    for url in urls {
        resolved.push(resolve_url(url, resolver, deadline).await?);
    }
    Ok(resolved.into_iter().collect())
}

async fn resolve_url(
    url: &Url,
    resolver: &impl HostResolver,
    deadline: Instant,
) -> Result<Url, CompareError> {
    let host = url.host();
    if url.scheme().is_unix() || host == "localhost" {
        return Ok(url.clone());
    }
    let port = url.port().unwrap_or_default();
    let at = |ip: IpAddr| url.with_authority(&SocketAddr::new(ip, port).to_string());
    if let Ok(ip) = host.parse() {
        return Ok(at(ip));
    }
    loop {
        let reason = match timeout_at(deadline, resolver.resolve(host)).await {
            Ok(Ok(addresses)) => match addresses.first() {
                Some(&ip) => {
                    info!(%url, resolved_addr = %ip, "resolved URL Host");
                    return Ok(at(ip));
                }
                None => "no such host".to_owned(),
            },
            Ok(Err(error)) => error.to_string(),
            Err(_) => "context deadline exceeded".to_owned(),
        };
        warn!(%url, error = reason, "failed to resolve URL Host");
        if Instant::now() + RETRY_INTERVAL >= deadline {
            return Err(CompareError::Resolve { url: url.clone(), reason });
        }
        sleep(RETRY_INTERVAL).await;
    }
}
