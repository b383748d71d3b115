//! Maintenance of this member, for the API and for periodic tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use etcd_api::{Error, Maintenance, SnapshotSource};
use etcd_apply::{Request, Response};
use etcd_consensus::{TransferError, TransferLeaderError};
use etcd_membership::MemberId;
use etcd_mvcc::{HashKv, UsageError};
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::downgrade_request::DowngradeAction;
use etcd_proto::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType, UsageRequest, UsageResponse};
use etcd_storage::{Bucket, DefragmentError, Defragmented, Storage};
use etcd_telemetry::with_causes;
use tracing::{info, warn};

use crate::errors::{range_error, storage_error, unexpected};
use crate::quota::limit::Quota;
use crate::replica::ServerReplica;
use crate::replica::backup::Backup;
use crate::versions::storage_version;

/// The interval at which a defragmentation checks whether the previous one has ended.
const DEFRAGMENT_POLL: Duration = Duration::from_millis(50);

impl ServerReplica {
    /// Returns the size of the database that counts for the quota. It includes changes that are applied, but not
    /// committed to the file yet.
    pub(crate) fn database_size(&self) -> u64 {
        self.0.storage.counted_size()
    }

    pub(crate) fn quota(&self) -> Quota {
        self.0.quota
    }

    /// Returns whether the `NOSPACE` alarm of this member is raised.
    pub(crate) fn is_out_of_space(&self) -> bool {
        self.0.alarms.is_raised(self.0.log.member_id.get(), AlarmType::Nospace)
    }

    /// Returns the number of applied requests that needed space, from all members.
    pub(crate) fn grown(&self) -> u64 {
        self.0.alarms.grown()
    }

    /// Returns whether a request that needed space was applied after `grown` was `start`, and after the last `NOSPACE`
    /// alarm was cleared.
    pub(crate) fn has_grown_since(&self, start: u64) -> bool {
        self.0.alarms.has_grown_since(start)
    }

    /// Returns whether this member has raised its `NOSPACE` alarm since the last call.
    pub(crate) fn take_raised_alarm(&self) -> bool {
        self.0.has_raised_alarm.swap(false, Ordering::AcqRel)
    }

    /// Raises the `CORRUPT` alarm for a member, or for member 0 if it is not known which member is corrupt.
    pub(crate) async fn raise_corrupt(&self, member: MemberId) -> Result<(), Error> {
        let (action, alarm) = (AlarmAction::Activate as i32, AlarmType::Corrupt as i32);
        self.alarm(AlarmRequest { action, member_id: member.get(), alarm }).await.map(drop)
    }

    /// Returns the hashes of the last compactions, ordered by revision.
    pub(crate) fn compaction_hashes(&self) -> Vec<HashKv> {
        self.0.store.compaction_hashes()
    }

    /// Raises or clears the `NOSPACE` alarm of this member.
    pub(crate) async fn propose_space_alarm(&self, action: AlarmAction) -> Result<(), Error> {
        let (member_id, alarm) = (self.0.log.member_id.get(), AlarmType::Nospace as i32);
        let _alarms = self.alarm(AlarmRequest { action: action as i32, member_id, alarm }).await?;
        if action == AlarmAction::Activate {
            // Set after the alarm is raised, so that the task that reads this also finds the alarm.
            self.0.has_raised_alarm.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Raises the `NOSPACE` alarm and returns the error for the client. The alarm is already raised when the client
    /// gets it.
    pub(crate) async fn refuse_for_space(&self) -> Error {
        if !self.is_out_of_space()
            && let Err(error) = self.propose_space_alarm(AlarmAction::Activate).await
        {
            warn!(%error, "cannot raise the NOSPACE alarm of this member yet");
        }
        Error::NoSpace
    }
}

#[async_trait]
impl Maintenance for ServerReplica {
    async fn log_synced(&self) {
        self.0.log.raft.log_synced().await;
    }

    async fn alarm(&self, request: AlarmRequest) -> Result<Vec<AlarmMember>, Error> {
        match self.0.log.propose(None, Request::Alarm(request)).await? {
            Response::Alarms(alarms) => Ok(alarms),
            other => Err(unexpected(&other)),
        }
    }

    async fn hash(&self) -> Result<u32, Error> {
        let storage = self.0.storage.clone();
        let begun = Instant::now();
        let hash = move || storage.snapshot().map_err(storage_error)?.hash(is_own).map_err(storage_error);
        let hash = tokio::task::spawn_blocking(hash).await.map_err(|_| Error::Stopped)??;
        self.0.hash_times.database.observe(begun.elapsed());
        Ok(hash)
    }

    async fn defragment(&self) -> Result<(), Error> {
        let storage = self.0.storage.clone();
        info!("starting defragment");
        // The defragmentation continues if the client disconnects.
        let done = tokio::task::spawn_blocking(move || defragment_in_turn(&storage)).await;
        match done.map_err(|_| Error::Stopped)? {
            Ok(_sizes) => {
                info!("finished defragment");
                Ok(())
            }
            Err(error) => {
                warn!(error = with_causes(&error), "failed to defragment");
                Err(storage_error(error))
            }
        }
    }

    async fn snapshot(&self) -> Result<Box<dyn SnapshotSource>, Error> {
        let storage = self.0.storage.clone();
        let version = storage_version(self.0.log.cluster.get().version());
        let pin = move || -> Result<Box<dyn SnapshotSource>, Error> {
            let snapshot = storage.snapshot().map_err(storage_error)?;
            Ok(Box::new(Backup::plan(snapshot, version).map_err(storage_error)?))
        };
        tokio::task::spawn_blocking(pin).await.map_err(|_| Error::Stopped)?
    }

    async fn usage(&self, request: UsageRequest) -> Result<UsageResponse, Error> {
        // The count keeps the permit, because it ends a little after the client has disconnected.
        let permit = Arc::clone(&self.0.usage).acquire_owned().await.map_err(|_| Error::Stopped)?;
        let store = self.0.store.clone();
        let (sender, _waiting) = tokio::sync::oneshot::channel::<()>();
        let count = move || {
            let _held = permit;
            store.usage(&request, || !sender.is_closed()).map_err(|error| match error {
                UsageError::Range(error) => range_error(error),
                other => storage_error(other),
            })
        };
        tokio::task::spawn_blocking(count).await.map_err(|_| Error::Stopped)?
    }

    async fn move_leader(&self, target: MemberId) -> Result<(), Error> {
        let inner = &self.0.log;
        if inner.cluster.get().member(target).is_none_or(|member| member.is_learner) {
            return Err(Error::BadLeaderTransferee);
        }
        let mut leadership = inner.raft.leadership();
        info!(from = %inner.member_id, to = %target, "leadership transfer starting");
        inner.raft.transfer_leader(target.get()).await.map_err(|error| match error {
            TransferLeaderError::Refused { source: TransferError::NotLeader } => Error::NotLeader,
            TransferLeaderError::Refused { .. } => Error::BadLeaderTransferee,
            _ => Error::Stopped,
        })?;
        let taken = leadership.wait_for(|leadership| leadership.leader == target.get());
        match tokio::time::timeout(inner.request_timeout, taken).await {
            Ok(Ok(_)) => {
                info!(from = %inner.member_id, to = %target, "leadership transfer finished");
                Ok(())
            }
            Ok(Err(_)) => Err(Error::Stopped),
            Err(_elapsed) => {
                Err(Error::Unknown("etcdserver: request timed out, leader transfer took too long".into()))
            }
        }
    }

    async fn downgrade(&self, action: DowngradeAction, version: String) -> Result<String, Error> {
        self.0.versions.decide_downgrade(action, &version).await
    }
}

/// Defragments the database. Waits first if another defragmentation is running, as in etcd.
fn defragment_in_turn(storage: &Storage) -> Result<Defragmented, DefragmentError> {
    loop {
        match storage.defragment() {
            Err(DefragmentError::Running) => std::thread::sleep(DEFRAGMENT_POLL),
            done => return done,
        }
    }
}

/// Returns whether a row differs between members with the same data. The hash omits it.
fn is_own(bucket: Bucket, key: &[u8]) -> bool {
    bucket == Bucket::META && key == b"term"
}
