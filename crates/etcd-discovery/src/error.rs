//! Errors of discovery.

use etcd_go_syntax::Quoted;

/// The error of finding a cluster, with etcd's texts where it has some.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DiscoveryError {
    /// The URL or an endpoint of the service is invalid.
    #[error("discovery: invalid URL {} ({reason})", Quoted(url))]
    InvalidUrl {
        /// The URL, without a password.
        url: String,
        /// The reason.
        reason: String,
    },
    /// The proxy's address is invalid. It is not shown, because it may contain a password.
    #[error("invalid proxy address: {reason}")]
    InvalidProxy {
        /// The reason.
        reason: String,
    },
    /// The name or the URLs of this program cannot be registered.
    #[error("discovery: invalid peer URL ({reason})")]
    InvalidLocal {
        /// The reason.
        reason: String,
    },
    /// The number of members is not set.
    #[error("{}", response.as_deref().unwrap_or("discovery: size key not found"))]
    SizeMissing {
        /// The URL or key below which the size must be set.
        config: String,
        /// The message of the service, if there is one.
        response: Option<String>,
    },
    /// The size is not a positive number.
    #[error("discovery: size key is bad ({} is not a number of members)", Quoted(value))]
    BadSize {
        /// The invalid value.
        value: String,
    },
    /// A member with this id is already registered.
    #[error("discovery: found duplicate id")]
    DuplicateId {
        /// The id.
        id: String,
    },
    /// Two members have the same name.
    #[error("discovery: found duplicate name")]
    DuplicateName {
        /// The name.
        name: String,
    },
    /// Enough other members have registered earlier.
    #[error("discovery: cluster is full")]
    Full {
        /// The number of members of the cluster.
        size: usize,
    },
    /// The URL does not belong to a discovery service.
    #[error("discovery: bad discovery endpoint ({reason})")]
    BadEndpoint {
        /// The reason.
        reason: String,
    },
    /// The registration of another member is invalid.
    #[error("discovery: member {} registered something that is not name=url ({reason})", Quoted(id))]
    InvalidEntry {
        /// The member's id.
        id: String,
        /// The reason.
        reason: String,
    },
    /// The service refused a request.
    #[error("{message}")]
    Refused {
        /// The message of the service.
        message: String,
    },
    /// The service did not respond in time.
    #[error("context deadline exceeded")]
    Timeout,
}

/// Returns a text from outside in one short line.
pub(crate) fn shorten(text: &str) -> String {
    const MAX_CHARS: usize = 120;
    let line: String =
        text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(MAX_CHARS + 1).collect();
    match line.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.trim().to_owned(),
    }
}
