//! Tests with zones of a real name server on loopback, and with faulty name servers.

#![expect(clippy::unwrap_used, reason = "helpers of tests, outside of test functions")]

mod hostile;
mod zones;

use std::net::Ipv4Addr;
use std::time::Duration;

use etcd_dns::{DiscoveredCluster, DnsError, Options, find_members};
use etcd_net::Resolver;
use etcd_testkit::{DnsServer, Zone};

/// The hosts of etcd's clustering guide, on loopback addresses.
pub(crate) fn hosts() -> Zone {
    let zone = Zone::new("example.com");
    (0..3).fold(zone, |zone, n| zone.address(&host(n), Ipv4Addr::new(127, 0, 1, 10 + n)))
}

pub(crate) fn host(n: u8) -> String {
    format!("infra{n}.example.com")
}

/// Returns a zone with the hosts, and a record of `service` for each of them.
pub(crate) fn guide(service: &str) -> Zone {
    (0..3).fold(hosts(), |zone, n| zone.service(service, &host(n), 2380))
}

/// Returns options for one search, without waiting.
pub(crate) fn options(name: &str, advertised: &str) -> Options {
    let mut options = Options::new(name, "example.com", advertised.parse().unwrap());
    options.limit = Duration::ZERO;
    options
}

pub(crate) async fn search(zone: &Zone, options: &Options) -> Result<DiscoveredCluster, DnsError> {
    let server = DnsServer::start(zone).unwrap();
    let resolver = Resolver::at(&server.address().to_string()).await.unwrap();
    find_members(options, &resolver).await
}
