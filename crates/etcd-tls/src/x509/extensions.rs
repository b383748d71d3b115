//! The extensions of a certificate.

use std::collections::HashSet;

use x509_parser::extensions::{ParsedExtension, X509Extension};

use super::constraints::NameConstraints;
use super::error::Malformed;
use super::names::AltNames;
use super::policies::Policies;

/// The role in which a certificate is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Usage {
    Server,
    Client,
}

/// The extensions that Go's verifier uses. The default is a certificate without extensions.
#[derive(Debug, Default)]
pub(crate) struct Extensions {
    pub(crate) alt_names: AltNames,
    pub(super) is_ca: bool,
    /// The maximum number of intermediate certificates below this one.
    pub(super) path_length: Option<usize>,
    /// Whether there is a key usage, and it lacks `keyCertSign`. Go ignores all other bits.
    pub(super) forbids_signing: bool,
    /// The roles that the extended key usage leaves out.
    pub(super) forbidden_usages: Vec<Usage>,
    pub(super) name_constraints: Option<NameConstraints>,
    pub(super) policies: Policies,
    pub(super) key_id: Vec<u8>,
    pub(super) authority_key_id: Vec<u8>,
    pub(super) has_unhandled_critical: bool,
}

impl Extensions {
    /// # Source
    /// Go `crypto/x509/parser.go` `processExtensions`.
    pub(super) fn parse(all: &[X509Extension<'_>]) -> Result<Self, Malformed> {
        let mut found = Self::default();
        let mut seen = HashSet::new();
        for extension in all {
            if !seen.insert(extension.oid.as_bytes()) {
                return Err(Malformed("certificate contains duplicate extension"));
            }
            let is_handled = found.add(extension)?;
            found.has_unhandled_critical |= extension.critical && !is_handled;
        }
        Ok(found)
    }

    /// Returns whether the whole extension is understood.
    fn add(&mut self, extension: &X509Extension<'_>) -> Result<bool, Malformed> {
        use ParsedExtension as Parsed;
        match (Id::of(extension.oid.as_bytes()), extension.parsed_extension()) {
            (None, _) => return Ok(false),
            (Some(Id::NeverCritical), _) if extension.critical => {
                return Err(Malformed("key identifier or authority info access incorrectly marked critical"));
            }
            (Some(Id::AltNames), _) => {
                self.alt_names = AltNames::parse(extension.value)?;
                return Ok(!self.alt_names.is_empty());
            }
            (Some(Id::NameConstraints), _) => {
                let constraints = NameConstraints::parse(extension.value);
                let constraints = constraints.ok_or(Malformed("invalid NameConstraints extension"))?;
                return Ok(!self.name_constraints.insert(constraints).has_unknown_kinds);
            }
            (Some(Id::PolicyConstraints), _) => self.policies.set_constraints(extension.value)?,
            (_, Parsed::CertificatePolicies(policies)) => self.policies.set_own(policies)?,
            (_, Parsed::PolicyMappings(mappings)) => self.policies.set_mappings(mappings),
            (_, Parsed::InhibitAnyPolicy(inhibit)) => {
                self.policies.inhibit_any = Some(inhibit.skip_certs as usize);
            }
            (_, Parsed::BasicConstraints(constraints)) => {
                self.is_ca = constraints.ca;
                self.path_length = constraints.path_len_constraint.map(|length| length as usize);
            }
            (_, Parsed::KeyUsage(usage)) => self.forbids_signing = usage.flags != 0 && !usage.key_cert_sign(),
            // An empty list, which has two bytes, restricts nothing.
            (_, Parsed::ExtendedKeyUsage(usage)) if usage.any || extension.value.len() == 2 => {}
            (_, Parsed::ExtendedKeyUsage(usage)) => {
                self.forbidden_usages.extend((!usage.server_auth).then_some(Usage::Server));
                self.forbidden_usages.extend((!usage.client_auth).then_some(Usage::Client));
            }
            (_, Parsed::SubjectKeyIdentifier(id)) => self.key_id = id.0.to_vec(),
            (_, Parsed::AuthorityKeyIdentifier(id)) => {
                self.authority_key_id =
                    id.key_identifier.as_ref().map(|id| id.0.to_vec()).unwrap_or_default();
            }
            (_, Parsed::CRLDistributionPoints(_) | Parsed::AuthorityInfoAccess(_)) => {}
            (Some(_), _) => return Err(Malformed("malformed extension")),
        }
        Ok(true)
    }
}

/// The extensions that Go knows, grouped by their treatment.
enum Id {
    AltNames,
    NameConstraints,
    PolicyConstraints,
    NeverCritical,
    Other,
}

impl Id {
    fn of(oid: &[u8]) -> Option<Self> {
        // 2.5.29.n is encoded as 85, 29, n.
        match oid {
            [85, 29, 17] => Some(Self::AltNames),
            [85, 29, 30] => Some(Self::NameConstraints),
            [85, 29, 36] => Some(Self::PolicyConstraints),
            // The two key identifiers, and the authority information access (1.3.6.1.5.5.7.1.1).
            [85, 29, 14 | 35] | [43, 6, 1, 5, 5, 7, 1, 1] => Some(Self::NeverCritical),
            // Key usage, basic constraints, CRL distribution points, policies, their mappings, extended key
            // usage, and inhibit anyPolicy.
            [85, 29, 15 | 19 | 31 | 32 | 33 | 37 | 54] => Some(Self::Other),
            _ => None,
        }
    }
}
