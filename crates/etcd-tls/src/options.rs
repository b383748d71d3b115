//! The TLS options of one port.

use std::path::PathBuf;

use crate::suites::CipherSuites;

/// The files of a certificate and its key, both in PEM format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    /// The certificate, followed by its intermediate certificates.
    pub cert: PathBuf,
    /// The key in PKCS#1, PKCS#8 or SEC1 format: RSA, ECDSA (P-256, P-384, P-521) or Ed25519.
    pub key: PathBuf,
}

/// A TLS version. Older ones are not supported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// TLS 1.2.
    V1_2,
    /// TLS 1.3.
    V1_3,
}

/// The TLS options of one port and of outgoing connections. By default there is no own certificate, and the
/// system's certificates are trusted.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The certificate for incoming connections. Without it there is no server configuration.
    pub server: Option<Pair>,
    /// The certificate for outgoing connections. The default is `server`.
    pub client: Option<Pair>,
    /// Trusted certificates, PEM. The default is the system's certificates. If it is set, clients must have a
    /// certificate.
    pub trusted_ca: Option<PathBuf>,
    /// Clients must have a certificate.
    pub client_cert_auth: bool,
    /// Certificate revocation lists, PEM or DER.
    pub crl: Option<PathBuf>,
    /// If not empty, the certificate of the other side must have one of these common names.
    pub allowed_cns: Vec<String>,
    /// If not empty, the certificate of the other side must be valid for one of these host names or IP
    /// addresses.
    pub allowed_hostnames: Vec<String>,
    /// The cipher suites for TLS 1.2.
    pub cipher_suites: CipherSuites,
    /// The oldest allowed version. The default is TLS 1.2.
    pub min_version: Option<Version>,
    /// The newest allowed version. The default is TLS 1.3.
    pub max_version: Option<Version>,
    /// Do not verify the certificates of servers. The connection is encrypted, but the server is not
    /// authenticated.
    pub skip_verify: bool,
    /// The name that a server's certificate must have, instead of the host in the URL.
    pub server_name: Option<String>,
    /// Protocols for incoming connections (ALPN), such as `h2`, in order of preference.
    pub server_alpn: Vec<Vec<u8>>,
    /// Protocols for outgoing connections (ALPN).
    pub client_alpn: Vec<Vec<u8>>,
}

impl Options {
    /// Returns whether clients must have a certificate.
    pub const fn requires_client_certificate(&self) -> bool {
        self.client_cert_auth || self.trusted_ca.is_some()
    }

    /// Returns the certificate for outgoing connections.
    pub(crate) fn outgoing(&self) -> Option<&Pair> {
        self.client.as_ref().or(self.server.as_ref())
    }
}
