//! v3 discovery: the service is a directory of keys in an etcd cluster.
//!
//! ```text
//! /_etcd/registry/<token>/_config/size           "3"
//! /_etcd/registry/<token>/members/<member id>    "infra0=http://10.0.1.10:2380"
//! ```

mod address;
mod options;
mod service;

use std::collections::BTreeSet;
use std::time::Duration;

use etcd_clientv3::{Bytes, calls};
use etcd_membership::{MemberId, Urls};
use etcd_proto::etcdserverpb::{PutRequest, RangeRequest, RangeResponse, WatchCreateRequest};
use etcd_proto::keys::prefix_range;
use etcd_proto::mvccpb::KeyValue;
use tracing::warn;

pub use self::options::V3Options;
use self::service::Service;
use crate::entry::{DiscoveredCluster, Entry, Local, check};
use crate::error::{DiscoveryError, shorten};
use crate::join::{Registry, join, parse_size};
use crate::retry::Failure;
use crate::seeds::{Seeds, Seeker, find_seeds};

/// Registers with a v3 discovery service, and waits for the other members.
///
/// Waits without a limit while members are missing. Cancel safety: the service keeps the registration, and a
/// member with the same name and URLs may register again.
///
/// # Errors
/// [`DiscoveryError`]
pub async fn join_v3(
    options: &V3Options,
    name: &str,
    peer_urls: &Urls,
) -> Result<DiscoveredCluster, DiscoveryError> {
    let local = Local::new(name, peer_urls, &options.token)?;
    join(&mut V3::new(options)?, &options.token, &local, &options.sleeper).await
}

/// Returns the members of a v3 token, and registers `seeker` first if it may and if there is a place.
///
/// Waits without a limit until the service responds and the token is full. Cancel safety: the service keeps the
/// registration, and a later call with the same id finds it.
///
/// # Errors
/// [`DiscoveryError`] if the token or its entries are not valid.
pub async fn seeds_v3(options: &V3Options, seeker: Seeker<'_>) -> Result<Seeds, DiscoveryError> {
    find_seeds(&mut V3::new(options)?, &options.token, seeker, &options.sleeper).await
}

/// The keys of a token.
struct Keys {
    /// Ends with a slash.
    prefix: String,
}

impl Keys {
    fn size(&self) -> String {
        format!("{}_config/size", self.prefix)
    }

    fn members(&self) -> String {
        format!("{}members/", self.prefix)
    }

    /// Returns key and range end for all members.
    fn members_range(&self) -> (Bytes, Bytes) {
        prefix_range(self.members().into())
    }
}

struct V3 {
    service: Service,
    keys: Keys,
    wait_timeout: Duration,
}

impl V3 {
    fn new(options: &V3Options) -> Result<Self, DiscoveryError> {
        let keys = Keys { prefix: format!("/_etcd/registry/{}/", options.token) };
        Ok(Self { service: Service::new(options)?, keys, wait_timeout: options.wait_timeout })
    }
}

impl Registry for V3 {
    /// The revision of a response.
    type Position = i64;

    fn address(&self) -> String {
        self.service.address.clone()
    }

    async fn size(&mut self) -> Result<usize, Failure> {
        let key = self.keys.size();
        let request = RangeRequest { key: key.clone().into(), ..RangeRequest::default() };
        let response = self.service.call(&calls::RANGE, request).await?;
        size_in(&response, key)
    }

    async fn entries(&mut self) -> Result<(Vec<Entry>, i64), Failure> {
        let (key, range_end) = self.keys.members_range();
        let request = RangeRequest { key, range_end, ..RangeRequest::default() };
        let response = self.service.call(&calls::RANGE, request).await?;
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        Ok((entries_in(&response, &self.keys.members()), revision))
    }

    async fn register(&mut self, local: &Local) -> Result<(), Failure> {
        let key = format!("{}{}", self.keys.members(), local.id);
        let request =
            PutRequest { key: key.into(), value: local.value.clone().into(), ..PutRequest::default() };
        self.service.call(&calls::PUT, request).await.map(drop)
    }

    async fn wait_for_change(&mut self, since: i64) -> Result<(), Failure> {
        let ((key, range_end), start_revision) = (self.keys.members_range(), since.saturating_add(1));
        let request = WatchCreateRequest { key, range_end, start_revision, ..WatchCreateRequest::default() };
        self.service.watch(request, self.wait_timeout).await
    }
}

/// Returns the size of the cluster, which must be stored under `key`.
fn size_in(response: &RangeResponse, key: String) -> Result<usize, Failure> {
    match response.kvs.first() {
        Some(kv) => Ok(parse_size(&String::from_utf8_lossy(&kv.value))?),
        None => Err(DiscoveryError::SizeMissing { config: key, response: None }.into()),
    }
}

/// Returns the members. Their keys begin with `members`.
fn entries_in(response: &RangeResponse, members: &str) -> Vec<Entry> {
    let mut ids = BTreeSet::new();
    let mut entries: Vec<Entry> = response.kvs.iter().filter_map(|kv| entry(members, kv)).collect();
    entries.retain(|entry| {
        let is_new = ids.insert(entry.id.clone());
        if !is_new {
            warn!(member_id = entry.id, "found duplicate peer from discovery service");
        }
        is_new
    });
    entries
}

/// Parses a response for the token `t` both as size and as members; see [`crate::fuzz`].
#[cfg(feature = "v2")]
pub(crate) fn fuzz_response(response: &RangeResponse) -> (Result<usize, Failure>, Vec<Entry>) {
    let keys = Keys { prefix: "/_etcd/registry/t/".to_owned() };
    (size_in(response, keys.size()), entries_in(response, &keys.members()))
}

/// Returns the member in a key-value pair, or `None` if the pair is not a valid registration.
fn entry(members: &str, kv: &KeyValue) -> Option<Entry> {
    let key = String::from_utf8_lossy(&kv.key);
    let id = key.strip_prefix(members).unwrap_or_default();
    if id.parse::<MemberId>().is_err() || id.is_empty() {
        warn!(key = shorten(&key), "invalid peer registry key");
        return None;
    }
    let value = String::from_utf8_lossy(&kv.value).into_owned();
    let order = u64::try_from(kv.create_revision).unwrap_or_default();
    let entry = Entry { id: id.to_owned(), value, order };
    match check(&entry) {
        Ok(_) => Some(entry),
        Err(error) => {
            warn!(%error, "invalid peer info returned from discovery service");
            None
        }
    }
}
