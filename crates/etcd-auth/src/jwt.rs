//! JSON Web Tokens: a user and a revision, with a signature.
//!
//! The crate `jsonwebtoken` has no ES512, which etcd accepts.

mod algorithm;
mod key;

use std::fmt;
use std::time::Duration;

use aws_lc_rs::rand::SecureRandom;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

pub use algorithm::Algorithm;
pub use key::KeyError;

use crate::Identity;
use key::Key;

/// Maximum length of a token. Longer texts are refused.
const MAX_BYTES: usize = 16 << 10;

/// Signs and verifies tokens with one algorithm and one key.
///
/// # Source
/// etcd `server/auth/jwt.go`: the claims `username`, `revision` and `exp`.
pub struct Jwt {
    algorithm: Algorithm,
    key: Key,
    ttl: Duration,
}

/// The content of a verified token.
#[derive(Debug, Clone, PartialEq)]
pub struct VerifiedToken {
    identity: Identity,
    /// Time in seconds since 1970.
    expires: Option<f64>,
}

impl VerifiedToken {
    /// Returns the user of the token if the token has not expired at `now`.
    pub fn at(&self, now: Duration) -> Option<&Identity> {
        let is_valid = self.expires.is_none_or(|expires| now.as_secs_f64() < expires);
        is_valid.then_some(&self.identity)
    }
}

/// The error of signing a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SignError {
    /// There is only a public key. The text is etcd's.
    #[error("auth: token signing attempted with verify-only key")]
    VerifyOnly,
    /// The signature could not be computed.
    #[error("auth: cannot sign a token")]
    Failed,
}

impl Jwt {
    /// Creates a signer for tokens that are valid for `ttl`. The keys are the contents of their files.
    ///
    /// # Errors
    /// [`KeyError`] if there is no key, or a key does not match the algorithm or the other key.
    pub fn new(
        algorithm: Algorithm,
        public_key: Option<&[u8]>,
        private_key: Option<&[u8]>,
        ttl: Duration,
    ) -> Result<Self, KeyError> {
        Ok(Self { algorithm, key: Key::new(algorithm, public_key, private_key)?, ttl })
    }

    /// Creates a token. `now` is the time since 1970.
    ///
    /// # Errors
    /// [`SignError`].
    pub fn sign(
        &self,
        identity: &Identity,
        now: Duration,
        random: &dyn SecureRandom,
    ) -> Result<String, SignError> {
        let header = json!({ "alg": self.algorithm.name(), "typ": "JWT" });
        let expires = (now + self.ttl).as_secs();
        let claims = json!({ "exp": expires, "revision": identity.revision(), "username": identity.user() });
        let mut text = URL_SAFE_NO_PAD.encode(header.to_string());
        text.push('.');
        URL_SAFE_NO_PAD.encode_string(claims.to_string(), &mut text);
        let signature = self.key.sign(text.as_bytes(), random)?;
        text.push('.');
        URL_SAFE_NO_PAD.encode_string(signature, &mut text);
        Ok(text)
    }

    /// Verifies a token, and returns its content. Returns `None` if it is malformed, has another algorithm or
    /// key, or is not valid at `now`.
    ///
    /// With asymmetric algorithms this takes some ten microseconds, so callers may cache the result.
    pub fn verify(&self, token: &str, now: Duration) -> Option<VerifiedToken> {
        if token.len() > MAX_BYTES {
            return None;
        }
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        // Check this before the signature: a key must never be used with another algorithm.
        if object(header)?.get("alg")?.as_str()? != self.algorithm.name() {
            return None;
        }
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        if !self.key.verifies(signed.as_bytes(), &signature) {
            return None;
        }
        let claims = object(claims)?;
        let expires = match claims.get("exp") {
            Some(exp) => Some(exp.as_f64()?),
            None => None,
        };
        if claims.get("nbf").is_some_and(|nbf| nbf.as_f64().is_none_or(|nbf| now.as_secs_f64() < nbf)) {
            return None;
        }
        let user = claims.get("username")?.as_str()?;
        let revision = to_integer(claims.get("revision")?)?;
        let verified = VerifiedToken { identity: Identity::new(user, revision), expires };
        verified.at(now).is_some().then_some(verified)
    }
}

impl fmt::Debug for Jwt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Jwt")
            .field("algorithm", &self.algorithm)
            .field("ttl", &self.ttl)
            .finish_non_exhaustive()
    }
}

fn object(part: &str) -> Option<Value> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok().filter(Value::is_object)
}

/// Converts a number like Go's JSON decoder: without its fraction.
fn to_integer(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_f64().filter(|number| *number >= 0.0).map(|number| number as u64))
}

#[cfg(test)]
mod tests;
