//! The part of the v2 keys API's JSON that discovery needs.

use std::fmt;

use serde::Deserialize;

/// A successful response.
#[derive(Debug, Deserialize)]
pub(super) struct KeysResponse {
    pub(super) node: Node,
}

/// A key, or a directory with its entries.
#[derive(Debug, Deserialize)]
pub(super) struct Node {
    pub(super) value: Option<String>,
    #[serde(rename = "modifiedIndex", default)]
    pub(super) modified_index: u64,
    #[serde(rename = "createdIndex", default)]
    pub(super) created_index: u64,
    #[serde(default)]
    pub(super) nodes: Vec<Leaf>,
}

/// An entry of a directory.
#[derive(Debug, Deserialize)]
pub(super) struct Leaf {
    #[serde(default)]
    pub(super) key: String,
    pub(super) value: Option<String>,
    #[serde(default)]
    pub(super) dir: bool,
    #[serde(rename = "modifiedIndex", default)]
    pub(super) modified_index: u64,
    #[serde(rename = "createdIndex", default)]
    pub(super) created_index: u64,
}

/// An error, displayed like in etcd.
#[derive(Debug, Deserialize)]
pub(super) struct KeysError {
    #[serde(rename = "errorCode")]
    pub(super) code: u32,
    message: String,
    #[serde(default)]
    cause: String,
    #[serde(default)]
    index: u64,
}

impl fmt::Display for KeysError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ({}) [{}]", self.code, self.message, self.cause, self.index)
    }
}
