//! The result of a failed command.

use std::error::Error;
use std::fmt;

/// The exit codes of etcd's tools. Scripts use them to distinguish errors.
///
/// # Source
/// etcd `pkg/cobrautl/error.go`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Code {
    /// The command failed, or the server returned an error.
    Error = 1,
    /// The connection or the login failed.
    BadConnection = 2,
    /// The standard input is invalid.
    InvalidInput = 3,
    /// The value of an option is not supported.
    BadFeature = 4,
    /// The server ended a request that should continue.
    Interrupted = 5,
    /// The arguments are invalid.
    BadArguments = 128,
}

/// The result of a failed command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The exit code of the process.
    pub code: u8,
    /// The text that is printed after `Error: `. `None` if the error was already printed.
    pub text: Option<String>,
    /// Lines that are printed before the error.
    pub notes: Vec<String>,
}

impl Failure {
    /// Creates a failure with a reason.
    pub fn new(code: Code, reason: impl fmt::Display) -> Self {
        Self { code: code as u8, text: Some(reason.to_string()), notes: Vec::new() }
    }

    /// Creates a failure for invalid arguments.
    pub fn arguments(reason: impl fmt::Display) -> Self {
        Self::new(Code::BadArguments, reason)
    }

    /// Creates a failure whose reason was already printed.
    pub const fn silent(code: u8) -> Self {
        Self { code, text: None, notes: Vec::new() }
    }

    /// Adds the failed operation before the reason: `what (reason)`.
    #[must_use]
    pub fn context(self, what: &str) -> Self {
        Self { text: self.text.map(|reason| format!("{what} ({reason})")), ..self }
    }
}

/// The reasons why endpoints could not be reached become notes.
#[cfg(feature = "clientv3")]
impl From<etcd_clientv3::CallError> for Failure {
    fn from(error: etcd_clientv3::CallError) -> Self {
        let mut failure = Self::new(Code::Error, &error);
        if let etcd_clientv3::CallError::Deadline(reasons) = error {
            failure.notes = reasons.iter().map(|reason| format!("cannot connect to {reason}")).collect();
        }
        failure
    }
}

/// Returns the text of an error with its causes. Omits a cause that the text already contains.
pub fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        let reason = cause.to_string();
        if !text.ends_with(&reason) {
            text += &format!(": {reason}");
        }
        source = cause.source();
    }
    text
}
