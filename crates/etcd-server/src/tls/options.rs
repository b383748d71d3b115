//! The TLS settings of a member, and their conversion to the options of [`etcd_tls`].

use std::net::IpAddr;
use std::path::PathBuf;

use etcd_config::{ClientTls, PeerTls};
use etcd_membership::Urls;
use etcd_tls::{CipherSuites, LoadError, Options, Pair, Version};

/// The TLS flags, and the URLs that determine which ports use TLS.
#[derive(Debug)]
pub(crate) struct TlsSettings {
    /// The directory that contains the automatic certificates.
    pub(crate) data_dir: PathBuf,
    pub(crate) client: ClientTls,
    pub(crate) peer: PeerTls,
    pub(crate) listen_peer_urls: Urls,
    pub(crate) advertise_peer_urls: Urls,
    pub(crate) listen_client_urls: Urls,
    /// `--listen-client-http-urls` and `--listen-metrics-urls`.
    pub(crate) other_client_urls: [Urls; 2],
    pub(crate) advertise_client_urls: Urls,
    /// `--discovery-srv`
    pub(crate) discovery_domain: String,
    /// The validity of automatic certificates in years.
    pub(crate) validity_years: u64,
    pub(crate) cipher_suites: Vec<String>,
    pub(crate) min_version: String,
    pub(crate) max_version: String,
}

impl TlsSettings {
    /// Returns the options of the peer port and of connections to other members, without an automatic certificate.
    ///
    /// # Source
    /// etcd `server/embed/config.go` `PeerURLsMapAndToken`: at the first start, the certificates of members that were
    /// found by DNS must contain the name of the domain, if the system's certificate authorities are used.
    pub(super) fn peer_options(&self, is_first_start: bool) -> Result<Options, LoadError> {
        let PeerTls {
            cert_file,
            key_file,
            client_cert_auth,
            client_cert_file,
            client_key_file,
            crl_file,
            allowed_cns,
            allowed_hostnames,
            trusted_ca_file,
            auto_tls: _,
            // Checked by the peer port, not in the handshake.
            skip_client_san_verification: _,
        } = &self.peer;
        let mut options = self.common_options()?;
        options.server = pair(cert_file, key_file)?;
        options.client = client_pair(client_cert_file, client_key_file)?;
        // Automatic certificates are self-signed, so members cannot verify each other.
        options.skip_verify = self.peer_is_auto();
        if !options.skip_verify {
            options.trusted_ca = path(trusted_ca_file);
            options.client_cert_auth = *client_cert_auth;
            options.crl = path(crl_file);
            options.allowed_cns.clone_from(allowed_cns);
            options.allowed_hostnames.clone_from(allowed_hostnames);
        }
        if is_first_start && options.trusted_ca.is_none() && !self.discovery_domain.is_empty() {
            options.server_name = Some(self.discovery_domain.clone());
        }
        // Peers that run Go's etcd offer no protocol. Their ports also accept clients that offer only `h2`.
        options.server_alpn = vec![b"http/1.1".to_vec(), b"h2".to_vec()];
        Ok(options)
    }

    /// Returns the options of the client ports, without an automatic certificate.
    pub(super) fn client_options(&self) -> Result<Options, LoadError> {
        let ClientTls {
            cert_file,
            key_file,
            client_cert_auth,
            client_cert_file,
            client_key_file,
            crl_file,
            allowed_hostnames,
            trusted_ca_file,
            auto_tls: _,
        } = &self.client;
        let mut options = self.common_options()?;
        options.server = pair(cert_file, key_file)?;
        options.client = client_pair(client_cert_file, client_key_file)?;
        options.trusted_ca = path(trusted_ca_file);
        options.client_cert_auth = *client_cert_auth;
        options.crl = path(crl_file);
        options.allowed_hostnames.clone_from(allowed_hostnames);
        options.server_alpn = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(options)
    }

    fn common_options(&self) -> Result<Options, LoadError> {
        let (suites, _) = CipherSuites::parse(&self.cipher_suites)?;
        Ok(Options {
            cipher_suites: suites,
            min_version: version(&self.min_version),
            max_version: version(&self.max_version),
            ..Options::default()
        })
    }

    /// Returns the names in `--cipher-suites` that are not used because they are weak.
    pub(super) fn weak_suites(&self) -> Vec<String> {
        CipherSuites::parse(&self.cipher_suites).map(|(_, left_out)| left_out.0).unwrap_or_default()
    }

    /// Returns whether the member creates the certificate of its peer port.
    pub(super) fn peer_is_auto(&self) -> bool {
        self.peer.auto_tls && self.peer.cert_file.is_empty() && self.peer.key_file.is_empty()
    }

    /// Returns a warning if flags ask for a verification of peers that `--peer-auto-tls` makes impossible.
    ///
    /// # Source
    /// etcd `server/embed/config.go` `PeerSelfCert`, which ignores these flags too.
    pub(crate) fn ignored_peer_flags(&self) -> Option<String> {
        let peer = &self.peer;
        let flags = [
            ("--peer-client-cert-auth", peer.client_cert_auth),
            ("--peer-trusted-ca-file", !peer.trusted_ca_file.is_empty()),
            ("--peer-crl-file", !peer.crl_file.is_empty()),
            ("--peer-cert-allowed-cn", !peer.allowed_cns.is_empty()),
            ("--peer-cert-allowed-hostname", !peer.allowed_hostnames.is_empty()),
        ];
        let set: Vec<_> = flags.into_iter().filter_map(|(flag, is_set)| is_set.then_some(flag)).collect();
        (self.peer_is_auto() && !set.is_empty())
            .then(|| format!("members are NOT verified: --peer-auto-tls turns off {}", set.join(", ")))
    }

    /// Returns whether the member creates the certificate of its client ports.
    pub(super) fn client_is_auto(&self) -> bool {
        self.client.auto_tls && self.client.cert_file.is_empty() && self.client.key_file.is_empty()
    }

    /// Returns whether a client port uses TLS. Otherwise, the certificate files are not read, as in etcd.
    pub(super) fn is_client_secure(&self) -> bool {
        let [http, metrics] = &self.other_client_urls;
        let mut urls = [&self.listen_client_urls, http, metrics].into_iter().flat_map(Urls::iter);
        urls.any(|url| url.scheme().is_tls())
    }

    pub(super) fn peer_hosts(&self) -> Vec<String> {
        hosts([&self.listen_peer_urls, &self.advertise_peer_urls])
    }

    pub(super) fn client_hosts(&self) -> Vec<String> {
        hosts([&self.listen_client_urls, &self.advertise_client_urls])
    }
}

/// Returns the hosts that an automatic certificate must contain: the hosts of the listen and advertise URLs. For a
/// member that listens on all addresses, these are `localhost` and 127.0.0.1. For a unix socket, gRPC expects
/// `localhost`.
fn hosts(urls: [&Urls; 2]) -> Vec<String> {
    let mut hosts = Vec::new();
    for url in urls.into_iter().flat_map(Urls::iter) {
        let everywhere = url.host().parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
        let names = match (url.scheme().is_unix(), everywhere) {
            (true, _) => vec!["localhost"],
            (false, true) => vec!["localhost", "127.0.0.1"],
            (false, false) => vec![url.host()],
        };
        for name in names {
            if name.is_ascii() && !name.is_empty() && !hosts.iter().any(|host| host == name) {
                hosts.push(name.to_owned());
            }
        }
    }
    hosts
}

fn version(text: &str) -> Option<Version> {
    match text {
        "TLS1.2" => Some(Version::V1_2),
        "TLS1.3" => Some(Version::V1_3),
        _ => None,
    }
}

fn path(text: &str) -> Option<PathBuf> {
    (!text.is_empty()).then(|| text.into())
}

fn pair(cert: &str, key: &str) -> Result<Option<Pair>, LoadError> {
    match (path(cert), path(key)) {
        (Some(cert), Some(key)) => Ok(Some(Pair { cert, key })),
        (None, None) => Ok(None),
        _ => Err(LoadError::HalfPair { cert: cert.to_owned(), key: key.to_owned() }),
    }
}

fn client_pair(cert: &str, key: &str) -> Result<Option<Pair>, LoadError> {
    pair(cert, key).map_err(|_| LoadError::HalfClientPair { cert: cert.to_owned(), key: key.to_owned() })
}
