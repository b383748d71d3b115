//! Checks that a certificate is valid for a host.

use std::net::IpAddr;

use super::certificate::Certificate;
use super::error::VerifyError;

/// From this number of names on, an error only counts them.
const MANY: usize = 100;

/// Checks that the certificate has the IP address or host name `host`. The common name never counts.
///
/// A wildcard stands for one whole label, the first. If `host` or the name in the certificate is not a valid host
/// name, they must be equal. So `*.example.com` matches a certificate with this very wildcard.
///
/// # Source
/// Go `crypto/x509/verify.go` `VerifyHostname`.
pub(crate) fn check_hostname(certificate: &Certificate, host: &str) -> Result<(), VerifyError> {
    let names = &certificate.extensions.alt_names;
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    let address = bare.parse::<IpAddr>().ok().map(|address| address.to_canonical());
    let addresses = || names.addresses.iter().map(IpAddr::to_canonical);
    let is_valid = match address {
        Some(address) => addresses().any(|own| own == address),
        None => names.dns.iter().any(|name| matches(name, host)),
    };
    if is_valid {
        return Ok(());
    }
    if names.der.is_empty() && certificate.common_name.as_ref().is_some_and(|name| matches(name, host)) {
        return Err(VerifyError::CommonNameOnly);
    }
    Err(match address {
        Some(_) if names.addresses.is_empty() => VerifyError::NoAddresses(bare.to_owned()),
        Some(_) => other_names(&addresses().map(|own| own.to_string()).collect::<Vec<_>>(), bare),
        None if names.dns.is_empty() => VerifyError::NoNames(host.to_owned()),
        None => other_names(&names.dns, host),
    })
}

fn other_names(names: &[String], host: &str) -> VerifyError {
    // The names come from the other side, and are printed to terminals.
    let valid = if names.len() < MANY {
        names.join(", ").escape_default().to_string()
    } else {
        format!("{} names", names.len())
    };
    VerifyError::OtherNames { valid, host: host.to_owned() }
}

fn matches(pattern: &str, host: &str) -> bool {
    let relative = host.strip_suffix('.').unwrap_or(host);
    let wildcard = pattern.strip_prefix("*.");
    if !is_hostname(relative) || !is_hostname(wildcard.unwrap_or(pattern)) {
        return !relative.is_empty() && pattern.eq_ignore_ascii_case(host);
    }
    match wildcard {
        Some(domain) => relative.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain)),
        None => pattern.eq_ignore_ascii_case(relative),
    }
}

fn is_hostname(name: &str) -> bool {
    name.split('.').all(|label| {
        !label.is_empty()
            && !label.starts_with('-')
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
    })
}
