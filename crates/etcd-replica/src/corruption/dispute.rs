//! Finds out who is right while the alarm CORRUPT is raised.
//!
//! Each member compares itself with its peers, whichever member the alarm names. So it also works under a leader of Go's
//! etcd, and nobody can tell a member to give up its database.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use etcd_api::{Error, Maintenance as _, Replica as _};
use etcd_mvcc::HashKv;
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType};
use etcd_recovery::{Comparison, Damage};
use tracing::{debug, info};

use super::checker::Checker;
use super::{HashRevision as _, PeerHash};

/// The interval of the looks at the alarms.
const POLL: Duration = Duration::from_millis(250);

/// The longest pause between two comparisons. The first is [`POLL`]; it doubles, because each one reads all keys.
const MAX_PAUSE: Duration = Duration::from_secs(60);

impl Checker {
    /// Returns whether the alarm is raised, and no quorum has confirmed the data of this member since.
    pub(crate) fn is_in_doubt(&self) -> bool {
        !self.corrupt_alarms().is_empty() && !self.is_confirmed.load(Ordering::Relaxed)
    }

    /// Compares this member with its peers while the alarm is raised. Runs until dropped.
    pub(crate) async fn settle_disputes(self) -> Infallible {
        let (mut due, mut pause) = (Instant::now(), POLL);
        loop {
            if self.corrupt_alarms().is_empty() {
                self.is_confirmed.store(false, Ordering::Relaxed);
                (due, pause) = (Instant::now(), POLL);
            } else if Instant::now() >= due {
                if let Err(error) = self.settle().await {
                    debug!(%error, "cannot compare the hashes yet");
                }
                (due, pause) = (Instant::now() + pause, MAX_PAUSE.min(pause * 2));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Completes when the alarm is not raised. Clears it as soon as all members have the same hash.
    pub(crate) async fn clear_alarms(self) {
        let mut pause = POLL;
        while !self.try_to_clear().await.unwrap_or(false) {
            tokio::time::sleep(pause).await;
            pause = MAX_PAUSE.min(pause * 2);
        }
    }

    /// Ends the member if a quorum has another hash than `own`, and if repairs are allowed.
    pub(super) fn repair_if_outvoted(&self, own: HashKv, peers: &[PeerHash]) {
        if self.may_repair && self.compare(own, peers, |comparison| comparison.is_outvoted()) {
            let detail = format!("a quorum has another hash at revision {}", own.hash_revision);
            self.faults.report(Damage::database(detail));
        }
    }

    /// Applies `rule` to the hashes that are at the same position as `own`.
    pub(super) fn compare(&self, own: HashKv, peers: &[PeerHash], rule: fn(&Comparison<'_>) -> bool) -> bool {
        let at_position = peers.iter().filter_map(|(id, response)| {
            let response = response.as_ref()?;
            let is_comparable = response.compact_revision == own.compact_revision
                && response.hash_revision_or(own.hash_revision) == own.hash_revision;
            is_comparable.then_some(etcd_recovery::PeerHash {
                id: *id,
                timeline: response.timeline,
                hash: response.hash,
            })
        });
        let peers: Vec<_> = at_position.collect();
        let own =
            etcd_recovery::PeerHash { id: self.log.member_id, timeline: self.timeline.get(), hash: own.hash };
        rule(&Comparison { cluster: &self.log.cluster.get(), own, peers: &peers })
    }

    async fn settle(&self) -> Result<(), Error> {
        self.replica.linearize().await?;
        // This member may be ahead of all peers. They only have hashes up to their own revision.
        let newest = self
            .peer_hashes(0)
            .await
            .iter()
            .filter_map(|(_, reply)| Some(reply.as_ref()?.header.revision))
            .max();
        let mut own = self.own().await?.hash;
        if let Some(newest) = newest.filter(|newest| *newest < own.hash_revision) {
            own = self.own_at(newest).await?.hash;
        }
        let peers = self.peer_hashes(own.hash_revision).await;
        self.is_confirmed
            .store(self.compare(own, &peers, |comparison| comparison.is_confirmed()), Ordering::Relaxed);
        self.repair_if_outvoted(own, &peers);
        Ok(())
    }

    async fn try_to_clear(&self) -> Result<bool, Error> {
        self.replica.linearize().await?;
        let alarms = self.corrupt_alarms();
        if alarms.is_empty() {
            return Ok(true);
        }
        let own = self.own().await?.hash;
        let peers = self.peer_hashes(own.hash_revision).await;
        if !self.compare(own, &peers, |comparison| comparison.is_unanimous()) {
            return Ok(false);
        }
        for AlarmMember { member_id, alarm } in alarms {
            self.replica
                .alarm(AlarmRequest { action: AlarmAction::Deactivate as i32, member_id, alarm })
                .await?;
        }
        info!(
            revision = own.hash_revision,
            "all members have the same hash again; cleared the CORRUPT alarm"
        );
        Ok(true)
    }

    fn corrupt_alarms(&self) -> Vec<AlarmMember> {
        let mut alarms = self.replica.alarms();
        alarms.retain(|alarm| alarm.alarm == AlarmType::Corrupt as i32);
        alarms
    }
}
