//! Cipher suites by their names in Go, and TLS versions.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::{self, cipher_suite};
use rustls::{CipherSuite, SupportedCipherSuite, SupportedProtocolVersion, version};

use crate::error::LoadError;
use crate::groups;
use crate::options::{Options, Version};

/// The allowed cipher suites for TLS 1.2. The default is all supported ones. The suites of TLS 1.3 are always
/// allowed, as in Go.
#[derive(Debug, Clone, Default)]
pub struct CipherSuites {
    names: Vec<String>,
    chosen: Vec<SupportedCipherSuite>,
}

/// Cipher suites that Go supports but this server does not, because they are weak.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct UnavailableSuites(pub Vec<String>);

/// Supported suites by their names in Go. The last two names are older aliases.
const AVAILABLE: [(&str, SupportedCipherSuite); 8] = [
    ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", cipher_suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256),
    ("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", cipher_suite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384),
    ("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256),
    ("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384),
    (
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        cipher_suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    ),
    (
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        cipher_suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    ),
    ("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", cipher_suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256),
    ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", cipher_suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256),
];

/// The suites of TLS 1.3, which are always allowed.
const ALWAYS: [&str; 3] =
    ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];

/// Suites that are broken, or have no forward secrecy or no authenticated encryption.
const WEAK: [&str; 14] = [
    "TLS_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
];

/// More weak suites. Go lists them separately because they use SHA-256.
const WEAK_SHA256: [&str; 2] =
    ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256"];

impl CipherSuites {
    /// Parses the values of `--cipher-suites`. Also returns the names that are ignored because they are weak.
    ///
    /// # Errors
    /// If a name is unknown in Go.
    pub fn parse(names: &[String]) -> Result<(Self, UnavailableSuites), LoadError> {
        let mut chosen = Vec::new();
        let mut left_out = Vec::new();
        for name in names {
            let name = name.trim();
            if let Some((_, suite)) = AVAILABLE.iter().find(|(known, _)| *known == name) {
                chosen.push(*suite);
            } else if WEAK.contains(&name) || WEAK_SHA256.contains(&name) {
                left_out.push(name.to_owned());
            } else if !ALWAYS.contains(&name) {
                return Err(LoadError::CipherSuite { name: name.to_owned() });
            }
        }
        Ok((Self { names: names.to_vec(), chosen }, UnavailableSuites(left_out)))
    }
}

/// Returns the position of a suite in the list that outgoing connections offer. AES-128 is first because it
/// costs least on processors with AES instructions. For incoming connections the client's order counts.
///
/// # Source
/// Go `crypto/tls/cipher_suites.go`. The clients and members of etcd use the same order.
fn rank(suite: CipherSuite) -> u8 {
    match suite {
        CipherSuite::TLS13_AES_128_GCM_SHA256
        | CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
        | CipherSuite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 => 0,
        CipherSuite::TLS13_AES_256_GCM_SHA384
        | CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
        | CipherSuite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 => 1,
        _ => 2,
    }
}

/// Returns the crypto provider with the allowed cipher suites, and the allowed TLS versions.
///
/// # Errors
/// If no cipher suite is left for these versions.
pub(crate) fn provider(
    options: &Options,
) -> Result<(Arc<CryptoProvider>, Vec<&'static SupportedProtocolVersion>), LoadError> {
    let suites = &options.cipher_suites;
    let mut provider = aws_lc_rs::default_provider();
    provider.kx_groups = groups::all();
    provider.cipher_suites.sort_by_key(|suite| rank(suite.suite()));
    if !suites.names.is_empty() {
        provider.cipher_suites.retain(|suite| suite.tls13().is_some());
        provider.cipher_suites.extend(suites.chosen.iter().copied());
    }
    let min = options.min_version.unwrap_or(Version::V1_2);
    let max = options.max_version.unwrap_or(Version::V1_3);
    let has_1_2 = provider.cipher_suites.iter().any(|suite| suite.tls13().is_none());
    let mut versions = Vec::new();
    if max >= Version::V1_3 {
        versions.push(&version::TLS13);
    }
    if min <= Version::V1_2 && has_1_2 {
        versions.push(&version::TLS12);
    }
    if versions.is_empty() {
        return Err(LoadError::NoCipherSuite { names: suites.names.clone() });
    }
    Ok((Arc::new(provider), versions))
}
