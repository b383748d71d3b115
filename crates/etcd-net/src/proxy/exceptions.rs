//! The hosts that are reached without a proxy.

use std::net::IpAddr;

use ipnet::IpNet;

use crate::address::{Address, split};

/// The items of `NO_PROXY`.
#[derive(Debug)]
pub(super) struct Exceptions(Vec<Exception>);

#[derive(Debug)]
struct Exception {
    hosts: Hosts,
    /// Empty for all ports.
    port: String,
}

#[derive(Debug)]
enum Hosts {
    /// `*`
    All,
    /// `10.0.0.0/8`, or one address.
    Network(IpNet),
    /// `example.com`: this name, and all names below it.
    Domain(String),
    /// `.example.com` or `*.example.com`: only the names below it.
    Below(String),
}

impl Exceptions {
    /// Parses a list with commas.
    pub(super) fn parse(list: &str) -> Self {
        Self(list.to_lowercase().split(',').map(str::trim).filter_map(Exception::parse).collect())
    }

    /// Returns whether `target` is this machine or in the list. Names are not resolved for this.
    pub(super) fn contains(&self, target: &Address) -> bool {
        let name = target.remote_host().to_lowercase();
        let ip = name.parse::<IpAddr>().ok().map(|ip| ip.to_canonical());
        let port = target.port().to_string();
        let is_below = |domain: &str| name.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.'));
        let matches = |hosts: &Hosts| match (hosts, ip) {
            (Hosts::All, _) => true,
            (Hosts::Network(network), Some(ip)) => network.contains(&ip),
            (Hosts::Domain(domain), None) => name == *domain || is_below(domain),
            (Hosts::Below(domain), None) => is_below(domain),
            _ => false,
        };
        name == "localhost"
            || ip.is_some_and(|ip| ip.is_loopback())
            || self.0.iter().any(|item| (item.port.is_empty() || item.port == port) && matches(&item.hosts))
    }
}

impl Exception {
    fn parse(item: &str) -> Option<Self> {
        let (host, port) = split(item).unwrap_or((item, ""));
        let hosts = if item == "*" {
            Hosts::All
        } else if let Ok(network) = item.parse() {
            Hosts::Network(network)
        } else if let Ok(ip) = host.parse::<IpAddr>() {
            Hosts::Network(ip.to_canonical().into())
        } else if let Some(domain) = host.strip_prefix("*.").or_else(|| host.strip_prefix('.')) {
            Hosts::Below(domain.to_owned())
        } else if host.is_empty() {
            return None;
        } else {
            Hosts::Domain(host.to_owned())
        };
        Some(Self { hosts, port: port.to_owned() })
    }
}
