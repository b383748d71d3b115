//! Tests with a v2 service behind TLS, and with different client certificates.

use std::net::SocketAddr;
use std::pin::Pin;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use etcd_discovery::{Pair, Sleeper, Tls, TlsOptions, V2Options};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::keys::{Keys, NoSleep, join, without_pauses};

/// A service for one member, with a certificate for 127.0.0.1.
pub(crate) struct Https {
    pub(crate) url: String,
    /// The CA, and the certificate and key of a client.
    files: tempfile::TempDir,
}

struct Listener(TcpListener, TlsAcceptor);

impl axum::serve::Listener for Listener {
    type Io = TlsStream<TcpStream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            let (stream, address) = self.0.accept().await.unwrap();
            if let Ok(stream) = self.1.accept(stream).await {
                return (stream, address);
            }
        }
    }

    fn local_addr(&self) -> std::io::Result<Self::Addr> {
        self.0.local_addr()
    }
}

fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

impl Https {
    pub(crate) async fn start(asks_for_certificates: bool) -> Self {
        let mut authority = CertificateParams::new(Vec::new()).unwrap();
        authority.distinguished_name.push(DnType::CommonName, "authority");
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap()).unwrap();
        let issue = |name: &str| {
            let key = KeyPair::generate().unwrap();
            let params = CertificateParams::new(vec![name.to_owned()]).unwrap();
            (params.signed_by(&key, &authority).unwrap(), key)
        };
        let mut roots = RootCertStore::empty();
        roots.add(authority.der().clone()).unwrap();
        let roots = Arc::new(roots);
        let builder = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let builder = if asks_for_certificates {
            let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider());
            builder.unwrap().with_client_cert_verifier(verifier.build().unwrap())
        } else {
            builder.unwrap().with_no_client_auth()
        };
        let (certificate, key) = issue("127.0.0.1");
        let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
        let config = builder.with_single_cert(vec![certificate.der().clone()], key).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}/v2/keys/token", listener.local_addr().unwrap());
        let keys = Keys::new("1");
        let router = axum::Router::new()
            .fallback(async move |request: axum::extract::Request| keys.respond(request).await);
        let listener = Listener(listener, TlsAcceptor::from(Arc::new(config)));
        tokio::spawn(async move { axum::serve(listener, router).await });
        let ((certificate, key), files) = (issue("client"), tempfile::tempdir().unwrap());
        for (name, pem) in
            [("ca", authority.pem()), ("cert", certificate.pem()), ("key", key.serialize_pem())]
        {
            std::fs::write(files.path().join(name), pem).unwrap();
        }
        Self { url, files }
    }

    /// Returns a TLS configuration that trusts the service, with or without a client certificate.
    pub(crate) fn client(&self, shows_certificate: bool) -> Arc<Tls> {
        let file = |name| self.files.path().join(name);
        let client = shows_certificate.then(|| Pair { cert: file("cert"), key: file("key") });
        Tls::load(TlsOptions { trusted_ca: Some(file("ca")), client, ..TlsOptions::default() }).unwrap()
    }
}

#[tokio::test]
async fn certificates_on_both_sides() {
    let https = Https::start(true).await;
    let mut options = without_pauses(&https.url);
    options.tls = Some(https.client(true));
    assert_eq!(join(&options, 0).await.unwrap().members.len(), 1);
}

/// An invalid certificate is a failed connection. It is logged and retried, as in etcd.
#[tokio::test]
async fn certificates_that_are_not_trusted() {
    for (asks, stranger) in [(false, true), (true, false)] {
        let https = Https::start(asks).await;
        let mut options = without_pauses(&https.url);
        let trusts = if stranger { Https::start(false).await } else { https };
        options.tls = Some(trusts.client(false));
        let pauses = Arc::new(NoSleep::default());
        options.sleeper = pauses.clone();
        let joined = tokio::spawn(async move { join(&options, 0).await });
        while pauses.0.lock().unwrap().len() < 3 {
            assert!(!joined.is_finished());
            tokio::task::yield_now().await;
        }
        joined.abort();
    }
}

/// The test starts itself again, because the certificates of the system are chosen by the environment.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn https_trusts_the_system_by_default() {
    const URL: &str = "ETCD_TEST_DISCOVERY_URL";
    if let Ok(url) = std::env::var(URL) {
        let mut options = V2Options::new(&url);
        (options.request_timeout, options.sleeper) = (Duration::from_secs(60), Arc::new(NoRetry));
        return assert_eq!(join(&options, 0).await.unwrap().members.len(), 1);
    }
    let https = Https::start(false).await;
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "tls::https_trusts_the_system_by_default"]).env(URL, &https.url);
    let output = command.env("SSL_CERT_FILE", https.files.path().join("ca")).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
}

#[derive(Debug)]
struct NoRetry;

impl Sleeper for NoRetry {
    fn sleep(&self, _length: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        panic!("a request has failed")
    }
}
