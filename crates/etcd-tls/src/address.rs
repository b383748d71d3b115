//! Checks that a peer's certificate matches the IP address of its connection.

mod reverse;

use std::net::IpAddr;

use tokio::net::lookup_host;

use crate::x509::{Certificate, check_hostname};

/// The certificate does not match the address of the connection.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AddressError {
    /// The certificate has IP addresses, but not this one. The text lists them.
    #[error("{0}")]
    Address(String),
    /// The certificate has host names, but none of them belongs to this address.
    #[error("tls: \"{remote}\" does not match any of DNSNames {names:?}{}", because(reason.as_deref()))]
    Names {
        /// The address of the connection.
        remote: IpAddr,
        /// The host names in the certificate.
        names: Vec<String>,
        /// The message of the last DNS lookup that failed.
        reason: Option<String>,
    },
    /// The certificate cannot be decoded.
    #[error("x509: malformed certificate")]
    Malformed,
}

/// Checks that a certificate matches `remote`, the address of the connection. It matches if one of these is
/// true:
///
/// - It has neither IP addresses nor host names.
/// - It has the IP address `remote`.
/// - It has a host name that resolves to `remote`.
/// - The reverse lookup of `remote` gives names, and one of them matches one of its host names. Wildcards are
///   only considered here.
///
/// The system's resolver is used. The caller must set a time limit.
///
/// # Errors
/// If the certificate does not match.
/// # Source
/// etcd `client/pkg/transport/listener_tls.go` `checkCertSAN`.
pub async fn check(certificate: &[u8], remote: IpAddr) -> Result<(), AddressError> {
    let certificate = Certificate::parse(certificate).map_err(|_| AddressError::Malformed)?;
    let remote = remote.to_canonical();
    let Err(mismatch) = check_hostname(&certificate, &remote.to_string()) else { return Ok(()) };
    if !certificate.extensions.alt_names.has_hosts() {
        return Ok(());
    }
    let names = certificate.extensions.alt_names.dns;
    if names.is_empty() {
        return Err(AddressError::Address(mismatch.to_string()));
    }
    let mut reason = None;
    match reverse::names(remote).await {
        Ok(found) if found.iter().any(|found| matches_any(&names, found)) => return Ok(()),
        Ok(_) => {}
        Err(error) if error.is_no_records_found() => reason = Some(format!("lookup {remote}: no such host")),
        Err(error) => reason = Some(format!("lookup {remote}: {error}")),
    }
    for name in names.iter().filter(|name| !name.starts_with("*.")) {
        match lookup_host((name.as_str(), 0)).await {
            Ok(mut found) => {
                if found.any(|found| found.ip().to_canonical() == remote) {
                    return Ok(());
                }
            }
            Err(error) => reason = Some(error.to_string()),
        }
    }
    Err(AddressError::Names { remote, names, reason })
}

/// Returns whether the host name `found` is one of `names` or matches one of their wildcards.
pub(crate) fn matches_any(names: &[String], found: &str) -> bool {
    let found = found.strip_suffix('.').unwrap_or(found);
    names.iter().any(|name| match name.strip_prefix('*') {
        Some(domain) if domain.starts_with('.') => found.ends_with(domain),
        _ => name == found,
    })
}

fn because(reason: Option<&str>) -> String {
    reason.map(|reason| format!(" ({reason})")).unwrap_or_default()
}
