//! The proxies in `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.

mod exceptions;
#[cfg(test)]
mod tests;
mod tunnel;

use std::sync::{LazyLock, Once};
use std::{fmt, io};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::HeaderValue;
use percent_encoding::percent_decode_str;
use tracing::{info, warn};

use crate::address::{Address, decode_zone};
use crate::describe;
use exceptions::Exceptions;

/// The proxies of the environment. `localhost`, loopback addresses and the hosts in `NO_PROXY` have none.
///
/// Each variable may also be in lower case. `ALL_PROXY` is not used.
///
/// # Source
/// Go `golang.org/x/net/http/httpproxy`.
#[derive(Debug)]
pub struct Proxies {
    http: Option<Proxy>,
    https: Option<Proxy>,
    /// `HTTPS_PROXY` as gRPC reads it.
    grpc: Option<Proxy>,
    exceptions: Exceptions,
}

/// A proxy: `[scheme://][user:password@]host[:port]`, with the scheme `http`, `https`, `socks5` or `socks5h`.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    protocol: Protocol,
    address: Address,
    /// User and password.
    credentials: Option<(String, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Http,
    Https,
    Socks5,
}

impl Proxies {
    /// Returns the proxies of this process. The variables are read once.
    pub fn of_environment() -> &'static Self {
        static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::new(|name| std::env::var(name).ok()));
        &PROXIES
    }

    /// Reads the variables with `variable`. An invalid proxy is logged and not used, as in Go.
    pub fn new(variable: impl Fn(&str) -> Option<String>) -> Self {
        let value = |name: &str| {
            [name, &name.to_lowercase()].into_iter().filter_map(&variable).find(|value| !value.is_empty())
        };
        let proxy = |name: &str| {
            let proxy = Proxy::parse(&value(name)?, None);
            if proxy.is_none() {
                // The value may contain a password.
                warn!(variable = name, "ignoring a proxy that is not [scheme://][user:password@]host[:port]");
            }
            proxy
        };
        // gRPC ignores the scheme: it always sends CONNECT without TLS, by default to port 443.
        let grpc = value("HTTPS_PROXY").and_then(|text| Proxy::parse(&text, Some(443)));
        Self {
            http: proxy("HTTP_PROXY"),
            https: proxy("HTTPS_PROXY"),
            grpc: grpc.map(|proxy| Proxy { protocol: Protocol::Http, ..proxy }),
            exceptions: Exceptions::parse(&value("NO_PROXY").unwrap_or_default()),
        }
    }

    /// Returns the proxy for HTTP/1.1 requests to `target`: `HTTPS_PROXY` with TLS, and `HTTP_PROXY` without.
    pub fn for_http(&self, target: &Address, is_tls: bool) -> Option<&Proxy> {
        self.unless_excepted(if is_tls { self.https.as_ref() } else { self.http.as_ref() }, target)
    }

    /// Returns the proxy for gRPC calls to `target`: `HTTPS_PROXY`, also without TLS.
    ///
    /// # Source
    /// grpc-go 1.81 `internal/resolver/delegatingresolver`, `internal/transport/proxy.go`.
    pub fn for_grpc(&self, target: &Address) -> Option<&Proxy> {
        self.unless_excepted(self.grpc.as_ref(), target)
    }

    fn unless_excepted<'a>(&self, proxy: Option<&'a Proxy>, target: &Address) -> Option<&'a Proxy> {
        static LOGGED: Once = Once::new();
        let proxy = proxy.filter(|_| !self.exceptions.contains(target))?;
        LOGGED.call_once(|| {
            info!(proxy = %proxy.address, %target, "using the proxy of the environment; NO_PROXY sets exceptions");
        });
        Some(proxy)
    }
}

impl Proxy {
    /// Parses a URL. Without a port, it gets `default_port` or the port of its scheme.
    fn parse(text: &str, default_port: Option<u16>) -> Option<Self> {
        let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
        let (protocol, port) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (Protocol::Http, 80),
            "https" => (Protocol::Https, 443),
            "socks5" | "socks5h" => (Protocol::Socks5, 1080),
            _ => return None,
        };
        let authority = rest.split(['/', '?', '#']).next().filter(|authority| !authority.is_empty())?;
        let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
        let mut host = decode_zone(host);
        if host.ends_with(']') || !host.contains(':') {
            host = format!("{host}:{}", default_port.unwrap_or(port));
        }
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let (name, password) = user.split_once(':').unwrap_or((user, ""));
        let credentials = (!user.is_empty()).then(|| (decode(name), decode(password)));
        Some(Self { protocol, address: host.parse().ok()?, credentials })
    }

    /// Returns the address of the proxy.
    pub const fn address(&self) -> &Address {
        &self.address
    }

    /// Returns whether the connection to the proxy itself needs TLS.
    pub fn is_tls(&self) -> bool {
        self.protocol == Protocol::Https
    }

    /// Returns whether the proxy takes HTTP requests without TLS directly, with the whole URL as their target
    /// and with [`Proxy::authorization`]. All other connections need [`Proxy::tunnel`].
    pub fn forwards_requests(&self) -> bool {
        self.protocol != Protocol::Socks5
    }

    /// Returns the value of the header `Proxy-Authorization`.
    pub fn authorization(&self) -> Option<HeaderValue> {
        let (user, password) = self.credentials.as_ref()?;
        let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
        let mut value = HeaderValue::try_from(format!("Basic {encoded}")).ok()?;
        value.set_sensitive(true);
        Some(value)
    }

    /// Marks an error as one of the proxy. The result has no kind, so a proxy that refuses connections does not
    /// look like a server that has stopped.
    pub fn failure(&self, error: &io::Error) -> io::Error {
        io::Error::other(format!("proxyconnect tcp {}: {}", self.address, describe(error)))
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Without the password.
        write!(f, "{:?} {}", self.protocol, self.address)
    }
}
