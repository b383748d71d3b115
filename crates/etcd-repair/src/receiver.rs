//! Stores the database that a peer sends, if this member has asked for it.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use etcd_membership::{ClusterId, Member, MemberId, Timeline};
use etcd_proto::raftpb::{Message, SnapshotMetadata};
use etcd_recovery::{Position, Refusal, Reply, Request, WholeLog};
use etcd_storage::Compression;
use etcd_telemetry::with_causes;
use etcd_transport::{Node, ReceiveError};
use tokio::sync::watch;

/// The member behind the peer port during a repair. It has no Raft.
pub(crate) struct Receiver {
    pub(crate) request: Request,
    pub(crate) log: WholeLog,
    pub(crate) snap_dir: PathBuf,
    pub(crate) compression: Compression,
    pub(crate) transfer: watch::Sender<Transfer>,
}

/// The state of the latest transfer.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Transfer {
    Awaited,
    Running,
    Failed(Reply),
    Stored(SnapshotMetadata),
}

impl Receiver {
    /// Forgets a failed transfer. Returns whether a peer must be asked; an earlier one may have begun late.
    pub(crate) fn needs_request(&self) -> bool {
        self.replace_idle(Transfer::Awaited)
    }

    /// Returns whether a transfer begins within `patience`.
    pub(crate) async fn begins_within(&self, patience: Duration) -> bool {
        let mut transfer = self.transfer.subscribe();
        let begun = async { transfer.wait_for(|transfer| *transfer != Transfer::Awaited).await.is_ok() };
        tokio::time::timeout(patience, begun).await.unwrap_or(false)
    }

    /// Waits for the end of a transfer that has begun. The transport ends one that stalls.
    pub(crate) async fn outcome(&self) -> Result<SnapshotMetadata, Reply> {
        let mut transfer = self.transfer.subscribe();
        let ended =
            transfer.wait_for(|transfer| *transfer != Transfer::Running).await.map(|ended| ended.clone());
        match ended {
            Ok(Transfer::Stored(metadata)) => Ok(metadata),
            Ok(Transfer::Failed(reply)) => Err(reply),
            _ => Err(Reply::Failed("its database has not arrived".to_owned())),
        }
    }

    fn replace_idle(&self, next: Transfer) -> bool {
        self.transfer.send_if_modified(|transfer| {
            let is_idle = matches!(transfer, Transfer::Awaited | Transfer::Failed(_));
            if is_idle {
                *transfer = next;
            }
            is_idle
        })
    }

    fn store(&self, metadata: &SnapshotMetadata, database: &mut dyn io::Read) -> Result<u64, Reply> {
        if !self.log.fits(Position { index: metadata.index, term: metadata.term }) {
            return Err(Reply::Refused(Refusal::OtherHistory));
        }
        let path = etcd_snapshot::received_path(&self.snap_dir, metadata.index);
        let received = etcd_snapshot::receive(&path, metadata, self.compression, database);
        received.map(|received| received.bytes).map_err(|error| Reply::Failed(with_causes(&error)))
    }
}

#[async_trait]
impl Node for Receiver {
    fn store_snapshot(&self, message: &Message, database: &mut dyn io::Read) -> io::Result<u64> {
        if message.context[..] != self.request.ticket.to_be_bytes() || !self.replace_idle(Transfer::Running) {
            return Err(io::Error::other("this member has not asked for the database"));
        }
        let metadata =
            message.snapshot.as_ref().and_then(|snapshot| snapshot.metadata.clone()).unwrap_or_default();
        let stored = self.store(&metadata, database);
        self.transfer
            .send_replace(stored.clone().map_or_else(Transfer::Failed, |_| Transfer::Stored(metadata)));
        stored.map_err(io::Error::other)
    }

    fn timeline(&self) -> Timeline {
        self.request.timeline
    }

    async fn receive(&self, _: Vec<Message>) -> Result<(), ReceiveError> {
        Ok(())
    }

    fn is_removed(&self, _: MemberId) -> bool {
        false
    }

    fn members(&self) -> Vec<Member> {
        Vec::new()
    }

    fn cluster_version(&self) -> Option<String> {
        None
    }

    fn report_unreachable(&self, _: MemberId) {}

    fn report_snapshot(&self, _: MemberId, _: bool) {}

    fn cluster_id_mismatch(&self, _: MemberId, _: ClusterId) {}

    fn removed_by_cluster(&self, _: MemberId) {}
}
