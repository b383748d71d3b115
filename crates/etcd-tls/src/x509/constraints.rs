//! Name constraints: the names that an authority may sign.

use std::net::IpAddr;

use super::der::{self, SEQUENCE};
use super::error::VerifyError;
use super::names::{self, AltNames, DNS, EMAIL, IP, URI, is_domain, mailbox};

/// The permitted and the excluded names. A kind of name is only restricted by constraints of this kind.
#[derive(Debug)]
pub(super) struct NameConstraints {
    permitted: Subtrees,
    excluded: Subtrees,
    /// Whether there are constraints that Go does not check, such as those for directory names.
    pub(super) has_unknown_kinds: bool,
}

#[derive(Debug, Default)]
struct Subtrees {
    dns: Vec<String>,
    networks: Vec<Network>,
    /// Domains, or whole addresses.
    emails: Vec<String>,
    uri_hosts: Vec<String>,
    /// The number of constraints of all kinds, also of unknown ones.
    count: usize,
}

#[derive(Debug)]
struct Network {
    address: IpAddr,
    /// The number of bits at the end that may differ.
    host_bits: u32,
}

impl NameConstraints {
    /// Returns `None` if the extension is empty or has an invalid constraint.
    pub(super) fn parse(extension: &[u8]) -> Option<Self> {
        let (permitted, excluded): (&[u8], &[u8]) = match der::sequence(extension)?[..] {
            [(0xa0, permitted), (0xa1, excluded)] => (permitted, excluded),
            [(0xa0, permitted)] => (permitted, &[]),
            [(0xa1, excluded)] => (&[], excluded),
            _ => return None,
        };
        let (permitted, excluded) = (Subtrees::parse(permitted)?, Subtrees::parse(excluded)?);
        let has_unknown_kinds = permitted.has_unknown_kinds() || excluded.has_unknown_kinds();
        (permitted.count + excluded.count > 0).then_some(Self { permitted, excluded, has_unknown_kinds })
    }

    /// Checks the names of a certificate below the authority. Subtracts the comparisons from `budget`.
    ///
    /// # Source
    /// Go `crypto/x509/constraints.go`.
    pub(super) fn check(&self, names: &AltNames, budget: &mut usize) -> Result<(), VerifyError> {
        let Self { permitted, excluded, .. } = self;
        let count = names.dns.len() + names.addresses.len() + names.emails.len() + names.uri_hosts.len();
        let Some(left) = budget.checked_sub(count.saturating_mul(permitted.count + excluded.count)) else {
            return Err(VerifyError::NameConstraint("too many names and constraints to compare".to_owned()));
        };
        *budget = left;
        for address in &names.addresses {
            // An IPv4 address in the form of IPv6 belongs to neither kind of network.
            let is_valid = *address == address.to_canonical();
            let contains = |network: &Network, _| network.contains(*address);
            let lists = [&permitted.networks, &excluded.networks];
            check("IP address", &address.to_string(), is_valid, lists, contains)?;
        }
        for name in &names.dns {
            let contains = |domain: &String, is_excluded| covers(domain, name, is_excluded);
            check("DNS name", name, is_domain(name), [&permitted.dns, &excluded.dns], contains)?;
        }
        for host in &names.uri_hosts {
            let is_valid = !host.is_empty() && host.parse::<IpAddr>().is_err();
            let contains = |domain: &String, is_excluded| covers(domain, host, is_excluded);
            check("URI", host, is_valid, [&permitted.uri_hosts, &excluded.uri_hosts], contains)?;
        }
        for email in &names.emails {
            let (local, host) = mailbox(email).unwrap_or_default();
            let contains = |constraint: &String, is_excluded| match constraint.split_once('@') {
                Some((own, domain)) => own == local && domain.eq_ignore_ascii_case(host),
                None => covers(constraint, host, is_excluded),
            };
            check(
                "email address",
                email,
                !local.is_empty(),
                [&permitted.emails, &excluded.emails],
                contains,
            )?;
        }
        Ok(())
    }
}

/// Checks one name. `contains` gets a constraint, and whether it is an excluded one.
fn check<T>(
    kind: &str,
    name: &str,
    is_valid: bool,
    [permitted, excluded]: [&Vec<T>; 2],
    contains: impl Fn(&T, bool) -> bool,
) -> Result<(), VerifyError> {
    let reason = if !is_valid {
        "cannot be matched against constraints"
    } else if !permitted.is_empty() && !permitted.iter().any(|constraint| contains(constraint, false)) {
        "is not permitted by any constraint"
    } else if excluded.iter().any(|constraint| contains(constraint, true)) {
        "is excluded by constraint"
    } else {
        return Ok(());
    };
    Err(VerifyError::NameConstraint(format!("{kind} {name:?} {reason}")))
}

/// Returns whether `name` is `domain` or below it. With a leading dot, `domain` means only the names below it.
/// A wildcard is excluded if it can stand for an excluded name.
fn covers(domain: &str, name: &str, is_excluded: bool) -> bool {
    fn parent(name: &str) -> Option<&str> {
        Some(name.split_once('.')?.1)
    }
    let split = name.len().checked_sub(domain.len()).and_then(|start| name.split_at_checked(start));
    let is_below = split.is_some_and(|(head, tail)| {
        let is_at_label = head.is_empty() || head.ends_with('.') || domain.starts_with('.');
        is_at_label && tail.eq_ignore_ascii_case(domain)
    });
    let is_sibling = || parent(domain).zip(parent(name)).is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
    domain.is_empty() || is_below || (is_excluded && name.starts_with('*') && is_sibling())
}

impl Subtrees {
    fn parse(list: &[u8]) -> Option<Self> {
        let mut found = Self::default();
        for subtree in der::elements(list)? {
            let (SEQUENCE, fields) = subtree else { return None };
            let (tag, content) = *der::elements(fields)?.first()?;
            let text = der::ascii(content);
            let domain =
                text.filter(|text| *text != "." && is_domain(text.strip_prefix('.').unwrap_or(text)));
            match tag {
                DNS => found.dns.push(domain?.to_owned()),
                URI => {
                    found.uri_hosts.push(domain.filter(|host| host.parse::<IpAddr>().is_err())?.to_owned())
                }
                EMAIL if content.contains(&b'@') => {
                    found.emails.push(text.filter(|text| mailbox(text).is_some())?.to_owned());
                }
                EMAIL => found.emails.push(domain?.to_owned()),
                IP => found.networks.push(Network::parse(content)?),
                _ => {}
            }
            found.count += 1;
        }
        Some(found)
    }

    const fn has_unknown_kinds(&self) -> bool {
        self.count > self.dns.len() + self.networks.len() + self.emails.len() + self.uri_hosts.len()
    }
}

impl Network {
    /// Decodes an address that is followed by its mask.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let (address, mask) = bytes.split_at(bytes.len() / 2);
        let (address, mask) = (names::address(address)?, names::address(mask)?);
        let width = if address.is_ipv4() { 32 } else { 128 };
        let host_bits = bits(mask).trailing_zeros().min(width);
        (bits(mask).count_ones() + host_bits == width).then_some(Self { address, host_bits })
    }

    fn contains(&self, address: IpAddr) -> bool {
        let difference = bits(address) ^ bits(self.address);
        address.is_ipv4() == self.address.is_ipv4() && difference.unbounded_shr(self.host_bits) == 0
    }
}

fn bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_bits().into(),
        IpAddr::V6(address) => address.to_bits(),
    }
}
