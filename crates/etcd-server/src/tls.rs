//! TLS of the client ports, the peer port and the connections to other members.

pub(crate) mod certificates;
mod metrics;
mod options;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use etcd_tls::auto::{self, AutoError};
use etcd_tls::{Acceptor, LoadError, Tls};

pub(crate) use metrics::register;
pub(crate) use options::TlsSettings;

/// The maximum number of concurrent handshakes per port. Another handshake ends the oldest one.
const MAX_HANDSHAKES: usize = 1024;

/// Returns the limit of handshakes for a port with this limit of connections. Stalled handshakes can use at most half
/// of the connections.
fn max_handshakes(connections: usize) -> usize {
    (connections / 2).min(MAX_HANDSHAKES)
}

/// TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The certificates of the client port cannot be used.
    #[error(transparent)]
    Client(LoadError),
    /// The certificates of the peer port cannot be used.
    #[error(transparent)]
    Peer(LoadError),
    /// An automatic certificate cannot be created.
    #[error(transparent)]
    Auto(#[from] AutoError),
}

impl TlsError {
    pub(crate) fn hint(&self) -> String {
        match self {
            Self::Client(error) => error.hint(""),
            Self::Peer(error) => error.hint("peer-"),
            Self::Auto(AutoError::Validity) => {
                "set --self-signed-cert-validity to 1 or more years".to_owned()
            }
            Self::Auto(_) => {
                "allow etcd to write to its --data-dir, or set --cert-file and --key-file".to_owned()
            }
        }
    }
}

/// The TLS configuration of a member. Clones share it.
#[derive(Clone)]
pub(crate) struct MemberTls {
    /// `None` if no client URL uses TLS.
    client: Option<Arc<Tls>>,
    peer: Arc<Tls>,
    automatic: Vec<Automatic>,
    /// Whether the certificate of a peer must match the address from which it connects.
    checks_peer_addresses: bool,
}

/// A certificate that the member creates and renews.
#[derive(Clone)]
struct Automatic {
    directory: PathBuf,
    hosts: Vec<String>,
    validity_years: u64,
}

impl Automatic {
    fn ensure(&self) -> Result<etcd_tls::Pair, AutoError> {
        auto::ensure(&self.directory, &self.hosts, self.validity_years, SystemTime::now())
    }
}

impl MemberTls {
    /// Reads the certificate files, and creates the automatic certificates.
    ///
    /// # Errors
    /// [`TlsError`] for the first file that cannot be used.
    pub(crate) fn load(settings: &TlsSettings, is_first_start: bool) -> Result<Self, TlsError> {
        for name in settings.weak_suites() {
            tracing::warn!(name, "a weak cipher suite is left out");
        }
        if let Some(warning) = settings.ignored_peer_flags() {
            tracing::warn!("{warning}");
        }
        let mut automatic = Vec::new();
        let mut make = |name: &str, hosts: Vec<String>| -> Result<_, AutoError> {
            let directory = settings.data_dir.join("fixtures").join(name);
            let certificate = Automatic { directory, hosts, validity_years: settings.validity_years };
            let pair = certificate.ensure()?;
            automatic.push(certificate);
            Ok(pair)
        };
        let mut peer = settings.peer_options(is_first_start).map_err(TlsError::Peer)?;
        if settings.peer_is_auto() {
            peer.server = Some(make("peer", settings.peer_hosts())?);
        }
        let mut client = settings.client_options().map_err(TlsError::Client)?;
        if settings.client_is_auto() {
            client.server = Some(make("client", settings.client_hosts())?);
        }
        let peer = Tls::load(peer).map_err(TlsError::Peer)?;
        let client = settings.is_client_secure().then(|| Tls::load(client)).transpose();
        let client = client.map_err(TlsError::Client)?;
        let checks_peer_addresses = !settings.peer.skip_client_san_verification;
        Ok(Self { client, peer, automatic, checks_peer_addresses })
    }

    /// Returns the configuration for connections to other members.
    pub(crate) fn peer(&self) -> Arc<Tls> {
        Arc::clone(&self.peer)
    }

    /// Adds TLS to the options of a peer port.
    pub(crate) fn secure_peer_port(&self, options: etcd_http::Options) -> etcd_http::Options {
        let acceptor = Acceptor::new("peer", self.peer(), max_handshakes(options.max_connections));
        etcd_http::Options { tls: Some(acceptor), check_addresses: self.checks_peer_addresses, ..options }
    }

    /// Returns the acceptor for all client ports. `connections` is the limit of connections per port.
    pub(crate) fn client_acceptor(&self, connections: usize) -> Option<Acceptor> {
        self.client.clone().map(|tls| Acceptor::new("client", tls, max_handshakes(connections)))
    }

    /// Returns the configurations, with their names in the log and in metrics.
    pub(crate) fn ports(&self) -> impl Iterator<Item = (&'static str, &Arc<Tls>)> {
        std::iter::once(("peer", &self.peer)).chain(self.client.as_ref().map(|tls| ("client", tls)))
    }

    /// Returns whether certificates come from files, which can change.
    pub(crate) fn has_files(&self) -> bool {
        self.ports().any(|(_, port)| port.has_files())
    }

    /// Renews the automatic certificates that expire soon.
    pub(crate) fn renew(&self) {
        for certificate in &self.automatic {
            if let Err(error) = certificate.ensure() {
                tracing::error!(%error, directory = %certificate.directory.display(), "could not renew the certificate");
            }
        }
    }
}

impl TlsSettings {
    /// Returns the errors of the certificate files. Creates no automatic certificates.
    pub(crate) fn errors(&self, is_first_start: bool) -> Vec<TlsError> {
        let peer = self.peer_options(is_first_start).and_then(Tls::load).map_err(TlsError::Peer);
        let client = if self.is_client_secure() {
            self.client_options().and_then(Tls::load).map(|_| ()).map_err(TlsError::Client)
        } else {
            Ok(())
        };
        peer.err().into_iter().chain(client.err()).collect()
    }
}

/// Returns the configuration for requests to other members before this member has started. It has no automatic
/// certificate.
///
/// # Errors
/// [`TlsError::Peer`] if the files cannot be used.
pub(crate) fn for_bootstrap(settings: &TlsSettings) -> Result<Arc<Tls>, TlsError> {
    settings.peer_options(true).and_then(Tls::load).map_err(TlsError::Peer)
}
