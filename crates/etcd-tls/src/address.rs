//! Checks that a peer's certificate matches the IP address of its connection.

use std::net::IpAddr;

use futures_util::{StreamExt as _, stream};

use crate::x509::{Certificate, check_hostname};

/// The maximum number of concurrent lookups for one certificate.
const MAX_LOOKUPS: usize = 16;

/// Finds addresses and names. An error is a text for the log.
pub trait Lookup: Sync {
    /// Returns the addresses of a host name.
    fn addresses(&self, name: &str) -> impl Future<Output = Result<Vec<IpAddr>, String>> + Send;

    /// Returns all host names of an address. A pod that is in two services of Kubernetes has two.
    fn names(&self, address: IpAddr) -> impl Future<Output = Result<Vec<String>, String>> + Send;
}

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
/// The lookups run at the same time, so a slow one does not delay a match. The caller must set a time limit.
///
/// # Errors
/// If the certificate does not match.
/// # Source
/// etcd `client/pkg/transport/listener_tls.go` `checkCertSAN`.
pub async fn check(certificate: &[u8], remote: IpAddr, lookup: &impl Lookup) -> Result<(), AddressError> {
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
    match find(&names, remote, lookup).await {
        Ok(()) => Ok(()),
        Err(reason) => Err(AddressError::Names { remote, names, reason }),
    }
}

/// Checks that one of `names` belongs to `remote`. The error is that of the last lookup that failed.
async fn find(names: &[String], remote: IpAddr, lookup: &impl Lookup) -> Result<(), Option<String>> {
    // For a resolver, an empty name can mean this host.
    let hosts = names.iter().filter(|name| !name.is_empty() && !name.starts_with("*.")).map(Some);
    let lookups: Vec<_> = [None]
        .into_iter()
        .chain(hosts)
        .map(|host| async move {
            match host {
                None => Ok(lookup.names(remote).await?.iter().any(|found| matches_any(names, found))),
                Some(host) => Ok(lookup.addresses(host).await?.iter().any(|ip| ip.to_canonical() == remote)),
            }
        })
        .collect();
    let mut outcomes = stream::iter(lookups).buffer_unordered(MAX_LOOKUPS);
    let mut reason = None;
    while let Some(outcome) = outcomes.next().await {
        match outcome {
            Ok(true) => return Ok(()),
            Ok(false) => {}
            Err(error) => reason = Some(error),
        }
    }
    Err(reason)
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
