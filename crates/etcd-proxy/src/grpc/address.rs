//! The address of a member's client port.

use std::fmt;
use std::io;
use std::sync::Arc;

use etcd_http::set_tcp_options;
use etcd_tls::Tls;
use etcd_tls::tokio_rustls::TlsConnector;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};

/// A plain or TLS connection.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// An endpoint in the syntax of `--endpoints`: `host:port`, `http://…`, `https://…`, `unix://…` or `unixs://…`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    /// `host:port`, or the path of a socket.
    place: String,
    is_socket: bool,
    is_tls: bool,
}

impl Address {
    /// Parses an endpoint. An invalid address leads to an error when it is used.
    pub(super) fn parse(text: &str, is_tls_default: bool) -> Self {
        let text = text.trim();
        let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
        let host = || rest.split('/').next().unwrap_or_default().to_owned();
        let (place, is_socket, is_tls) = match scheme {
            "unix" => (rest.to_owned(), true, false),
            "unixs" => (rest.to_owned(), true, true),
            "http" => (host(), false, false),
            "https" => (host(), false, true),
            _ => (host(), false, is_tls_default),
        };
        Self { place, is_socket, is_tls }
    }

    pub(super) const fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    /// Returns the value for the `Host` header.
    pub(super) fn authority(&self) -> &str {
        if self.is_socket { "localhost" } else { &self.place }
    }

    /// Opens a connection for `protocol`.
    ///
    /// # Errors
    /// If the connection or the TLS handshake fails.
    pub(super) async fn dial(&self, tls: &Tls, protocol: &[u8]) -> io::Result<Box<dyn Stream>> {
        let stream: Box<dyn Stream> = if self.is_socket {
            Box::new(UnixStream::connect(&self.place).await?)
        } else {
            let stream = TcpStream::connect(&self.place).await?;
            set_tcp_options(&stream, None)?;
            Box::new(stream)
        };
        if !self.is_tls {
            return Ok(stream);
        }
        let mut config = Arc::unwrap_or_clone(tls.client_config().map_err(io::Error::other)?);
        config.alpn_protocols = vec![protocol.to_vec()];
        let name = tls.server_name(self.host()).map_err(io::Error::other)?;
        Ok(Box::new(TlsConnector::from(Arc::new(config)).connect(name, stream).await?))
    }

    /// Returns the name or IP address that the certificate must have.
    fn host(&self) -> &str {
        let authority = self.authority();
        let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
        host.trim_start_matches('[').trim_end_matches(']')
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_parsed() {
        for (text, authority, host, scheme) in [
            ("10.0.1.10:2379", "10.0.1.10:2379", "10.0.1.10", "https"),
            ("http://infra0:2379/", "infra0:2379", "infra0", "http"),
            ("https://[::1]:2379", "[::1]:2379", "::1", "https"),
            ("unix:///run/etcd.sock", "localhost", "localhost", "http"),
            ("unixs:///run/etcd.sock", "localhost", "localhost", "https"),
        ] {
            let address = Address::parse(text, true);
            assert_eq!((address.authority(), address.host(), address.scheme()), (authority, host, scheme));
        }
    }
}
