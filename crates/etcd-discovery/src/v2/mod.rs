//! v2 discovery: the service is a directory in etcd's v2 keys API.
//!
//! ```text
//! <url>/_config/size   "3"
//! <url>/<member id>    "infra0=http://10.0.1.10:2380"
//! ```

mod http;
mod options;
mod reply;

use std::collections::BTreeSet;
use std::time::Duration;

use etcd_membership::Urls;

use self::http::{Http, Reply};
pub use self::options::V2Options;
use self::reply::{KeysError, KeysResponse};
use crate::entry::{DiscoveredCluster, Entry, Local};
use crate::error::{DiscoveryError, shorten};
use crate::join::{Registry, join, parse_size};
use crate::retry::Failure;
use crate::seeds::{Seeds, Seeker, find_seeds};

const KEY_NOT_FOUND: u32 = 100;
const NODE_EXISTS: u32 = 105;
const WATCHER_CLEARED: u32 = 400;
const INDEX_CLEARED: u32 = 401;

const PLAIN: &[(&str, &str)] = &[("quorum", "false"), ("recursive", "false"), ("sorted", "false")];

/// Registers with a v2 discovery service, and waits for the other members.
///
/// Waits without a limit while members are missing. Cancel safety: the service keeps the registration, and
/// the same member cannot register again.
///
/// # Errors
/// [`DiscoveryError`]. After most errors, this member can no longer use the token. Exceptions are `Timeout`,
/// and a service that was never reached.
pub async fn join_v2(
    options: &V2Options,
    name: &str,
    peer_urls: &Urls,
) -> Result<DiscoveredCluster, DiscoveryError> {
    let local = Local::new(name, peer_urls, &options.url)?;
    join(&mut V2::new(options)?, &options.url, &local, &options.sleeper).await
}

/// Returns the members of a v2 token, and registers `seeker` first if it may and if there is a place.
///
/// Waits without a limit until the service responds and the token is full. Cancel safety: the service keeps the
/// registration, and a later call with the same id finds it.
///
/// # Errors
/// [`DiscoveryError`] if the token or its entries are not valid.
pub async fn seeds_v2(options: &V2Options, seeker: Seeker<'_>) -> Result<Seeds, DiscoveryError> {
    find_seeds(&mut V2::new(options)?, &options.url, seeker, &options.sleeper).await
}

struct V2 {
    http: Http,
    wait_timeout: Duration,
    /// Whether an attempt to register failed without a response. It may have succeeded.
    may_be_registered: bool,
}

impl Registry for V2 {
    /// The index of the last change that a response contains.
    type Position = u64;

    fn address(&self) -> String {
        self.http.address()
    }

    async fn size(&mut self) -> Result<usize, Failure> {
        let reply = self.http.get(&["_config", "size"], PLAIN).await?;
        size_in(&reply, || self.http.display_url())
    }

    async fn entries(&mut self) -> Result<(Vec<Entry>, u64), Failure> {
        let reply = self.http.get(&[], PLAIN).await?;
        entries_in(&reply)
    }

    async fn register(&mut self, local: &Local) -> Result<(), Failure> {
        let id = local.id.to_string();
        let sent = self.http.put(&[&id], &[("prevExist", "false")], &local.value).await;
        let reply = match sent {
            Err(failure) => {
                self.may_be_registered = true;
                return Err(failure);
            }
            Ok(reply) => reply,
        };
        match parse_reply(&reply)? {
            Ok(response) => {
                self.confirm(&id, response.node.created_index).await;
                Ok(())
            }
            Err(error) if error.code == NODE_EXISTS => {
                if self.may_be_registered && self.is_registered(local).await? {
                    return Ok(());
                }
                Err(DiscoveryError::DuplicateId { id }.into())
            }
            Err(error) => Err(refused(&error)),
        }
    }

    async fn wait_for_change(&mut self, since: u64) -> Result<(), Failure> {
        let next = since.saturating_add(1).to_string();
        let query = [("recursive", "true"), ("wait", "true"), ("waitIndex", next.as_str())];
        match self.http.wait(&[], &query, self.wait_timeout).await {
            // Nothing has changed for a while; the caller checks that.
            Err(Failure::Timeout) => Ok(()),
            Err(failure) => Err(failure),
            // A service may end a wait with an empty response.
            Ok(reply) if reply.body.is_empty() => Ok(()),
            Ok(reply) => match parse_reply(&reply)? {
                Err(error) if error.code == INDEX_CLEARED || error.code == WATCHER_CLEARED => Ok(()),
                Err(error) => Err(refused(&error)),
                Ok(_) => Ok(()),
            },
        }
    }
}

impl V2 {
    fn new(options: &V2Options) -> Result<Self, DiscoveryError> {
        Ok(Self { http: Http::new(options)?, wait_timeout: options.wait_timeout, may_be_registered: false })
    }

    /// Waits until the server knows the registration. The registration was already successful, so errors are
    /// ignored.
    async fn confirm(&self, id: &str, created_index: u64) {
        let index = if created_index > 1 { created_index } else { 0 }.to_string();
        let query = [("wait", "true"), ("waitIndex", index.as_str()), ("recursive", "false")];
        let _ignored = self.http.get(&[id], &query).await;
    }

    /// Returns whether the entry with this member's id is the one that this member has sent.
    async fn is_registered(&self, local: &Local) -> Result<bool, Failure> {
        let reply = self.http.get(&[&local.id.to_string()], PLAIN).await?;
        let response = parse_reply(&reply)?.map_err(|error| refused(&error))?;
        Ok(response.node.value.as_deref() == Some(&local.value))
    }
}

/// Returns the size of the cluster from a response.
fn size_in(reply: &Reply, url: impl FnOnce() -> String) -> Result<usize, Failure> {
    match parse_reply(reply)? {
        Ok(response) => Ok(parse_size(response.node.value.as_deref().unwrap_or_default())?),
        Err(error) if error.code == KEY_NOT_FOUND => {
            let (config, response) = (format!("{}/_config", url()), Some(shorten(&error.to_string())));
            Err(DiscoveryError::SizeMissing { config, response }.into())
        }
        Err(error) => Err(refused(&error)),
    }
}

/// Returns the members, and the index of the last change that the response contains.
fn entries_in(reply: &Reply) -> Result<(Vec<Entry>, u64), Failure> {
    let response = parse_reply(reply)?.map_err(|error| refused(&error))?;
    let mut ids = BTreeSet::new();
    let mut last = response.node.modified_index;
    let mut entries = Vec::new();
    for node in response.node.nodes.into_iter().filter(|node| !node.dir) {
        last = last.max(node.modified_index);
        let id = node.key.rsplit('/').next().unwrap_or_default().to_owned();
        if id.starts_with('_') {
            continue;
        }
        if !ids.insert(id.clone()) {
            let reason = format!("it lists the member {:?} twice", shorten(&id));
            return Err(DiscoveryError::BadEndpoint { reason }.into());
        }
        let value = node.value.unwrap_or_default();
        entries.push(Entry { id, value, order: node.created_index });
    }
    Ok((entries, reply.index.unwrap_or(last)))
}

/// Parses a response both as size and as members; see [`crate::fuzz`].
#[cfg(feature = "v3")]
pub(crate) fn fuzz_response(
    status: u16,
    body: &[u8],
) -> (Result<usize, Failure>, Result<Vec<Entry>, Failure>) {
    let status = reqwest::StatusCode::from_u16(status).unwrap_or_default();
    let reply = Reply { status, index: None, body: body.to_vec() };
    let size = size_in(&reply, || "http://127.0.0.1:2379/token".to_owned());
    (size, entries_in(&reply).map(|(entries, _)| entries))
}

fn refused(error: &KeysError) -> Failure {
    DiscoveryError::Refused { message: shorten(&error.to_string()) }.into()
}

/// Parses a response: the requested node, or the service's own error.
fn parse_reply(reply: &Reply) -> Result<Result<KeysResponse, KeysError>, Failure> {
    let bad = |reason: String| Failure::Permanent(DiscoveryError::BadEndpoint { reason });
    if reply.status.is_success() {
        return match serde_json::from_slice(&reply.body) {
            Ok(response) => Ok(Ok(response)),
            Err(_) => Err(bad(format!(
                "its response is not JSON of the v2 keys API, but {:?}",
                excerpt(&reply.body)
            ))),
        };
    }
    match serde_json::from_slice(&reply.body) {
        Ok(error) => Ok(Err(error)),
        Err(_) => Err(bad(format!("it answers {}: {:?}", reply.status, excerpt(&reply.body)))),
    }
}

fn excerpt(body: &[u8]) -> String {
    shorten(&String::from_utf8_lossy(&body[..body.len().min(200)]))
}
