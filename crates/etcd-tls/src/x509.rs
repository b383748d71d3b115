//! Decodes and verifies certificates with the rules of Go's `crypto/x509`.
//!
//! `x509-parser` decodes, and aws-lc-rs checks signatures. Only the rules are here. webpki, the verifier of
//! rustls, has those of the public web instead. It refuses common private certificates: of version 1, marked as
//! a CA, with `anyExtendedKeyUsage`, or with critical policies. And it ignores the validity, the usage and the
//! path length of a trusted certificate.
//!
//! Nothing here reads files or the clock. The work for one chain is limited by the size of a handshake
//! message (64 KiB), and by a number of signature checks and of name comparisons.

mod certificate;
mod chain;
mod constraints;
mod der;
mod error;
mod extensions;
mod hostname;
mod names;
mod policies;
mod signature;

pub(crate) use certificate::{Certificate, strip_leading_zeros};
pub use certificate::{common_name, not_after};
pub(crate) use chain::{Pool, verify};
pub(crate) use error::{Malformed, VerifyError};
pub(crate) use extensions::Usage;
pub(crate) use hostname::check_hostname;
pub(crate) use signature::{KEY_ADVICE, SCHEMES, SignatureError};
