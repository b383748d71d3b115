//! Errors of DNS discovery.

use etcd_go_syntax::Quoted;
use etcd_membership::UrlError;
use etcd_net::LookupError;

/// The error of finding a cluster. The texts are etcd's.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DnsError {
    /// The host of an advertised URL cannot be resolved.
    #[error("{cause}")]
    OwnAddress {
        /// The failed lookup.
        cause: LookupError,
    },
    /// No service has a usable record. Contains one reason for each service.
    #[error("{}", causes.join("; "))]
    NothingFound {
        /// `error querying DNS SRV records for _etcd-server lookup …`
        causes: Vec<String>,
    },
    /// The target of a record cannot be resolved. If it were skipped, the other members could have one member
    /// more.
    #[error("error querying DNS SRV records for _{service} {cause}")]
    Target {
        /// The service of the record.
        service: String,
        /// The failed lookup.
        cause: LookupError,
    },
    /// This member is not in the records, or only with another scheme.
    #[error("cannot find local etcd member {} in SRV records", Quoted(name))]
    LocalMissing {
        /// Name of this member.
        name: String,
        /// The reason why an entry with its address was not used.
        mismatch: Option<String>,
    },
    /// A target does not form a valid URL.
    #[error("{cause}")]
    Url {
        /// The reason.
        cause: UrlError,
    },
    /// The search took too long.
    #[error("DNS discovery took too long: {during}")]
    Timeout {
        /// The step that was not finished.
        during: String,
    },
    /// Neither service has client endpoints.
    #[error("dns lookup errors: {tls} and {plain}")]
    NoEndpoints {
        /// The failed lookup with TLS.
        tls: LookupError,
        /// The failed lookup without TLS.
        plain: LookupError,
    },
}
