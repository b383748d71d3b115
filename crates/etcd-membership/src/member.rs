//! A member of a cluster.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};

use crate::{MemberId, Urls};

/// A member, as its cluster knows it.
///
/// The JSON format is that of etcd's `/members`, and of the context of Raft membership changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Id of the member; it never changes.
    pub id: MemberId,
    /// URLs for other members; sorted.
    #[serde(rename = "peerURLs", default, deserialize_with = "null_as_empty")]
    pub peer_urls: Vec<String>,
    /// Whether the member only receives the log and has no vote.
    #[serde(rename = "isLearner", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_learner: bool,
    /// Name from the operator. Empty until the member has started and published itself.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// URLs for clients. Empty until the member has published itself.
    #[serde(
        rename = "clientURLs",
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "null_as_empty"
    )]
    pub client_urls: Vec<String>,
}

impl Member {
    /// Creates a voter, with the id that etcd derives. For `added_at` see [`MemberId::derive`].
    pub fn new(name: &str, peer_urls: &Urls, token: &str, added_at: Option<i64>) -> Self {
        let peer_urls = peer_urls.to_strings();
        let id = MemberId::derive(&peer_urls, token, added_at);
        Self { id, peer_urls, is_learner: false, name: name.to_owned(), client_urls: Vec::new() }
    }

    /// Creates a voter that is added to a running cluster. Its id depends on the time, so that a member that comes back under
    /// the same URLs has another one.
    pub fn unstarted(peer_urls: &Urls, now: SystemTime) -> Self {
        let seconds = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        Self::new("", peer_urls, "", Some(i64::try_from(seconds).unwrap_or(i64::MAX)))
    }

    /// Returns whether the member has published its name. It does this after its first start.
    pub fn is_started(&self) -> bool {
        !self.name.is_empty()
    }

    /// Returns whether the member has published its client URLs. Unlike a name, this proves that a founder has run.
    pub fn has_published(&self) -> bool {
        !self.client_urls.is_empty()
    }
}

impl fmt::Display for Member {
    /// Writes the format of etcd's messages.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "&{{ID:{} RaftAttributes:{{PeerURLs:[{}] IsLearner:{}}} Attributes:{{Name:{} ClientURLs:[{}]}}}}",
            self.id,
            self.peer_urls.join(" "),
            self.is_learner,
            self.name,
            self.client_urls.join(" "),
        )
    }
}

/// Reads `null` as an empty list, because Go writes a nil slice as `null`.
fn null_as_empty<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Ok(Option::<Vec<String>>::deserialize(deserializer)?.unwrap_or_default())
}
