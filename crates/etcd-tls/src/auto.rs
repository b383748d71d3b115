//! Self-signed certificates for `--auto-tls` and `--peer-auto-tls`. The member creates and renews them.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
    SanType,
};
use rustls::crypto::aws_lc_rs;
use time::OffsetDateTime;

use crate::options::Pair;
use crate::pem;
use crate::x509::{Certificate, check_hostname};

const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// The maximum validity in years. A certificate cannot express dates after the year 9999.
const LAST_YEARS: u64 = 7000;

/// A certificate could not be created or saved.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AutoError {
    /// The validity is zero.
    #[error("selfSignedCertValidity is invalid,it should be greater than 0")]
    Validity,
    /// A directory or file cannot be written.
    #[error("cannot write {}: {cause}", path.display())]
    Write {
        /// The directory or file.
        path: PathBuf,
        /// The cause. It is part of the text, so it is not a `source`.
        cause: io::Error,
    },
    /// The certificate cannot be generated.
    #[error("cannot create a certificate: {0}")]
    Make(rcgen::Error),
}

/// The reason for a new certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RenewalReason {
    Missing,
    Unusable,
    Expiring,
    OtherHosts,
}

/// Ensures that `directory` has a certificate (`cert.pem`) and a key (`key.pem`) for `hosts`. These are host
/// names and IP addresses without ports.
///
/// An existing certificate is replaced if it cannot be read, does not cover all hosts, or expires soon: in
/// the last third of its validity, but at most 30 days before the end. The key is replaced first. A reader
/// that sees the new key with the old certificate rejects both.
///
/// The directory has mode 0700, the key 0600, the certificate 0644. The key is ECDSA P-256, valid for servers
/// and clients.
///
/// # Errors
/// If `years` is 0, or the files cannot be created.
/// # Source
/// etcd `client/pkg/transport/listener.go` `SelfCert`, which creates P-521 keys and never renews.
pub fn ensure(directory: &Path, hosts: &[String], years: u64, now: SystemTime) -> Result<Pair, AutoError> {
    if years == 0 {
        return Err(AutoError::Validity);
    }
    let pair = Pair { cert: directory.join("cert.pem"), key: directory.join("key.pem") };
    let Some(reason) = renewal_reason(&pair, hosts, now) else { return Ok(pair) };
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|cause| AutoError::Write { path: directory.to_owned(), cause })?;
    let not_after = now + YEAR * u32::try_from(years.min(LAST_YEARS)).unwrap_or(1);
    let (cert, key) = make(hosts, now, not_after).map_err(AutoError::Make)?;
    put(&pair.key, &key, 0o600)?;
    put(&pair.cert, &cert, 0o644)?;
    tracing::info!(
        path = %pair.cert.display(),
        reason = match reason {
            RenewalReason::Missing => "there is no certificate",
            RenewalReason::Unusable => "the old certificate cannot be used",
            RenewalReason::Expiring => "the old certificate expires soon",
            RenewalReason::OtherHosts => "the old certificate does not cover all hosts",
        },
        years,
        "created a self-signed certificate"
    );
    Ok(pair)
}

/// Returns the reason why the pair must be replaced, or `None` if it is good.
fn renewal_reason(pair: &Pair, hosts: &[String], now: SystemTime) -> Option<RenewalReason> {
    let there = |path: &Path| path.try_exists().unwrap_or(true);
    if !there(&pair.cert) || !there(&pair.key) {
        return Some(RenewalReason::Missing);
    }
    let Ok(key) = pem::certified_key(pair, &aws_lc_rs::default_provider()) else {
        return Some(RenewalReason::Unusable);
    };
    let Some(leaf) = key.cert.first().and_then(|leaf| Certificate::parse(leaf).ok()) else {
        return Some(RenewalReason::Unusable);
    };
    let validity = leaf.not_after().duration_since(leaf.not_before()).unwrap_or_default();
    let reserve = (validity / 3).min(Duration::from_secs(30 * 24 * 60 * 60));
    if now + reserve >= leaf.not_after() {
        return Some(RenewalReason::Expiring);
    }
    let has = |host: &String| check_hostname(&leaf, host).is_ok();
    (!hosts.iter().all(has)).then_some(RenewalReason::OtherHosts)
}

fn make(
    hosts: &[String],
    not_before: SystemTime,
    not_after: SystemTime,
) -> Result<(String, String), rcgen::Error> {
    let mut params = CertificateParams::default();
    params.not_before = OffsetDateTime::from(not_before);
    params.not_after = OffsetDateTime::from(not_after);
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "etcd");
    params.distinguished_name = name;
    for host in hosts {
        let san = match host.parse::<IpAddr>() {
            Ok(address) => SanType::IpAddress(address),
            Err(_) => SanType::DnsName(host.as_str().try_into()?),
        };
        if !params.subject_alt_names.contains(&san) {
            params.subject_alt_names.push(san);
        }
    }
    // This certificate cannot sign others. A client that trusts it trusts only this one certificate.
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    let certificate = params.self_signed(&key)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

/// Replaces a file atomically: writes a temporary file, syncs it and renames it.
fn put(path: &Path, text: &str, mode: u32) -> Result<(), AutoError> {
    let temporary = path.with_extension("pem.tmp");
    let write = || {
        if temporary.try_exists()? {
            fs::remove_file(&temporary)?;
        }
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    };
    write().map_err(|cause| AutoError::Write { path: path.to_owned(), cause })
}
