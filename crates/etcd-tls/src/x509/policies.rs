//! Certificate policies. They only matter if an authority requires an explicit policy.

use std::collections::HashSet;

use x509_parser::extensions::{PolicyInformation, PolicyMappings};

use super::certificate::Certificate;
use super::der;
use super::error::Malformed;

/// The identifier of `anyPolicy`, 2.5.29.32.0.
const ANY: &[u8] = &[85, 29, 32, 0];

/// The four extensions about policies. Each number counts the certificates after which a restriction begins.
#[derive(Debug, Default)]
pub(super) struct Policies {
    own: HashSet<Vec<u8>>,
    /// Pairs of a policy of the issuer, and its equivalent for the subject.
    mappings: Vec<(Vec<u8>, Vec<u8>)>,
    require_explicit: Option<usize>,
    inhibit_mapping: Option<usize>,
    pub(super) inhibit_any: Option<usize>,
}

impl Policies {
    pub(super) fn set_own(&mut self, policies: &[PolicyInformation<'_>]) -> Result<(), Malformed> {
        self.own = policies.iter().map(|policy| policy.policy_id.as_bytes().to_vec()).collect();
        if self.own.len() == policies.len() { Ok(()) } else { Err(Malformed("invalid certificate policies")) }
    }

    pub(super) fn set_mappings(&mut self, mappings: &PolicyMappings<'_>) {
        for pair in &mappings.mappings {
            let (from, to) = (pair.issuer_domain_policy.as_bytes(), pair.subject_domain_policy.as_bytes());
            self.mappings.push((from.to_vec(), to.to_vec()));
        }
    }

    pub(super) fn set_constraints(&mut self, extension: &[u8]) -> Result<(), Malformed> {
        let invalid = Malformed("invalid policy constraints extension");
        for (tag, content) in der::sequence(extension).ok_or(invalid)? {
            let field = match tag {
                0x80 => &mut self.require_explicit,
                0x81 => &mut self.inhibit_mapping,
                _ => return Err(invalid),
            };
            if field.replace(der::count(content).ok_or(invalid)?).is_some() {
                return Err(invalid);
            }
        }
        Ok(())
    }

    /// Returns the policies of this certificate that the certificates above it allow.
    fn valid<'a>(&'a self, allowed: &HashSet<&'a [u8]>, may_inherit: bool) -> HashSet<&'a [u8]> {
        let own = self.own.iter().map(Vec::as_slice).filter(|policy| *policy != ANY);
        let mut valid: HashSet<_> =
            own.filter(|policy| allowed.contains(policy) || allowed.contains(ANY)).collect();
        if may_inherit && self.own.contains(ANY) {
            valid.extend(allowed);
        }
        valid
    }

    /// Returns the policies that the next certificate may have.
    fn mapped<'a>(&'a self, valid: &HashSet<&'a [u8]>, may_map: bool) -> HashSet<&'a [u8]> {
        let mut allowed = valid.clone();
        for (from, _) in &self.mappings {
            allowed.remove(from.as_slice());
        }
        for (from, to) in &self.mappings {
            if may_map && (valid.contains(from.as_slice()) || valid.contains(ANY)) {
                allowed.insert(to);
            }
        }
        allowed
    }
}

/// Returns whether a chain, from the leaf to the root, has a valid policy if it needs one.
///
/// TLS accepts any policy. So only the lowest level of the standard's tree is kept, and the work is linear.
///
/// # Source
/// RFC 5280, section 6.1. As in Go's `policiesValid`, the extensions of the root are ignored.
pub(super) fn are_valid(chain: &[&Certificate]) -> bool {
    let [leaf, intermediates @ .., _root] = chain else { return true };
    let mut allowed = HashSet::from([ANY]);
    let [mut until_explicit, mut mappings_left, mut any_left] = [chain.len(); 3];
    for certificate in intermediates.iter().rev() {
        let policies = &certificate.extensions.policies;
        if policies.mappings.iter().any(|(from, to)| from == ANY || to == ANY) {
            return false;
        }
        let is_self_issued = certificate.issuer == certificate.subject;
        allowed =
            policies.mapped(&policies.valid(&allowed, any_left > 0 || is_self_issued), mappings_left > 0);
        for (left, limit) in [
            (&mut until_explicit, policies.require_explicit),
            (&mut mappings_left, policies.inhibit_mapping),
            (&mut any_left, policies.inhibit_any),
        ] {
            *left = left.saturating_sub(usize::from(!is_self_issued)).min(limit.unwrap_or(usize::MAX));
        }
    }
    let policies = &leaf.extensions.policies;
    let is_required = until_explicit <= 1 || policies.require_explicit == Some(0);
    !is_required || !policies.valid(&allowed, any_left > 0).is_empty()
}
