//! Chains of certificates, with the rules of Go's `crypto/x509`. The notation is that of [`super::pki`].

use super::Verdict::{self, Accepted, Refused, Stricter};
use super::pki::Pki;
use super::probes::{ALERT, check_etcdctl, check_ports};
use super::{Mismatches, bundle, can_run, start_member};

/// A name, the certificates from the root to the leaf, and the verdicts for a client and for a server.
type Case = (&'static str, &'static [&'static str], [Verdict; 2]);

const OK: [Verdict; 2] = [Accepted; 2];
const UNKNOWN: [Verdict; 2] = refused("x509: certificate signed by unknown authority");
const EXPIRED: [Verdict; 2] = refused("x509: certificate has expired or is not yet valid");
const CANNOT_SIGN: [Verdict; 2] = refused("parent certificate cannot sign this kind of certificate");
const TOO_LONG: [Verdict; 2] = refused("x509: too many intermediates for path length constraint");
const CRITICAL: [Verdict; 2] = refused("x509: unhandled critical extension");
const NOT_PERMITTED: [Verdict; 2] = refused("is not permitted by any constraint");
const EXCLUDED: [Verdict; 2] = refused("is excluded by constraint");
const POLICIES: [Verdict; 2] = refused("invalid policies");
const USAGE: Verdict = Refused("x509: certificate specifies an incompatible key usage");
const WEAK_KEY: [Verdict; 2] = [Stricter("use an RSA key of 2048 to 8192 bits"); 2];

/// There is no verdict about a server, because `openssl s_server` does not send the chain to Go's clients.
const NOT_SENT: Verdict = Refused("not sent");

const fn refused(reason: &'static str) -> [Verdict; 2] {
    [Refused(reason); 2]
}

/// These leaves sign the handshake in different ways.
#[rustfmt::skip]
const LEAVES: &[Case] = &[
    ("P-256", &["", ""], OK),
    ("P-384 signs with SHA-256", &["key=P-384", "key=P-384"], OK),
    ("P-521", &["key=P-521", "key=P-521; with=-sha512"], OK),
    ("Ed25519", &["key=ED25519", "key=ED25519"], OK),
    ("RSA", &["key=RSA:2048", "key=RSA:2048; with=-sha384"], OK),
    ("a leaf of version 1 below an intermediate", &["", "", "version=1"], [Accepted, Refused("")]),
    ("a leaf with RSA of 1024 bits", &["", "key=RSA:1024"], WEAK_KEY),
];

#[rustfmt::skip]
const SIGNATURES: &[Case] = &[
    ("P-256 signs with SHA-512", &["", "with=-sha512"], OK),
    ("P-384 signs with SHA-512", &["key=P-384", "with=-sha512"], OK),
    ("P-521 signs with SHA-384", &["key=P-521", "with=-sha384"], OK),
    ("RSA with the exponent 3", &["key=RSA:2048:pubexp:3", ""], OK),
    ("RSA-PSS", &["key=RSA:2048", "with=-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"], OK),
    ("a root that has signed itself with SHA-1", &["key=RSA:2048; with=-sha1", ""], OK),
    ("RSA-PSS with a long salt", &["key=RSA:2048", "with=-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max"], refused("algorithm unimplemented")),
    ("RSA with SHA-1", &["key=RSA:2048", "with=-sha1"], refused("insecure algorithm SHA1-RSA")),
    ("RSA with MD5", &["key=RSA:2048", "with=-md5"], [Refused("insecure algorithm MD5-RSA"), NOT_SENT]),
    ("an intermediate with SHA-1", &["", "with=-sha1", ""], refused("insecure algorithm ECDSA-SHA1")),
    ("SHA-224", &["", "with=-sha224"], [Refused("algorithm unimplemented"), NOT_SENT]),
    ("a root with Ed448", &["key=ED448", ""], [UNKNOWN[0], NOT_SENT]),
    ("an intermediate on secp256k1", &["", "key=secp256k1", ""], refused("x509: unsupported elliptic curve")),
    ("a root with RSA of 512 bits", &["key=RSA:512", ""], UNKNOWN),
    ("a root with RSA of 1024 bits", &["key=RSA:1024", ""], WEAK_KEY),
    ("a root on P-224", &["key=P-224", ""], WEAK_KEY),
];

#[rustfmt::skip]
const PATHS: &[Case] = &[
    ("a leaf that is marked as a CA", &["", "basicConstraints=critical,CA:TRUE; keyUsage=keyCertSign"], OK),
    ("a trusted CA as its own leaf", &["key=P-521; basicConstraints=CA:TRUE; keyUsage=digitalSignature,cRLSign"], OK),
    ("a trusted leaf without its root", &["trusted=no", "trusted=yes"], OK),
    ("a trusted intermediate without its root", &["trusted=no", "trusted=yes; sent=no", ""], OK),
    ("eight intermediates", &["", "", "", "", "", "", "", "", "", ""], OK),
    ("the root and an unrelated certificate are sent too", &["sent=yes", "", "by=2", "by=1"], OK),
    ("an expired root beside its renewal", &["dates=past", "by=1; name-of=0; key-of=0; trusted=yes; sent=no", ""], OK),
    ("two roots with one name", &["", "by=1; name-of=0; trusted=yes; sent=no", "authorityKeyIdentifier=none"], OK),
    ("a cross-signed intermediate with one expired path", &["", "", "by=0; name-of=1; key-of=1; dates=past", ""], OK),
    ("a root of version 1", &["version=1", ""], OK),
    ("a root without key usage", &["keyUsage=", ""], OK),
    ("a path length that is just enough", &["basicConstraints=CA:TRUE,pathlen:1", "basicConstraints=CA:TRUE,pathlen:0", ""], OK),
    ("a root that is not trusted", &["", "by=1", ""], UNKNOWN),
    ("a self-signed leaf", &["", "by=1"], UNKNOWN),
    ("a missing intermediate", &["", "sent=no", ""], UNKNOWN),
    ("another root with the trusted name", &["", "by=1; name-of=0; sent=no", ""], refused("ECDSA verification failure")),
    ("an expired leaf", &["", "dates=past"], EXPIRED),
    ("a leaf that is not valid yet", &["", "dates=future"], EXPIRED),
    ("an expired intermediate", &["", "dates=past", ""], EXPIRED),
    ("an expired root", &["dates=past", ""], EXPIRED),
    ("a root that is not valid yet", &["dates=future", ""], EXPIRED),
    ("an expired trusted leaf", &["dates=past"], EXPIRED),
    ("an intermediate that is no CA", &["", "basicConstraints=CA:FALSE", ""], CANNOT_SIGN),
    ("an intermediate without basic constraints", &["", "basicConstraints=", ""], CANNOT_SIGN),
    ("an intermediate of version 1", &["", "version=1", ""], refused("not authorized to sign other certificates")),
    ("an intermediate without keyCertSign", &["", "keyUsage=digitalSignature", ""], CANNOT_SIGN),
    ("a root that is no CA", &["basicConstraints=CA:FALSE", ""], CANNOT_SIGN),
    ("a root without keyCertSign", &["keyUsage=cRLSign", ""], CANNOT_SIGN),
    ("a path that is too long for the root", &["basicConstraints=CA:TRUE,pathlen:0", "", ""], TOO_LONG),
    ("a path that is too long for an intermediate", &["", "basicConstraints=CA:TRUE,pathlen:0", "", ""], TOO_LONG),
];

#[rustfmt::skip]
const EXTENSIONS: &[Case] = &[
    ("any extended key usage", &["", "extendedKeyUsage=anyExtendedKeyUsage", "extendedKeyUsage=anyExtendedKeyUsage"], OK),
    ("a leaf only for key encipherment", &["", "key=RSA:2048; keyUsage=critical,keyEncipherment"], OK),
    ("an unknown extension", &["", "1.2.3.4=DER:0500"], OK),
    ("the serial number 0", &["with=-set_serial 0", "with=-set_serial 0"], OK),
    ("a serial number of 24 bytes", &["", "with=-set_serial 0x7f0102030405060708090a0b0c0d0e0f1011121314151617"], OK),
    ("critical policies", &["", "certificatePolicies=critical,1.2.3; inhibitAnyPolicy=critical,0", "certificatePolicies=critical,1.2.4"], OK),
    ("a required policy", &["", "certificatePolicies=2.5.29.32.0; policyConstraints=critical,requireExplicitPolicy:0", "certificatePolicies=1.2.3"], OK),
    ("a mapped policy", &["", "certificatePolicies=1.2.3; policyMappings=critical,1.2.3:1.2.4; policyConstraints=requireExplicitPolicy:0", "certificatePolicies=1.2.4"], OK),
    ("a policy that is required further down", &["", "policyConstraints=requireExplicitPolicy:2", ""], OK),
    ("a leaf only for clients", &["", "extendedKeyUsage=clientAuth"], [Accepted, USAGE]),
    ("a leaf only for servers", &["", "extendedKeyUsage=serverAuth"], [USAGE, Accepted]),
    ("an intermediate only for servers", &["", "extendedKeyUsage=serverAuth", "extendedKeyUsage=serverAuth,clientAuth"], [USAGE, Accepted]),
    ("a root only for clients", &["extendedKeyUsage=clientAuth", ""], [Accepted, USAGE]),
    ("a leaf with an unknown usage", &["", "extendedKeyUsage=1.2.3.4"], [USAGE; 2]),
    ("any usage below a root for email", &["extendedKeyUsage=emailProtection", "extendedKeyUsage=anyExtendedKeyUsage"], [USAGE; 2]),
    ("a trusted leaf for code signing", &["extendedKeyUsage=codeSigning"], [USAGE; 2]),
    ("an unknown critical extension in the leaf", &["", "1.2.3.4=critical,DER:0500"], CRITICAL),
    ("an unknown critical extension in an intermediate", &["", "1.2.3.4=critical,DER:0500", ""], CRITICAL),
    ("an unknown critical extension in the root", &["1.2.3.4=critical,DER:0500", ""], CRITICAL),
    ("a critical issuer name", &["", "issuerAltName=critical,DNS:ca.test"], CRITICAL),
    ("a critical key identifier", &["", "subjectKeyIdentifier=critical,hash"], refused("incorrectly marked critical")),
    ("a negative serial number", &["", "with=-set_serial -5"], refused("x509: negative serial number")),
    ("a host name that is not ASCII", &["", "subjectAltName=DER:300b87047f000001820361c3a4"], refused("is malformed")),
    ("a required policy is missing", &["", "certificatePolicies=1.2.3; policyConstraints=requireExplicitPolicy:1", ""], POLICIES),
    ("another policy than the required one", &["", "certificatePolicies=1.2.3; policyConstraints=requireExplicitPolicy:0", "certificatePolicies=1.2.4"], POLICIES),
    ("anyPolicy is inhibited", &["", "certificatePolicies=1.2.3; policyConstraints=requireExplicitPolicy:0; inhibitAnyPolicy=0", "certificatePolicies=2.5.29.32.0"], POLICIES),
    ("a mapping is inhibited", &["", "certificatePolicies=1.2.3; policyConstraints=requireExplicitPolicy:0,inhibitPolicyMapping:0", "certificatePolicies=1.2.3; policyMappings=1.2.3:1.2.4", "certificatePolicies=1.2.4"], POLICIES),
];

#[rustfmt::skip]
const NAME_CONSTRAINTS: &[Case] = &[
    ("permitted names", &["nameConstraints=critical,permitted;DNS:shop.test,permitted;IP:127.0.0.0/255.0.0.0", "subjectAltName=IP:127.0.0.1,DNS:SHOP.test,DNS:*.kv.shop.test"], OK),
    ("the common name is not constrained", &["nameConstraints=permitted;DNS:shop.test", "cn=other.test"], OK),
    ("a permitted URI and email address", &["nameConstraints=permitted;URI:.shop.test,permitted;email:shop.test", "subjectAltName=IP:127.0.0.1,URI:spiffe://kv.shop.test/a,email:ann@shop.test"], OK),
    ("names beside excluded ones", &["nameConstraints=excluded;DNS:shop.test,excluded;IP:127.0.0.2/255.255.255.254", "subjectAltName=IP:127.0.0.1,DNS:myshop.test"], OK),
    ("a constraint for directory names", &["nameConstraints=DER:3008a0063004a4023000", ""], OK),
    ("a critical constraint for directory names", &["nameConstraints=critical,DER:3008a0063004a4023000", ""], CRITICAL),
    ("a name that only ends like the permitted one", &["nameConstraints=permitted;DNS:shop.test", "subjectAltName=IP:127.0.0.1,DNS:myshop.test"], NOT_PERMITTED),
    ("the domain of permitted subdomains", &["", "nameConstraints=permitted;DNS:.shop.test", "subjectAltName=IP:127.0.0.1,DNS:shop.test"], NOT_PERMITTED),
    ("an address outside of the network", &["nameConstraints=permitted;IP:10.0.0.0/255.0.0.0", "", ""], NOT_PERMITTED),
    ("IPv6 below a permitted IPv4 network", &["nameConstraints=permitted;IP:0.0.0.0/0.0.0.0", "subjectAltName=IP:127.0.0.1,IP:::1"], NOT_PERMITTED),
    ("a name of an intermediate", &["nameConstraints=permitted;DNS:shop.test", "subjectAltName=DNS:other.test", ""], NOT_PERMITTED),
    ("another URI", &["nameConstraints=permitted;URI:shop.test", "subjectAltName=IP:127.0.0.1,URI:spiffe://other.test/a"], NOT_PERMITTED),
    ("another email address", &["nameConstraints=permitted;email:ann@shop.test", "subjectAltName=IP:127.0.0.1,email:bob@shop.test"], NOT_PERMITTED),
    ("a URI without a host", &["nameConstraints=permitted;DNS:shop.test", "subjectAltName=IP:127.0.0.1,URI:urn:a:b"], refused("cannot be matched against constraints")),
    ("an excluded name", &["nameConstraints=excluded;DNS:shop.test", "subjectAltName=IP:127.0.0.1,DNS:kv.Shop.test"], EXCLUDED),
    ("a wildcard for an excluded name", &["nameConstraints=excluded;DNS:kv.shop.test", "subjectAltName=IP:127.0.0.1,DNS:*.shop.test"], EXCLUDED),
    ("an excluded address", &["", "nameConstraints=excluded;IP:127.0.0.0/255.255.255.254", ""], EXCLUDED),
];

/// Shows each chain to both ports of one member, and to `etcdctl`.
fn check(cases: &[Case], versions: &[&str]) {
    if !can_run() {
        return;
    }
    let pki = Pki::default();
    let own = pki.usual();
    let chains: Vec<_> = cases.iter().map(|(_, certificates, _)| pki.chain(certificates)).collect();
    let member = start_member(&own, &bundle(&pki.scratch, chains.iter().chain([&own])), &[]);
    let mut mismatches = Mismatches::default();
    for ((name, _, [of_client, of_server]), files) in cases.iter().zip(&chains) {
        for version in versions {
            mismatches.note(name, check_ports(&member, Some(files), version, *of_client));
            if *of_server != NOT_SENT {
                mismatches.note(name, check_etcdctl(&pki, files, "127.0.0.1", version, *of_server, ALERT));
            }
        }
    }
    mismatches.assert_none();
}

#[test]
fn keys_are_judged_as_in_etcd_3_7_1() {
    check(LEAVES, &["-tls1_2", "-tls1_3"]);
}

#[test]
fn signatures_are_judged_as_in_etcd_3_7_1() {
    // With TLS 1.3, `openssl` does not send certificates with signatures that the other side has not listed.
    check(SIGNATURES, &["-tls1_2"]);
}

#[test]
fn paths_are_judged_as_in_etcd_3_7_1() {
    check(PATHS, &["-tls1_3"]);
}

#[test]
fn extensions_are_judged_as_in_etcd_3_7_1() {
    check(EXTENSIONS, &["-tls1_3"]);
}

#[test]
fn name_constraints_are_judged_as_in_etcd_3_7_1() {
    check(NAME_CONSTRAINTS, &["-tls1_3"]);
}
