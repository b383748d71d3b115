//! The alternative names of a subject, and the syntax of each kind.

use std::net::IpAddr;

use super::der;
use super::error::Malformed;

/// The tags of the kinds of names that Go knows (RFC 5280, `GeneralName`).
pub(super) const EMAIL: u8 = 0x81;
pub(super) const DNS: u8 = 0x82;
pub(super) const URI: u8 = 0x86;
pub(super) const IP: u8 = 0x87;

/// The subject alternative names (SANs). Other kinds are ignored.
#[derive(Debug, Default)]
pub(crate) struct AltNames {
    /// The whole extension, DER. Empty if there is none.
    pub(super) der: Vec<u8>,
    pub(crate) dns: Vec<String>,
    /// As in the certificate, so an IPv4 address may be mapped to IPv6.
    pub(super) addresses: Vec<IpAddr>,
    pub(super) emails: Vec<String>,
    /// The host of each URI; empty if it has none.
    pub(super) uri_hosts: Vec<String>,
}

impl AltNames {
    pub(super) fn parse(extension: &[u8]) -> Result<Self, Malformed> {
        let mut names = Self { der: extension.to_vec(), ..Self::default() };
        let all = der::sequence(extension).ok_or(Malformed("invalid subject alternative names"))?;
        for (tag, content) in all {
            let text = der::ascii(content).ok_or(Malformed("SAN is malformed: it is not ASCII"));
            match tag {
                DNS => names.dns.push(text?.to_owned()),
                EMAIL => names.emails.push(text?.to_owned()),
                URI => names.uri_hosts.push(uri_host(text?).ok_or(Malformed("cannot parse URI"))?.to_owned()),
                IP => names.addresses.push(address(content).ok_or(Malformed("cannot parse IP address"))?),
                _ => {}
            }
        }
        Ok(names)
    }

    pub(super) const fn is_empty(&self) -> bool {
        !self.has_hosts() && self.emails.is_empty() && self.uri_hosts.is_empty()
    }

    /// Returns whether there is a host name or an IP address.
    pub(crate) const fn has_hosts(&self) -> bool {
        !self.dns.is_empty() || !self.addresses.is_empty()
    }
}

pub(super) fn address(bytes: &[u8]) -> Option<IpAddr> {
    let four = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    four.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// Returns whether a name is empty, or consists of labels that are not empty and have only visible characters.
pub(super) fn is_domain(name: &str) -> bool {
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_graphic());
    name.is_empty() || name.split('.').all(is_label)
}

/// Splits an email address into its local part and its domain. Quoted local parts are not supported.
pub(super) fn mailbox(address: &str) -> Option<(&str, &str)> {
    let (local, domain) = address.split_once('@')?;
    let is_atom = |atom: &str| !atom.is_empty() && has_only(atom, b"!#$%&'*+-/=?^_`{|}~");
    (local.split('.').all(is_atom) && is_domain(domain)).then_some((local, domain))
}

/// Returns the host of a URI (RFC 3986), which is empty if there is none. `None` if the URI is invalid.
fn uri_host(uri: &str) -> Option<&str> {
    if uri.starts_with(':') || uri.bytes().any(|byte| byte.is_ascii_control()) {
        return None;
    }
    let uri = uri.split(['?', '#']).next()?;
    let rest = match uri.split_once(':') {
        Some((scheme, rest)) if !scheme.contains('/') => {
            let is_scheme = scheme.starts_with(char::is_alphabetic) && has_only(scheme, b"+-.");
            is_scheme.then_some(rest)?
        }
        _ => uri,
    };
    let is_escape = |after: &str| after.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if rest.starts_with('/') && !rest.split('%').skip(1).all(is_escape) {
        return None;
    }
    let Some(rest) = rest.strip_prefix("//") else { return Some("") };
    let place = rest.split('/').next()?.rsplit('@').next()?;
    let host = match place.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => place,
    };
    match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<IpAddr>().is_ok_and(|address| address.is_ipv6()).then_some(address),
        None => (is_domain(host) && has_only(host, b"-._~!$&'()*+,;=")).then_some(host),
    }
}

/// Returns whether the text has only letters, digits and these other characters.
fn has_only(text: &str, others: &[u8]) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || others.contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_of_a_uri_is_found() {
        for (uri, host) in [
            ("spiffe://shop.test/ns/kv", Some("shop.test")),
            ("https://ann:x@shop.test:8443/a@b?c=%", Some("shop.test")),
            ("https://[::1]:1/", Some("::1")),
            ("urn:uuid:1", Some("")),
            ("file:///a", Some("")),
            ("https://shop..test", None),
            ("https://shop.test:x", None),
            ("https://sh op.test", None),
            ("https://shop.test/%x", None),
            ("1a://shop.test", None),
        ] {
            assert_eq!(uri_host(uri), host, "{uri}");
        }
    }
}
