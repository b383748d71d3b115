//! The rounds in which a member probes all others.

use std::convert::Infallible;

use etcd_autopilot::{Round, Timings};
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::Autopilot;

impl Autopilot {
    /// Passes the results of each round to the pilot, and publishes its status.
    pub(super) async fn run_rounds(&self) -> Infallible {
        self.publish_status();
        let mut writer = self.deps.roster.writer(self.with_pilot(|pilot, _| pilot.roster()));
        loop {
            let round = self.round().await;
            let roster = self.with_pilot(|pilot, view| {
                pilot.observe(view, round);
                pilot.roster()
            });
            self.publish_status();
            self.observed.notify_one();
            writer.store(roster).await;
            sleep(self.options.timings.pause()).await;
        }
    }

    pub(super) fn publish_status(&self) {
        // Published under the pilot's lock, so that an older status cannot replace a newer one.
        self.with_pilot(|pilot, view| self.options.monitor.set(pilot.status(view)));
    }

    async fn round(&self) -> Round {
        let (log, cluster) = (&self.deps.log, self.cluster());
        let others = cluster.members().filter(|member| member.id != log.member_id);
        let probes = others.map(|member| async { (member.id, self.client.probe(&member.peer_urls).await) });
        let barrier = async {
            let is_learner = cluster.member(log.member_id).is_some_and(|own| own.is_learner);
            is_learner && matches!(timeout(Timings::PROBE_TIMEOUT, log.raft.read_index()).await, Ok(Ok(_)))
        };
        let (replies, passed_barrier) = tokio::join!(join_all(probes), barrier);
        Round { replies, passed_barrier }
    }
}
