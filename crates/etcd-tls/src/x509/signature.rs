//! Public keys and signature algorithms.

use aws_lc_rs::signature::{self as lc, UnparsedPublicKey, VerificationAlgorithm};
use rustls::SignatureScheme;
use x509_parser::asn1_rs::{Oid, Tag};
use x509_parser::oid_registry as oid;
use x509_parser::public_key::PublicKey as ParsedKey;
use x509_parser::signature_algorithm::RsaSsaPssParams;
use x509_parser::x509::{AlgorithmIdentifier, SubjectPublicKeyInfo};

use super::certificate::strip_leading_zeros;
use super::error::Malformed;

/// The end of all messages about keys that are not supported.
pub(crate) const KEY_ADVICE: &str = "use an RSA key of 2048 to 8192 bits with two primes, an ECDSA key on P-256, P-384 or P-521, or an Ed25519 key";

/// The signatures of handshakes, in the order of preference.
///
/// # Source
/// Go `crypto/tls/defaults.go`.
pub(crate) const SCHEMES: [(SignatureScheme, Algorithm); 10] = [
    (SignatureScheme::RSA_PSS_SHA256, Algorithm::Pss(Hash::Sha256)),
    (SignatureScheme::ECDSA_NISTP256_SHA256, Algorithm::Ecdsa(Hash::Sha256)),
    (SignatureScheme::ED25519, Algorithm::Ed25519),
    (SignatureScheme::RSA_PSS_SHA384, Algorithm::Pss(Hash::Sha384)),
    (SignatureScheme::RSA_PSS_SHA512, Algorithm::Pss(Hash::Sha512)),
    (SignatureScheme::RSA_PKCS1_SHA256, Algorithm::Pkcs1(Hash::Sha256)),
    (SignatureScheme::RSA_PKCS1_SHA384, Algorithm::Pkcs1(Hash::Sha384)),
    (SignatureScheme::RSA_PKCS1_SHA512, Algorithm::Pkcs1(Hash::Sha512)),
    (SignatureScheme::ECDSA_NISTP384_SHA384, Algorithm::Ecdsa(Hash::Sha384)),
    (SignatureScheme::ECDSA_NISTP521_SHA512, Algorithm::Ecdsa(Hash::Sha512)),
];

/// A signature algorithm. ECDSA works with each curve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Algorithm {
    Pkcs1(Hash),
    Pss(Hash),
    Ecdsa(Hash),
    Ed25519,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hash {
    Sha256,
    Sha384,
    Sha512,
}

/// The public key of a certificate.
#[derive(Debug)]
pub(crate) struct PublicKey {
    /// The whole `SubjectPublicKeyInfo`, DER.
    pub(crate) der: Vec<u8>,
    bits: Vec<u8>,
    kind: Kind,
}

#[derive(Debug, Clone, Copy)]
enum Kind {
    /// With the size in bits.
    Rsa(usize),
    P256,
    P384,
    P521,
    Ed25519,
    Other,
}

/// The reason why a signature is not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SignatureError {
    #[error("x509: invalid signature: parent certificate cannot sign this kind of certificate")]
    NotAuthority,
    #[error("x509: cannot verify signature: insecure algorithm {0}; sign the certificate with SHA-256")]
    Insecure(&'static str),
    #[error("x509: cannot verify signature: algorithm unimplemented")]
    Algorithm,
    #[error("an RSA key of {0} bits is not supported; {KEY_ADVICE}")]
    RsaSize(usize),
    #[error("unsupported type of public key; {KEY_ADVICE}")]
    KeyType,
    #[error("crypto/rsa: verification error")]
    Rsa,
    #[error("x509: {0} verification failure")]
    Curve(&'static str),
}

impl Algorithm {
    /// # Source
    /// Go `crypto/x509/x509.go` `getSignatureAlgorithmFromAI`.
    pub(super) fn of_certificate(id: &AlgorithmIdentifier<'_>) -> Result<Self, SignatureError> {
        match dotted(&id.algorithm).as_str() {
            "1.2.840.113549.1.1.4" => Err(SignatureError::Insecure("MD5-RSA")),
            "1.2.840.113549.1.1.5" | "1.3.14.3.2.29" => Err(SignatureError::Insecure("SHA1-RSA")),
            "1.2.840.10045.4.1" => Err(SignatureError::Insecure("ECDSA-SHA1")),
            "1.2.840.113549.1.1.10" => pss_hash(id).map(Self::Pss).ok_or(SignatureError::Algorithm),
            "1.2.840.113549.1.1.11" => Ok(Self::Pkcs1(Hash::Sha256)),
            "1.2.840.113549.1.1.12" => Ok(Self::Pkcs1(Hash::Sha384)),
            "1.2.840.113549.1.1.13" => Ok(Self::Pkcs1(Hash::Sha512)),
            "1.2.840.10045.4.3.2" => Ok(Self::Ecdsa(Hash::Sha256)),
            "1.2.840.10045.4.3.3" => Ok(Self::Ecdsa(Hash::Sha384)),
            "1.2.840.10045.4.3.4" => Ok(Self::Ecdsa(Hash::Sha512)),
            "1.3.101.112" if id.parameters.is_none() => Ok(Self::Ed25519),
            _ => Err(SignatureError::Algorithm),
        }
    }
}

/// Returns the hash of RSA-PSS, if the mask uses the same one and the salt has its length.
fn pss_hash(id: &AlgorithmIdentifier<'_>) -> Option<Hash> {
    let parameters = RsaSsaPssParams::try_from(id.parameters.as_ref()?).ok()?;
    let (hash, mask) = (parameters.hash_algorithm_oid(), parameters.mask_gen_algorithm().ok()?);
    let is_plain = dotted(&mask.mgf) == "1.2.840.113549.1.1.8" && parameters.trailer_field() == 1;
    match (dotted(hash).as_str(), parameters.salt_length()) {
        _ if !is_plain || mask.hash != *hash => None,
        ("2.16.840.1.101.3.4.2.1", 32) => Some(Hash::Sha256),
        ("2.16.840.1.101.3.4.2.2", 48) => Some(Hash::Sha384),
        ("2.16.840.1.101.3.4.2.3", 64) => Some(Hash::Sha512),
        _ => None,
    }
}

impl PublicKey {
    /// Decodes a key. Unknown algorithms are no error until the key is used, but unknown curves are.
    ///
    /// # Source
    /// Go `crypto/x509/parser.go` `parsePublicKey`.
    pub(super) fn parse(info: &SubjectPublicKeyInfo<'_>) -> Result<Self, Malformed> {
        let (id, bits) = (&info.algorithm, &*info.subject_public_key.data);
        let kind = if id.algorithm == oid::OID_PKCS1_RSAENCRYPTION {
            rsa(info).ok_or(Malformed("invalid RSA public key"))?
        } else if id.algorithm == oid::OID_KEY_TYPE_EC_PUBLIC_KEY {
            let name = id.parameters.as_ref().filter(|name| name.tag() == Tag::Oid);
            curve(&Oid::new(name.ok_or(Malformed("invalid ECDSA parameters"))?.data.into()), bits)?
        } else if id.algorithm != oid::OID_SIG_ED25519 {
            Kind::Other
        } else if id.parameters.is_none() && bits.len() == 32 {
            Kind::Ed25519
        } else {
            return Err(Malformed("invalid Ed25519 public key"));
        };
        Ok(Self { der: info.raw.to_vec(), bits: bits.to_vec(), kind })
    }

    /// Checks that the type and the size of the key are supported.
    pub(crate) const fn check_supported(&self) -> Result<(), SignatureError> {
        match self.kind {
            Kind::Rsa(size @ (..2048 | 8193..)) => Err(SignatureError::RsaSize(size)),
            Kind::Other => Err(SignatureError::KeyType),
            _ => Ok(()),
        }
    }

    /// Checks that this key has signed `message`.
    pub(crate) fn verify(
        &self,
        algorithm: Algorithm,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), SignatureError> {
        use Algorithm::{Ecdsa, Ed25519, Pkcs1, Pss};
        use Hash::{Sha256, Sha384, Sha512};
        self.check_supported()?;
        let failure = match algorithm {
            Pkcs1(_) | Pss(_) => SignatureError::Rsa,
            Ecdsa(_) => SignatureError::Curve("ECDSA"),
            Ed25519 => SignatureError::Curve("Ed25519"),
        };
        let verifier: &'static dyn VerificationAlgorithm = match (self.kind, algorithm) {
            (Kind::Rsa(_), Pkcs1(Sha256)) => &lc::RSA_PKCS1_2048_8192_SHA256,
            (Kind::Rsa(_), Pkcs1(Sha384)) => &lc::RSA_PKCS1_2048_8192_SHA384,
            (Kind::Rsa(_), Pkcs1(Sha512)) => &lc::RSA_PKCS1_2048_8192_SHA512,
            (Kind::Rsa(_), Pss(Sha256)) => &lc::RSA_PSS_2048_8192_SHA256,
            (Kind::Rsa(_), Pss(Sha384)) => &lc::RSA_PSS_2048_8192_SHA384,
            (Kind::Rsa(_), Pss(Sha512)) => &lc::RSA_PSS_2048_8192_SHA512,
            (Kind::P256, Ecdsa(Sha256)) => &lc::ECDSA_P256_SHA256_ASN1,
            (Kind::P256, Ecdsa(Sha384)) => &lc::ECDSA_P256_SHA384_ASN1,
            (Kind::P256, Ecdsa(Sha512)) => &lc::ECDSA_P256_SHA512_ASN1,
            (Kind::P384, Ecdsa(Sha256)) => &lc::ECDSA_P384_SHA256_ASN1,
            (Kind::P384, Ecdsa(Sha384)) => &lc::ECDSA_P384_SHA384_ASN1,
            (Kind::P384, Ecdsa(Sha512)) => &lc::ECDSA_P384_SHA512_ASN1,
            (Kind::P521, Ecdsa(Sha256)) => &lc::ECDSA_P521_SHA256_ASN1,
            (Kind::P521, Ecdsa(Sha384)) => &lc::ECDSA_P521_SHA384_ASN1,
            (Kind::P521, Ecdsa(Sha512)) => &lc::ECDSA_P521_SHA512_ASN1,
            (Kind::Ed25519, Ed25519) => &lc::ED25519,
            _ => return Err(failure),
        };
        UnparsedPublicKey::new(verifier, &self.bits).verify(message, signature).map_err(|_| failure)
    }
}

fn rsa(info: &SubjectPublicKeyInfo<'_>) -> Option<Kind> {
    let Ok(ParsedKey::RSA(key)) = info.parsed() else { return None };
    let modulus = strip_leading_zeros(key.modulus);
    let size = modulus.len() * 8 - modulus.first()?.leading_zeros() as usize;
    let has_null = info.algorithm.parameters.as_ref()?.tag() == Tag::Null;
    // Go cannot use exponents of 32 bits or more.
    has_null.then_some(if key.exponent.len() > 4 { Kind::Other } else { Kind::Rsa(size) })
}

fn curve(name: &Oid<'_>, point: &[u8]) -> Result<Kind, Malformed> {
    let (kind, coordinate) = match dotted(name).as_str() {
        // P-224.
        "1.3.132.0.33" => (Kind::Other, 28),
        "1.2.840.10045.3.1.7" => (Kind::P256, 32),
        "1.3.132.0.34" => (Kind::P384, 48),
        "1.3.132.0.35" => (Kind::P521, 66),
        _ => return Err(Malformed("unsupported elliptic curve")),
    };
    match point {
        [4, both @ ..] if both.len() == 2 * coordinate => Ok(kind),
        _ => Err(Malformed("invalid uncompressed public key")),
    }
}

/// Returns an identifier as text. It is empty for a long one: none is known, and its conversion is not linear.
fn dotted(id: &Oid<'_>) -> String {
    if id.as_bytes().len() > 16 { String::new() } else { id.to_id_string() }
}
