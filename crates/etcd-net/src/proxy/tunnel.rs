//! Connections through a proxy.

use std::future::ready;
use std::io;
use std::time::Duration;

use http::Uri;
use hyper_util::client::legacy::connect::proxy::SocksV5;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;
use tower::{ServiceExt as _, service_fn};

use super::{Protocol, Proxy};
use crate::address::Address;
use crate::dial::timed_out;

/// The time limit for the proxy's answer. It includes the proxy's own lookup and connection.
const LIMIT: Duration = Duration::from_secs(20);

/// The maximum size of the response to CONNECT in bytes.
const MAX_HEAD: usize = 16 << 10;

impl Proxy {
    /// Turns a connection to the proxy into one to `target`. The proxy resolves the name.
    ///
    /// # Errors
    /// If the proxy refuses, or does not respond within 20 s. The error is a [`Proxy::failure`].
    pub async fn tunnel<S>(&self, stream: S, target: &Address) -> io::Result<S>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let handshake = async {
            match self.protocol {
                Protocol::Http | Protocol::Https => self.connect(stream, target).await,
                Protocol::Socks5 => self.socks(stream, target).await,
            }
        };
        let outcome = timeout(LIMIT, Box::pin(handshake)).await.unwrap_or_else(|_| Err(timed_out()));
        outcome.map_err(|error| self.failure(&error))
    }

    /// # Source
    /// RFC 9110, section 9.3.6.
    async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        mut stream: S,
        target: &Address,
    ) -> io::Result<S> {
        let target = uri(target)?;
        let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n").into_bytes();
        if let Some(value) = self.authorization() {
            request.extend([b"Proxy-Authorization: ", value.as_bytes(), b"\r\n"].concat());
        }
        request.extend(b"\r\n");
        stream.write_all(&request).await?;
        stream.flush().await?;
        // The server may speak first, so no byte after the response must be read.
        let mut head = Vec::new();
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            if head.len() == MAX_HEAD {
                return Err(io::Error::other("the response to CONNECT is too long"));
            }
            head.push(stream.read_u8().await?);
        }
        let head = String::from_utf8_lossy(&head);
        let status = head.lines().next().unwrap_or_default();
        if status.starts_with("HTTP/1.") && status.split(' ').nth(1) == Some("200") {
            return Ok(stream);
        }
        let status: String = status.chars().take(100).collect();
        Err(io::Error::other(format!("the response to CONNECT is {status:?}")))
    }

    async fn socks<S>(&self, stream: S, target: &Address) -> io::Result<S>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let mut stream = Some(TokioIo::new(stream));
        let open = service_fn(move |_: Uri| ready(stream.take().ok_or(io::ErrorKind::NotConnected)));
        let mut socks = SocksV5::new(uri(&self.address)?, open);
        if let Some((user, password)) = self.credentials.clone() {
            socks = socks.with_auth(user, password);
        }
        let opened = socks.oneshot(uri(target)?).await;
        opened.map(TokioIo::into_inner).map_err(|error| io::Error::other(error.to_string()))
    }
}

/// Returns `host:port`. Parsing it ensures that a host cannot add lines to the request.
fn uri(address: &Address) -> io::Result<Uri> {
    address.authority().parse().map_err(io::Error::other)
}
