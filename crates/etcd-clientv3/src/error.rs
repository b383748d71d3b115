//! The errors of calls, with the texts of etcd's client.

use std::error::Error as _;

use tonic::{Code, Status};

/// The error of a call, a watcher or a lock.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum CallError {
    /// The time limit is over. If there was no connection, the list has the reasons.
    #[error("context deadline exceeded")]
    Deadline(Vec<ConnectError>),
    /// No endpoint can be reached, and the client does not wait for one. The request was not sent.
    #[error("{}", join(.0, ""))]
    Unreachable(Vec<ConnectError>),
    /// The server returned an error, the connection failed, or a message is too large.
    #[error("{}", words(.0))]
    Status(Box<Status>),
    /// A watcher needs events that were compacted. Read the keys again, and watch from the revision after that.
    #[error("{COMPACTED}")]
    Compacted {
        /// The revision of the compaction.
        revision: i64,
    },
    /// The server has refused or ended a watcher, for this reason.
    #[error("{0}")]
    WatchCanceled(String),
    /// The lease of a lock has expired.
    #[error("mutex: session is expired")]
    SessionExpired,
}

/// The reason why an endpoint cannot be reached.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{endpoint}: {reason}")]
pub struct ConnectError {
    /// The endpoint, as it was given.
    pub endpoint: String,
    /// A short text, such as `connection refused`.
    pub reason: String,
}

pub(crate) const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";

impl CallError {
    /// Returns the gRPC code.
    pub fn code(&self) -> Code {
        match self {
            Self::Deadline(_) => Code::DeadlineExceeded,
            Self::Unreachable(_) => Code::Unavailable,
            Self::Status(status) => status.code(),
            Self::Compacted { .. } => Code::OutOfRange,
            Self::WatchCanceled(_) => Code::Cancelled,
            Self::SessionExpired => Code::NotFound,
        }
    }

    /// Returns whether the cluster could not be reached, or was not ready. A later call may succeed. A write with
    /// such an error may have been applied.
    pub fn is_transient(&self) -> bool {
        match self {
            // Errors of the connection have a source. Errors of the server have none.
            Self::Status(status) => status.code() == Code::Unavailable || status.source().is_some(),
            _ => matches!(self, Self::Deadline(_) | Self::Unreachable(_)),
        }
    }

    /// Returns whether the server returned this error of etcd, such as `permission denied`. `text` does not include
    /// `etcdserver: `. Many errors share a code, so etcd identifies them by their text.
    pub fn says(&self, text: &str) -> bool {
        matches!(self, Self::Status(status) if status.message().strip_prefix("etcdserver: ") == Some(text))
    }
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self::Status(Box::new(too_large(&status).unwrap_or(status)))
    }
}

/// For servers that pass the error on to their own client.
impl From<CallError> for Status {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Status(status) => *status,
            CallError::Unreachable(errors) => Self::unavailable(format!(
                "connection error: desc = \"transport: {}\"",
                join(&errors, "dial tcp ")
            )),
            error => Self::new(error.code(), error.to_string()),
        }
    }
}

fn join(errors: &[ConnectError], prefix: &str) -> String {
    let texts: Vec<_> = errors.iter().map(|error| format!("{prefix}{error}")).collect();
    if texts.is_empty() { "there are no endpoints".to_owned() } else { texts.join("; ") }
}

/// Converts tonic's error for a response above the limit to that of grpc-go.
fn too_large(status: &Status) -> Option<Status> {
    let sizes = status.message().strip_prefix("Error, decoded message length too large: found ")?;
    let (found, limit) = sizes.strip_suffix(" bytes")?.split_once(" bytes, the limit is: ")?;
    Some(Status::resource_exhausted(format!("grpc: received message larger than max ({found} vs. {limit})")))
}

/// Returns the text of an error like grpc-go: etcd's own errors without their code, others with it.
fn words(status: &Status) -> String {
    // etcd's own errors never have this code.
    if status.message().starts_with("etcdserver: ") && status.code() != Code::Unimplemented {
        return status.message().to_owned();
    }
    let code = match status.code() {
        Code::Cancelled => "Canceled".to_owned(),
        Code::Ok => "OK".to_owned(),
        code => format!("{code:?}"),
    };
    format!("rpc error: code = {code} desc = {}", status.message())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_the_texts_of_go() {
        for (status, expected) in [
            (Status::not_found("etcdserver: member not found"), "etcdserver: member not found"),
            (
                Status::unimplemented("etcdserver: new"),
                "rpc error: code = Unimplemented desc = etcdserver: new",
            ),
            (Status::cancelled("gone"), "rpc error: code = Canceled desc = gone"),
        ] {
            assert_eq!(CallError::from(status).to_string(), expected);
        }
    }
}
