//! Errors, with etcd's numbers and texts.

use std::fmt::Write as _;

use crate::json;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $number:literal, $status:literal, $text:literal;)*) => {
        /// The kind of an error, with etcd's number, message and HTTP status.
        ///
        /// # Source
        /// etcd 3.4 `etcdserver/api/v2error/error.go`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum Code {
            $($(#[$doc])* $name,)*
        }

        impl Code {
            /// All codes.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the number in `errorCode`.
            pub const fn number(self) -> u16 {
                match self { $(Self::$name => $number,)* }
            }

            /// Returns the HTTP status.
            pub const fn status(self) -> u16 {
                match self { $(Self::$name => $status,)* }
            }

            /// Returns the text in `message`.
            pub const fn message(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }
        }
    };
}

codes! {
    /// A part of the path does not exist; the cause is the first missing path.
    KeyNotFound = 100, 404, "Key not found";
    /// The previous value or index is different.
    TestFailed = 101, 412, "Compare failed";
    /// The path is a directory.
    NotFile = 102, 403, "Not a file";
    /// A part of the path is a file.
    NotDir = 104, 400, "Not a directory";
    /// The path already exists.
    NodeExist = 105, 412, "Key already exists";
    /// The root cannot be changed.
    RootReadOnly = 107, 400, "Root is read only";
    /// The directory is not empty.
    DirNotEmpty = 108, 403, "Directory not empty";
    /// The request is not allowed.
    Unauthorized = 110, 401, "The request requires user authentication";
    /// `prevValue` is present but empty.
    PrevValueRequired = 201, 400, "PrevValue is Required in POST form";
    /// `ttl` is not a number.
    TtlNaN = 202, 400, "The given TTL in POST form is not a number";
    /// `prevIndex` or `waitIndex` is not a number.
    IndexNaN = 203, 400, "The given index in POST form is not a number";
    /// A field has an invalid value, or is not allowed for the method.
    InvalidField = 209, 400, "Invalid field";
    /// The form or the query cannot be parsed.
    InvalidForm = 210, 400, "Invalid POST form";
    /// A refresh keeps the value, but the request has one.
    RefreshValue = 211, 400, "Value provided on refresh";
    /// A refresh changes the TTL, but the request has none.
    RefreshTtlRequired = 212, 400, "A TTL must be provided on refresh";
    /// The cluster did not respond, or the store is full.
    RaftInternal = 300, 500, "Raft Internal Error";
    /// There is no leader.
    LeaderElect = 301, 500, "During Leader Election";
    /// A watcher ended because the member replaced its state.
    WatcherCleared = 400, 400, "watcher is cleared due to etcd recovery";
    /// The history no longer has the index at which the watcher should start.
    EventIndexCleared = 401, 400, "The event in requested index is outdated and cleared";
}

/// The error of a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {} ({cause}) [{index}]", code.number(), code.message())]
pub struct Error {
    /// The kind of the error.
    pub code: Code,
    /// The details: a path, a comparison or a field. If empty, the JSON has no cause.
    pub cause: String,
    /// The store's index at that time; 0 if the request did not reach the store.
    pub index: u64,
}

impl Error {
    /// Creates the error of a request that did not reach the store.
    pub fn of_request(code: Code, cause: impl Into<String>) -> Self {
        Self { code, cause: cause.into(), index: 0 }
    }

    pub(crate) fn new(code: Code, cause: impl Into<String>, index: u64) -> Self {
        Self { code, cause: cause.into(), index }
    }

    /// Returns the response body, without its final newline.
    pub fn to_json(&self) -> String {
        let mut text = format!("{{\"errorCode\":{},\"message\":", self.code.number());
        json::string(&mut text, self.code.message());
        if !self.cause.is_empty() {
            text.push_str(",\"cause\":");
            json::string(&mut text, &self.cause);
        }
        let _infallible = write!(text, ",\"index\":{}}}", self.index);
        text
    }
}
