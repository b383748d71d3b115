//! Searches a valid chain from a certificate to a trusted one.

use std::collections::HashMap;
use std::fmt::Write as _;

use aws_lc_rs::digest::{SHA256, digest};

use super::certificate::Certificate;
use super::error::VerifyError;
use super::extensions::Usage;
use super::hostname::check_hostname;
use super::policies;

/// The maximum number of issuers that are tried in one search, as in Go. It also limits the length of a chain.
const MAX_SIGNATURE_CHECKS: usize = 100;

/// The maximum number of comparisons of a name with a name constraint in one search.
const MAX_NAME_COMPARISONS: usize = 1 << 20;

/// The SHA-256 of public keys that are not accepted in any chain.
///
/// # Source
/// Go 1.26.10 `crypto/x509/verify.go` `distrustedSPKIHashes`.
const DISTRUSTED: [&str; 8] = [
    "43bffa19d6ef651451f6841e019931e96f6f2eaeff28ab4b6f1ce4576de2717b",
    "49dd353dc2b919a3770645117d0e60c16115e7d1bc259eefe734b00ea434fe5f",
    "5c0660a2b164910d8ff589c18e14552e9e0ec237dcefe2cb736d41a4811f81a0",
    "63ecefee431d49523bc1136c4e72d0206a477086caf606cd5cf025686c109cf8",
    "92c063d67e8f14db71d288e11266ffdaf69cbf115f7bab14f3bc2f68d25e0e30",
    "e0254c7fcdc265e2f0f8a428dabb75ab4ae039b4872d62f5ee57f0877d5a8a41",
    "ebed6475c2c2d80fcb199f3fe8dd6e6b3ce60b77eb15d4e42c3dec0c6f5b5105",
    "ec4ffa1ad0ac88081314b7aaffef6a91f97cd57291bb5ba686c5415f5eb4f6b6",
];

/// A set of certificates, by their subject.
#[derive(Debug, Default)]
pub(crate) struct Pool(HashMap<Vec<u8>, Vec<Certificate>>);

impl Pool {
    /// Adds a certificate, unless it is already there.
    pub(crate) fn add(&mut self, certificate: Certificate) {
        if !self.contains(&certificate) {
            self.0.entry(certificate.subject.clone()).or_default().push(certificate);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Certificate> {
        self.0.values().flatten()
    }

    /// Returns the names of the subjects, DER.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &Vec<u8>> {
        self.0.keys()
    }

    fn contains(&self, certificate: &Certificate) -> bool {
        let is_same =
            |own: &Certificate| own.signature == certificate.signature && own.signed == certificate.signed;
        self.0.get(&certificate.subject).is_some_and(|all| all.iter().any(is_same))
    }

    /// Returns the certificates with the name of the issuer. Key identifiers only determine their order.
    fn issuers_of(&self, child: &Certificate) -> Vec<&Certificate> {
        let mut issuers: Vec<_> = self.0.get(&child.issuer).into_iter().flatten().collect();
        let wanted = &child.extensions.authority_key_id;
        issuers.sort_by_key(|issuer| {
            let id = &issuer.extensions.key_id;
            (id != wanted, !id.is_empty() && !wanted.is_empty())
        });
        issuers
    }
}

/// Checks that `leaf` is in `roots`, or has a valid chain to one of them. `now` is in seconds since 1970. With a
/// `host`, the leaf must be valid for it.
///
/// # Errors
/// If there is no such chain. The error is that of a complete chain if there is one.
/// # Source
/// Go `crypto/x509/verify.go` `Verify`.
pub(crate) fn verify(
    leaf: &Certificate,
    intermediates: &Pool,
    roots: &Pool,
    usage: Usage,
    host: Option<&str>,
    now: i64,
) -> Result<(), VerifyError> {
    leaf.check_usable(now)?;
    host.map_or(Ok(()), |host| check_hostname(leaf, host))?;
    let mut search = Search {
        intermediates,
        roots,
        usage,
        now,
        chain: vec![leaf],
        signature_checks_left: MAX_SIGNATURE_CHECKS,
        name_comparisons_left: MAX_NAME_COMPARISONS,
        refused_chain: None,
    };
    if roots.contains(leaf) {
        return search.check_chain();
    }
    search.extend(leaf).map_err(|error| search.refused_chain.unwrap_or(error))
}

/// A depth-first search.
struct Search<'a> {
    intermediates: &'a Pool,
    roots: &'a Pool,
    usage: Usage,
    now: i64,
    /// The leaf and its issuers so far.
    chain: Vec<&'a Certificate>,
    signature_checks_left: usize,
    name_comparisons_left: usize,
    /// The error of the first chain that has reached a root.
    refused_chain: Option<VerifyError>,
}

impl<'a> Search<'a> {
    /// Tries all issuers of `child`, which is the end of the chain.
    fn extend(&mut self, child: &'a Certificate) -> Result<(), VerifyError> {
        let roots = self.roots.issuers_of(child).into_iter().map(|issuer| (issuer, true));
        let intermediates = self.intermediates.issuers_of(child).into_iter().map(|issuer| (issuer, false));
        let mut reason = VerifyError::UnknownAuthority;
        for (issuer, is_root) in roots.chain(intermediates) {
            self.signature_checks_left =
                self.signature_checks_left.checked_sub(1).ok_or(VerifyError::SignatureLimit)?;
            if self.chain.iter().any(|earlier| is_same_subject(earlier, issuer)) {
                continue;
            }
            match child.check_signature_from(issuer) {
                Ok(()) => match self.follow(issuer, is_root) {
                    Ok(()) => return Ok(()),
                    Err(error) => reason = error,
                },
                Err(cause) if reason == VerifyError::UnknownAuthority => {
                    let candidate = issuer.common_name.clone().unwrap_or_default();
                    reason = VerifyError::WrongAuthority { cause, candidate };
                }
                Err(_) => {}
            }
        }
        Err(reason)
    }

    /// Continues with an issuer whose signature is valid.
    fn follow(&mut self, issuer: &'a Certificate, is_root: bool) -> Result<(), VerifyError> {
        issuer.check_usable(self.now)?;
        // Only a root may be of version 1, which has no CA flag.
        if !is_root && !issuer.extensions.is_ca {
            return Err(VerifyError::NotAuthority);
        }
        if issuer.extensions.path_length.is_some_and(|most| self.chain.len() - 1 > most) {
            return Err(VerifyError::PathLength);
        }
        self.chain.push(issuer);
        let outcome = if is_root { self.check_chain() } else { self.extend(issuer) };
        self.chain.pop();
        if is_root && self.refused_chain.is_none() {
            self.refused_chain = outcome.clone().err();
        }
        outcome
    }

    /// Checks the restrictions that each certificate of a complete chain puts on those below it.
    fn check_chain(&mut self) -> Result<(), VerifyError> {
        if !policies::are_valid(&self.chain) {
            return Err(VerifyError::Policies);
        }
        for (height, certificate) in self.chain.iter().enumerate() {
            if certificate.extensions.forbidden_usages.contains(&self.usage) {
                return Err(VerifyError::Usage);
            }
            if is_distrusted(certificate) {
                return Err(VerifyError::Distrusted);
            }
            let Some(constraints) = &certificate.extensions.name_constraints else { continue };
            for below in &self.chain[..height] {
                constraints.check(&below.extensions.alt_names, &mut self.name_comparisons_left)?;
            }
        }
        Ok(())
    }
}

/// Returns whether two certificates are for the same names and key. A chain with both would be a loop.
fn is_same_subject(one: &Certificate, other: &Certificate) -> bool {
    one.subject == other.subject
        && one.key.der == other.key.der
        && one.extensions.alt_names.der == other.extensions.alt_names.der
}

fn is_distrusted(certificate: &Certificate) -> bool {
    let mut hash = String::new();
    for byte in digest(&SHA256, &certificate.key.der).as_ref() {
        let _infallible = write!(hash, "{byte:02x}");
    }
    DISTRUSTED.contains(&hash.as_str())
}
