//! The metadata `hasleader`: the call must fail if there is no leader.

use http::HeaderMap;

use super::Shared;

/// The number of consecutive election timeouts without a leader after which a stream ends.
///
/// # Source
/// etcd `server/etcdserver/api/v3rpc/interceptor.go` maxNoLeaderCnt.
const MAX_ELECTION_TIMEOUTS: u32 = 3;

/// Returns whether the call must fail if there is no leader.
pub(crate) fn requires_leader(headers: &HeaderMap) -> bool {
    headers.get("hasleader").is_some_and(|value| value == "true")
}

/// Waits until streams that need a leader must end, because there was none for too long.
pub(crate) async fn leader_is_lost(shared: &Shared) {
    let mut without = 0;
    while without < MAX_ELECTION_TIMEOUTS {
        tokio::time::sleep(shared.options.election_timeout).await;
        without = if shared.replica.member_view().leader == 0 { without + 1 } else { 0 };
    }
}
