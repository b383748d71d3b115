//! The TLS configuration of one port, created from files and reloaded if they change.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::ServerName;
use rustls::server::NoServerSessionStorage;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ServerConfig, SupportedProtocolVersion};

use crate::error::LoadError;
use crate::options::{Options, Pair};
use crate::pem;
use crate::rejected::no_name;
use crate::revoked::Revoked;
use crate::roots;
use crate::rules::{Names, Rules};
use crate::suites;
use crate::verify::{ClientVerifier, ServerVerifier};
use crate::x509::{self, Pool};

/// The use of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Role {
    /// For incoming connections.
    Server,
    /// For outgoing connections.
    Client,
    /// Trusted for the verification of others.
    Authority,
}

/// A certificate file in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    /// The use of the certificate.
    pub role: Role,
    /// The file.
    pub path: PathBuf,
    /// The end of its validity. If the file has several certificates, the earliest end.
    pub not_after: SystemTime,
}

/// The result of [`Tls::check_files`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Change {
    /// There is no new change. An error that was already reported is not a new change.
    None,
    /// The files were reloaded. New connections use them.
    Reloaded,
    /// The changed files cannot be used, so the old configuration stays in use. Reported once for each
    /// change.
    Refused(LoadError),
}

/// The TLS configuration of one port. Its listeners and its outgoing connections share it.
///
/// A handshake uses the configuration that is current when it begins. Sessions are never resumed, so each
/// connection is verified against the current certificates and revocation lists.
#[derive(Debug)]
pub struct Tls {
    options: Options,
    loaded: ArcSwap<Loaded>,
    /// The state of the files at the last failed reload.
    refused: Mutex<Option<Vec<Stamp>>>,
}

#[derive(Debug)]
struct Loaded {
    server: Option<Arc<ServerConfig>>,
    /// Created on first use if it needs the system's certificates.
    client: OnceLock<Arc<ClientConfig>>,
    certificates: Vec<Certificate>,
    stamps: Vec<Stamp>,
}

/// Device, inode, size, modification time and change time of a file, to detect changes. `None` if the file
/// does not exist.
type Stamp = Option<(u64, u64, u64, i64, i64)>;

impl Tls {
    /// Reads the files of `options`.
    ///
    /// # Errors
    /// If a file or an option cannot be used.
    pub fn load(options: Options) -> Result<Arc<Self>, LoadError> {
        let loaded = load(&options, SystemTime::now())?;
        Ok(Arc::new(Self { options, loaded: ArcSwap::from_pointee(loaded), refused: Mutex::new(None) }))
    }

    /// Returns the configuration of a client that has no certificate and trusts those of the system. All callers
    /// share it, so that these are read only once.
    ///
    /// # Errors
    /// As [`Tls::load`].
    pub fn system() -> Result<Arc<Self>, LoadError> {
        static SYSTEM: OnceLock<Arc<Tls>> = OnceLock::new();
        let loaded = Self::load(Options::default())?;
        Ok(Arc::clone(SYSTEM.get_or_init(|| loaded)))
    }

    /// Returns the configuration for incoming connections, or `None` if there is no certificate.
    pub fn server_config(&self) -> Option<Arc<ServerConfig>> {
        self.loaded.load().server.clone()
    }

    /// Returns the configuration for outgoing connections.
    ///
    /// # Errors
    /// If the system's certificates are needed and there are none.
    pub fn client_config(&self) -> Result<Arc<ClientConfig>, LoadError> {
        let loaded = self.loaded.load();
        if let Some(client) = loaded.client.get() {
            return Ok(Arc::clone(client));
        }
        let made = Arc::new(client_config(&self.options)?);
        Ok(Arc::clone(loaded.client.get_or_init(|| made)))
    }

    /// Returns the name that the certificate of a server at `host` must have.
    ///
    /// # Errors
    /// If servers are verified, and `host` is neither a host name nor an IP address.
    pub fn server_name(&self, host: &str) -> Result<ServerName<'static>, LoadError> {
        let name = self.options.server_name.as_deref().unwrap_or(host);
        match ServerName::try_from(name.to_owned()) {
            Ok(name) => Ok(name),
            Err(_) if self.options.skip_verify => Ok(no_name()),
            Err(_) => Err(LoadError::Hostname { name: name.to_owned() }),
        }
    }

    /// Returns the options of this configuration.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the certificates in use.
    pub fn certificates(&self) -> Vec<Certificate> {
        self.loaded.load().certificates.clone()
    }

    /// Returns whether any files are used.
    pub fn has_files(&self) -> bool {
        !self.loaded.load().stamps.is_empty()
    }

    /// Reloads the files if one of them changed. If not, the cost is one `stat` call for each file.
    pub fn check_files(&self) -> Change {
        let now = SystemTime::now();
        let loaded = self.loaded.load();
        let stamps = stamps(&self.options);
        if stamps == loaded.stamps {
            *self.refused.lock() = None;
            return Change::None;
        }
        if self.refused.lock().as_ref() == Some(&stamps) {
            return Change::None;
        }
        match load(&self.options, now) {
            Ok(new) => {
                self.loaded.store(Arc::new(new));
                *self.refused.lock() = None;
                Change::Reloaded
            }
            Err(error) => {
                *self.refused.lock() = Some(stamps);
                Change::Refused(error)
            }
        }
    }
}

/// Creates a configuration for outgoing connections. Options for incoming connections are ignored.
///
/// # Errors
/// If a file or an option cannot be used.
pub fn client_config(options: &Options) -> Result<ClientConfig, LoadError> {
    let (provider, versions) = suites::provider(options)?;
    let roots = trusted(options, SystemTime::now())?;
    let revoked = revoked(options, SystemTime::now())?;
    let key = options.outgoing().map(|pair| pem::certified_key(pair, &provider)).transpose()?;
    client(options, &provider, &versions, roots, &revoked, key)
}

fn load(options: &Options, now: SystemTime) -> Result<Loaded, LoadError> {
    // The stamps are read first, so that a file that changes while it is read is reloaded later.
    let stamps = stamps(options);
    let (provider, versions) = suites::provider(options)?;
    let roots = trusted(options, now)?;
    let revoked = revoked(options, now)?;
    let mut certificates = Vec::new();
    if let (Some(path), Some(roots)) = (&options.trusted_ca, &roots) {
        certificates.extend(earliest_end(
            Role::Authority,
            path,
            roots.iter().map(x509::Certificate::not_after),
        ));
    }

    let mut server = None;
    if let Some(pair) = &options.server {
        let key = pem::certified_key(pair, &provider)?;
        certificates.extend(describe(Role::Server, pair, &key, now));
        server = Some(Arc::new(self::server(options, &provider, &versions, roots.clone(), &revoked, key)?));
    }
    let client = OnceLock::new();
    let key = options.outgoing().map(|pair| pem::certified_key(pair, &provider)).transpose()?;
    if let (Some(pair), Some(key)) = (&options.client, &key) {
        certificates.extend(describe(Role::Client, pair, key, now));
    }
    // Names and versions are checked now, even if the system's certificates are read later.
    Names::new(options)?;
    if roots.is_some() || options.skip_verify {
        let made = self::client(options, &provider, &versions, roots, &revoked, key)?;
        let _new = client.set(Arc::new(made));
    }
    Ok(Loaded { server, client, certificates, stamps })
}

fn trusted(options: &Options, now: SystemTime) -> Result<Option<Arc<Pool>>, LoadError> {
    options.trusted_ca.as_deref().map(|path| roots::of_file(path, now).map(Arc::new)).transpose()
}

fn revoked(options: &Options, now: SystemTime) -> Result<Arc<Revoked>, LoadError> {
    let revoked = options.crl.as_deref().map(|path| Revoked::load(path, now)).transpose()?;
    Ok(Arc::new(revoked.unwrap_or_default()))
}

/// Returns the rules for the other side. Without `roots`, the system's certificates are trusted.
fn rules(options: &Options, roots: Option<Arc<Pool>>, revoked: &Arc<Revoked>) -> Result<Rules, LoadError> {
    let roots = roots.map_or_else(|| roots::of_system().map(Arc::new), Ok)?;
    Ok(Rules { roots, revoked: Arc::clone(revoked), names: Names::new(options)? })
}

fn server(
    options: &Options,
    provider: &Arc<CryptoProvider>,
    versions: &[&'static SupportedProtocolVersion],
    roots: Option<Arc<Pool>>,
    revoked: &Arc<Revoked>,
    key: CertifiedKey,
) -> Result<ServerConfig, LoadError> {
    let builder = ServerConfig::builder_with_provider(Arc::clone(provider))
        .with_protocol_versions(versions)
        .map_err(LoadError::Rustls)?;
    let builder = if options.requires_client_certificate() {
        let rules = rules(options, roots, revoked)?;
        builder.with_client_cert_verifier(Arc::new(ClientVerifier::new(rules, provider)))
    } else {
        builder.with_no_client_auth()
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
    config.alpn_protocols.clone_from(&options.server_alpn);
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}

fn client(
    options: &Options,
    provider: &Arc<CryptoProvider>,
    versions: &[&'static SupportedProtocolVersion],
    roots: Option<Arc<Pool>>,
    revoked: &Arc<Revoked>,
    key: Option<CertifiedKey>,
) -> Result<ClientConfig, LoadError> {
    let rules = if options.skip_verify {
        if !options.allowed_cns.is_empty() || !options.allowed_hostnames.is_empty() {
            return Err(LoadError::NamesUnverified);
        }
        None
    } else {
        Some(rules(options, roots, revoked)?)
    };
    let builder = ClientConfig::builder_with_provider(Arc::clone(provider))
        .with_protocol_versions(versions)
        .map_err(LoadError::Rustls)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(ServerVerifier::new(rules, provider)));
    let mut config = match key {
        Some(key) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols.clone_from(&options.client_alpn);
    config.resumption = Resumption::disabled();
    Ok(config)
}

fn earliest_end(role: Role, path: &Path, ends: impl Iterator<Item = SystemTime>) -> Option<Certificate> {
    ends.min().map(|not_after| Certificate { role, path: path.to_owned(), not_after })
}

fn describe(role: Role, pair: &Pair, key: &CertifiedKey, now: SystemTime) -> Option<Certificate> {
    let leaf = key.cert.first().and_then(|leaf| x509::Certificate::parse(leaf).ok())?;
    if now > leaf.not_after() {
        tracing::warn!(path = %pair.cert.display(), "the certificate has expired and will be rejected; replace it");
    } else if now < leaf.not_before() {
        tracing::warn!(path = %pair.cert.display(), "the certificate is not valid yet and will be rejected; check the clock");
    }
    if role == Role::Server && !leaf.extensions.alt_names.has_hosts() {
        tracing::warn!(
            path = %pair.cert.display(),
            "the certificate has no host names, so clients that verify it will reject it; create it again \
             with a subjectAltName, for example with 'openssl x509 -req -extfile'"
        );
    }
    let ends = key.cert.iter().filter_map(|certificate| x509::not_after(certificate));
    earliest_end(role, &pair.cert, ends)
}

fn stamps(options: &Options) -> Vec<Stamp> {
    let pairs = [&options.server, &options.client].into_iter().flatten();
    pairs
        .flat_map(|pair| [&pair.cert, &pair.key])
        .chain(&options.trusted_ca)
        .chain(&options.crl)
        .map(|path| stamp(path))
        .collect()
}

fn stamp(path: &Path) -> Stamp {
    let file = fs::metadata(path).ok()?;
    let changed = file.ctime() * 1_000_000_000 + file.ctime_nsec();
    Some((file.dev(), file.ino(), file.size(), file.mtime() * 1_000_000_000 + file.mtime_nsec(), changed))
}
