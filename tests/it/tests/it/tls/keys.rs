//! Keys and certificates that were created with `openssl`.

use std::path::Path;

use etcd_it::{Ctl, foreign};

use super::material::{Curl, run, start};
use crate::single_member::SingleMember;

/// Types of keys: a name, the first line of the file, and the arguments of `openssl`.
const KEYS: [(&str, &str, &[&str]); 6] = [
    ("RSA, PKCS#1", "BEGIN RSA PRIVATE KEY", &["genrsa", "-traditional", "-out", "{key}", "2048"]),
    ("RSA, PKCS#8", "BEGIN PRIVATE KEY", &["genpkey", "-algorithm", "RSA", "-out", "{key}"]),
    ("P-256, SEC1", "BEGIN EC PRIVATE KEY", &["ecparam", "-genkey", "-name", "prime256v1", "-out", "{key}"]),
    (
        "P-256, PKCS#8",
        "BEGIN PRIVATE KEY",
        &["genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "{key}"],
    ),
    (
        "P-384, PKCS#8",
        "BEGIN PRIVATE KEY",
        &["genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-384", "-out", "{key}"],
    ),
    ("Ed25519", "BEGIN PRIVATE KEY", &["genpkey", "-algorithm", "ED25519", "-out", "{key}"]),
];

fn openssl(program: &Path, arguments: &[&str], key: &str) {
    let arguments: Vec<String> = arguments.iter().map(|word| word.replace("{key}", key)).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let output = run(program, &words);
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
}

/// A self-signed certificate, created with `openssl req -x509`. The server and its clients use it, and trust
/// it as a CA.
#[test]
fn keys_of_every_type() {
    let Some(program) = foreign("openssl") else { return };
    for (kind, header, command) in KEYS {
        let mut lone = SingleMember::new();
        let (cert, key) = (lone.scratch.text("own.crt"), lone.scratch.text("own.key"));
        openssl(&program, command, &key);
        assert!(std::fs::read_to_string(&key).unwrap().contains(header), "{kind}");
        let request =
            ["req", "-x509", "-new", "-key", "{key}", "-days", "2", "-subj", "/CN=own", "-out", &cert];
        let san = ["-addext", "subjectAltName=IP:127.0.0.1"];
        openssl(&program, &[&request[..], &san].concat(), &key);
        let Some(curl) = Curl::trusting(Path::new(&cert)) else { return };

        // The flags below set the certificates. This setting is only for https URLs.
        lone.spec.security = etcd_testkit::Security::Auto;
        let files =
            ["--cert-file", &cert, "--key-file", &key, "--trusted-ca-file", &cert, "--client-cert-auth"];
        let peer = ["--peer-cert-file", &cert, "--peer-key-file", &key, "--peer-trusted-ca-file", &cert];
        let server = start(&lone, &[&files[..], &peer, &["--peer-client-cert-auth"]].concat());
        let files = etcd_testkit::CertFiles { cert: cert.into(), key: key.into() };
        let curl = curl.showing(&files);
        let health = curl.get(&format!("{}/health", lone.spec.client_url()), &[]);
        assert!(health.is_ok(), "{kind}: {health:?}\n{}", server.output());
        let members = curl.get(&format!("{}/members", lone.spec.peer_url()), &[]);
        assert!(members.is_ok(), "{kind}: {members:?}");
        assert!(server.output().contains("ignoring client auto TLS since certs given"));
        assert!(server.output().contains("ignoring peer auto TLS since certs given"));
    }
}

/// Certificates without extensions, as `openssl` creates them by default. One CA signs those of server and client.
#[test]
fn certificates_of_x509_version_1() {
    let Some(program) = foreign("openssl") else { return };
    let mut lone = SingleMember::new();
    lone.spec.security = etcd_testkit::Security::Auto;
    let url = lone.spec.client_url();
    let Some(ctl) = Ctl::new(&[&url]) else { return };
    let file = |name: &str| lone.scratch.text(name);
    let (ca, ca_key) = (file("ca.crt"), file("ca.key"));
    let authority =
        ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=ca", "-out", &ca];
    openssl(&program, &[&authority[..], &["-keyout", "{key}"]].concat(), &ca_key);
    for name in ["server", "root"] {
        let (request, cert) = (file(&format!("{name}.csr")), file(&format!("{name}.crt")));
        let (key, subject) = (file(&format!("{name}.key")), format!("/CN={name}"));
        let words =
            ["req", "-newkey", "rsa:2048", "-nodes", "-subj", &subject, "-keyout", "{key}", "-out", &request];
        openssl(&program, &words, &key);
        let words = [
            "x509",
            "-req",
            "-in",
            &request,
            "-CA",
            &ca,
            "-CAkey",
            "{key}",
            "-set_serial",
            "1",
            "-out",
            &cert,
        ];
        openssl(&program, &words, &ca_key);
    }
    let (cert, key) = (file("server.crt"), file("server.key"));
    let server = start(
        &lone,
        &["--cert-file", &cert, "--key-file", &key, "--trusted-ca-file", &ca, "--client-cert-auth"],
    );
    // Go refuses a server certificate without host names.
    let (cert, key) = (file("root.crt"), file("root.key"));
    let put = ["--insecure-skip-tls-verify", "--cert", &cert, "--key", &key, "put", "a", "b"];
    assert_eq!(ctl.run(&put).stdout, "OK\n", "{}", server.output());
}
