//! The TLS handshake of an accepted connection, and the choice between TLS and plain HTTP.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use etcd_net::{Address, Resolver};
use etcd_tls::tokio_rustls::server::TlsStream;
use etcd_tls::{HandshakeError, address};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::timeout;
use tokio_util::either::Either;

use crate::client::Remote;
use crate::listener::Socket;
use crate::options::Options;

/// The time limit for looking up the names of a client's certificate.
const ADDRESS_CHECK: Duration = Duration::from_secs(10);
/// The time limit for closing the connection of a rejected client.
const CLOSE: Duration = Duration::from_secs(1);

/// The first byte of every TLS connection. It means that the first record is part of a handshake (RFC 8446,
/// section 5.1).
const HANDSHAKE: u8 = 22;

/// The connection of a client: plain (left) or TLS (right).
pub(crate) type Stream = Either<BufReader<Socket>, Box<TlsStream<BufReader<Socket>>>>;

/// Performs the handshake if the connection uses TLS. Returns `None` if the client is rejected; this is
/// already logged.
///
/// # Errors
/// If plain HTTP is also allowed and the client does not send its first byte in time.
pub(crate) async fn secure(options: &Options, socket: Socket, remote: Remote) -> io::Result<Option<Stream>> {
    // Reads that are larger than the buffer bypass it.
    let capacity = if options.tls.is_some() { options.tls_read_buffer.max(1) } else { 1 };
    let mut socket = BufReader::with_capacity(capacity, socket);
    let Some(acceptor) = &options.tls else { return Ok(Some(Stream::Left(socket))) };
    if options.allows_plain {
        // The byte stays in the buffer.
        let begun = timeout(options.header_timeout, socket.fill_buf()).await??;
        if begun.first() != Some(&HANDSHAKE) {
            return Ok(Some(Stream::Left(socket)));
        }
    }
    let Ok(mut stream) = acceptor.accept(socket, remote).await else { return Ok(None) };
    if options.check_addresses
        && let Some(ip) = remote.ip()
        && let Err(error) = check_address(&stream, ip).await
    {
        acceptor.reject(remote, stream.get_ref().1.server_name(), &error);
        // As in etcd, the TLS connection is closed properly. It does not matter if the client has already
        // gone.
        let _gone = timeout(CLOSE, stream.shutdown()).await;
        return Ok(None);
    }
    Ok(Some(Stream::Right(Box::new(stream))))
}

async fn check_address(stream: &TlsStream<BufReader<Socket>>, ip: IpAddr) -> Result<(), HandshakeError> {
    let Some(certificate) = certificate(stream) else { return Ok(()) };
    match timeout(ADDRESS_CHECK, address::check(certificate, ip, &SystemLookup)).await {
        Ok(checked) => checked.map_err(|error| HandshakeError::Failed(io::Error::other(error))),
        Err(_) => Err(HandshakeError::Timeout),
    }
}

/// Resolves names like all other connections of a member.
struct SystemLookup;

impl address::Lookup for SystemLookup {
    async fn addresses(&self, name: &str) -> Result<Vec<IpAddr>, String> {
        let found =
            Resolver::system().resolve(&Address::new(name, 0)).await.map_err(|error| error.to_string())?;
        Ok(found.iter().map(std::net::SocketAddr::ip).collect())
    }

    async fn names(&self, address: IpAddr) -> Result<Vec<String>, String> {
        Resolver::system().names(address).await.map_err(|error| error.to_string())
    }
}

/// Returns the client's verified certificate, DER.
fn certificate(stream: &TlsStream<BufReader<Socket>>) -> Option<&[u8]> {
    Some(stream.get_ref().1.peer_certificates()?.first()?.as_ref())
}

/// Returns the common name of the client's certificate.
pub(crate) fn common_name(stream: &Stream) -> Option<Arc<str>> {
    match stream {
        Either::Left(_) => None,
        Either::Right(stream) => etcd_tls::common_name(certificate(stream)?).map(Arc::from),
    }
}
