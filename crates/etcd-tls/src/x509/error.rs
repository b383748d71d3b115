//! The reasons why a certificate is refused. The texts begin with those of Go 1.26.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::signature::SignatureError;

/// A certificate cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("x509: {0}")]
pub(crate) struct Malformed(pub(super) &'static str);

/// A certificate has no valid chain, or not the required name. Times are seconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum VerifyError {
    #[error("x509: certificate signed by unknown authority")]
    UnknownAuthority,
    #[error(
        "x509: certificate signed by unknown authority (possibly because of \"{cause}\" while trying to verify \
         candidate authority certificate {candidate:?})"
    )]
    WrongAuthority { cause: SignatureError, candidate: String },
    #[error(
        "x509: certificate has expired or is not yet valid: current time {} is before {}",
        date(*now),
        date(*limit)
    )]
    NotYetValid { now: i64, limit: i64 },
    #[error(
        "x509: certificate has expired or is not yet valid: current time {} is after {}",
        date(*now),
        date(*limit)
    )]
    Expired { now: i64, limit: i64 },
    #[error("x509: unhandled critical extension")]
    CriticalExtension,
    #[error("x509: certificate is not authorized to sign other certificates")]
    NotAuthority,
    #[error("x509: too many intermediates for path length constraint")]
    PathLength,
    #[error("x509: certificate specifies an incompatible key usage")]
    Usage,
    #[error("x509: a root or intermediate certificate is not authorized to sign for this name: {0}")]
    NameConstraint(String),
    #[error("x509: no valid chains built: invalid policies")]
    Policies,
    #[error("x509: no valid chains built: a public key is distrusted")]
    Distrusted,
    #[error("x509: signature check attempts limit reached while verifying certificate chain")]
    SignatureLimit,
    #[error("x509: certificate relies on legacy Common Name field, use SANs instead")]
    CommonNameOnly,
    #[error("x509: cannot validate certificate for {0} because it doesn't contain any IP SANs")]
    NoAddresses(String),
    #[error("x509: certificate is not valid for any names, but wanted to match {0}")]
    NoNames(String),
    #[error("x509: certificate is valid for {valid}, not {host}")]
    OtherNames { valid: String, host: String },
}

fn date(unix: i64) -> String {
    let time = OffsetDateTime::from_unix_timestamp(unix).ok();
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_else(|| unix.to_string())
}
