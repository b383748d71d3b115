//! Files of keys, certificates and revocation lists, with the rules of Go's `tls.X509KeyPair` and etcd's
//! `NewCertPool` and `checkCRL`.

use etcd_it::{Ctl, Server};

use super::Verdict::{self, Accepted, Refused, Stricter};
use super::pki::{Files, Pki, read};
use super::probes::check_ports;
use super::{Mismatches, bundle, can_run, port_flags, secure_lone, start_member};

/// A name, the leaf, the command that converts its key, a change of the texts, and the verdict.
type Case = (&'static str, &'static str, &'static str, fn(&mut Texts), Verdict);

/// The contents of the files of a member.
struct Texts {
    cert: String,
    key: String,
    trusted: String,
}

const SAME: fn(&mut Texts) = |_| {};
const DAMAGED: &str = "-----BEGIN CERTIFICATE-----\n!!!!\n-----END CERTIFICATE-----\n";
const PARAMETERS: &str = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
const NO_KEY: Verdict = Refused("tls: failed to find any PEM data in key input");

#[rustfmt::skip]
const CASES: [Case; 19] = [
    ("P-521 in SEC 1", "key=P-521", "ec", SAME, Accepted),
    ("SEC 1 without the public key, after parameters", "", "ec -no_public", |texts| texts.key.insert_str(0, PARAMETERS), Accepted),
    ("SEC 1 with a compressed public key", "", "ec -conv_form compressed", SAME, Accepted),
    ("PKCS #1 with the label of PKCS #8", "key=RSA:2048", "rsa -traditional", |texts| texts.key = texts.key.replace("RSA PRIVATE", "PRIVATE"), Accepted),
    ("PKCS #8 with another label", "key=ED25519", "pkey", |texts| texts.key = texts.key.replace("PRIVATE KEY", "ED25519 PRIVATE KEY"), Accepted),
    ("one file with text and CRLF", "", "pkey -text", |texts| {
        texts.key = format!("Bag Attributes\n{}{}", texts.key, texts.cert).replace('\n', " \r\n");
        texts.cert.clone_from(&texts.key);
    }, Accepted),
    ("headers", "", "pkey", |texts| texts.key = texts.key.replacen("KEY-----\n", "KEY-----\nComment: kv\n\n", 1), Accepted),
    ("a bundle with damaged blocks and old labels", "", "pkey", |texts| {
        texts.trusted = format!("# ä\n{DAMAGED}{}", texts.trusted.replace("CERTIFICATE", "X509 CERTIFICATE").trim_end());
    }, Accepted),
    ("RSA of 1024 bits", "key=RSA:1024", "pkey", SAME, Stricter("use an RSA key of 2048 to 8192 bits")),
    ("RSA with three primes", "key=RSA:2048:primes:3", "pkey", SAME, Stricter("with two primes")),
    ("an encrypted key in PKCS #8", "", "pkey -aes128 -passout pass:kv", SAME, Refused("private key")),
    ("an encrypted key in SEC 1", "", "ec -aes128 -passout pass:kv", SAME, Refused("private key")),
    ("a public key", "", "pkey -pubout", SAME, Refused("tls: failed to find")),
    ("an indented key", "", "pkey", |texts| texts.key.insert(0, ' '), NO_KEY),
    ("a key that is cut off", "", "pkey", |texts| texts.key.truncate(100), NO_KEY),
    ("secp256k1", "key=secp256k1", "pkey", SAME, Refused("x509: unsupported elliptic curve")),
    ("a key only for RSA-PSS", "key=RSA-PSS:2048", "pkey", SAME, Refused("key")),
    ("the root before the leaf", "", "pkey", |texts| texts.cert.insert_str(0, &texts.trusted), Refused("tls: private key does not match public key")),
    ("a key in the bundle", "", "pkey", |texts| texts.trusted.push_str(&texts.key), Refused("x509: malformed")),
];

/// Starts a member with the files, and lets `etcdctl` use them too.
fn check(files: &Files, verdict: Verdict) -> Result<(), String> {
    let lone = secure_lone();
    let mut flags = lone.arguments();
    flags.extend(port_flags(files, &files.trusted));
    let mut server = Server::start(&lone.scratch, flags);
    let ctl = Ctl::ours(&[lone.spec.client_url()]);
    let put = ["--cacert", &files.trusted, "--cert", &files.chain, "--key", &files.key, "put", "a", "b"];
    let ready = "ready to serve client requests";
    super::super::material::until("the start or the end", || {
        if !server.is_running() || server.output().contains(ready) { Ok(()) } else { Err(server.output()) }
    });
    let (log, response) = (server.output(), ctl.run(&put));
    let is_right = match verdict.reason() {
        None => response.stdout == "OK\n",
        Some(reason) => !log.contains(ready) && log.contains(reason) && response.stderr.contains(reason),
    };
    let end: Vec<_> = log.lines().rev().take(2).collect();
    if is_right { Ok(()) } else { Err(format!("not {verdict:?}: {response:?} {end:?}")) }
}

#[test]
fn files_are_read_as_in_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let mut mismatches = Mismatches::default();
    for (name, leaf, convert, change, verdict) in CASES {
        let made = pki.chain(&["", leaf]);
        pki.openssl(&format!("{convert} -in {} -out converted", made.key));
        let key = read(&pki.scratch.text("converted"));
        let mut texts = Texts { cert: read(&made.chain), key, trusted: read(&made.trusted) };
        change(&mut texts);
        let files = Files {
            trusted: pki.write("trusted", &texts.trusted),
            chain: pki.write("cert", &texts.cert),
            others: None,
            key: pki.write("key", &texts.key),
        };
        mismatches.note(name, check(&files, verdict));
    }
    mismatches.assert_none();
}

#[test]
fn a_revoked_serial_number_counts_for_all_issuers_as_in_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.chain(&["keyUsage=keyCertSign,cRLSign", ""]);
    let revoked = Refused("transport: certificate serial 8007 revoked");
    let cases = [
        ("another number", pki.chain(&["", "with=-set_serial 7"]), Accepted),
        ("a root that is not sent", pki.chain(&["with=-set_serial 0x8007", ""]), Accepted),
        ("a leaf", pki.chain(&["", "with=-set_serial 0x8007"]), revoked),
        ("an intermediate", pki.chain(&["", "with=-set_serial 0x8007", ""]), revoked),
    ];
    pki.write("index", "R\t400101000000Z\t200101000000Z\t8007\tunknown\t/CN=etcd\n");
    pki.write("number", "01\n");
    pki.write(
        "crl.cnf",
        "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ncrlnumber=number\ndefault_md=sha256\n",
    );
    pki.openssl("ca -gencrl -config crl.cnf -cert 0-0.crt -keyfile P-256-0.key -crldays 1 -out crl.pem");
    pki.openssl("crl -in crl.pem -outform DER -out crl.der");
    let flags = ["client", "peer"].map(|port| format!("--{port}-crl-file={}", pki.scratch.text("crl.der")));
    let trusted = bundle(&pki.scratch, cases.iter().map(|(_, files, _)| files).chain([&own]));
    let member = start_member(&own, &trusted, &[&flags[0], &flags[1]]);
    let mut mismatches = Mismatches::default();
    for (name, files, verdict) in &cases {
        mismatches.note(name, check_ports(&member, Some(files), "", *verdict));
    }
    mismatches.assert_none();
}
