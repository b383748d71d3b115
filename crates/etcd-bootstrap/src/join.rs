//! Joins a running cluster, after this member was added to it.

use std::time::Duration;

use etcd_membership::{Cluster, ClusterVersion, Member, MemberId, Urls, UrlsMap, can_join};
use etcd_net::{START_LIMIT, wait_for};
use tokio::time::Instant;

use crate::compare::{CompareError, HostResolver, same_urls};
use crate::error::BootstrapError;
use crate::first_start;
use crate::options::{InitialCluster, Mode, Options};
use crate::peers::{FetchError, PeerProbe, cluster_versions, fetch_cluster, is_downgrading};
use crate::start::{check_duplicates, local_member, own_urls};

/// Maximum duration of a request for the running cluster, for each URL.
const FETCH_LIMIT: Duration = Duration::from_secs(10);

/// # Source
/// etcd `server/etcdserver/bootstrap.go`, `bootstrapExistingClusterNoWAL`; `server/config/config.go`,
/// `VerifyJoinExisting`.
pub(crate) async fn existing_cluster(
    options: &Options,
    map: &UrlsMap,
    probe: &impl PeerProbe,
    resolver: &impl HostResolver,
) -> Result<InitialCluster, BootstrapError> {
    own_urls(options, map)?;
    check_duplicates(map)?;
    let expected =
        Cluster::from_urls_map(map, &options.token).map_err(|cause| BootstrapError::Ids { cause })?;
    let local = local_member(&expected, options, map)?;
    let others = expected.remote_peer_urls(&options.name);
    // The names of the members may not resolve yet, or the network of this host is not ready.
    let may_pass = |error: &FetchError| *error == FetchError::NoResponse && !others.is_empty();
    let fetch = || fetch_cluster(probe, &others, FETCH_LIMIT, true);
    let running = wait_for("a member of the running cluster", START_LIMIT, may_pass, fetch).await;
    let running = running.map_err(BootstrapError::unreachable)?;
    let local_id = find_local(options, &expected, local, &running, resolver).await?;
    first_start::check(probe, &running, local_id).await?;
    let versions = cluster_versions(probe, &running, local_id, options.version_limit).await;
    let downgrading = is_downgrading(probe, &running, local_id, options.version_limit).await;
    let is_decided = |version: &&ClusterVersion| **version != ClusterVersion::MIN;
    if let Some(version) = versions.iter().filter(is_decided).min().filter(|v| **v < ClusterVersion::OLDEST) {
        return Err(BootstrapError::OldMembers { version: *version });
    }
    if !can_join(options.version, versions, downgrading) {
        return Err(BootstrapError::Incompatible);
    }
    running.check_learners(options.max_learners).map_err(|cause| BootstrapError::Learners { cause })?;
    Ok(InitialCluster::new(&running, local_id, Mode::Join, None))
}

/// Matches the running members with the expected ones by their URLs. Returns the id of the running member
/// that matches the local one.
///
/// # Source
/// etcd `server/etcdserver/api/membership/cluster.go`, `ValidateClusterAndAssignIDs`.
async fn find_local(
    options: &Options,
    expected: &Cluster,
    local: &Member,
    running: &Cluster,
    resolver: &impl HostResolver,
) -> Result<MemberId, BootstrapError> {
    if expected.members().len() != running.members().len() {
        let expected = expected.members().len();
        return Err(BootstrapError::MemberCount { cluster: Box::new(running.clone()), expected });
    }
    let deadline = Instant::now() + options.resolve_limit;
    let mut free: Vec<&Member> = expected.members().collect();
    let mut local_id = None;
    for member in running.members() {
        let index =
            find_pair(member, &free, resolver, deadline).await.map_err(Box::new).map_err(|cause| {
                let peer_urls = member.peer_urls.clone();
                BootstrapError::NoMatch {
                    cluster: Box::new(running.clone()),
                    id: member.id,
                    peer_urls,
                    cause,
                }
            })?;
        if free.remove(index).id == local.id {
            local_id = Some(member.id);
        }
    }
    Ok(local_id.expect("each expected member has a match, because the numbers are equal"))
}

async fn find_pair(
    member: &Member,
    free: &[&Member],
    resolver: &impl HostResolver,
    deadline: Instant,
) -> Result<usize, CompareError> {
    let urls = parse(&member.peer_urls);
    let mut last = CompareError::Count(member.peer_urls.clone(), Vec::new());
    // Compare texts first: members with equal texts need no name look-up.
    if let Some(index) = free.iter().position(|candidate| parse(&candidate.peer_urls) == urls) {
        return Ok(index);
    }
    for (index, candidate) in free.iter().enumerate() {
        match same_urls(&urls, &parse(&candidate.peer_urls), resolver, deadline).await {
            Ok(()) => return Ok(index),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Parses URLs. If one is invalid by etcd's rules, the result is empty and matches nothing.
fn parse(urls: &[String]) -> Urls {
    Urls::new(urls).unwrap_or_else(|_| Urls::empty())
}
