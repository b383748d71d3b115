//! Trusted certificates.

use std::path::Path;
use std::time::SystemTime;

use crate::error::{LoadError, malformed};
use crate::pem;
use crate::x509::{Certificate, Pool};

/// Reads the certificates of a file. All its blocks must be certificates, whatever their label is.
///
/// # Source
/// etcd `client/pkg/tlsutil/tlsutil.go` `NewCertPool`.
pub(crate) fn of_file(path: &Path, now: SystemTime) -> Result<Pool, LoadError> {
    let blocks = pem::blocks(&pem::read(path)?);
    if blocks.is_empty() {
        return Err(LoadError::NoCertificate { path: path.to_owned() });
    }
    let mut roots = Pool::default();
    for (number, block) in (1..).zip(blocks) {
        let certificate = Certificate::parse(&block.der)
            .map_err(|error| malformed(path, format_args!("{error} in block {number} ({})", block.label)))?;
        if now < certificate.not_before() || now > certificate.not_after() {
            tracing::warn!(
                path = %path.display(),
                subject = certificate.common_name.as_deref().unwrap_or_default(),
                "a trusted certificate is not valid at this time"
            );
        }
        roots.add(certificate);
    }
    Ok(roots)
}

/// Returns the system's trusted certificates. Those that cannot be decoded are skipped, as in Go.
pub(crate) fn of_system() -> Result<Pool, LoadError> {
    let found = rustls_native_certs::load_native_certs();
    let mut roots = Pool::default();
    for certificate in found.certs.iter().filter_map(|der| Certificate::parse(der).ok()) {
        roots.add(certificate);
    }
    if roots.iter().next().is_none() {
        let reason = found.errors.first().map_or_else(|| "none found".to_owned(), ToString::to_string);
        return Err(LoadError::NoSystemRoots { reason });
    }
    Ok(roots)
}
