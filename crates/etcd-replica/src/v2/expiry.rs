//! A task of the leader that removes expired v2 keys. The clocks of members differ, so the leader writes the time to
//! the log.

use std::convert::Infallible;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use etcd_api::Caller;
use etcd_apply::{Request, V2Keys};
use etcd_consensus::Raft;
use etcd_proto::etcdserverpb;
use tracing::debug;

use crate::replica::ServerReplica;

/// Source: etcd 3.4 `etcdserver/server.go` `SyncTicker`.
const INTERVAL: Duration = Duration::from_millis(500);

/// If a key still exists after this time in nanoseconds, other members remove it too. The leader may run Go's etcd,
/// which does not have these keys.
const TAKEOVER_NS: i64 = 5_000_000_000;

/// Runs until dropped.
pub(crate) async fn expire_v2_keys(raft: Raft, keys: V2Keys, replica: ServerReplica) -> Infallible {
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let status = raft.status();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        let time = i64::try_from(now).unwrap_or(i64::MAX);
        let due = keys.next_expiry().is_some_and(|at| at <= time);
        let is_overdue = keys.next_expiry().is_some_and(|at| at.saturating_add(TAKEOVER_NS) <= time);
        if !due || status.leader != status.id && !is_overdue {
            continue;
        }
        let request =
            etcdserverpb::Request { method: "SYNC".into(), time, ..etcdserverpb::Request::default() };
        if let Err(error) = replica.propose(&Caller::Anonymous, Request::V2(Box::new(request))).await {
            debug!(%error, "cannot expire v2 keys yet");
        }
    }
}
