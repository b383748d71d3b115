//! TLS on the ports of `--listen-metrics-urls` and `--listen-client-http-urls`.

use etcd_it::Ctl;
use etcd_testkit::{ReservedPort, reserve_ports};

use super::material::{Curl, certificates, secure_member, start, text};
use crate::single_member::SingleMember;

fn url(scheme: &str, port: &ReservedPort) -> String {
    format!("{scheme}://127.0.0.1:{}", port.get())
}

/// These ports use the certificate, the CA and the rules of the client port.
#[test]
fn every_port_for_clients_requires_certificates() {
    let (lone, material) = secure_member();
    let files = certificates(&lone.spec).clone();
    let Some(curl) = Curl::trusting(&files.client_ca) else { return };
    let crl = material.path("crl.pem");
    material.clients.revoke(&crl, &[0x7777]).unwrap();
    let ports = reserve_ports(2).unwrap();
    let (metrics, http) = (url("https", &ports[0]), url("https", &ports[1]));
    let _server = start(
        &lone,
        &[
            "--listen-metrics-urls",
            &metrics,
            "--listen-client-http-urls",
            &http,
            "--client-crl-file",
            &text(&crl),
        ],
    );
    let user = curl.showing(&files.user);
    assert!(user.get(&format!("{metrics}/metrics"), &[]).unwrap().contains("etcd_server_has_leader 1"));
    assert!(user.get(&format!("{metrics}/health"), &["--http2"]).unwrap().contains("\"true\""));
    assert!(user.get(&format!("{http}/health"), &[]).unwrap().contains("\"true\""));
    let put = user.get(&format!("{http}/v3/kv/put"), &["--data", r#"{"key":"YQ==","value":"Yg=="}"#]);
    assert!(put.as_ref().is_ok_and(|response| response.contains("revision")), "{put:?}");
    if let Some(ctl) = Ctl::new(&[lone.spec.client_url()]) {
        let (ca, cert, key) = (text(&files.client_ca), text(&files.user.cert), text(&files.user.key));
        assert_eq!(ctl.ok(&["--cacert", &ca, "--cert", &cert, "--key", &key, "get", "a"]), "a\nb\n");
    }

    let revoked = etcd_testkit::Leaf { serial: Some(0x7777), ..etcd_testkit::Leaf::default() };
    let revoked = material.client("revoked", &revoked);
    let trusting = || Curl::trusting(&files.client_ca).unwrap();
    for page in [format!("{metrics}/metrics"), format!("{http}/health")] {
        assert!(trusting().get(&page, &[]).is_err(), "no certificate: {page}");
        assert!(trusting().showing(&files.peer).get(&page, &[]).is_err(), "a member's certificate: {page}");
        assert!(trusting().showing(&revoked).get(&page, &[]).is_err(), "a revoked certificate: {page}");
        let plain = page.replace("https://", "http://");
        assert!(user.get(&plain, &[]).is_err(), "plain text: {plain}");
        assert!(user.get(&page, &[]).is_ok(), "the server must still work");
    }
}

/// Prometheus may have no certificate. So the port for metrics may use plain text while other ports use TLS,
/// and the other way round.
#[test]
fn metrics_and_clients_may_use_different_protocols() {
    let (lone, _material) = secure_member();
    let files = certificates(&lone.spec).clone();
    let Some(curl) = Curl::trusting(&files.client_ca) else { return };
    let port = reserve_ports(1).unwrap();
    let metrics = url("http", &port[0]);
    let server = start(&lone, &["--listen-metrics-urls", &metrics]);
    assert!(curl.get(&format!("{metrics}/metrics"), &[]).unwrap().contains("etcd_server_has_leader 1"));
    assert!(curl.get(&metrics.replace("http://", "https://"), &[]).is_err(), "TLS on a plain port");
    drop(server);

    let plain = SingleMember::new();
    let metrics = url("https", &port[0]);
    let _server = start(
        &plain,
        &[
            "--listen-metrics-urls",
            &metrics,
            "--cert-file",
            &text(&files.client.cert),
            "--key-file",
            &text(&files.client.key),
        ],
    );
    assert!(curl.get(&format!("{metrics}/metrics"), &[]).unwrap().contains("etcd_server_has_leader 1"));
    assert!(curl.get(&format!("{}/health", plain.spec.client_url()), &[]).unwrap().contains("\"true\""));
}

/// In etcd, an http and an https URL may have the same address and port.
#[test]
fn one_port_may_serve_tls_and_plain_text() {
    let (lone, _material) = secure_member();
    let files = certificates(&lone.spec).clone();
    let Some(curl) = Curl::trusting(&files.client_ca) else { return };
    let secure = lone.spec.client_url();
    let plain = secure.replace("https://", "http://");
    let _server = start(&lone, &["--listen-client-urls", &format!("{plain},{secure}")]);
    let curl = curl.showing(&files.user);
    for url in [&plain, &secure] {
        for version in ["--http1.1", "--http2-prior-knowledge"] {
            let health = curl.get(&format!("{url}/health"), &[version]);
            assert!(
                health.as_ref().is_ok_and(|health| health.contains("\"true\"")),
                "{url} {version}: {health:?}"
            );
        }
    }
    assert!(Curl::trusting(&files.client_ca).unwrap().get(&format!("{secure}/health"), &[]).is_err());
    let Some(ctl) = Ctl::new(&[plain]) else { return };
    assert_eq!(ctl.ok(&["put", "a", "b"]), "OK\n");
    let (ca, cert, key) = (text(&files.client_ca), text(&files.user.cert), text(&files.user.key));
    let ctl = Ctl::new(&[secure]).unwrap();
    assert_eq!(ctl.ok(&["--cacert", &ca, "--cert", &cert, "--key", &key, "get", "a"]), "a\nb\n");
}
