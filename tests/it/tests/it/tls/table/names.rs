//! Host names and addresses, with the rules of Go's `VerifyHostname` and etcd's `checkCertSAN`.

use super::Verdict::{Accepted, Refused};
use super::pki::Pki;
use super::probes::{ALERT, check_etcdctl, check_port, check_ports};
use super::{Mismatches, bundle, can_run, start_member};

/// An allowed host name, a leaf, and whether they match. No leaf matches the name of another case.
const ALLOWED: [(&str, &str, bool); 17] = [
    ("*.a.test", "subjectAltName=DNS:*.a.test", true),
    ("kv.b.test", "subjectAltName=DNS:*.b.test", true),
    ("KV.c.test.", "subjectAltName=DNS:kv.C.test", true),
    ("kv_0.d.test", "subjectAltName=DNS:a..b,DNS:kv_0.d.test", true),
    ("kv.e", "subjectAltName=DNS:*.e", true),
    ("f.test:2379", "subjectAltName=DNS:f.test:2379", true),
    ("kv-.1", "subjectAltName=DNS:kv-.1", true),
    ("[fd00::1]", "subjectAltName=IP:fd00::1", true),
    ("10.0.0.1", "subjectAltName=IP:::ffff:10.0.0.1", true),
    ("*.g.test", "subjectAltName=DNS:kv.g.test", false),
    ("a.kv.h.test", "subjectAltName=DNS:*.h.test", false),
    ("i.test", "subjectAltName=DNS:*.i.test", false),
    ("kv0.j.test", "subjectAltName=DNS:kv*.j.test", false),
    ("k.test", "subjectAltName=DNS:k.test.", false),
    ("l", "subjectAltName=DNS:*", false),
    ("10.0.0.2", "subjectAltName=DNS:10.0.0.2", false),
    ("m.test", "cn=m.test; subjectAltName=; keyUsage=digitalSignature", false),
];

#[test]
fn allowed_host_names_match_as_in_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.usual();
    let chains = ALLOWED.map(|(_, leaf, _)| pki.chain(&["", leaf]));
    let names = ALLOWED.map(|(name, ..)| name).join(",");
    let flags = ["client", "peer"].map(|port| format!("--{port}-cert-allowed-hostname={names},127.0.0.1"));
    let flags = [&flags[0], &flags[1], "--peer-skip-client-san-verification"];
    let member = start_member(&own, &bundle(&pki.scratch, chains.iter().chain([&own])), &flags);
    let mut mismatches = Mismatches::default();
    for ((name, _, is_allowed), files) in ALLOWED.iter().zip(&chains) {
        let verdict =
            if *is_allowed { Accepted } else { Refused("client certificate authentication failed") };
        mismatches.note(name, check_ports(&member, Some(files), "", verdict));
    }
    mismatches.assert_none();
}

#[test]
fn the_address_of_a_peer_matches_as_in_etcd_3_7_1() {
    if !can_run() {
        return;
    }
    let cases = [
        ("subjectAltName=IP:127.0.0.9", Accepted),
        ("subjectAltName=IP:::ffff:127.0.0.9", Accepted),
        ("subjectAltName=critical,URI:spiffe://shop.test/kv", Accepted),
        (
            "subjectAltName=IP:10.0.0.1,IP:::1",
            Refused("x509: certificate is valid for 10.0.0.1, ::1, not 127.0.0.9"),
        ),
        ("subjectAltName=critical,RID:1.2.3", Refused("x509: unhandled critical extension")),
    ];
    let pki = Pki::default();
    let own = pki.usual();
    let chains = cases.map(|(leaf, _)| pki.chain(&["", leaf]));
    let (lone, server) = start_member(&own, &bundle(&pki.scratch, chains.iter().chain([&own])), &[]);
    let mut mismatches = Mismatches::default();
    for ((leaf, verdict), files) in cases.iter().zip(&chains) {
        mismatches
            .note(leaf, check_port(&server, lone.spec.peer_port, Some(files), "-bind 127.0.0.9:0", *verdict));
    }
    mismatches.assert_none();
}

#[test]
fn the_name_of_a_server_matches_as_in_etcdctl_3_7_1() {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let mut mismatches = Mismatches::default();
    for (host, leaf, is_valid) in [
        ("localhost", "subjectAltName=DNS:LocalHost", true),
        ("localhost", "subjectAltName=DNS:a b,DNS:*.*.test,DNS:host:2379,DNS:localhost", true),
        ("127.0.0.1", "subjectAltName=IP:::ffff:127.0.0.1", true),
        ("localhost", "cn=localhost; subjectAltName=; keyUsage=digitalSignature", false),
        ("localhost", "cn=localhost", false),
        ("localhost", "subjectAltName=DNS:*,DNS:local*,DNS:*.localhost", false),
        ("127.0.0.1", "subjectAltName=DNS:127.0.0.1,DNS:localhost", false),
        ("127.0.0.1", "subjectAltName=IP:127.0.0.2,IP:0.0.0.0", false),
    ] {
        let verdict = if is_valid { Accepted } else { Refused("") };
        mismatches.note(leaf, check_etcdctl(&pki, &pki.chain(&["", leaf]), host, "", verdict, ALERT));
    }
    mismatches.assert_none();
}
