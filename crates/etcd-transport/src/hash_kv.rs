//! The request for the hash of a member's keys: `/members/hashkv`.
//!
//! # Source
//! etcd `server/etcdserver/corrupt.go`, hashKVHandler and HashByRev.

use std::time::Duration;

use axum::Json;
use axum::response::{IntoResponse, Response};
use etcd_membership::Timeline;
use serde::{Deserialize, Serialize};

use crate::{FetchError, PeerClient, timeline};

/// The path on the peer port.
pub const HASH_KV_PATH: &str = "/members/hashkv";

/// The request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerHashKvRequest {
    /// The newest revision to hash. 0 means all revisions.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub revision: i64,
}

/// The response.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashKvReply {
    /// The member that sent the response, and its current state.
    #[serde(default)]
    pub header: HashKvHeader,
    /// The hash.
    #[serde(default)]
    pub hash: u32,
    /// The compact revision when the hash was computed, or -1 without a compaction.
    #[serde(default)]
    pub compact_revision: i64,
    /// The revision of the hash.
    #[serde(default)]
    pub hash_revision: i64,
    /// The timeline of the member. It travels in a header, so it is unknown for Go's etcd.
    #[serde(skip)]
    pub timeline: Timeline,
}

impl IntoResponse for HashKvReply {
    fn into_response(self) -> Response {
        let mut response = Json(self).into_response();
        timeline::add(response.headers_mut(), self.timeline);
        response
    }
}

/// The member that sent the response, and its current state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashKvHeader {
    /// The cluster id.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cluster_id: u64,
    /// The member id.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub member_id: u64,
    /// The current revision of the member.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub revision: i64,
    /// The Raft term.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub raft_term: u64,
}

/// The error of requesting a hash.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HashKvError {
    /// The member has already compacted the revision.
    #[error("the member has compacted the revision")]
    Compacted,
    /// The member has not applied the revision yet.
    #[error("the member has not reached the revision")]
    FutureRevision,
    /// There was no valid response.
    #[error(transparent)]
    Fetch(#[from] FetchError),
}

impl PeerClient {
    /// Returns the hash of all keys up to `revision` on the member at `url`.
    ///
    /// # Errors
    /// If there is no hash. Except for an invalid URL, the caller can try again.
    pub async fn fetch_hash_kv(
        &self,
        url: &str,
        revision: i64,
        patience: Duration,
    ) -> Result<HashKvReply, HashKvError> {
        let invalid = |reason: String| FetchError::Reply { url: url.to_owned(), reason };
        let question = serde_json::to_vec(&PeerHashKvRequest { revision })
            .map_err(|error| invalid(error.to_string()))?;
        match self.ask(url, HASH_KV_PATH, question.into(), patience).await {
            Ok((headers, body)) => {
                let reply = serde_json::from_slice(&body).map_err(|error| invalid(error.to_string()))?;
                Ok(HashKvReply { timeline: timeline::of(&headers), ..reply })
            }
            Err(FetchError::Reply { reason, .. }) if reason.contains("has been compacted") => {
                Err(HashKvError::Compacted)
            }
            Err(FetchError::Reply { reason, .. }) if reason.contains("is a future revision") => {
                Err(HashKvError::FutureRevision)
            }
            Err(error) => Err(error.into()),
        }
    }
}

fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
