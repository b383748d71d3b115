//! The key exchanges. Go has two that rustls 0.23.46 lacks; they are put together from aws-lc-rs here.

use aws_lc_rs::agreement::{self, ECDH_P521, PrivateKey, UnparsedPublicKey};
use rustls::crypto::aws_lc_rs::kx_group::{
    MLKEM1024, SECP256R1, SECP256R1MLKEM768, SECP384R1, X25519, X25519MLKEM768,
};
use rustls::crypto::{ActiveKeyExchange, CompletedKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::{Error, NamedGroup, PeerMisbehaved, ProtocolVersion};

const INVALID_SHARE: Error = Error::PeerMisbehaved(PeerMisbehaved::InvalidKeyShare);

/// Returns the groups in the order of preference. A client sends keys for the first one and for X25519, so
/// neither new nor old servers need a second round trip.
///
/// # Source
/// Go 1.26 `crypto/tls/defaults.go`.
pub(crate) fn all() -> Vec<&'static dyn SupportedKxGroup> {
    vec![X25519MLKEM768, SECP256R1MLKEM768, &P384MlKem1024, X25519, SECP256R1, SECP384R1, &P521]
}

/// ECDH on P-521.
#[derive(Debug)]
struct P521;

struct ActiveP521 {
    key: PrivateKey,
    share: Vec<u8>,
}

impl SupportedKxGroup for P521 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let key = PrivateKey::generate(&ECDH_P521).map_err(|_| Error::FailedToGetRandomBytes)?;
        let share = key.compute_public_key().map_err(|_| Error::FailedToGetRandomBytes)?.as_ref().to_vec();
        Ok(Box::new(ActiveP521 { key, share }))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

impl ActiveKeyExchange for ActiveP521 {
    fn complete(self: Box<Self>, other: &[u8]) -> Result<SharedSecret, Error> {
        // TLS allows only uncompressed points. aws-lc-rs checks that the point is on the curve.
        if other.first() != Some(&4) {
            return Err(INVALID_SHARE);
        }
        let other = UnparsedPublicKey::new(&ECDH_P521, other);
        agreement::agree(&self.key, other, INVALID_SHARE, |secret| Ok(SharedSecret::from(secret)))
    }

    fn pub_key(&self) -> &[u8] {
        &self.share
    }

    fn group(&self) -> NamedGroup {
        P521.name()
    }
}

/// `SecP384r1MLKEM1024`. Shares and secrets are those of P-384, followed by those of ML-KEM.
///
/// # Source
/// draft-ietf-tls-ecdhe-mlkem.
#[derive(Debug)]
struct P384MlKem1024;

struct ActiveHybrid {
    curve: Box<dyn ActiveKeyExchange>,
    kem: Box<dyn ActiveKeyExchange>,
    share: Vec<u8>,
}

impl SupportedKxGroup for P384MlKem1024 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let (curve, kem) = (SECP384R1.start()?, MLKEM1024.start()?);
        let share = [curve.pub_key(), kem.pub_key()].concat();
        Ok(Box::new(ActiveHybrid { curve, kem, share }))
    }

    fn start_and_complete(&self, other: &[u8]) -> Result<CompletedKeyExchange, Error> {
        let (point, key) = split(other)?;
        let (curve, kem) = (SECP384R1.start_and_complete(point)?, MLKEM1024.start_and_complete(key)?);
        let secret = join(&curve.secret, &kem.secret);
        Ok(CompletedKeyExchange {
            group: self.name(),
            pub_key: [curve.pub_key, kem.pub_key].concat(),
            secret,
        })
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::from(0x11ed)
    }

    fn usable_for_version(&self, version: ProtocolVersion) -> bool {
        version == ProtocolVersion::TLSv1_3
    }
}

impl ActiveKeyExchange for ActiveHybrid {
    fn complete(self: Box<Self>, other: &[u8]) -> Result<SharedSecret, Error> {
        let (point, ciphertext) = split(other)?;
        Ok(join(&self.curve.complete(point)?, &self.kem.complete(ciphertext)?))
    }

    fn pub_key(&self) -> &[u8] {
        &self.share
    }

    fn group(&self) -> NamedGroup {
        P384MlKem1024.name()
    }
}

/// Splits a share after its uncompressed point on P-384.
fn split(share: &[u8]) -> Result<(&[u8], &[u8]), Error> {
    share.split_at_checked(97).ok_or(INVALID_SHARE)
}

fn join(first: &SharedSecret, second: &SharedSecret) -> SharedSecret {
    SharedSecret::from([first.secret_bytes(), second.secret_bytes()].concat())
}
