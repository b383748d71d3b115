//! The protocol, equal for v2 and v3: read the state, register, and wait until the cluster is complete.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::info;

use crate::entry::{DiscoveredCluster, Entry, Local};
use crate::error::DiscoveryError;
use crate::progress::Progress;
use crate::retry::{Failure, Phase, Retry};
use crate::sleeper::Sleeper;

/// If a wait ends sooner than this without a change, the client pauses before it asks again.
const MIN_WAIT: Duration = Duration::from_secs(1);

/// A service that stores members under a token.
pub(crate) trait Registry {
    /// A position in the service's history.
    type Position;

    /// Returns the address of the service, for the log.
    fn address(&self) -> String;

    /// Returns the number of members of the cluster; at least 1.
    async fn size(&mut self) -> Result<usize, Failure>;

    /// Returns all members in any order, and the position of this state in the history.
    async fn entries(&mut self) -> Result<(Vec<Entry>, Self::Position), Failure>;

    /// Adds this member.
    async fn register(&mut self, local: &Local) -> Result<(), Failure>;

    /// Waits until something may have changed after `since`, or until a time limit.
    async fn wait_for_change(&mut self, since: Self::Position) -> Result<(), Failure>;
}

/// Finds the cluster of `token`, and registers this member, `local`, in it.
///
/// # Source
/// etcd `server/etcdserver/api/v2discovery/discovery.go`, `joinCluster`; `v3discovery/discovery.go`, `joinCluster`.
pub(crate) async fn join<R: Registry>(
    registry: &mut R,
    token: &str,
    local: &Local,
    sleeper: &Arc<dyn Sleeper>,
) -> Result<DiscoveredCluster, DiscoveryError> {
    let own = local.id.to_string();
    let mut retry = Retry::new(Arc::clone(sleeper), registry.address());
    let (size, entries, _) = read_state(registry, &mut retry, Phase::StatusCheck).await?;
    cluster_members(entries, size, &own)?;
    while let Err(failure) = registry.register(local).await {
        retry.after(failure, Phase::Registering).await?;
    }
    retry.succeeded();
    info!(member_id = own, service = registry.address(), "registered with the discovery service");

    let first = wait_until_full(registry, &mut retry, &own).await?;
    let size = first.len();
    DiscoveredCluster::new(token, local, &cluster_members(first, size, &own)?)
}

/// Waits until enough members have registered, and returns the first ones. `own` is the id of this member.
pub(crate) async fn wait_until_full<R: Registry>(
    registry: &mut R,
    retry: &mut Retry,
    own: &str,
) -> Result<Vec<Entry>, DiscoveryError> {
    let mut progress = Progress::new(own.to_owned());
    let mut known = 0;
    loop {
        let (size, mut first, position) = read_state(registry, retry, Phase::Waiting).await?;
        first.truncate(size);
        progress.log(size, &first);
        if first.len() == size {
            return Ok(first);
        }
        let news = first.len() != known;
        known = first.len();
        let began = Instant::now();
        match registry.wait_for_change(position).await {
            Err(failure) => retry.after(failure, Phase::Waiting).await?,
            Ok(()) if !news && began.elapsed() < MIN_WAIT => retry.short_pause().await,
            Ok(()) => {}
        }
    }
}

/// Reads size and members, and retries after temporary failures.
pub(crate) async fn read_state<R: Registry>(
    registry: &mut R,
    retry: &mut Retry,
    phase: Phase,
) -> Result<(usize, Vec<Entry>, R::Position), DiscoveryError> {
    loop {
        match try_read_state(registry).await {
            Ok(position) => {
                retry.succeeded();
                return Ok(position);
            }
            Err(failure) => retry.after(failure, phase).await?,
        }
    }
}

async fn try_read_state<R: Registry>(registry: &mut R) -> Result<(usize, Vec<Entry>, R::Position), Failure> {
    let size = registry.size().await?;
    let (entries, position) = registry.entries().await?;
    Ok((size, by_registration(entries), position))
}

/// Sorts members by the time of their registration.
pub(crate) fn by_registration(mut entries: Vec<Entry>) -> Vec<Entry> {
    entries.sort_by(|a, b| (a.order, &a.id).cmp(&(b.order, &b.id)));
    entries
}

/// Returns the members of the cluster that have registered so far.
///
/// # Errors
/// `Full` if `own` is not one of them and there is no free place.
pub(crate) fn cluster_members(
    mut entries: Vec<Entry>,
    size: usize,
    own: &str,
) -> Result<Vec<Entry>, DiscoveryError> {
    entries.truncate(size);
    if entries.len() == size && entries.iter().all(|entry| entry.id != own) {
        return Err(DiscoveryError::Full { size });
    }
    Ok(entries)
}

/// Parses the value of a size key with etcd's rules.
pub(crate) fn parse_size(value: &str) -> Result<usize, DiscoveryError> {
    let digits = !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit());
    match value.parse::<usize>() {
        Ok(size) if digits && size > 0 => Ok(size),
        _ => Err(DiscoveryError::BadSize { value: crate::error::shorten(value) }),
    }
}
