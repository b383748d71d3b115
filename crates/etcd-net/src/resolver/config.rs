//! The settings in `resolv.conf` and `nsswitch.conf`.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use crate::address::literal;

const PORT: u16 = 53;
/// More name servers are ignored, as by the C library.
const MAX_SERVERS: usize = 3;
const MAX_DOTS: u32 = 15;

/// A place that has the addresses of names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// `/etc/hosts`.
    Files,
    /// The name servers.
    Dns,
}

/// The settings of a lookup.
///
/// # Source
/// resolv.conf(5); Go `net/dnsconfig_unix.go` for the defaults and the options that count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Config {
    pub(super) sources: Vec<Source>,
    /// Not empty.
    pub(super) servers: Vec<SocketAddr>,
    /// Domains without final dots.
    pub(super) search: Vec<String>,
    /// A name with fewer dots is first tried in the domains of `search`.
    pub(super) ndots: usize,
    /// The time limit of one query.
    pub(super) timeout: Duration,
    pub(super) attempts: u32,
    /// Whether lookups begin with the servers in turn.
    pub(super) rotate: bool,
    /// Whether the query for IPv6 waits for the response for IPv4.
    pub(super) single_request: bool,
    pub(super) only_tcp: bool,
}

impl Config {
    /// Parses the texts of both files. Invalid and unknown lines are skipped, as by all other programs.
    pub(super) fn parse(resolv_conf: &str, nsswitch_conf: &str) -> Self {
        let (file, _skipped) = resolv_conf::Config::parse_with_errors(resolv_conf.as_bytes());
        let servers = file.nameservers.iter().filter_map(|server| literal(&server.to_string(), PORT)?.ok());
        let mut servers: Vec<_> = servers.take(MAX_SERVERS).collect();
        if servers.is_empty() {
            servers = vec![(Ipv4Addr::LOCALHOST, PORT).into(), (Ipv6Addr::LOCALHOST, PORT).into()];
        }
        let domains = file.get_last_search_or_domain().map(|domain| domain.trim_end_matches('.'));
        let mut search: Vec<_> = domains.filter(|domain| !domain.is_empty()).map(str::to_owned).collect();
        if search.is_empty() {
            search.extend(domain_of_this_host());
        }
        Self {
            sources: sources(nsswitch_conf),
            servers,
            search,
            ndots: file.ndots.min(MAX_DOTS) as usize,
            timeout: Duration::from_secs(file.timeout.max(1).into()),
            attempts: file.attempts.max(1),
            rotate: file.rotate,
            single_request: file.single_request || file.single_request_reopen,
            only_tcp: file.use_vc,
        }
    }

    /// Returns the defaults with these servers, and without a search list.
    pub(super) fn with_servers(servers: Vec<SocketAddr>) -> Self {
        Self { servers, search: Vec::new(), ..Self::parse("", "") }
    }

    /// Returns the full names that `name` may mean, in order and without final dots.
    pub(super) fn candidates(&self, name: &str) -> Vec<String> {
        if let Some(absolute) = name.strip_suffix('.') {
            return vec![absolute.to_owned()];
        }
        let mut names: Vec<_> = self.search.iter().map(|domain| format!("{name}.{domain}")).collect();
        let place = if name.matches('.').count() >= self.ndots { 0 } else { names.len() };
        names.insert(place, name.to_owned());
        names
    }
}

fn domain_of_this_host() -> Option<String> {
    let system = rustix::system::uname();
    let (_, domain) = system.nodename().to_str().ok()?.trim_end_matches('.').split_once('.')?;
    Some(domain.to_owned())
}

/// Reads the line `hosts:`. If it lacks `dns`, another module such as `resolve` stands for the name servers.
///
/// # Source
/// Go `net/conf.go`, `hostLookupOrder`, in a build without cgo.
fn sources(nsswitch_conf: &str) -> Vec<Source> {
    let line = nsswitch_conf.lines().find_map(|line| line.split('#').next()?.trim().strip_prefix("hosts:"));
    let is_module = |word: &&str| !word.contains(['[', '=', ']']);
    let modules: Vec<&str> = line.unwrap_or_default().split_whitespace().filter(is_module).collect();
    let mut sources = Vec::new();
    for module in &modules {
        let source = match *module {
            "files" => Source::Files,
            "dns" => Source::Dns,
            _ if modules.contains(&"dns") => continue,
            _ => Source::Dns,
        };
        if !sources.contains(&source) {
            sources.push(source);
        }
    }
    if sources.is_empty() { vec![Source::Files, Source::Dns] } else { sources }
}
