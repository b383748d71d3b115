//! Reads keys from PEM files, in the formats of openssl and Go.

use aws_lc_rs::signature::{EcdsaKeyPair, EcdsaSigningAlgorithm, Ed25519KeyPair, RsaKeyPair};
use x509_parser::pem::Pem;
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo, X509Certificate};

/// The type of a public key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Rsa,
    Ecdsa,
    Ed25519,
}

impl Kind {
    /// Returns the object identifier in the header of a public key.
    const fn oid(self) -> &'static str {
        match self {
            Self::Rsa => "1.2.840.113549.1.1.1",
            Self::Ecdsa => "1.2.840.10045.2.1",
            Self::Ed25519 => "1.3.101.112",
        }
    }
}

/// Returns the public key in the first block of the file, as aws-lc-rs expects it. The block may be a key, a
/// certificate, or PKCS #1.
pub(super) fn public(file: &[u8], kind: Kind) -> Option<Vec<u8>> {
    let block = first(file)?;
    let bits = |info: &SubjectPublicKeyInfo<'_>| {
        let fits = info.algorithm.algorithm.to_id_string() == kind.oid();
        fits.then(|| info.subject_public_key.data.to_vec())
    };
    if let Ok((_, info)) = SubjectPublicKeyInfo::from_der(&block.contents) {
        return bits(&info);
    }
    if let Ok((_, certificate)) = X509Certificate::from_der(&block.contents) {
        return bits(certificate.public_key());
    }
    (kind == Kind::Rsa && block.label == "RSA PUBLIC KEY").then_some(block.contents)
}

/// Reads an RSA key in PKCS #1 or PKCS #8 format.
pub(super) fn rsa(file: &[u8]) -> Result<RsaKeyPair, String> {
    let block = first(file).ok_or_else(no_block)?;
    RsaKeyPair::from_der(&block.contents)
        .or_else(|_| RsaKeyPair::from_pkcs8(&block.contents))
        .map_err(|error| error.to_string())
}

/// Reads an ECDSA key in SEC 1 or PKCS #8 format.
pub(super) fn ecdsa(file: &[u8], algorithm: &'static EcdsaSigningAlgorithm) -> Result<EcdsaKeyPair, String> {
    // openssl first writes the name of the curve in its own block.
    let blocks = Pem::iter_from_buffer(file).flatten();
    let block = blocks.into_iter().find(|block| block.label != "EC PARAMETERS").ok_or_else(no_block)?;
    EcdsaKeyPair::from_private_key_der(algorithm, &block.contents).map_err(|error| error.to_string())
}

/// Reads an Ed25519 key in PKCS #8 format.
pub(super) fn ed25519(file: &[u8]) -> Result<Ed25519KeyPair, String> {
    let block = first(file).ok_or_else(no_block)?;
    Ed25519KeyPair::from_pkcs8_maybe_unchecked(&block.contents).map_err(|error| error.to_string())
}

fn first(file: &[u8]) -> Option<Pem> {
    Pem::iter_from_buffer(file).flatten().next()
}

fn no_block() -> String {
    "no PEM block".to_owned()
}
