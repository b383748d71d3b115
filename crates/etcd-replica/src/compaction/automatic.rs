//! A task of the leader that compacts old revisions.

use std::convert::Infallible;
use std::time::Instant;

use etcd_api::{Caller, Error, Replica as _};
use etcd_proto::etcdserverpb::CompactionRequest;
use tracing::{info, warn};

use crate::compaction::{Plan, Retention};
use crate::replica::ServerReplica;

/// Runs until dropped. All members record the revisions, so that a new leader can continue.
pub(crate) async fn compact_automatically(mode: Retention, replica: ServerReplica) -> Infallible {
    let started = Instant::now();
    let Some(mut plan) = Plan::new(mode, started.elapsed()) else { return std::future::pending().await };
    let kind = if matches!(mode, Retention::Revisions(_)) { "revision" } else { "periodic" };
    loop {
        let member_view = replica.member_view();
        let leads = member_view.leader == member_view.member_id.get();
        if let Some(revision) = plan.sample(started.elapsed(), member_view.revision, leads) {
            info!(revision, "starting auto {kind} compaction");
            let begun = Instant::now();
            match replica.compact(&Caller::Anonymous, CompactionRequest { revision, physical: false }).await {
                // Another request has already compacted this revision.
                Ok(_) | Err(Error::Compacted) => {
                    plan.done(started.elapsed(), revision);
                    info!(
                        revision,
                        took_ms = begun.elapsed().as_millis(),
                        "completed auto {kind} compaction"
                    );
                }
                Err(error) => warn!(revision, %error, "failed auto {kind} compaction"),
            }
        }
        tokio::time::sleep(plan.interval()).await;
    }
}
