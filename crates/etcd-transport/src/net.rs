//! Connects to peers.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use etcd_http::layer::{Layered, WriteTimeout};
use etcd_net::{Address, Dialer, Proxy};
use etcd_tls::{ClientStream, LoadError, Tls};
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::timeout;
use tokio_util::either::Either;

use crate::url::PeerUrl;

/// The time limit for a TLS handshake with a peer.
///
/// # Source
/// etcd `client/pkg/transport/transport.go`, `TLSHandshakeTimeout`.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// The size of a read from a TLS connection: four TLS records of the maximum size. The default of the TLS
/// library is 4 KiB.
const TLS_READ_SIZE: usize = 64 << 10;

/// The error of connecting to a peer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum DialError {
    #[error("{url} needs TLS, but no TLS options are set")]
    NoTls { url: String },
    #[error("{0}")]
    Tls(LoadError),
    #[error("{}", describe_error(.0))]
    Handshake(io::Error),
    #[error("dial timed out")]
    Timeout,
    #[error("{}", describe_error(.0))]
    Io(io::Error),
}

/// Connects to peers, with TLS for https URLs.
#[derive(Debug, Clone)]
pub(crate) struct Connector {
    pub(crate) tls: Option<Arc<Tls>>,
    pub(crate) local_address: Option<IpAddr>,
    pub(crate) dial_timeout: Duration,
    pub(crate) write_timeout: Duration,
}

impl Connector {
    pub(crate) async fn connect(&self, url: &PeerUrl) -> Result<Socket, DialError> {
        let tls = match &self.tls {
            Some(tls) if url.tls => Some(tls),
            None if url.tls => return Err(DialError::NoTls { url: url.to_string() }),
            _ => None,
        };
        let stream = self.dial(url).await?;
        let stream = match tls {
            None => Stream::Left(stream),
            Some(tls) => Stream::Right(Box::new(secure(tls, &url.address, stream).await?)),
        };
        Ok(Layered::new(stream, WriteTimeout::new(Some(self.write_timeout))))
    }

    async fn dial(&self, url: &PeerUrl) -> Result<Plain, DialError> {
        let plain = match (&url.socket, url.proxy) {
            (Some(path), _) => {
                UnixStream::connect(path).await.map(|stream| Either::Right(Either::Left(stream)))
            }
            (None, None) => self.dialer().dial(&url.address).await.map(Either::Left),
            (None, Some(proxy)) => Box::pin(self.dial_proxy(proxy, url)).await,
        };
        plain.map_err(|error| match error.kind() {
            io::ErrorKind::TimedOut => DialError::Timeout,
            _ => DialError::Io(error),
        })
    }

    /// # Source
    /// Go `net/http/transport.go`, `dialConn`: a proxy with TLS is verified like a peer.
    async fn dial_proxy(&self, proxy: &Proxy, url: &PeerUrl) -> io::Result<Plain> {
        let failure = |error: DialError| proxy.failure(&io::Error::other(error));
        let stream = self.dialer().dial(proxy.address()).await.map_err(|error| proxy.failure(&error))?;
        let stream = if proxy.is_tls() {
            let tls = self
                .tls
                .as_ref()
                .ok_or_else(|| failure(DialError::NoTls { url: proxy.address().to_string() }))?;
            Either::Right(Either::Right(Box::new(
                secure(tls, proxy.address(), stream).await.map_err(failure)?,
            )))
        } else {
            Either::Left(stream)
        };
        if url.forwarding_proxy().is_some() { Ok(stream) } else { proxy.tunnel(stream, &url.address).await }
    }

    const fn dialer(&self) -> Dialer {
        let Self { dial_timeout, local_address, write_timeout, .. } = *self;
        Dialer { timeout: dial_timeout, local_address, write_timeout: Some(write_timeout) }
    }
}

/// A connection to a peer. Its writes fail if the peer accepts no data for some time.
pub(crate) type Socket = Layered<Stream, WriteTimeout>;

/// A TCP connection, a Unix socket, or a TLS connection to a proxy.
type Plain = Either<TcpStream, Either<UnixStream, Box<ClientStream<BufReader<TcpStream>>>>>;

/// A plain connection (left) or one with TLS (right).
type Stream = Either<Plain, Box<ClientStream<BufReader<Plain>>>>;

async fn secure<S: AsyncRead + AsyncWrite + Unpin>(
    tls: &Tls,
    server: &Address,
    stream: S,
) -> Result<ClientStream<BufReader<S>>, DialError> {
    let name = tls.server_name(server.server_name()).map_err(DialError::Tls)?;
    let config = tls.client_config().map_err(DialError::Tls)?;
    let stream = BufReader::with_capacity(TLS_READ_SIZE, stream);
    match timeout(HANDSHAKE, etcd_tls::connect(config, name, stream)).await {
        Ok(Ok(stream)) => Ok(stream),
        Ok(Err(error)) => Err(DialError::Handshake(error)),
        Err(_) => Err(DialError::Timeout),
    }
}

/// Returns the text of an error as Go prints it, without error numbers.
pub(crate) fn describe_error(error: &io::Error) -> String {
    use io::ErrorKind as Kind;
    match error.kind() {
        Kind::ConnectionRefused => "connection refused".to_owned(),
        Kind::ConnectionReset => "connection reset by peer".to_owned(),
        // The text of rustls contains a link to its documentation.
        Kind::UnexpectedEof => "unexpected EOF".to_owned(),
        Kind::TimedOut => "i/o timeout".to_owned(),
        Kind::HostUnreachable => "no route to host".to_owned(),
        Kind::NetworkUnreachable => "network is unreachable".to_owned(),
        _ => error.to_string(),
    }
}
