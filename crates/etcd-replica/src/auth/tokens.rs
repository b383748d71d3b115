//! The tokens that this member creates and accepts.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use aws_lc_rs::rand::SystemRandom;
use etcd_api::Error;
use etcd_apply::AuthEvent;
use etcd_auth::{
    Identity, Jwt, JwtOptions, KeyError, OptionsError, SimpleTokens, TokenOptions, VerifiedToken,
};
use parking_lot::RwLock;
use rand::distr::{Alphabetic, SampleString as _};
use tracing::{error, warn};

/// The number of letters in a simple token.
const LETTERS: usize = 16;

/// The default of `--auth-token-ttl`, as in etcd.
const SIMPLE_TTL: Duration = Duration::from_secs(300);

/// The maximum number of cached signed tokens, whose signatures need not be verified again. Only valid tokens are
/// cached, so clients without one cannot fill the cache.
const MAX_VERIFIED: usize = 4096;

/// `--auth-token` cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TokenError {
    /// The value cannot be parsed.
    #[error("--auth-token")]
    Options(#[from] OptionsError),
    /// A key file cannot be read.
    #[error("--auth-token: cannot read {path}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// A key is missing or not valid.
    #[error("--auth-token")]
    Key(#[from] KeyError),
}

/// The tokens that a member issues and accepts.
pub struct Tokens(Kind);

enum Kind {
    Disabled,
    Simple { table: RwLock<SimpleTokens>, started: Instant },
    Jwt { jwt: Jwt, verified: RwLock<HashMap<Box<str>, VerifiedToken>>, random: SystemRandom },
}

impl Tokens {
    /// Creates an empty table for this type of tokens. `ttl` is the TTL of simple tokens. Zero means five minutes.
    ///
    /// # Errors
    /// [`TokenError`] if a key file is not valid.
    pub fn new(options: TokenOptions, ttl: Duration) -> Result<Self, TokenError> {
        match options {
            TokenOptions::Disabled => {
                warn!("--auth-token is empty: users cannot log in with passwords");
                Ok(Self(Kind::Disabled))
            }
            TokenOptions::Simple => {
                warn!("simple token is not cryptographically signed");
                let ttl = if ttl.is_zero() { SIMPLE_TTL } else { ttl };
                let table = RwLock::new(SimpleTokens::new(ttl));
                Ok(Self(Kind::Simple { table, started: Instant::now() }))
            }
            TokenOptions::Jwt(options) => signed(&options),
        }
    }

    pub(crate) fn follow(&self, event: &AuthEvent<'_>) {
        let Kind::Simple { table, started } = &self.0 else { return };
        match event {
            AuthEvent::LoggedIn { user, secret, index } => {
                table.write().assign(user, secret, *index, started.elapsed());
            }
            AuthEvent::Revoked { user } => table.write().revoke(user),
            AuthEvent::AllRevoked => table.write().clear(),
            _ => {}
        }
    }

    /// Returns the user of a valid token. Simple tokens are valid for the current auth revision, which is `revision`.
    pub(crate) fn identify(&self, token: &str, revision: u64) -> Option<Identity> {
        match &self.0 {
            Kind::Simple { table, started } => {
                let user = table.read().user(token, started.elapsed())?;
                Some(Identity::new(user, revision))
            }
            Kind::Disabled => None,
            Kind::Jwt { jwt, verified, .. } => verify(jwt, verified, token),
        }
    }

    /// Returns whether an unknown token may become valid when more log entries are applied.
    pub(crate) fn may_become_valid(&self, token: &str) -> bool {
        matches!(self.0, Kind::Simple { .. }) && SimpleTokens::is_token(token)
    }

    /// Returns the random part of a new token. It is empty for a JWT.
    pub(crate) fn secret(&self) -> String {
        match &self.0 {
            Kind::Simple { .. } => Alphabetic.sample_string(&mut rand::rng(), LETTERS),
            Kind::Jwt { .. } | Kind::Disabled => String::new(),
        }
    }

    /// Returns the token for a login that was applied at `index`.
    pub(crate) fn issue(&self, who: &Identity, secret: &str, index: u64) -> Result<String, Error> {
        match &self.0 {
            Kind::Simple { .. } => Ok(SimpleTokens::text(secret, index)),
            Kind::Jwt { jwt, random, .. } => {
                jwt.sign(who, since_1970(), random).map_err(|error| Error::Unknown(error.to_string().into()))
            }
            Kind::Disabled => Err(Error::AuthFailed),
        }
    }
}

fn signed(options: &JwtOptions) -> Result<Tokens, TokenError> {
    if !options.unknown.is_empty() {
        warn!(options = options.unknown.join(","), "unknown JWT options are ignored");
    }
    let read = |path: &Option<String>| match path {
        Some(path) => {
            std::fs::read(path).map(Some).map_err(|source| TokenError::Read { path: path.into(), source })
        }
        None => Ok(None),
    };
    let (public, private) = (read(&options.public_key)?, read(&options.private_key)?);
    let random = SystemRandom::new();
    let jwt = Jwt::new(options.algorithm, public.as_deref(), private.as_deref(), options.ttl)?;
    Ok(Tokens(Kind::Jwt { jwt, verified: RwLock::default(), random }))
}

fn verify(jwt: &Jwt, known: &RwLock<HashMap<Box<str>, VerifiedToken>>, token: &str) -> Option<Identity> {
    let now = since_1970();
    if let Some(verified) = known.read().get(token) {
        return verified.at(now).cloned();
    }
    let verified = jwt.verify(token, now)?;
    let who = verified.at(now).cloned();
    let mut known = known.write();
    if known.len() >= MAX_VERIFIED {
        known.clear();
    }
    known.insert(token.into(), verified);
    who
}

fn since_1970() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_else(|_| {
        error!("the system clock is before 1970");
        Duration::ZERO
    })
}
