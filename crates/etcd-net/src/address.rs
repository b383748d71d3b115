//! Host and port.

use std::net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::str::FromStr;
use std::{fmt, fs, io};

/// A host and a TCP port: `infra0:2379`, `10.0.1.10:2379`, `[fe80::1%eth0]:2379` or `:2379`.
///
/// The empty host means all local addresses for a listener, and this machine for a connection. The port may be
/// a name of `/etc/services`.
///
/// # Source
/// Go `net/ipsock.go`, `SplitHostPort`; `net/lookup.go`, `LookupPort`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    host: String,
    port: u16,
}

/// The text is not `host:port`. The reasons have Go's words.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("address {text}: {reason}")]
pub struct AddressError {
    text: String,
    reason: &'static str,
}

impl Address {
    /// Creates an address. An IPv6 `host` has no brackets.
    pub fn new(host: &str, port: u16) -> Self {
        Self { host: host.to_owned(), port }
    }

    /// Creates an address from the host of a URL, in which `%25` begins the zone (RFC 6874).
    pub fn of_url(host: &str, port: u16) -> Self {
        Self { host: decode_zone(host), port }
    }

    /// Returns the host: without brackets, but with its zone.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the port.
    pub const fn port(&self) -> u16 {
        self.port
    }

    /// Returns the name or IP address that the server's certificate must have: no zone, and no final dot.
    pub fn server_name(&self) -> &str {
        self.remote_host().trim_end_matches('.')
    }

    /// Returns `host:port` for the header `Host` or `:authority`.
    pub fn authority(&self) -> String {
        Self::new(self.remote_host(), self.port).to_string()
    }

    /// Returns the host as the server knows it. A zone only has a meaning on this machine.
    pub(crate) fn remote_host(&self) -> &str {
        match self.host.split_once('%') {
            Some((address, _zone)) => address,
            None if self.host.is_empty() => "localhost",
            None => &self.host,
        }
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let invalid = |reason| AddressError { text: text.to_owned(), reason };
        let (host, port) = split(text).map_err(invalid)?;
        let port = match port {
            "" => 0,
            _ if port.bytes().all(|byte| byte.is_ascii_digit()) => {
                port.parse().map_err(|_| invalid("invalid port"))?
            }
            name => service_port(&fs::read_to_string("/etc/services").unwrap_or_default(), name)
                .ok_or_else(|| invalid("unknown port"))?,
        };
        Ok(Self::new(host, port))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

/// Splits `host:port` or `[host]:port`.
pub(crate) fn split(text: &str) -> Result<(&str, &str), &'static str> {
    const NO_PORT: &str = "missing port in address";
    if text.contains(|c: char| c.is_whitespace() || c.is_control() || "/@".contains(c)) {
        return Err("invalid character in address");
    }
    if let Some(rest) = text.strip_prefix('[') {
        let (host, rest) = rest.split_once(']').ok_or("missing ']' in address")?;
        return Ok((host, rest.strip_prefix(':').ok_or(NO_PORT)?));
    }
    let (host, port) = text.rsplit_once(':').ok_or(NO_PORT)?;
    if host.contains(':') { Err("too many colons in address") } else { Ok((host, port)) }
}

/// Replaces the `%25` before the zone in a URL by `%`.
pub(crate) fn decode_zone(host: &str) -> String {
    host.replacen("%25", "%", 1)
}

/// Finds the TCP port of a service in the text of `/etc/services`.
fn service_port(services: &str, name: &str) -> Option<u16> {
    services.lines().find_map(|line| {
        let words: Vec<&str> = line.split('#').next()?.split_whitespace().collect();
        let port = words.get(1)?.strip_suffix("/tcp")?.parse().ok()?;
        words.iter().any(|word| word.eq_ignore_ascii_case(name)).then_some(port)
    })
}

/// Parses an IP address, which may have a zone. Returns `None` for a name, and an error for an unknown zone.
pub(crate) fn literal(host: &str, port: u16) -> Option<io::Result<SocketAddr>> {
    let Some((ip, zone)) = host.split_once('%') else {
        return host.parse().ok().map(|ip: IpAddr| Ok((ip.to_canonical(), port).into()));
    };
    let ip: Ipv6Addr = ip.parse().ok()?;
    let index = interface_index(zone).or_else(|error| zone.parse().map_err(|_| error));
    Some(index.map(|index| SocketAddrV6::new(ip, port, 0, index).into()))
}

#[cfg(target_os = "linux")]
fn interface_index(name: &str) -> io::Result<u32> {
    let socket = std::os::unix::net::UnixDatagram::unbound()?;
    Ok(rustix::net::netdevice::name_to_index(&socket, name)?)
}

#[cfg(not(target_os = "linux"))]
fn interface_index(_name: &str) -> io::Result<u32> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "the zone must be the number of an interface"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_a_host_a_name_for_tls_and_an_authority() {
        for (text, host, name, authority) in [
            ("infra0:2379", "infra0", "infra0", "infra0:2379"),
            ("infra0.example.:1", "infra0.example.", "infra0.example", "infra0.example.:1"),
            (":2379", "", "localhost", "localhost:2379"),
            ("[::1]:2379", "::1", "::1", "[::1]:2379"),
            ("[fe80::1%eth0]:2379", "fe80::1%eth0", "fe80::1", "[fe80::1]:2379"),
        ] {
            let address: Address = text.parse().unwrap();
            assert_eq!(
                (address.host(), address.server_name(), &*address.authority()),
                (host, name, authority)
            );
            assert_eq!(address.to_string(), text);
        }
        assert_eq!(Address::of_url("fe80::1%25eth0", 1).host(), "fe80::1%eth0");
    }

    /// `net.SplitHostPort` and `net.LookupPort` of Go 1.26.
    #[test]
    fn errors_have_the_words_of_go() {
        for (text, reason) in [
            ("infra0", "missing port in address"),
            ("[::1]", "missing port in address"),
            ("[::1:1", "missing ']' in address"),
            ("::1:2379", "too many colons in address"),
            ("infra0:65536", "invalid port"),
            ("infra0:no-such-service", "unknown port"),
        ] {
            assert_eq!(text.parse::<Address>().unwrap_err().to_string(), format!("address {text}: {reason}"));
        }
    }

    #[test]
    fn ports_may_be_names_of_services() {
        let services = "# etcd 1/tcp\netcd 2/udp\netcd-client\t2379/tcp  etcd # peers\n";
        let ports = ["etcd-client", "ETCD", "peers"].map(|name| service_port(services, name));
        assert_eq!(ports, [Some(2379), Some(2379), None]);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_zone_is_the_name_or_the_number_of_an_interface() {
        let parsed = |host| literal(host, 1).map(|found| found.map(|address| address.to_string()).ok());
        assert_eq!(parsed("fe80::1%lo"), Some(Some("[fe80::1%1]:1".to_owned())));
        assert_eq!(parsed("fe80::1%7"), Some(Some("[fe80::1%7]:1".to_owned())));
        assert_eq!(parsed("::ffff:10.0.0.1"), Some(Some("10.0.0.1:1".to_owned())));
        assert_eq!(parsed("fe80::1%missing0"), Some(None));
        assert_eq!(parsed("infra0"), None);
    }
}
