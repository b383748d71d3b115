//! Finds the initial members of a cluster.

use std::net::SocketAddr;
use std::time::Duration;

use etcd_membership::{Urls, UrlsMap};
use etcd_net::{Address, LookupError, Resolver, START_LIMIT, wait_for};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::{Instant, timeout_at};
use tracing::{debug, info, warn};

use crate::error::DnsError;
use crate::service::{PEERS, record_name, url, with_suffix};
use crate::target::{Target, look_up};

/// Maximum number of concurrent lookups.
const CONCURRENCY: usize = 16;

/// Maximum time to wait for the record of this member if the others have theirs. It is short because the cause is
/// more often a mistake than a delay.
const OWN_RECORD_LIMIT: Duration = Duration::from_secs(10);

/// Maximum duration of one search.
const SEARCH_LIMIT: Duration = Duration::from_secs(60);

/// Options for finding members.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Options {
    /// `--name`: name for the entry that has an address of this member.
    pub name: String,
    /// `--discovery-srv`
    pub domain: String,
    /// `--discovery-srv-name`; may be empty.
    pub suffix: String,
    /// `--initial-advertise-peer-urls`, with host names or addresses.
    pub advertise_peer_urls: Urls,
    /// The time for which a search is repeated if records or addresses are missing.
    pub limit: Duration,
}

impl Options {
    /// Returns options for the records of `domain`, without a suffix and with a limit of 30 s.
    pub fn new(name: &str, domain: &str, advertise_peer_urls: Urls) -> Self {
        Self {
            name: name.to_owned(),
            domain: domain.to_owned(),
            suffix: String::new(),
            advertise_peer_urls,
            limit: START_LIMIT,
        }
    }
}

/// The cluster in the records.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DiscoveredCluster {
    /// The URLs of the SRV targets. The entry of this member has its name; the others have numbers until
    /// those members publish their names.
    pub members: UrlsMap,
    /// The name that peers must have in their certificates if no CA for peers was given: the domain, if any
    /// URL is `https`. So an attacker needs such a certificate, not just forged records.
    pub server_name: Option<String>,
}

/// Finds all members of a new cluster. Records often appear together with their hosts, so it waits for missing
/// ones: up to [`Options::limit`], and up to 10 s for the record of this member. One search takes at most 60 s.
///
/// # Errors
/// [`DnsError`]
/// # Source
/// etcd `client/pkg/srv/srv.go`, `GetCluster`; `server/embed/config.go`, `GetDNSClusterNames`. Differences:
/// one counter numbers the entries of both services, and a target without an address is an error.
pub async fn find_members(options: &Options, resolver: &Resolver) -> Result<DiscoveredCluster, DnsError> {
    let begin = Instant::now();
    let may_pass = |error: &DnsError| match error {
        DnsError::LocalMissing { mismatch, .. } => mismatch.is_none() && begin.elapsed() < OWN_RECORD_LIMIT,
        DnsError::Url { .. } => false,
        _ => true,
    };
    wait_for("the DNS records of the cluster", options.limit, may_pass, || search(options, resolver)).await
}

async fn search(options: &Options, resolver: &Resolver) -> Result<DiscoveredCluster, DnsError> {
    let deadline = Instant::now() + SEARCH_LIMIT;
    let own = own_addresses(options, resolver, deadline).await?;
    let mut search = Search { resolver, deadline, entries: Entries::new(options, own) };
    let mut causes = Vec::new();
    for (service, scheme) in PEERS {
        let service = with_suffix(service, &options.suffix);
        if let Err(cause) = search.service(&service, scheme).await? {
            causes.push(format!("error querying DNS SRV records for _{service} {cause}"));
        }
    }
    search.entries.finish(causes)
}

struct Search<'a> {
    resolver: &'a Resolver,
    deadline: Instant,
    entries: Entries<'a>,
}

impl Search<'_> {
    /// Adds the entries of one service. The inner error is that of the lookup of its SRV records.
    async fn service(&mut self, service: &str, scheme: &str) -> Result<Result<(), LookupError>, DnsError> {
        let name = record_name(service, &self.entries.options.domain);
        let targets = match in_time(self.deadline, &name, look_up(&name, self.resolver)).await? {
            Ok(targets) => targets,
            Err(error) => {
                let discovery_srv = self.entries.options.domain.as_str();
                debug!(service_name = service, discovery_srv, %error, "no SRV records for this service");
                return Ok(Err(error));
            }
        };
        let (resolver, deadline) = (self.resolver, self.deadline);
        let addresses: Vec<(Target, Vec<SocketAddr>)> = stream::iter(targets)
            .map(|target| async move {
                // A target is a full name, so the search list must not change it.
                let dot = if target.host.parse::<std::net::IpAddr>().is_ok() { "" } else { "." };
                let address = Address::new(&format!("{}{dot}", target.host), target.port);
                let found = in_time(deadline, &target.host, resolver.resolve(&address)).await?;
                let found = found.map_err(|cause| DnsError::Target { service: service.to_owned(), cause })?;
                Ok::<_, DnsError>((target, found))
            })
            .buffered(CONCURRENCY)
            .try_collect()
            .await?;
        for (target, addresses) in addresses {
            self.entries.add_target(service, scheme, &target, &addresses);
        }
        Ok(Ok(()))
    }
}

/// The members that were found so far.
pub(crate) struct Entries<'a> {
    options: &'a Options,
    own: Vec<SocketAddr>,
    /// The number for the next entry of another member.
    next: usize,
    /// `name=url`
    pairs: Vec<String>,
    mismatch: Option<String>,
}

impl<'a> Entries<'a> {
    /// Creates an empty list; `own` are this member's addresses.
    pub(crate) fn new(options: &'a Options, own: Vec<SocketAddr>) -> Self {
        Self { options, own, next: 0, pairs: Vec::new(), mismatch: None }
    }

    /// Adds a target with its addresses.
    pub(crate) fn add_target(
        &mut self,
        service: &str,
        scheme: &str,
        target: &Target,
        addresses: &[SocketAddr],
    ) {
        let url = url(scheme, &target.host, target.port);
        if addresses.iter().any(|address| self.own.contains(address)) {
            let expected = &self.options.advertise_peer_urls;
            let fits = expected.iter().any(|own| own.as_str().starts_with(&format!("{scheme}://")));
            if !fits {
                let mismatch = format!(
                    "bootstrap at {url} from DNS for {service} has scheme mismatch with expected peer {expected}"
                );
                warn!("{mismatch}");
                self.mismatch = Some(mismatch);
                return;
            }
            self.add(service, &self.options.name.clone(), &url);
        } else {
            let name = self.next.to_string();
            self.next += 1;
            self.add(service, &name, &url);
        }
    }

    fn add(&mut self, service: &str, name: &str, url: &str) {
        let node = format!("{name}={url}");
        info!(node, "got bootstrap from DNS for {service}");
        self.pairs.push(node);
    }

    /// Returns the cluster if this member is in it. `causes` has the reason for each service without records.
    pub(crate) fn finish(self, mut causes: Vec<String>) -> Result<DiscoveredCluster, DnsError> {
        if self.pairs.is_empty() && self.mismatch.is_none() {
            return Err(DnsError::NothingFound { causes });
        }
        for cause in causes.drain(..) {
            info!(error = cause, "one SRV lookup failed; using the records of the other service");
        }
        let name = &self.options.name;
        let prefix = format!("{name}=");
        if !self.pairs.iter().any(|pair| pair.starts_with(&prefix)) {
            return Err(DnsError::LocalMissing { name: name.clone(), mismatch: self.mismatch });
        }
        let tls = self.pairs.iter().filter(|pair| pair.contains("=https://")).count();
        if tls > 0 && tls < self.pairs.len() {
            warn!("the SRV records mix members with and without TLS; publish only one kind");
        }
        let members = self.pairs.join(",").parse().map_err(|cause| DnsError::Url { cause })?;
        let server_name = (tls > 0).then(|| self.options.domain.trim_end_matches('.').to_owned());
        Ok(DiscoveredCluster { members, server_name })
    }
}

async fn own_addresses(
    options: &Options,
    resolver: &Resolver,
    deadline: Instant,
) -> Result<Vec<SocketAddr>, DnsError> {
    let mut own = Vec::new();
    for url in options.advertise_peer_urls.iter().filter(|url| !url.scheme().is_unix()) {
        let address = Address::of_url(url.host(), url.port().unwrap_or_default());
        let found = in_time(deadline, url.host(), resolver.resolve(&address)).await?;
        own.extend(found.map_err(|cause| DnsError::OwnAddress { cause })?);
    }
    Ok(own)
}

async fn in_time<T>(deadline: Instant, name: &str, answer: impl Future<Output = T>) -> Result<T, DnsError> {
    timeout_at(deadline, answer).await.map_err(|_| DnsError::Timeout { during: format!("lookup {name}") })
}
