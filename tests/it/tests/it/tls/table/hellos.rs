//! Versions, cipher suites, key exchanges and extensions, with the rules of Go's `crypto/tls`.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;

use etcd_it::{Ctl, DEADLINE, Server};
use rustls::crypto::aws_lc_rs::{default_provider, kx_group};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, HandshakeKind, NamedGroup, RootCertStore, StreamOwned};

use super::Verdict::{self, Accepted, Refused, Stricter};
use super::pki::{Files, Pki};
use super::probes::{MISMATCH, check_etcdctl, check_ports, request};
use super::{Mismatches, bundle, can_run, port_flags, secure_lone, start_member};

const NO_SUITE: Verdict = Refused("tls: no cipher suite supported by both client and server");
const NO_GROUP: Verdict = Refused("tls: no key exchanges supported by both client and server");

/// Arguments that `openssl s_client` and `s_server` both have, and the verdict of the other side.
const BOTH_ROLES: [(&str, Verdict); 15] = [
    ("-tls1_3 -groups X25519 -ciphersuites TLS_CHACHA20_POLY1305_SHA256", Accepted),
    ("-tls1_3 -groups P-256 -ciphersuites TLS_AES_256_GCM_SHA384", Accepted),
    ("-tls1_3 -groups P-384", Accepted),
    ("-tls1_3 -groups P-521", Accepted),
    ("-tls1_3 -groups X448:P-256", Accepted),
    ("-tls1_2 -groups P-521:P-256", Accepted),
    ("-tls1_2 -cipher ECDHE-ECDSA-CHACHA20-POLY1305", Accepted),
    ("-tls1_2 -no_ticket -sigalgs ECDSA+SHA256", Accepted),
    ("-tls1_1", Refused("tls: client offered only unsupported versions")),
    ("-tls1", Refused("tls: client offered only unsupported versions")),
    ("-tls1_3 -groups X448", NO_GROUP),
    ("-tls1_3 -groups ffdhe2048", NO_GROUP),
    ("-tls1_3 -ciphersuites TLS_AES_128_CCM_SHA256", NO_SUITE),
    ("-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256", NO_SUITE),
    ("-tls1_2 -cipher ECDHE-RSA-AES128-GCM-SHA256", NO_SUITE),
];

/// Arguments of `openssl s_client`.
const CLIENTS: [(&str, Verdict); 10] = [
    ("-alpn http/1.1", Accepted),
    ("-servername kv_0.shop.test", Accepted),
    ("-servername 127.0.0.1", Accepted),
    ("-maxfraglen 512 -status", Accepted),
    ("-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA", Stricter("an ECDHE suite with AES-GCM or ChaCha20")),
    ("-servername shop.test:2379", Stricter("set it to one host name")),
    ("-alpn spdy/3", Refused("tls: client requested unsupported application protocols")),
    ("-tls1_3 -sigalgs rsa_pss_rsae_sha256", Refused("signature algorithms")),
    ("-tls1_2 -sigalgs ECDSA+SHA1", Refused("")),
    ("-tls1_2 -cipher AES128-GCM-SHA256", Refused("")),
];

#[test]
fn hellos_are_judged_as_in_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.usual();
    let member = start_member(&own, &own.trusted, &[]);
    let mut mismatches = Mismatches::default();
    for (arguments, verdict) in BOTH_ROLES.into_iter().chain(CLIENTS) {
        mismatches.note("hello", check_ports(&member, Some(&own), arguments, verdict));
    }
    for (arguments, verdict) in BOTH_ROLES {
        mismatches.note("hello", check_etcdctl(&pki, &own, "127.0.0.1", arguments, verdict, MISMATCH));
    }
    for version in ["-tls1_2", "-tls1_3"] {
        let verdict = Refused("tls: client didn't provide a certificate");
        mismatches.note("no certificate", check_ports(&member, None, version, verdict));
    }
    mismatches.assert_none();
}

/// Sends a request with rustls, because OpenSSL 3.0 has no ML-KEM. Returns the group and the kind of the handshake.
fn agree(
    port: u16,
    own: &Files,
    groups: &[&'static dyn SupportedKxGroup],
) -> Option<(NamedGroup, HandshakeKind)> {
    let provider = CryptoProvider { kx_groups: groups.to_vec(), ..default_provider() };
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(&own.trusted).unwrap()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .with_root_certificates(roots)
        .with_client_auth_cert(
            vec![CertificateDer::from_pem_file(&own.chain).unwrap()],
            PrivateKeyDer::from_pem_file(&own.key).unwrap(),
        );
    let connection = ClientConnection::new(Arc::new(config.unwrap()), "127.0.0.1".try_into().unwrap());
    let socket = TcpStream::connect(("127.0.0.1", port)).unwrap();
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    let mut stream = StreamOwned::new(connection.unwrap(), socket);
    stream.write_all(b"GET /version HTTP/1.0\r\n\r\n").ok()?;
    stream.read_exact(&mut [0]).ok()?;
    Some((stream.conn.negotiated_key_exchange_group()?.name(), stream.conn.handshake_kind()?))
}

#[test]
fn key_exchanges_are_post_quantum_and_need_one_round_trip_as_in_etcd_3_7_1() {
    use kx_group::{MLKEM768, SECP256R1, SECP256R1MLKEM768, SECP384R1, X25519, X25519MLKEM768};
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.usual();
    let (lone, _server) = start_member(&own, &own.trusted, &[]);
    for port in [lone.spec.client_port, lone.spec.peer_port] {
        // The last list is that of Go before 1.24.
        for groups in [&[X25519MLKEM768, X25519][..], &[SECP256R1MLKEM768], &[X25519, SECP256R1, SECP384R1]] {
            assert_eq!(agree(port, &own, groups), Some((groups[0].name(), HandshakeKind::Full)));
        }
        assert_eq!(agree(port, &own, &[MLKEM768]), None, "ML-KEM without a curve");
    }
}

#[test]
fn alerts_are_those_of_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.usual();
    let cases = [
        (pki.chain(&["", "by=1"]), 48),
        (pki.chain(&["", "with=-sha1"]), 48),
        (pki.chain(&["", "dates=past"]), 45),
        (pki.chain(&["", "extendedKeyUsage=serverAuth"]), 42),
        (pki.chain(&["", "cn=stranger"]), 42),
    ];
    let trusted = bundle(&pki.scratch, cases.iter().map(|(files, _)| files));
    let (lone, _server) = start_member(&own, &trusted, &["--peer-cert-allowed-cn=etcd"]);
    for (files, alert) in &cases {
        let said = request(lone.spec.peer_port, Some(files), "-tls1_3");
        assert!(said.contains(&format!("alert number {alert}\n")), "{alert}: {said}");
    }
}

/// etcd's own tests wait for these texts (`tests/e2e/etcd_config_test.go`).
#[test]
fn refused_peers_and_clients_get_the_texts_of_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let (own, stranger) = (pki.usual(), pki.chain(&["", "cn=stranger"]));
    let trusted = bundle(&pki.scratch, [&own, &stranger]);
    let members = [secure_lone(), secure_lone()];
    let mut specs = members.each_ref().map(|lone| lone.spec.clone());
    specs[1].name = "infra1".to_owned();
    let start = |index: usize, files: &Files, more: &[&str]| {
        let mut flags = specs[index].arguments(&specs, "etcd-it");
        flags.extend(port_flags(files, &trusted).into_iter().map(Into::into));
        flags.extend(more.iter().map(Into::into));
        Server::start(&members[index].scratch, flags)
    };
    let mut strict = start(0, &own, &["--peer-cert-allowed-cn=etcd"]);
    let mut refused = start(1, &stranger, &[]);
    refused.wait_for_output("remote error: tls: bad certificate");
    strict.wait_for_output("client certificate authentication failed");

    let (lone, _server) = start_member(&own, &own.trusted, &[]);
    let ctl = |options: &[&str], reason: &str| {
        let ctl = Ctl::ours(&[lone.spec.client_url()]);
        let words = [options, &["--dial-timeout=1s", "--command-timeout=1s", "get", "a"]].concat();
        // It prints the reason when its time is up. On a busy machine, it may have none by then.
        super::super::material::until(reason, || {
            let said = String::from_utf8_lossy(&ctl.output(&words, "").stderr).into_owned();
            if said.contains(reason) { Ok(()) } else { Err(said) }
        });
    };
    ctl(&["--cacert", &own.trusted], "remote error: tls: certificate required");
    ctl(
        &["--cacert", &stranger.trusted],
        "tls: failed to verify certificate: x509: certificate signed by unknown authority",
    );
}
