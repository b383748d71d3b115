//! Revoked certificates.

use std::collections::HashSet;
use std::path::Path;
use std::time::SystemTime;

use x509_parser::prelude::FromDer as _;
use x509_parser::revocation_list::CertificateRevocationList;

use crate::error::{LoadError, malformed};
use crate::pem;
use crate::x509::{Certificate, strip_leading_zeros};

/// The serial numbers in the revocation lists of one file.
///
/// They apply to the certificates of all issuers, and also after the `nextUpdate` time of their list.
///
/// # Source
/// etcd `client/pkg/transport/listener_tls.go` `checkCRL`.
#[derive(Debug, Default)]
pub(crate) struct Revoked {
    serials: HashSet<Vec<u8>>,
}

impl Revoked {
    pub(crate) fn load(path: &Path, now: SystemTime) -> Result<Self, LoadError> {
        let mut serials = HashSet::new();
        for der in pem::revocation_lists(path)? {
            let (_, list) = CertificateRevocationList::from_der(&der)
                .map_err(|_| malformed(path, "not a certificate revocation list"))?;
            if list.next_update().is_some_and(|next| next.to_datetime() < now) {
                tracing::warn!(path = %path.display(), "the revocation list is out of date, but still used");
            }
            let entries = list.iter_revoked_certificates();
            serials.extend(entries.map(|entry| strip_leading_zeros(entry.raw_serial()).to_vec()));
        }
        Ok(Self { serials })
    }

    pub(crate) fn contains(&self, certificate: &Certificate) -> bool {
        self.serials.contains(&certificate.serial)
    }
}
