//! The errors of calls, with the texts of etcd's client.

use std::error::Error as _;

use tonic::{Code, ConnectError, Status};

/// The error of a call.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CallError {
    /// The time limit is over. Without a connection, there is a reason for each endpoint.
    #[error("context deadline exceeded")]
    Deadline(Vec<String>),
    /// The server returned an error, or the connection failed.
    #[error("{}", words(.0))]
    Refused(Box<Status>),
    /// The client could not send the request.
    #[error("{0}")]
    Local(String),
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self::Refused(Box::new(too_large(&status).unwrap_or(status)))
    }
}

/// Converts tonic's error for a response above the limit to that of grpc-go.
fn too_large(status: &Status) -> Option<Status> {
    let sizes = status.message().strip_prefix("Error, decoded message length too large: found ")?;
    let (found, limit) = sizes.strip_suffix(" bytes")?.split_once(" bytes, the limit is: ")?;
    Some(Status::resource_exhausted(format!("grpc: received message larger than max ({found} vs. {limit})")))
}

impl CallError {
    /// Returns whether the server returned this error. `text` does not include `etcdserver: `.
    pub(crate) fn says(&self, text: &str) -> bool {
        matches!(self, Self::Refused(status) if says(status, text))
    }
}

/// Returns whether this is the error `text` of etcd. `text` does not include `etcdserver: `.
pub(super) fn says(status: &Status, text: &str) -> bool {
    status.message().strip_prefix("etcdserver: ") == Some(text)
}

/// Returns whether the error is temporary: the server is not ready, or the connection failed. Connection
/// errors have a source; errors of the server have none.
pub(super) fn is_passing(status: &Status) -> bool {
    matches!(status.code(), Code::Unavailable) || status.source().is_some()
}

/// Returns whether the request was never sent.
pub(super) fn is_unsent(status: &Status) -> bool {
    let mut cause = status.source();
    while let Some(error) = cause {
        if error.is::<ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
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
