//! Verification of clients and servers.

use std::time::SystemTime;

use rcgen::ExtendedKeyUsagePurpose;

use super::material::{Authority, DAY, Leaf, handshake, tls};
use crate::address::matches_any;
use crate::{LoadError, Options, Tls, common_name};

/// Performs a handshake between a server that trusts `authority` and a client with a certificate of
/// `authority`. `options` can change the server's options.
async fn admit(
    authority: &Authority,
    leaf: &Leaf<'_>,
    options: impl FnOnce(&mut Options),
) -> Result<(), String> {
    let own = Authority::new("server");
    let mut server = Options {
        server: Some(own.pair("server", &Leaf::default())),
        trusted_ca: Some(authority.ca()),
        ..Options::default()
    };
    options(&mut server);
    let client = Options {
        client: Some(authority.pair("client", leaf)),
        trusted_ca: Some(own.ca()),
        ..Options::default()
    };
    let (accepted, connected) = handshake(&tls(server), &tls(client), "127.0.0.1").await;
    assert_eq!(connected, Ok(()), "the client trusts the server");
    accepted
}

fn refused(outcome: Result<(), String>, word: &str) {
    let error = outcome.expect_err("it must be refused");
    assert!(error.contains(word), "{error:?} does not say {word:?}");
}

#[tokio::test]
async fn clients_need_a_valid_certificate_of_a_trusted_authority() {
    let clients = Authority::new("clients");
    let now = SystemTime::now();
    admit(&clients, &Leaf::default(), |_| {}).await.unwrap();
    let expired = Leaf { from: now - 2 * DAY, to: now - DAY, ..Leaf::default() };
    refused(admit(&clients, &expired, |_| {}).await, "expired");
    let early = Leaf { from: now + DAY, to: now + 2 * DAY, ..Leaf::default() };
    refused(admit(&clients, &early, |_| {}).await, "is before");
    let server_only = Leaf { usages: &[ExtendedKeyUsagePurpose::ServerAuth], ..Leaf::default() };
    refused(admit(&clients, &server_only, |_| {}).await, "incompatible key usage");
    let any = Leaf { usages: &[], ..Leaf::default() };
    admit(&clients, &any, |_| {}).await.unwrap();
    let others = Authority::new("others");
    let outcome = admit(&clients, &Leaf::default(), |server| server.trusted_ca = Some(others.ca())).await;
    refused(outcome, "signed by unknown authority");
}

#[tokio::test]
async fn a_client_without_certificate_is_refused() {
    let authority = Authority::new("all");
    let server = tls(Options {
        server: Some(authority.pair("server", &Leaf::default())),
        trusted_ca: Some(authority.ca()),
        ..Options::default()
    });
    let client = tls(Options { trusted_ca: Some(authority.ca()), ..Options::default() });
    let (accepted, _) = handshake(&server, &client, "127.0.0.1").await;
    refused(accepted, "tls: client didn't provide a certificate");
}

#[tokio::test]
async fn intermediates_come_with_the_certificate() {
    let root = Authority::new("root");
    let between = root.intermediate("between");
    let (leaf, key) = between.sign(&Leaf::default());
    let chain = format!("{leaf}{}", between.pem());
    let whole = super::material::write_pair(root.directory.path(), "whole", &chain, &key);
    let alone = super::material::write_pair(root.directory.path(), "alone", &leaf, &key);
    for (pair, known) in [(whole, true), (alone, false)] {
        let both = tls(Options { server: Some(pair), trusted_ca: Some(root.ca()), ..Options::default() });
        let outcome = handshake(&both, &both, "127.0.0.1").await;
        assert_eq!(outcome == (Ok(()), Ok(())), known, "{outcome:?}");
    }
}

#[tokio::test]
async fn certificates_of_an_expired_authority_are_rejected() {
    let clients = Authority::valid_until("old", SystemTime::now() - DAY);
    refused(admit(&clients, &Leaf::default(), |_| {}).await, "has expired");
}

#[tokio::test]
async fn only_allowed_common_names_and_host_names_are_accepted() {
    let clients = Authority::new("clients");
    let infra = Leaf { common_name: "infra0", hosts: &["*.infra.test", "10.0.0.7"], ..Leaf::default() };
    let cns = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    admit(&clients, &infra, |server| server.allowed_cns = cns(&["other", "infra0"])).await.unwrap();
    let outcome = admit(&clients, &infra, |server| server.allowed_cns = cns(&["infra", "INFRA0"])).await;
    refused(outcome, "client certificate authentication failed");
    for name in ["a.infra.test", "10.0.0.7"] {
        admit(&clients, &infra, |server| server.allowed_hostnames = cns(&[name])).await.unwrap();
    }
    for name in ["a.b.infra.test", "infra.test", "10.0.0.8"] {
        let outcome = admit(&clients, &infra, |server| server.allowed_hostnames = cns(&[name])).await;
        refused(outcome, "client certificate authentication failed");
    }
}

#[tokio::test]
async fn revoked_certificates_are_rejected() {
    let clients = Authority::new("clients");
    let crl = clients.crl("crl.pem", &[7, 300]);
    let with = |serial| Leaf { serial, ..Leaf::default() };
    let list = |server: &mut Options| server.crl = Some(crl.clone());
    admit(&clients, &with(8), list).await.unwrap();
    for serial in [7, 300] {
        let list = |server: &mut Options| server.crl = Some(crl.clone());
        refused(admit(&clients, &with(serial), list).await, "revoked");
    }
    // As in etcd, the issuer of a list does not matter.
    let others = Authority::new("others");
    let theirs = others.crl("crl.pem", &[7]);
    refused(admit(&clients, &with(7), |server| server.crl = Some(theirs.clone())).await, "revoked");
}

#[tokio::test]
async fn servers_are_verified_by_authority_and_name() {
    let authority = Authority::new("servers");
    let server = tls(Options {
        server: Some(authority.pair("server", &Leaf { common_name: "infra0", ..Leaf::default() })),
        ..Options::default()
    });
    let trusting = Options { trusted_ca: Some(authority.ca()), ..Options::default() };
    for host in ["127.0.0.1", "member.test"] {
        assert_eq!(handshake(&server, &tls(trusting.clone()), host).await, (Ok(()), Ok(())));
    }
    for host in ["127.0.0.2", "other.test", "infra0"] {
        refused(handshake(&server, &tls(trusting.clone()), host).await.1, "x509: certificate is valid for");
    }
    let named = Options { server_name: Some("member.test".to_owned()), ..trusting.clone() };
    assert_eq!(handshake(&server, &tls(named), "10.9.9.9").await, (Ok(()), Ok(())));
    let other_name = Options { allowed_cns: vec!["infra1".to_owned()], ..trusting };
    refused(handshake(&server, &tls(other_name), "127.0.0.1").await.1, "authentication failed");
    let strangers = Authority::new("strangers");
    let stranger = Options { trusted_ca: Some(strangers.ca()), ..Options::default() };
    refused(handshake(&server, &tls(stranger), "127.0.0.1").await.1, "signed by unknown authority");
    let unverified = Options { skip_verify: true, ..Options::default() };
    assert_eq!(handshake(&server, &tls(unverified), "10.9.9.9").await, (Ok(()), Ok(())));
}

#[tokio::test]
async fn a_certificate_in_the_trusted_file_is_trusted_itself() {
    // `openssl req -x509` creates such a certificate: it may sign others, and a server uses it.
    let authority = Authority::new("self");
    let now = SystemTime::now();
    for (end, trusted) in [(now + DAY, true), (now - DAY, false)] {
        let mut params = rcgen::CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params.not_before = (now - 3 * DAY).into();
        params.not_after = end.into();
        let key = rcgen::KeyPair::generate().unwrap();
        let cert = params.self_signed(&key).unwrap().pem();
        let pair =
            super::material::write_pair(authority.directory.path(), "own", &cert, &key.serialize_pem());
        let both =
            tls(Options { trusted_ca: Some(pair.cert.clone()), server: Some(pair), ..Options::default() });
        let outcome = handshake(&both, &both, "127.0.0.1").await;
        assert_eq!(outcome == (Ok(()), Ok(())), trusted, "{outcome:?}");
        assert!(handshake(&both, &both, "127.0.0.2").await.1.is_err(), "the name is checked as well");
    }
}

/// Go does the same. Otherwise the owner of such a certificate could sign certificates for any user.
#[tokio::test]
async fn a_trusted_certificate_without_ca_flag_cannot_sign_others() {
    let authority = Authority::new("clients");
    let (cert, key) = authority.sign(&Leaf { common_name: "ann", ..Leaf::default() });
    let ann = Authority::of_leaf("ann", &cert, &key);
    let root = Leaf { common_name: "root", ..Leaf::default() };
    refused(admit(&ann, &root, |_| {}).await, "signed by unknown authority");
    // The same holds if the file also contains a real authority.
    let both = ann.directory.path().join("both.pem");
    std::fs::write(&both, format!("{cert}{}", Authority::new("others").pem())).unwrap();
    refused(
        admit(&ann, &root, |server| server.trusted_ca = Some(both.clone())).await,
        "signed by unknown authority",
    );

    let pair = super::material::write_pair(ann.directory.path(), "ann", &cert, &key);
    for trusted in [ann.ca(), both] {
        let own =
            tls(Options { trusted_ca: Some(trusted), server: Some(pair.clone()), ..Options::default() });
        assert_eq!(handshake(&own, &own, "127.0.0.1").await, (Ok(()), Ok(())));
    }
}

#[test]
fn allowed_names_are_validated() {
    let options = Options {
        allowed_cns: vec!["a".to_owned(), "b".to_owned()],
        allowed_hostnames: vec!["c".to_owned()],
        ..Options::default()
    };
    let error = Tls::load(options).unwrap_err();
    assert_eq!(
        error.to_string(),
        r#"AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a" "b"], hostnames=["c"])"#
    );
    let unverified = Options { allowed_cns: vec!["a".to_owned()], skip_verify: true, ..Options::default() };
    assert!(matches!(Tls::load(unverified), Err(LoadError::NamesUnverified)));
    let zone = "fe80::1%eth0";
    assert!(matches!(tls(Options::default()).server_name(zone), Err(LoadError::Hostname { .. })));
    assert!(tls(Options { skip_verify: true, ..Options::default() }).server_name(zone).is_ok());
}

#[test]
fn the_last_common_name_counts() {
    let authority = Authority::new("a");
    let pair = authority.pair("client", &Leaf { common_name: "alice", ..Leaf::default() });
    let chain = crate::pem::certificates(&pair.cert).unwrap();
    assert_eq!(common_name(&chain[0]), Some("alice".to_owned()));
    let pair = authority.pair("nobody", &Leaf::default());
    assert_eq!(common_name(&crate::pem::certificates(&pair.cert).unwrap()[0]), None);
    assert_eq!(common_name(b"rubbish"), None);
}

#[test]
fn host_names_match_names_and_wildcards() {
    let names = ["a.test".to_owned(), "*.b.test".to_owned(), "*".to_owned()];
    for (found, expected) in [
        ("a.test", true),
        ("a.test.", true),
        ("x.b.test", true),
        ("b.test", false),
        ("x.a.test", false),
        ("", false),
    ] {
        assert_eq!(matches_any(&names, found), expected, "{found}");
    }
}

/// Knows `localhost`, and two names of 10.0.0.7. Lookups of `silent.test` never end.
struct Zone;

impl crate::address::Lookup for Zone {
    async fn addresses(&self, name: &str) -> Result<Vec<std::net::IpAddr>, String> {
        match name {
            "localhost" => Ok(vec![[127, 0, 0, 1].into()]),
            "silent.test" => std::future::pending().await,
            _ => Err(format!("lookup {name}: no such host")),
        }
    }

    async fn names(&self, address: std::net::IpAddr) -> Result<Vec<String>, String> {
        let names = ["kv-0.front.shop.test", "kv-0.kv.shop.test"].map(str::to_owned);
        if address.to_string() == "10.0.0.7" {
            Ok(names.into())
        } else {
            Err(format!("lookup {address}: no such host"))
        }
    }
}

/// etcd 3.7.1 accepts a member if any of its PTR records matches (`listener_tls.go` `isHostInDNS`).
#[tokio::test]
async fn the_remote_address_must_match_the_certificate() {
    let authority = Authority::new("a");
    let der = |hosts: &[&str]| {
        let pair = authority.pair("peer", &Leaf { hosts, ..Leaf::default() });
        crate::pem::certificates(&pair.cert).unwrap().remove(0)
    };
    let check = async |hosts: &[&str], remote: &str| {
        crate::address::check(&der(hosts), remote.parse().unwrap(), &Zone)
            .await
            .map_err(|error| error.to_string())
    };
    assert_eq!(check(&["10.0.0.1", "10.0.0.2"], "10.0.0.2").await, Ok(()));
    assert_eq!(check(&["10.0.0.1"], "::ffff:10.0.0.1").await, Ok(()));
    assert_eq!(check(&[], "10.0.0.2").await, Ok(()));
    let wrong = check(&["10.0.0.1", "10.0.0.2"], "10.0.0.3").await;
    assert_eq!(wrong, Err("x509: certificate is valid for 10.0.0.1, 10.0.0.2, not 10.0.0.3".to_owned()));
    assert_eq!(check(&["localhost"], "127.0.0.1").await, Ok(()));
    assert_eq!(check(&["10.0.0.1", "localhost"], "127.0.0.1").await, Ok(()));
    assert_eq!(check(&["silent.test", "localhost"], "127.0.0.1").await, Ok(()));
    assert_eq!(check(&["*.kv.shop.test"], "10.0.0.7").await, Ok(()));
    assert!(check(&["*.other.shop.test"], "10.0.0.7").await.is_err());
    let wrong = check(&["localhost"], "127.77.0.1").await.unwrap_err();
    assert!(
        wrong.starts_with(r#"tls: "127.77.0.1" does not match any of DNSNames ["localhost"]"#),
        "{wrong}"
    );
}
