//! Errors of the TLS configuration.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use etcd_go_syntax::QuotedList;

/// A certificate, key or option cannot be used. If etcd has the same error, the text is etcd's.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LoadError {
    /// The certificate or the key is missing.
    #[error("KeyFile and CertFile must both be present[key: {key}, cert: {cert}]")]
    HalfPair {
        /// As given; may be empty.
        cert: String,
        /// As given; may be empty.
        key: String,
    },
    /// The certificate or the key for outgoing connections is missing.
    #[error(
        "ClientKeyFile and ClientCertFile must both be present or both absent: key: {key}, cert: {cert}]"
    )]
    HalfClientPair {
        /// As given; may be empty.
        cert: String,
        /// As given; may be empty.
        key: String,
    },
    /// A file cannot be read.
    #[error("open {}: {}", path.display(), Reason(cause))]
    Open {
        /// The file.
        path: PathBuf,
        /// The cause. It is part of the text, so it is not a `source`.
        cause: io::Error,
    },
    /// A file contains no certificate.
    #[error("tls: failed to find any PEM data in certificate input: {} has no certificate", path.display())]
    NoCertificate {
        /// The file.
        path: PathBuf,
    },
    /// A file contains no key.
    #[error("tls: failed to find any PEM data in key input: {} has no private key", path.display())]
    NoKey {
        /// The file.
        path: PathBuf,
    },
    /// A key is encrypted with a password.
    #[error("the private key in {} is encrypted", path.display())]
    EncryptedKey {
        /// The file.
        path: PathBuf,
    },
    /// A file cannot be decoded.
    #[error("cannot read {}: {reason}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The type of a key is not supported.
    #[error("the private key in {} cannot be used: {reason}", path.display())]
    UnsupportedKey {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The key does not belong to the certificate.
    #[error("tls: private key does not match public key: {} is not the key of {}", key.display(), cert.display())]
    KeyMismatch {
        /// The certificate.
        cert: PathBuf,
        /// The key.
        key: PathBuf,
    },
    /// Allowed common names and allowed host names were both given.
    #[error(
        "AllowedCNs and AllowedHostnames are mutually exclusive (cns={}, hostnames={})",
        QuotedList(cns),
        QuotedList(hostnames)
    )]
    ExclusiveNames {
        /// The common names.
        cns: Vec<String>,
        /// The host names.
        hostnames: Vec<String>,
    },
    /// Allowed names were given, but certificates are not verified.
    #[error("the names in certificates cannot be checked if certificates are not verified")]
    NamesUnverified,
    /// The name of a server is not valid.
    #[error("{name:?} is neither a host name nor an IP address")]
    Hostname {
        /// As given.
        name: String,
    },
    /// The cipher suite is not known.
    #[error("unexpected TLS cipher suite {name:?}")]
    CipherSuite {
        /// As given.
        name: String,
    },
    /// No cipher suite is left for the configured TLS versions.
    #[error("none of the cipher suites {} can be used with these TLS versions", QuotedList(names))]
    NoCipherSuite {
        /// As given.
        names: Vec<String>,
    },
    /// The system has no trusted certificates.
    #[error("the system has no trusted certificates: {reason}")]
    NoSystemRoots {
        /// The reason.
        reason: String,
    },
    /// rustls rejects the configuration.
    #[error("cannot set up TLS: {0}")]
    Rustls(rustls::Error),
}

impl LoadError {
    /// Returns a hint that names the flags of the port. `prefix` is empty for the client port and `peer-` for
    /// the peer port.
    pub fn hint(&self, prefix: &str) -> String {
        match self {
            Self::HalfPair { .. } => format!("set both --{prefix}cert-file and --{prefix}key-file"),
            Self::HalfClientPair { .. } => {
                let prefix = if prefix.is_empty() { "client-" } else { "peer-client-" };
                format!("set both --{prefix}cert-file and --{prefix}key-file, or none")
            }
            Self::Open { cause, .. } if cause.kind() == io::ErrorKind::PermissionDenied => {
                "allow the user that runs etcd to read the file".to_owned()
            }
            Self::Open { .. } | Self::Malformed { .. } | Self::NoCertificate { .. } | Self::NoKey { .. } => {
                format!(
                    "--{prefix}cert-file, --{prefix}key-file and --{prefix}trusted-ca-file must be PEM \
                     files; relative paths start at the directory where etcd was started"
                )
            }
            Self::EncryptedKey { .. } => {
                "remove the password, for example with 'openssl pkey', and set the file mode to 0600"
                    .to_owned()
            }
            Self::UnsupportedKey { .. } => "create a new key, and a certificate for it".to_owned(),
            Self::KeyMismatch { .. } => format!(
                "check that --{prefix}cert-file and --{prefix}key-file belong together, and that the \
                 member's own certificate is the first one in its file"
            ),
            Self::ExclusiveNames { .. } => {
                format!("set --{prefix}cert-allowed-cn or --{prefix}cert-allowed-hostname, not both")
            }
            Self::NamesUnverified => format!(
                "--{prefix}cert-allowed-cn and --{prefix}cert-allowed-hostname need --{prefix}cert-file and \
                 --{prefix}trusted-ca-file; certificates of --{prefix}auto-tls have no verified names"
            ),
            Self::Hostname { .. } => "correct the host of the URL".to_owned(),
            Self::NoCipherSuite { .. } => {
                "add an ECDHE suite with AES-GCM or ChaCha20 to --cipher-suites; CBC suites are not supported"
                    .to_owned()
            }
            Self::CipherSuite { .. } => "see docs/security.md for the names of --cipher-suites".to_owned(),
            Self::NoSystemRoots { .. } => format!("set --{prefix}trusted-ca-file"),
            Self::Rustls(_) => "inspect the certificates with 'openssl x509 -text'".to_owned(),
        }
    }
}

/// Formats an I/O error as Go does: without the error number, and in lower case.
struct Reason<'a>(&'a io::Error);

impl fmt::Display for Reason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.to_string();
        let words = text.split(" (os error").next().unwrap_or(&text);
        let mut letters = words.chars();
        letters.next().map_or(Ok(()), |first| write!(f, "{}{}", first.to_lowercase(), letters.as_str()))
    }
}

pub(crate) fn malformed(path: &Path, reason: impl fmt::Display) -> LoadError {
    LoadError::Malformed { path: path.to_owned(), reason: reason.to_string() }
}
