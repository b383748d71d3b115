//! The TLS alerts that rejected clients receive.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::material::{Authority, Leaf, REMOTE, tls, write_pair};
use crate::{Acceptor, HandshakeError, Options, Tls, Version, connect};

/// Returns the server's error and the client's error. With TLS 1.3 the client gets it only after its own
/// handshake has finished.
async fn refuse(server: Arc<Tls>, client: &Tls) -> (HandshakeError, io::Error) {
    let (near, far) = tokio::io::duplex(1 << 14);
    let config = client.client_config().unwrap();
    let name = client.server_name("127.0.0.1").unwrap();
    let read_alert = async { connect(config, name, far).await?.read_u8().await };
    let acceptor = Acceptor::new("peer", server, 1);
    let (accepted, alert) = tokio::join!(acceptor.accept(near, REMOTE), read_alert);
    (accepted.unwrap_err(), alert.unwrap_err())
}

/// Debian's etcd 3.4 sends the same alert to `openssl s_client`.
#[tokio::test]
async fn a_name_that_is_not_allowed_is_a_bad_certificate() {
    let authority = Authority::new("all");
    let (server, client) = (
        authority.pair("server", &Leaf::default()),
        authority.pair("client", &Leaf { common_name: "stranger", ..Leaf::default() }),
    );
    let trusting = Options { trusted_ca: Some(authority.ca()), ..Options::default() };
    let infra = vec!["infra0.test".to_owned()];
    for version in [Version::V1_2, Version::V1_3] {
        let client =
            tls(Options { client: Some(client.clone()), max_version: Some(version), ..trusting.clone() });
        let server = Options { server: Some(server.clone()), ..trusting.clone() };
        for server in [
            Options { allowed_cns: infra.clone(), ..server.clone() },
            Options { allowed_hostnames: infra.clone(), ..server },
        ] {
            let (reason, alert) = refuse(tls(server), &client).await;
            assert!(matches!(reason, HandshakeError::NotAllowed), "{version:?}: {reason}");
            assert_eq!(alert.to_string(), "remote error: tls: bad certificate", "{version:?}");
        }
    }
}

/// Go 1.26 sends this alert for all faults of a server's certificate (`verifyServerCertificate`).
#[tokio::test]
async fn a_refused_server_gets_bad_certificate() {
    let server = Authority::new("unknown").sign(&Leaf::default());
    let trusted = Authority::new("trusted");
    let server = write_pair(trusted.directory.path(), "server", &server.0, &server.1);
    let client = tls(Options { trusted_ca: Some(trusted.ca()), ..Options::default() });
    let (alert, reason) = refuse(tls(Options { server: Some(server), ..Options::default() }), &client).await;
    assert_eq!(alert.to_string(), "remote error: tls: bad certificate");
    assert_eq!(
        reason.to_string(),
        "tls: failed to verify certificate: x509: certificate signed by unknown authority"
    );
}

#[tokio::test]
async fn a_write_to_a_closed_connection_fails_with_its_alert() {
    let authority = Authority::new("all");
    let trusting = Options { trusted_ca: Some(authority.ca()), ..Options::default() };
    let server =
        tls(Options { server: Some(authority.pair("server", &Leaf::default())), ..trusting.clone() });
    let (acceptor, client) = (Acceptor::new("peer", server, 1), tls(trusting));
    let (near, far) = tokio::io::duplex(1 << 14);
    let connecting = connect(client.client_config().unwrap(), client.server_name("127.0.0.1").unwrap(), far);
    let (accepted, connected) = tokio::join!(acceptor.accept(near, REMOTE), connecting);
    assert!(accepted.is_err());
    let error = connected.unwrap().write_all(b"GET").await.unwrap_err();
    assert_eq!(error.to_string(), "remote error: tls: certificate required");
}
