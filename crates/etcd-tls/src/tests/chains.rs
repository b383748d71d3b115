//! Limits and proofs of the verifier. The tables in `tests/it` compare its verdicts with Go's.

use std::sync::Arc;

use rcgen::string::{BmpString, TeletexString};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, DnValue, GeneralSubtree, IsCa, Issuer,
    KeyPair, NameConstraints,
};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::TlsAcceptor;

use super::material::{Authority, Leaf, REMOTE, tls};
use crate::x509::{Certificate, Pool, Usage, VerifyError, verify};
use crate::{Acceptor, Options, Version, certificates, common_name, connect};

/// A time at which rcgen's default validity holds.
const NOW: i64 = 1_000_000_000;

fn named(name: impl Into<DnValue>) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

/// Verifies a chain from the root to the leaf, in which each certificate has signed the next one.
fn check(chain: Vec<CertificateParams>) -> Result<(), VerifyError> {
    let mut made = Vec::new();
    let mut issuer: Option<Issuer<'_, KeyPair>> = None;
    for params in chain {
        let key = KeyPair::generate().unwrap();
        let signed =
            issuer.map_or_else(|| params.self_signed(&key), |issuer| params.signed_by(&key, &issuer));
        made.push(Certificate::parse(signed.unwrap().der()).unwrap());
        issuer = Some(Issuer::new(params, key));
    }
    let (mut roots, mut intermediates) = (Pool::default(), Pool::default());
    let leaf = made.pop().unwrap();
    roots.add(made.remove(0));
    for certificate in made {
        intermediates.add(certificate);
    }
    verify(&leaf, &intermediates, &roots, Usage::Client, None, NOW)
}

/// Go 1.26 has the same limit (`maxChainSignatureChecks`).
#[test]
fn a_search_checks_at_most_100_signatures() {
    let chain = |length: usize| (0..length).map(|number| named(number.to_string())).collect();
    assert_eq!(check(chain(101)), Ok(()));
    assert_eq!(check(chain(102)), Err(VerifyError::SignatureLimit));
}

#[test]
fn comparisons_with_name_constraints_are_limited() {
    let with = |count: usize| {
        let names: Vec<String> = (0..count).map(|number| format!("kv{number}.test")).collect();
        let permitted_subtrees = names.iter().cloned().map(GeneralSubtree::DnsName).collect();
        let mut root = named("root");
        root.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
        check(vec![root, CertificateParams::new(names).unwrap()])
    };
    assert_eq!(with(1024), Ok(()));
    assert!(with(1025).unwrap_err().to_string().ends_with("too many names and constraints to compare"));
}

/// Older tools write these types. Go 1.26 reads them (`parseASN1String`), so they are names of users.
#[test]
fn common_names_of_old_string_types_are_read() {
    let read =
        |name: DnValue| common_name(named(name).self_signed(&KeyPair::generate().unwrap()).unwrap().der());
    assert_eq!(read(DnValue::BmpString(BmpString::try_from("Zoë").unwrap())).as_deref(), Some("Zoë"));
    assert_eq!(
        read(DnValue::TeletexString(TeletexString::try_from("kv_0").unwrap())).as_deref(),
        Some("kv_0")
    );
}

#[tokio::test]
async fn a_certificate_is_refused_without_its_key() {
    let authority = Authority::new("all");
    let [own, other] = ["own", "other"].map(|name| authority.pair(name, &Leaf::default()));
    for version in [Version::V1_2, Version::V1_3] {
        let options = Options { server: Some(own.clone()), max_version: Some(version), ..Options::default() };
        let honest = tls(Options { trusted_ca: Some(authority.ca()), ..options.clone() });
        let unverified = tls(Options { skip_verify: true, ..options });
        let mut client = Arc::unwrap_or_clone(honest.client_config().unwrap());
        let key = crate::pem::certified_key(&other, client.crypto_provider()).unwrap().key;
        let wrong =
            Arc::new(SingleCertAndKey::from(CertifiedKey::new(certificates(&own.cert).unwrap(), key)));
        let name = honest.server_name("127.0.0.1").unwrap();

        client.client_auth_cert_resolver = wrong.clone();
        let (near, far) = tokio::io::duplex(1 << 14);
        let acceptor = Acceptor::new("client", Arc::clone(&honest), 1);
        let (accepted, _) =
            tokio::join!(acceptor.accept(near, REMOTE), connect(client.into(), name.clone(), far));
        assert!(accepted.unwrap_err().to_string().contains("invalid signature"), "{version:?}");

        let mut server = Arc::unwrap_or_clone(honest.server_config().unwrap());
        server.cert_resolver = wrong;
        let server = TlsAcceptor::from(Arc::new(server));
        for client in [&honest, &unverified] {
            let (near, far) = tokio::io::duplex(1 << 14);
            let connecting = connect(client.client_config().unwrap(), name.clone(), far);
            let (_, connected) = tokio::join!(server.accept(near), connecting);
            assert!(connected.unwrap_err().to_string().contains("invalid signature"), "{version:?}");
        }
    }
}
