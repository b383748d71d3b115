//! The decision about the certificates of the other side: chain, revocation and allowed names.

use std::sync::Arc;

use rustls::pki_types::{CertificateDer, UnixTime};

use crate::error::LoadError;
use crate::options::Options;
use crate::rejected::{CertificateRejected, parse};
use crate::revoked::Revoked;
use crate::x509::{self, Certificate, Pool, Usage, check_hostname};

/// The trusted certificates, the revoked ones, and the allowed names.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) roots: Arc<Pool>,
    pub(crate) revoked: Arc<Revoked>,
    pub(crate) names: Names,
}

/// The names of which a certificate must have one.
#[derive(Debug, Clone)]
pub(crate) enum Names {
    Any,
    Common(Vec<String>),
    Host(Vec<String>),
}

impl Rules {
    /// Checks the certificates of a handshake. `host` is the name that a server must have.
    ///
    /// # Source
    /// Go `crypto/tls` `processCertsFromClient` and `verifyServerCertificate`.
    pub(crate) fn check(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        usage: Usage,
        host: Option<&str>,
        now: UnixTime,
    ) -> Result<(), CertificateRejected> {
        let leaf = parse(leaf, usage)?;
        let mut intermediates = Pool::default();
        for der in others {
            intermediates.add(parse(der, usage)?);
        }
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        x509::verify(&leaf, &intermediates, &self.roots, usage, host, now)?;
        if !self.names.allow(&leaf) {
            return Err(CertificateRejected::NotAllowed);
        }
        let revoked =
            [&leaf].into_iter().chain(intermediates.iter()).find(|sent| self.revoked.contains(sent));
        revoked.map_or(Ok(()), |certificate| Err(CertificateRejected::Revoked(certificate.serial.clone())))
    }
}

impl Names {
    pub(crate) fn new(options: &Options) -> Result<Self, LoadError> {
        let (cns, hostnames) = (options.allowed_cns.clone(), options.allowed_hostnames.clone());
        match (cns.is_empty(), hostnames.is_empty()) {
            (true, true) => Ok(Self::Any),
            (false, true) => Ok(Self::Common(cns)),
            (true, false) => Ok(Self::Host(hostnames)),
            (false, false) => Err(LoadError::ExclusiveNames { cns, hostnames }),
        }
    }

    /// # Source
    /// etcd `client/pkg/transport/listener.go` `baseConfig`.
    fn allow(&self, leaf: &Certificate) -> bool {
        match self {
            Self::Any => true,
            // As in Go, a missing common name is the same as an empty one.
            Self::Common(names) => names.contains(&leaf.common_name.clone().unwrap_or_default()),
            Self::Host(names) => names.iter().any(|name| check_hostname(leaf, name).is_ok()),
        }
    }
}
