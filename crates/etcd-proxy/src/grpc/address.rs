//! The address of a member's client port.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use etcd_net::{Endpoint, Route};
use etcd_tls::Tls;
use tokio::io::{AsyncRead, AsyncWrite};

/// The time limit for a connection to a member, after the lookup.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A plain or TLS connection.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// An endpoint of `--endpoints`, and whether it uses TLS.
#[derive(Debug, Clone)]
pub(super) struct Address {
    endpoint: Endpoint,
    /// Each call needs it.
    authority: String,
    is_tls: bool,
}

impl Address {
    /// Parses an endpoint. An invalid address leads to an error when it is used.
    pub(super) fn parse(text: &str, is_tls_default: bool) -> Self {
        let endpoint = Endpoint::parse(text);
        Self { authority: endpoint.authority(), is_tls: endpoint.tls().unwrap_or(is_tls_default), endpoint }
    }

    /// Returns `host:port`, or the path of a socket.
    pub(super) fn place(&self) -> &str {
        self.endpoint.address()
    }

    /// Resolves the endpoint or its proxy.
    pub(super) async fn route(&self) -> io::Result<Route> {
        self.endpoint.route().await
    }

    pub(super) const fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    /// Returns the value for the `Host` header.
    pub(super) fn authority(&self) -> &str {
        &self.authority
    }

    /// Opens a connection for `protocol`.
    ///
    /// # Errors
    /// If the connection or the TLS handshake fails.
    pub(super) async fn dial(
        &self,
        route: &Route,
        tls: &Tls,
        protocol: &[u8],
    ) -> io::Result<Box<dyn Stream>> {
        let stream = route.connect(CONNECT_TIMEOUT).await?;
        if !self.is_tls {
            return Ok(Box::new(stream));
        }
        let mut config = Arc::unwrap_or_clone(tls.client_config().map_err(io::Error::other)?);
        config.alpn_protocols = vec![protocol.to_vec()];
        let name = tls.server_name(self.endpoint.server_name()).map_err(io::Error::other)?;
        Ok(Box::new(etcd_tls::connect(Arc::new(config), name, stream).await?))
    }
}

/// Two notations of one endpoint are equal, so they share a connection.
impl PartialEq for Address {
    fn eq(&self, other: &Self) -> bool {
        (self.place(), &self.authority, self.is_tls) == (other.place(), &other.authority, other.is_tls)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.place())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As in the client of etcd 3.7.1, `unix` does not decide.
    #[test]
    fn the_scheme_decides_about_tls_before_the_flags() {
        for (text, expected) in [
            ("10.0.1.10:2379", ["http", "https"]),
            ("http://infra0:2379/", ["http", "http"]),
            ("https://[::1]:2379", ["https", "https"]),
            ("unix:///run/etcd.sock", ["http", "https"]),
            ("unixs:///run/etcd.sock", ["https", "https"]),
        ] {
            assert_eq!(
                [false, true].map(|default| Address::parse(text, default).scheme()),
                expected,
                "{text}"
            );
        }
    }
}
