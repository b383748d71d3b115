//! Refuses a member without data whose id has run before. It has forgotten its votes and its acknowledged entries.

use std::time::Duration;

use etcd_membership::{Cluster, Member, MemberId};
use futures_util::future::join_all;

use crate::error::BootstrapError;
use crate::peers::{PeerProbe, fetch_cluster};

/// Maximum duration of the requests.
const LIMIT: Duration = Duration::from_secs(1);

/// Asks all other members of `cluster` whether `local` has published itself. A single one may lag behind. Members that do
/// not respond are asked later, before any Raft message.
///
/// # Source
/// etcd `server/etcdserver/cluster_util.go`, `isMemberBootstrapped`. It asks one member, and only for a new cluster.
pub(crate) async fn check(
    probe: &impl PeerProbe,
    cluster: &Cluster,
    local: MemberId,
) -> Result<(), BootstrapError> {
    let has_run = |cluster: &Cluster| cluster.member(local).is_some_and(Member::has_published);
    let urls = cluster.members().filter(|member| member.id != local).flat_map(|member| &member.peer_urls);
    let requests: Vec<_> =
        urls.map(|url| fetch_cluster(probe, std::slice::from_ref(url), LIMIT, false)).collect();
    if has_run(cluster) || join_all(requests).await.iter().flatten().any(has_run) {
        return Err(BootstrapError::AlreadyBootstrapped { id: local });
    }
    Ok(())
}
