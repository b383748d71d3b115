//! Parses `--auth-token`.

use std::time::Duration;

use crate::Algorithm;

/// The type of the tokens that a member issues.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenOptions {
    /// No tokens: users can only be identified by their certificates.
    Disabled,
    /// Random tokens, stored in a table.
    Simple,
    /// Signed tokens.
    Jwt(JwtOptions),
}

/// Options for signing JSON Web Tokens. The files are read by the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JwtOptions {
    /// `sign-method`.
    pub algorithm: Algorithm,
    /// `pub-key`: path of a PEM file. It is sufficient for verifying tokens, but not for signing them.
    pub public_key: Option<String>,
    /// `priv-key`: path of a PEM file, or of the secret for HS algorithms.
    pub private_key: Option<String>,
    /// `ttl`: how long a token is valid.
    pub ttl: Duration,
    /// Unknown options. etcd logs a warning and ignores them.
    pub unknown: Vec<String>,
}

/// The error of parsing `--auth-token`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OptionsError {
    /// The type is neither `simple` nor `jwt`.
    #[error("unknown token type {0:?}; use 'simple', or 'jwt' with its options")]
    Type(String),
    /// An option is not `name=value`.
    #[error("{0:?} is not an option; write name=value")]
    Option(String),
    /// An option is given twice.
    #[error("option {0} is given twice")]
    Twice(String),
    /// The signing method is missing or unknown.
    #[error(
        "sign-method {0:?} is not known; use RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512, HS256, HS384, HS512 or EdDSA"
    )]
    SignMethod(String),
    /// The TTL is not a valid duration.
    #[error("ttl {0:?} is not a duration such as 5m")]
    Ttl(String),
}

impl TokenOptions {
    /// The default TTL of a JSON Web Token.
    pub const JWT_TTL: Duration = Duration::from_secs(300);

    /// Parses an empty text, `simple`, or `jwt,sign-method=…,pub-key=…,priv-key=…,ttl=…`. `duration` parses a duration in
    /// Go's format.
    ///
    /// # Errors
    /// [`OptionsError`].
    ///
    /// # Source
    /// etcd `server/auth/store.go` `decomposeOpts`, `server/auth/options.go`.
    pub fn parse(text: &str, duration: impl Fn(&str) -> Option<Duration>) -> Result<Self, OptionsError> {
        let mut parts = text.split(',');
        let kind = parts.next().unwrap_or_default();
        let mut options: Vec<(&str, &str)> = Vec::new();
        for part in parts {
            let mut halves = part.split('=');
            let (Some(name), Some(value), None) = (halves.next(), halves.next(), halves.next()) else {
                return Err(OptionsError::Option(part.to_owned()));
            };
            if options.iter().any(|(known, _)| *known == name) {
                return Err(OptionsError::Twice(name.to_owned()));
            }
            options.push((name, value));
        }
        match kind {
            "" => Ok(Self::Disabled),
            "simple" => Ok(Self::Simple),
            "jwt" => jwt(&options, duration).map(Self::Jwt),
            other => Err(OptionsError::Type(other.to_owned())),
        }
    }
}

fn jwt(
    options: &[(&str, &str)],
    duration: impl Fn(&str) -> Option<Duration>,
) -> Result<JwtOptions, OptionsError> {
    let get = |name: &str| {
        let found = options.iter().find(|(known, _)| *known == name);
        found.map(|(_, value)| (*value).to_owned()).filter(|value| !value.is_empty())
    };
    let method = get("sign-method").unwrap_or_default();
    let algorithm = Algorithm::named(&method).ok_or(OptionsError::SignMethod(method))?;
    let ttl = match get("ttl") {
        Some(text) => duration(&text).ok_or(OptionsError::Ttl(text))?,
        None => TokenOptions::JWT_TTL,
    };
    let known = ["sign-method", "pub-key", "priv-key", "ttl"];
    let unknown = options.iter().filter(|(name, _)| !known.contains(name));
    Ok(JwtOptions {
        algorithm,
        public_key: get("pub-key"),
        private_key: get("priv-key"),
        ttl,
        unknown: unknown.map(|(name, _)| (*name).to_owned()).collect(),
    })
}

#[cfg(test)]
mod tests;
