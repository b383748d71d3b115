//! Server-side TLS handshakes.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::{InvalidMessage, PeerIncompatible};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::describe::{cause, reworded};
use crate::rejected::CertificateRejected;
use crate::tls::Tls;

/// The maximum duration of a handshake.
///
/// # Source
/// etcd `client/pkg/transport/listener_tls.go` `tlsHandshakeTimeout`.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Performs the TLS handshakes of one port. Clones are cheap and share the limit of open handshakes.
///
/// If the limit is reached, a new handshake ends the oldest one. A normal handshake takes milliseconds, so
/// only stalled ones are ended.
#[derive(Clone)]
pub struct Acceptor {
    tls: Arc<Tls>,
    pending: Arc<Pending>,
    /// The protocols of this port, if they differ from those of `tls`.
    alpn: Option<&'static [&'static str]>,
}

struct Pending {
    /// The name of the endpoint in log lines: `client` or `peer`.
    endpoint: &'static str,
    limit: usize,
    timeout: Duration,
    /// The next number, and the open handshakes by number. The lowest number is the oldest handshake.
    handshakes: Mutex<(u64, BTreeMap<u64, Arc<Notify>>)>,
}

/// The reason why a TLS handshake failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandshakeError {
    /// The handshake took longer than 10 s.
    #[error("TLS handshake timed out")]
    Timeout,
    /// The limit of open handshakes was reached, and this was the oldest one.
    #[error("TLS handshake ended: too many open handshakes")]
    TooMany,
    /// This port has no certificate.
    #[error("this port has no certificate")]
    NoCertificate,
    /// The client does not use TLS. Most likely it uses plain HTTP.
    #[error(
        "tls: first record does not look like a TLS handshake: the client does not use TLS; use an https URL for this port"
    )]
    PlainText,
    /// The client supports only TLS 1.1 or older, or only versions that this port does not allow.
    #[error(
        "tls: client offered only unsupported versions: it supports no TLS version that this port allows"
    )]
    Version,
    /// The client's certificate is valid but has none of the allowed names. The text is etcd's.
    #[error("client certificate authentication failed")]
    NotAllowed,
    /// Any other error: the connection was closed, there is no common cipher suite, or a certificate was
    /// rejected. The text is Go's.
    #[error("{0}")]
    Failed(io::Error),
}

impl HandshakeError {
    /// Returns whether the client only closed the connection, as port scanners and health checks do.
    pub fn is_silent(&self) -> bool {
        use io::ErrorKind as Kind;
        matches!(self, Self::Failed(error) if matches!(
            error.kind(),
            Kind::UnexpectedEof | Kind::ConnectionReset | Kind::ConnectionAborted | Kind::BrokenPipe | Kind::NotConnected
        ))
    }
}

impl Acceptor {
    /// Creates an acceptor that uses the certificates of `tls` and allows `limit` open handshakes (at least
    /// one). `endpoint` names the port in log lines; etcd uses `client` and `peer`.
    pub fn new(endpoint: &'static str, tls: Arc<Tls>, limit: usize) -> Self {
        Self::with_timeout(endpoint, tls, limit, TIMEOUT)
    }

    pub(crate) fn with_timeout(
        endpoint: &'static str,
        tls: Arc<Tls>,
        limit: usize,
        timeout: Duration,
    ) -> Self {
        let pending = Pending { endpoint, limit: limit.max(1), timeout, handshakes: Mutex::default() };
        Self { tls, pending: Arc::new(pending), alpn: None }
    }

    /// Sets other protocols than [`Options::server_alpn`](crate::Options::server_alpn), in order of preference.
    #[must_use]
    pub fn with_alpn(self, protocols: &'static [&'static str]) -> Self {
        Self { alpn: Some(protocols), ..self }
    }

    /// Returns the TLS configuration of this port.
    pub fn tls(&self) -> &Arc<Tls> {
        &self.tls
    }

    /// Performs the handshake with the current configuration. `remote` is only used for the log.
    ///
    /// # Errors
    /// If the handshake fails. The error is already logged, and the connection is closed.
    pub async fn accept<S, A>(&self, stream: S, remote: A) -> Result<TlsStream<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
        A: fmt::Display,
    {
        let outcome = self.handshake(stream).await;
        if let Err(error) = &outcome {
            self.reject(remote, None, error);
        }
        outcome
    }

    /// Logs a rejected connection. `server_name` is the host name that the client asked for, if known.
    ///
    /// # Source
    /// etcd `server/embed/config_logging.go`.
    pub fn reject(&self, remote: impl fmt::Display, server_name: Option<&str>, error: &HandshakeError) {
        if error.is_silent() {
            tracing::debug!(remote_addr = %remote, %error, "connection ended during the handshake");
            return;
        }
        let server_name = server_name.unwrap_or_default();
        if self.pending.endpoint == "peer" {
            tracing::warn!(remote_addr = %remote, server_name, %error, "rejected connection on peer endpoint");
        } else {
            tracing::warn!(remote_addr = %remote, server_name, %error, "rejected connection on client endpoint");
        }
    }

    async fn handshake<S>(&self, stream: S) -> Result<TlsStream<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let mut config = self.tls.server_config().ok_or(HandshakeError::NoCertificate)?;
        if let Some(protocols) = self.alpn {
            Arc::make_mut(&mut config).alpn_protocols = protocols.iter().map(|&name| name.into()).collect();
        }
        let slot = Slot::take(&self.pending);
        let handshake = CertificateRejected::recorded(TlsAcceptor::from(config).accept(stream));
        tokio::select! {
            biased;
            outcome = tokio::time::timeout(self.pending.timeout, handshake) => match outcome {
                Ok((outcome, rejected)) => outcome.map_err(|error| failed(error, rejected)),
                Err(_) => Err(HandshakeError::Timeout),
            },
            () = slot.ended.notified() => Err(HandshakeError::TooMany),
        }
    }
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acceptor").field("limit", &self.pending.limit).finish_non_exhaustive()
    }
}

fn failed(error: io::Error, rejected: Option<CertificateRejected>) -> HandshakeError {
    match rejected {
        Some(CertificateRejected::NotAllowed) => return HandshakeError::NotAllowed,
        Some(rejected) => return HandshakeError::Failed(io::Error::new(error.kind(), rejected)),
        None => {}
    }
    match cause(&error) {
        Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)) => HandshakeError::PlainText,
        // Clients older than TLS 1.2 also send no signature algorithms. rustls reports that first.
        Some(rustls::Error::PeerIncompatible(
            PeerIncompatible::SignatureAlgorithmsExtensionRequired
            | PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::Tls12NotOfferedOrEnabled,
        )) => HandshakeError::Version,
        _ => HandshakeError::Failed(reworded(error)),
    }
}

/// An open handshake. Dropping it removes it from the list.
struct Slot<'a> {
    pending: &'a Pending,
    number: u64,
    ended: Arc<Notify>,
}

impl<'a> Slot<'a> {
    fn take(pending: &'a Pending) -> Self {
        let ended = Arc::new(Notify::new());
        let mut guard = pending.handshakes.lock();
        let (next, handshakes) = &mut *guard;
        let number = *next;
        *next += 1;
        if handshakes.len() >= pending.limit
            && let Some((_, oldest)) = handshakes.pop_first()
        {
            oldest.notify_one();
        }
        handshakes.insert(number, Arc::clone(&ended));
        drop(guard);
        Self { pending, number, ended }
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.pending.handshakes.lock().1.remove(&self.number);
    }
}
