//! A token as a list of addresses, for members that decide among themselves who founds or joins the cluster.
//!
//! Such a member registers with a random id, which it loses together with its data. So the entries show whether the
//! token was filled by the members that exist now, or by earlier ones.

use std::sync::Arc;

use etcd_membership::{MemberId, Urls, UrlsMap};
use tracing::info;

use crate::entry::{DiscoveredCluster, Entry, Local, check};
use crate::error::DiscoveryError;
use crate::join::{Registry, read_state, wait_until_full};
use crate::retry::{Phase, Retry};
use crate::sleeper::Sleeper;

/// A member that looks for seeds.
#[derive(Debug, Clone, Copy)]
pub struct Seeker<'a> {
    /// Its random id.
    pub id: MemberId,
    /// Its name.
    pub name: &'a str,
    /// Its peer URLs.
    pub peer_urls: &'a Urls,
    /// Whether it takes a free place of the token. Otherwise it only reads.
    pub may_register: bool,
}

/// The content of a full token.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Seeds {
    /// The names and peer URLs that were registered first.
    pub members: UrlsMap,
    /// Whether the id of the seeker is among them. Otherwise the token was used by others, or by a former self.
    pub has_seeker: bool,
}

/// Registers `seeker` if there is a place for it, and waits until the token is full.
pub(crate) async fn find_seeds<R: Registry>(
    registry: &mut R,
    token: &str,
    seeker: Seeker<'_>,
    sleeper: &Arc<dyn Sleeper>,
) -> Result<Seeds, DiscoveryError> {
    let local = Local { id: seeker.id, ..Local::new(seeker.name, seeker.peer_urls, token)? };
    let own = local.id.to_string();
    let mut retry = Retry::new(Arc::clone(sleeper), registry.address());
    let (size, entries, _) = read_state(registry, &mut retry, Phase::Waiting).await?;
    // A second entry with this name would make the token unusable for all members.
    let has_name = |entry: &Entry| check(entry).is_ok_and(|name| name == seeker.name);
    if seeker.may_register && entries.len() < size && !entries.iter().any(has_name) {
        while let Err(failure) = registry.register(&local).await {
            retry.after(failure, Phase::Registering).await?;
        }
        info!(member_id = own, service = registry.address(), "registered with the discovery service");
    }
    let first = wait_until_full(registry, &mut retry, &own).await?;
    let members = DiscoveredCluster::new(token, &local, &first)?.members;
    Ok(Seeds { members, has_seeker: first.iter().any(|entry| entry.id == own) })
}
