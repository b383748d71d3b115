//! The client port of a member, as gRPC clients name and reach it.

use std::net::SocketAddr;
use std::time::Duration;
use std::{fmt, io};

use tokio::net::{TcpStream, UnixStream};
use tokio_util::either::Either;

use crate::address::{Address, AddressError, decode_zone};
use crate::dial::Dialer;
use crate::proxy::{Proxies, Proxy};
use crate::resolver::Resolver;

/// A TCP connection (left) or a Unix socket (right).
pub type Stream = Either<TcpStream, UnixStream>;

/// An endpoint in the syntax of `--endpoints`: an [`Address`], `http://…`, `https://…`, `unix://…` or
/// `unixs://…`.
///
/// # Source
/// etcd `client/v3/internal/endpoint/endpoint.go`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    text: String,
    address: String,
    /// `None` for a Unix socket.
    tcp: Option<Result<Address, AddressError>>,
    tls: Option<bool>,
}

/// The way to an endpoint, after all lookups.
#[derive(Debug, Clone)]
pub struct Route(Way);

#[derive(Debug, Clone)]
enum Way {
    Socket(String),
    Direct(Vec<SocketAddr>),
    Tunnel { proxy: &'static Proxy, addresses: Vec<SocketAddr>, target: Address },
}

impl Endpoint {
    /// Parses an endpoint. An invalid address leads to an error when it is used.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let text = text.trim();
        let (scheme, rest) = text.split_once(':').unwrap_or(("", text));
        let (address, is_socket, tls) = match (scheme.to_ascii_lowercase().as_str(), rest.strip_prefix("//"))
        {
            (scheme @ ("http" | "https"), Some(rest)) => {
                let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
                (
                    decode_zone(authority.rsplit('@').next().unwrap_or_default()),
                    false,
                    Some(scheme == "https"),
                )
            }
            // `unix:///run/etcd` is an absolute path. `unix://etcd` and `unix:etcd` are relative.
            ("unix", path) => (path.unwrap_or(rest).to_owned(), true, None),
            ("unixs", path) => (path.unwrap_or(rest).to_owned(), true, Some(true)),
            _ => (text.to_owned(), false, None),
        };
        Self { text: text.to_owned(), tcp: (!is_socket).then(|| address.parse()), address, tls }
    }

    /// Returns `host:port`, or the path of a socket.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns host and port, or `None` for a Unix socket.
    pub fn tcp(&self) -> Option<Result<Address, AddressError>> {
        self.tcp.clone()
    }

    /// Returns whether the scheme demands or forbids TLS. `None` means that the other options decide.
    pub const fn tls(&self) -> Option<bool> {
        self.tls
    }

    /// Returns the name or IP address that the certificate must have. For a socket, this is the name of its file
    /// up to a colon.
    pub fn server_name(&self) -> &str {
        match &self.tcp {
            Some(Ok(address)) => address.server_name(),
            _ => self.address.rsplit('/').next().unwrap_or_default().split(':').next().unwrap_or_default(),
        }
    }

    /// Returns the value for the header `Host` or `:authority`.
    pub fn authority(&self) -> String {
        match &self.tcp {
            Some(Ok(address)) => address.authority(),
            _ => "localhost".to_owned(),
        }
    }

    /// Resolves the endpoint, or its proxy if [`Proxies::for_grpc`] has one.
    ///
    /// # Errors
    /// If the address is invalid, or the lookup fails.
    pub async fn route(&self) -> io::Result<Route> {
        let Some(target) = self.tcp() else { return Ok(Route(Way::Socket(self.address.clone()))) };
        let target = target.map_err(io::Error::other)?;
        let proxy = Proxies::of_environment().for_grpc(&target);
        let found = Resolver::system().resolve(proxy.map_or(&target, Proxy::address)).await;
        let found = found.map_err(io::Error::other);
        Ok(Route(match proxy {
            None => Way::Direct(found?),
            Some(proxy) => {
                Way::Tunnel { proxy, addresses: found.map_err(|error| proxy.failure(&error))?, target }
            }
        }))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Route {
    /// Opens a connection without TLS. `timeout` is that of [`Dialer`].
    ///
    /// # Errors
    /// If the endpoint or its proxy cannot be reached, or the proxy refuses.
    pub async fn connect(&self, timeout: Duration) -> io::Result<Stream> {
        let dialer = Dialer::new(timeout);
        match &self.0 {
            Way::Socket(path) => UnixStream::connect(path).await.map(Either::Right),
            Way::Direct(addresses) => dialer.connect(addresses).await.map(Either::Left),
            Way::Tunnel { proxy, addresses, target } => {
                let stream = dialer.connect(addresses).await.map_err(|error| proxy.failure(&error))?;
                proxy.tunnel(stream, target).await.map(Either::Left)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_parsed() {
        for (text, address, name, authority, tls) in [
            ("10.0.1.10:2379", "10.0.1.10:2379", "10.0.1.10", "10.0.1.10:2379", None),
            (" etcd:2379", "etcd:2379", "etcd", "etcd:2379", None),
            (":2379", ":2379", "localhost", "localhost:2379", None),
            ("http:2379", "http:2379", "http", "http:2379", None),
            ("http://:2379", ":2379", "localhost", "localhost:2379", Some(false)),
            ("HTTP://user@etcd:2379/", "etcd:2379", "etcd", "etcd:2379", Some(false)),
            ("https://[fe80::1%25eth0]:1", "[fe80::1%eth0]:1", "fe80::1", "[fe80::1]:1", Some(true)),
            ("https://etcd.example.:1", "etcd.example.:1", "etcd.example", "etcd.example.:1", Some(true)),
            ("unix:///run/etcd.sock", "/run/etcd.sock", "etcd.sock", "localhost", None),
            ("unix://here:0", "here:0", "here", "localhost", None),
            ("unixs:here", "here", "here", "localhost", Some(true)),
        ] {
            let endpoint = Endpoint::parse(text);
            let parts = (endpoint.address(), endpoint.server_name(), endpoint.authority(), endpoint.tls());
            assert_eq!(parts, (address, name, authority.to_owned(), tls), "{text}");
            assert_eq!(endpoint.to_string(), text.trim());
        }
    }

    #[tokio::test]
    async fn an_invalid_address_fails_when_it_is_used() {
        let error = Endpoint::parse("http://nowhere").route().await.unwrap_err();
        assert_eq!(error.to_string(), "address nowhere: missing port in address");
    }
}
